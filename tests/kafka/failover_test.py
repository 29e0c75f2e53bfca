"""Kafka clients at their default settings, while nodes stop and start. Run it with tests/schemas/run."""

import asyncio
import contextlib
import os
import signal
import struct
import subprocess
import threading
import unittest

import aged
import aiokafka
from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient
from harness import LIMIT_S, Cairn, Lab, wait_until
from kafka_client import KafkaClient, array, text

OFFSET_COMMIT, FIND_COORDINATOR = 8, 10
NOT_COORDINATOR = 16
GROUP, TRANSACTION = b"\0", b"\1"


def name_coordinated_by(port, node_id, kind, prefix):
    with contextlib.closing(KafkaClient(port, None)) as client:

        def coordinator_of(name):
            response = client.ask(FIND_COORDINATOR, 1, text(name) + kind)
            error, message_bytes = struct.unpack_from(">hh", response, 4)
            return None if error else struct.unpack_from(">i", response, 8 + max(message_bytes, 0))[0]

        names = (f"{prefix}-{number}" for number in range(1000))
        return next(
            name
            for name in names
            if wait_until(lambda name=name: coordinator_of(name), f"{name} has a coordinator") == node_id
        )


class Processor:
    """An exactly-once producer that commits offsets.
    Its calls run on a thread, because librdkafka can ignore their timeouts."""

    def __init__(self, address, transactional_id, group):
        consumer = Consumer({"bootstrap.servers": address, "group.id": group, "log_level": 0})
        self.group = consumer.consumer_group_metadata()
        consumer.close()
        self.producer = Producer({"bootstrap.servers": address, "transactional.id": transactional_id, "log_level": 0})
        self.producer.init_transactions(LIMIT_S)
        self.commits, self.failure, self.ending = 0, None, threading.Event()

    @staticmethod
    def retry(call, *arguments):
        while True:
            try:
                return call(*arguments, 10)
            except KafkaException as failure:
                if not failure.args[0].retriable():
                    raise

    def transact(self):
        self.producer.begin_transaction()
        for partition in range(3):
            self.producer.produce("orders", "order", partition=partition)
        self.retry(self.producer.send_offsets_to_transaction, [TopicPartition("orders", 0, self.commits)], self.group)
        self.retry(self.producer.commit_transaction)
        self.commits += 1

    def start(self, pause_s):
        """The pause is the pace of the application."""

        def work():
            try:
                self.transact()
                while not self.ending.wait(pause_s):
                    self.transact()
            except KafkaException as failure:
                self.failure = failure

        self.thread = threading.Thread(target=work, daemon=True)
        self.thread.start()

    def await_commit(self, what):
        before = self.commits
        wait_until(lambda: self.commits > before or self.failure, what)
        assert self.failure is None, self.failure


class FailoverTest(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(os.environ["PROGRAM"]))

    def test_busy_and_idle_librdkafka_producers_survive_their_group_coordinator(self):
        cluster = Cairn(self.lab, "node", 3, without=["secured"])
        cluster.run("topic", "create", "orders", "--partitions", "3")
        cluster.await_settled()
        port, victim, ids = cluster.ports[0], cluster.nodes[2], cluster.node_ids()
        victim_id = ids[victim.name]

        def processors(kind):
            return [
                Processor(
                    cluster.address,
                    name_coordinated_by(port, node_id, TRANSACTION, f"{kind}-{node_id}"),
                    name_coordinated_by(port, victim_id, GROUP, f"{kind}-{node_id}"),
                )
                for node_id in ids.values()
            ]

        busy, idle = processors("busy"), processors("idle")
        for processor in busy + idle:
            processor.transact()
        for processor in busy:
            processor.start(pause_s=0.2)

        victim.stop()
        for processor in busy:
            processor.await_commit("a busy producer commits after the kill")
        admin = AdminClient({"bootstrap.servers": cluster.nodes[0].address, "log_level": 0})
        wait_until(
            lambda: victim_id not in admin.list_topics(timeout=LIMIT_S).brokers, "the node leaves the list of brokers"
        )
        admin.list_consumer_groups(request_timeout=LIMIT_S).result()

        for processor in idle:
            # As its periodic refresh of the metadata would, this makes it drop the node.
            wait_until(
                lambda one=processor: victim_id not in one.producer.list_topics("orders", LIMIT_S).brokers,
                "a producer drops the node",
            )
            processor.start(pause_s=0.2)
        for processor in busy + idle:
            processor.await_commit("a producer commits after the node has left the list")
            processor.ending.set()
        for processor in busy + idle:
            processor.thread.join(LIMIT_S)
        expected = 3 * sum(processor.commits for processor in busy + idle)
        wait_until(
            lambda: cluster.run("consume", "orders").count("order") == expected, "each committed record is read once"
        )

    def test_a_librdkafka_consumer_reads_if_its_coordinator_moves_during_its_assignment(self):
        cluster = Cairn(self.lab, "node", 3, without=["secured"])
        cluster.run("topic", "create", "orders")
        cluster.run("produce", "orders", stdin="order")
        cluster.await_settled()
        for node in cluster.nodes:
            group = name_coordinated_by(node.port, cluster.node_ids()[node.name], GROUP, node.name)

            def move(*_, node=node, group=group):
                cluster.run("cluster", "demote", node.name)
                with contextlib.closing(KafkaClient(node.port, None)) as client:
                    wait_until(lambda: client.commit(group, "orders") == NOT_COORDINATOR, "the coordinator has moved")

            settings = {"group.id": group, "auto.offset.reset": "earliest", "log_level": 0}
            with contextlib.closing(Consumer({"bootstrap.servers": cluster.address, **settings})) as consumer:
                consumer.subscribe(["orders"], on_assign=move)
                wait_until(lambda: (one := consumer.poll(0.2)) is not None and not one.error(), "it gets the record")
            cluster.run("cluster", "resume", node.name)
            cluster.await_settled()

    def test_a_coordinator_that_missed_a_new_topic_stores_a_reset_or_rejects_it(self) -> None:
        cluster = Cairn(self.lab, "node", 3, without=["secured"])
        cluster.run("topic", "create", "orders")
        paused = cluster.nodes[2]
        group = name_coordinated_by(paused.port, cluster.node_ids()[paused.name], GROUP, "reset")
        client = self.enterContext(contextlib.closing(KafkaClient(paused.port, None)))
        wait_until(lambda: client.commit(group, "orders") == 0, "the coordinator stores a commit")
        cluster.address = cluster.nodes[0].address

        # The reset waits in the socket, and is the first thing that the node reads.
        paused.popen.send_signal(signal.SIGSTOP)
        cluster.run("topic", "delete", "orders", "--yes")
        # The command itself waits for the paused node, which would lose its groups meanwhile.
        creation = self.enterContext(
            subprocess.Popen(cluster.command("topic", "create", "orders"), stdout=subprocess.PIPE)
        )
        wait_until(lambda: "orders" in cluster.run("topic", "list"), "the topic exists again")
        offsets = array(text("orders") + array(bytes(12) + text("")))
        client.send(OFFSET_COMMIT, 2, text(group) + struct.pack(">ihq", -1, 0, -1) + offsets)
        paused.popen.send_signal(signal.SIGCONT)

        error = int.from_bytes(client.receive()[-2:])
        self.assertEqual(creation.wait(), 0)
        # UNKNOWN_TOPIC_OR_PARTITION, and the errors of a coordinator, which clients retry.
        self.assertIn(error, (0, 3, 14, 15, 16))
        if error == 0:
            partitions = cluster.json("group", "describe", group)["partitions"]
            self.assertEqual([row.get("committed") for row in partitions], [0])

    def test_librdkafka_producers_survive_a_restart_of_all_nodes(self):
        cluster = Cairn(self.lab, "node", 3, without=["secured"])
        cluster.run("topic", "create", "orders", "--partitions", "3")
        cluster.await_settled()
        processors = [Processor(cluster.address, f"writer-{number}", f"group-{number}") for number in range(4)]
        for processor in processors:
            processor.transact()

        for node in cluster.nodes:
            node.stop()
        for processor in processors:
            self.assertRaises(KafkaException, processor.producer.list_topics, "orders", 1)
        cluster.start_all()
        cluster.await_settled()
        for processor in processors:
            processor.start(pause_s=0.2)
        for processor in processors:
            processor.await_commit("a producer commits after the restart")
            processor.ending.set()
        for processor in processors:
            processor.thread.join(LIMIT_S)

    def test_a_starting_node_fails_no_login_and_shows_no_old_topic(self):
        password = self.lab.write("password", "password-of-all\n")
        operator = ("--user", "admin", "--password-file", password)
        cluster = Cairn(self.lab, "node", 3, ("--passwords", "--admin-password-file", password), operator)
        cluster.await_settled()
        cluster.run("topic", "create", "orders", "--partitions", "2")
        aged.force_snapshot(cluster.nodes, operator)
        first = cluster.nodes[0]
        first.stop(signal.SIGTERM)
        cluster.run_until_ok("topic", "alter", "orders", "--partitions", "6")
        for node in cluster.nodes[1:]:
            node.stop(signal.SIGTERM)
        first.start_listening()

        errors = []
        producer = Producer(
            {
                "bootstrap.servers": first.address,
                "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "SCRAM-SHA-256",
                "sasl.username": "admin",
                "sasl.password": "password-of-all",
                "error_cb": errors.append,
                "log_level": 0,
            }
        )

        async def partitions_for_aiokafka():
            async with aiokafka.AIOKafkaProducer(
                bootstrap_servers=first.address,
                security_protocol="SASL_PLAINTEXT",
                sasl_mechanism="PLAIN",
                sasl_plain_username="admin",
                sasl_plain_password="password-of-all",
            ) as client:
                return await client.partitions_for("orders")

        with self.assertRaises(aiokafka.errors.KafkaConnectionError):
            asyncio.run(partitions_for_aiokafka())
        wait_until(lambda: producer.poll(0.1) is not None and errors, "librdkafka notices the closed connection")
        cluster.fails("topic", "describe", "orders", "--timeout", "2", saying="waiting for cluster metadata")
        cluster.fails("cluster", "why", "--timeout", "2", saying="has not caught up")

        cluster.start_all()
        self.assertEqual(len(producer.list_topics("orders", LIMIT_S).topics["orders"].partitions), 6)
        self.assertEqual(len(asyncio.run(partitions_for_aiokafka())), 6)
        producer.poll(0)
        self.assertNotIn(KafkaError._AUTHENTICATION, [error.code() for error in errors])


unittest.main()
