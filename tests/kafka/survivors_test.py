"""Kafka clients that keep running through a restore or a restart. Run it with tests/schemas/run."""

import contextlib
import io
import logging
import os
import shutil
import signal
import unittest
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource
from harness import LIMIT_S, Cairn, Lab, wait_until
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka_client import KafkaClient

from kafka import KafkaConsumer

API_VERSIONS = 18
HOLD = "cairn.restore.pending"
CLOSED = "may be waiting for a group coordinator"


class SurvivorsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(os.environ["PROGRAM"]))
        self.site = Cairn(self.lab, "site", flags=("--no-kafka-auto-create",), without=["secured", "aged"])
        self.site.run("topic", "create", "orders", "payments")
        self.store = self.lab.directory / "backup"
        self.restore = ("restore", "--from", str(self.store), "--topic", "orders")

    def settings(self, **more: Any) -> dict[str, Any]:
        own = {name.replace("_", "."): value for name, value in more.items()}
        return {"bootstrap.servers": self.site.address, "log_level": 0, **own}

    def write(self, producer: Producer, value: str) -> None:
        errors = []
        producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
        producer.flush(LIMIT_S)
        self.assertEqual(errors, [None])

    def test_a_producer_of_a_lost_cluster_continues_beside_a_new_one(self) -> None:
        first = Producer(self.settings(enable_idempotence=True))
        values = [f"before-{number}" for number in range(3)]
        for value in values:
            self.write(first, value)
        self.site.run("backup", str(self.store))
        self.site.nodes[0].stop()
        shutil.rmtree(self.site.nodes[0].data)
        self.site.start_all()
        self.site.run(*self.restore)

        second = Producer(self.settings(enable_idempotence=True))
        for name, producer, records in (("second", second, 40), ("after", first, 20)):
            for number in range(records):
                values.append(f"{name}-{number}")
                self.write(producer, values[-1])
        self.assertEqual(self.site.run("consume", "orders").split(), values)

    def test_an_open_transaction_continues_in_a_topic_that_was_created_again(self) -> None:
        producer = Producer(self.settings(transactional_id="continuing"))
        producer.init_transactions(LIMIT_S)
        producer.begin_transaction()
        self.write(producer, "deleted")
        producer.produce("payments", "kept", partition=0)
        producer.flush(LIMIT_S)
        self.site.run("topic", "delete", "orders", "--yes")
        self.site.run("topic", "create", "orders")

        self.write(producer, "new")
        producer.commit_transaction(LIMIT_S)
        for topic, value in (("orders", "new"), ("payments", "kept")):
            wait_until(lambda t=topic, v=value: self.site.run("consume", t).split() == [v], f"{topic} has its record")

    def interrupt_restore(self) -> Callable[[], object]:
        """Holds the topic orders, which gets 200 records. Returns the function that lets the next restore succeed."""
        for _ in range(2):
            self.site.run("produce", "orders", stdin="".join(f"order-{number:0100}\n" for number in range(100)))
            self.site.run("backup", str(self.store))
        self.site.run("topic", "delete", "orders", "--yes")
        second = max(self.store.glob("*/topics/orders*/0/*"))
        intact = second.read_bytes()
        second.write_bytes(intact[:2000] + b"!!" + intact[2002:])
        self.site.fails(*self.restore, saying="still wait for topic 'orders'")
        return lambda: second.write_bytes(intact)

    def test_a_hold_outlasts_alter_configs(self) -> None:
        self.interrupt_restore()
        admin = AdminClient(self.settings())
        resource = ConfigResource("topic", "orders", set_config={"retention.ms": "-1"})
        admin.alter_configs([resource])[resource].result()
        self.assertIn(HOLD, self.site.run("topic", "describe", "orders"))

    def test_a_group_with_its_own_assignor_is_named(self) -> None:
        class OwnAssignor(RangePartitionAssignor):
            name = "own"

        self.site.run("produce", "orders", stdin="first\n")
        self.site.run("consume", "orders", "--group", "billing")
        self.interrupt_restore()
        consumer = KafkaConsumer(
            "orders",
            "payments",
            bootstrap_servers=self.site.address,
            group_id="billing",
            partition_assignment_strategy=[OwnAssignor],
            enable_auto_commit=False,
        )
        self.addCleanup(consumer.close)
        stall = "may get no records of payments until the restore of orders ends"
        wait_until(
            lambda: not consumer.poll(200) and f"group billing: {stall}" in self.site.run("cluster", "why"),
            "the group is named",
        )
        self.site.fails(*self.restore, saying=f"group billing {stall}")

    def test_a_hold_stops_only_its_topic(self) -> None:
        self.interrupt_restore()()
        words = ("consume", "orders", "payments", "--group", "native", "--follow")
        native = self.lab.start("native", self.site.command(*words))
        setups = {
            name: {"partition_assignment_strategy": name} for name in ("range", "roundrobin", "cooperative-sticky")
        }
        setups["consumer"] = {"group_protocol": "consumer"}
        consumers = {
            name: Consumer(self.settings(group_id=name, auto_offset_reset="earliest", **setup))
            for name, setup in setups.items()
        }
        topics: dict[str, list[str]] = {name: [] for name in consumers}
        for consumer in consumers.values():
            self.addCleanup(consumer.close)
            consumer.subscribe(["orders", "payments"])

        def all_have_read(topic: str, records: int) -> bool:
            for name, consumer in consumers.items():
                topics[name] += [one.topic() for one in consumer.consume(200, 0.05) if not one.error()]
            return all(read.count(topic) == records for read in topics.values())

        self.site.run("produce", "payments", stdin="payment\n")
        wait_until(lambda: all_have_read("payments", 1), "each group reads its other topic")
        self.assertEqual(list(topics.values()), [["payments"]] * len(consumers))
        native.await_output("payment")
        self.assertNotIn("may get no records", self.site.run("cluster", "why"))

        self.site.run(*self.restore)
        wait_until(lambda: all_have_read("orders", 200), "each group reads the restored topic")
        wait_until(lambda: native.output().count("order-") == 200, "so does cairn's own consumer")

    def test_a_slow_transaction_keeps_its_connection_after_a_restart(self) -> None:
        node = self.site.nodes[0]
        node.stop(signal.SIGTERM)
        self.site.start_all()
        consumer = Consumer(self.settings(group_id="billing"))
        self.addCleanup(consumer.close)
        log = io.StringIO()
        logger = logging.getLogger("slow")
        logger.setLevel(logging.DEBUG)
        logger.addHandler(logging.StreamHandler(log))
        producer = Producer(self.settings(transactional_id="slow", debug="broker") | {"log_level": 7}, logger=logger)
        producer.init_transactions(LIMIT_S)
        producer.begin_transaction()
        self.write(producer, "order")
        producer.send_offsets_to_transaction(
            [TopicPartition("orders", 0, 1)], consumer.consumer_group_metadata(), LIMIT_S
        )

        # The node closes a later connection that sends no offsets, so it has checked the earlier one by then.
        for number in range(2):
            self.await_close_of_stuck_producer(f"stuck-{number}")
        producer.commit_transaction(LIMIT_S)
        producer.poll(0)
        self.assertIn(CLOSED, node.output())
        self.assertRegex(log.getvalue(), "TxnCoordinator.* -> UP")
        self.assertNotRegex(log.getvalue(), "TxnCoordinator.* UP -> DOWN")

    def await_close_of_stuck_producer(self, name: str) -> None:
        with contextlib.closing(KafkaClient(self.site.ports[0], None)) as client:
            client.ask(API_VERSIONS, 3, b"\0\x0blibrdkafka\x021\0")
            self.assertEqual((client.init(name), client.add_group(name, "billing")), (0, 0))
            self.assertRaises(ConnectionError, client.receive)


unittest.main()
