"""replay_test.py CAIRN SEED: after each step of a random history, a replay from the earliest offset gets every retained
record. The reader is librdkafka, and it treats an out-of-range error as an error."""

import contextlib
import json
import random
import signal
import struct
import sys
import time
import unittest

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from harness import LIMIT_S, Cairn, Lab, Node, wait_until
from kafka_client import KafkaClient, array, text

CAIRN, SEED = sys.argv.pop(1), int(sys.argv.pop(1))
QUICK = {"log_level": 0, "retry.backoff.ms": 20, "reconnect.backoff.ms": 20}
FLAGS = ("--shards", "1", "--archive-delay-ms", "300", "--retention-interval-ms", "300")
TIERED, TABLE = "events", "table"


def replay(address, topic):
    """Returns the earliest offset, and the committed records from there on as (offset, key, value)."""
    settings = {"group.id": "unused", "enable.partition.eof": True, "auto.offset.reset": "error"}
    consumer = Consumer(QUICK | settings | {"bootstrap.servers": address, "fetch.wait.max.ms": 10})
    with contextlib.closing(consumer):

        def earliest():
            with contextlib.suppress(KafkaException):  # during an election
                consumer.list_topics(topic, 5)  # the client remembers that a new topic was unknown
                return consumer.get_watermark_offsets(TopicPartition(topic, 0), 5)

        start, end = wait_until(earliest, f"{topic} has an earliest offset")
        consumer.assign([TopicPartition(topic, 0, start)])
        records, deadline = [], time.monotonic() + LIMIT_S
        while start < end:
            assert time.monotonic() < deadline, f"the replay of {topic} from {start} does not reach the end"
            record = consumer.poll(0.1)
            if record is None:
                continue
            if not record.error():
                records.append((record.offset(), record.key(), record.value()))
            elif record.error().code() == KafkaError._PARTITION_EOF:
                break
            else:
                raise KafkaException(record.error())
    return start, records


def last_values(records):
    return {key: value for key, value in {key: value for _, key, value in records}.items() if value is not None}


class ReplayTest(unittest.TestCase):
    """Nodes 3, 4 and 5 hold the topics. Node 3 survives the loss of the other two."""

    def setUp(self):
        self.dice = random.Random(SEED)
        self.lab = self.enterContext(Lab(CAIRN))
        self.archive = self.lab.directory / "archive"
        self.east, self.west = (
            Cairn(self.lab, name, nodes, (*FLAGS, "--archive-url", f"file://{place}"), without=["aged", "secured"])
            for name, nodes, place in (("east", 3, self.archive), ("west", 1, self.lab.directory / "west-archive"))
        )
        self.east.await_settled()
        self.producer = None
        self.start_producer()  # the internal topics stay on the first three nodes
        self.east.run("cluster", "balance", "pause")
        self.holders = [self.east.nodes[2], *(Node(self.lab, name, *self.east.nodes[2].flags) for name in "de")]
        for node in self.holders[1:]:
            node.joins = self.east.nodes[:1]
            node.start_ready()
        placement = struct.pack(">ih", -1, -1) + array(struct.pack(">5i", 0, 3, 4, 5, 3)) + array()
        with contextlib.closing(KafkaClient(self.east.ports[0], None)) as client:
            topics = array(*(text(topic) + placement for topic in (TIERED, TABLE)))
            client.ask(19, 2, topics + struct.pack(">i?", 30_000, False))
        self.east.run("topic", "alter", TIERED, "--segment-ms", "1s", "--local-retention-ms", "1s")
        self.east.run("topic", "alter", TABLE, "--segment-ms", "1s")
        self.east.run_until_ok("topic", "alter", TABLE, "--cleanup-policy", "compact")

        self.model = {TIERED: [], TABLE: []}
        self.deleted_before = 0
        self.links = {}  # the topics that were restored in place, with the length of the model at that time
        self.copies = 0

    def start_producer(self):
        settings = {"bootstrap.servers": self.east.address, "transactional.id": "writer", "linger.ms": 0}
        self.producer = Producer(QUICK | settings)
        self.producer.init_transactions(LIMIT_S)

    def markers(self):
        return {int(path.name): path for path in self.archive.glob(f"*/starts/{TIERED}~*/0/0*")}

    def marked_start(self):
        return max(wait_until(self.markers, "the archive has a start marker"))

    # The steps.

    def write(self, commit=True):
        written = {TIERED: [], TABLE: []}

        def on_delivery(error, record):
            assert error is None, error
            written[record.topic()].append((record.offset(), record.key(), record.value()))

        self.producer.begin_transaction()
        for _ in range(self.dice.randint(1, 5)):
            key, value = f"key-{self.dice.randrange(6)}", self.dice.randbytes(100)
            self.producer.produce(TIERED, value, key, on_delivery=on_delivery)
            self.producer.produce(TABLE, self.dice.choice([value, value, None]), key, on_delivery=on_delivery)
        self.producer.flush(LIMIT_S)
        (self.producer.commit_transaction if commit else self.producer.abort_transaction)(LIMIT_S)
        for topic, records in written.items():
            self.model[topic] += records if commit else []
            marker = records[-1][0] + 1
            wait_until(lambda: self.east.ends(topic) > [marker], "the transaction has its marker")  # noqa: B023
            self.east.run_until_ok("archive", "flush", topic)

    def abort(self):
        self.write(commit=False)

    def delete_records(self):
        self.deleted_before = max(self.deleted_before, self.dice.choice(self.model[TIERED][-8:])[0])
        self.east.run_until_ok("topic", "delete-records", TIERED, "--before", str(self.deleted_before), "--yes")

    def fail_over(self):
        leader = self.east.run_until_ok("topic", "describe", TIERED, "--output", "json", saying='"leader":[345]')
        node = self.holders[int(leader.partition('"leader":')[2][0]) - 3]
        node.stop()
        node.start_ready()

    def expire(self, limit, value):
        """A lag monitor asks for the earliest offset, and then retention deletes all objects but the last."""
        self.write()
        end = self.east.ends(TIERED)[0]
        self.write()
        self.fail_over()  # retention waits for a minute after it has seen a single object
        self.east.run_until_ok("archive", "status", TIERED, saying="on disks from")
        self.check(self.east, TIERED, self.model[TIERED])
        self.east.run_until_ok("topic", "alter", TIERED, limit, value)
        wait_until(lambda: self.marked_start() >= end, "retention has moved the start")
        self.east.run_until_ok("topic", "alter", TIERED, limit, "-1")

    def expire_by_time(self):
        self.expire("--retention-ms", "1s")

    def expire_by_size(self):
        self.expire("--retention-bytes", "1B")

    def mirror(self):
        """The copy has no transaction markers, so it ends with an offset without a record."""
        for topic in self.model:
            self.west.attempt("topic", "delete", topic, "--yes")
        self.west.run("mirror", "run", "--once", "--from", self.east.address, TIERED, TABLE)
        self.west.run("topic", "alter", TIERED, "--local-retention-ms", "1s")
        end = self.east.ends(TIERED)[0]
        self.west.run_until_ok("archive", "status", TIERED, saying=f"on disks from {end:,}")
        for topic, records in self.model.items():
            self.check(self.west, topic, records)

    def restore(self, topic, *flags):
        self.copies += 1
        name = f"{topic}-{self.copies}"
        source = ("--from", f"file://{self.archive}", "--topic", topic)
        self.east.run("restore", *source, "--as", name, "--offsets", "none", "--keep-all", *flags)
        self.check(self.east, name, self.model[topic])
        return name

    def restore_copies(self):
        for topic in self.model:
            self.east.run("topic", "delete", self.restore(topic, "--copy"), "--yes")

    def restore_in_place(self):
        self.links[self.restore(TIERED)] = len(self.model[TIERED])

    def accept_loss(self):
        """The survivor lacks records that the archive has, and its log then ends with the gap."""
        for name in self.links:
            self.east.run("topic", "delete", name, "--yes")
        self.links.clear()
        self.east.await_settled()
        self.holders[0].stop(signal.SIGTERM)
        self.write()
        for node in self.holders[1:]:
            node.stop()
        self.holders[0].start_listening()
        for topic in self.model:
            self.east.run_until_ok("cluster", "accept-loss", topic, "--without", "4,5", "--yes", saying=": continues")
        self.start_producer()

    def expect_counts_without_the_gap(self):
        """The mirror has not seen the gap yet, and the restored topic has it only in the archive."""
        # The command may fail on a group whose coordinator was one of the lost nodes.
        status = self.west.attempt("mirror", "status", "--from", self.east.address, "--output", "json")
        rows = json.loads(status.stdout)["partitions"]
        self.assertEqual(len(rows), len(self.model), status.stderr)
        for row in rows:
            self.assertLess(row["lag"], 1000, row)
        self.write()
        name = self.restore(TIERED)
        self.links[name] = len(self.model[TIERED])
        last = self.east.run_until_ok("consume", name, "--from", "-1000", "--output", "json").splitlines()
        self.assertEqual(len(last), len(replay(self.east.address, name)[1]))

    # The model.

    def check(self, cluster, topic, model):
        asked = time.time()
        try:
            start, records = replay(cluster.address, topic)
        except KafkaException:
            # A marker takes effect a moment after its file appears.
            with contextlib.suppress(FileNotFoundError):
                if all(path.stat().st_mtime < asked - 0.2 for path in self.markers().values()):
                    raise
            return self.check(cluster, topic, model)
        if topic.startswith(TABLE):
            return self.assertEqual(last_values(records), last_values(model))
        self.assertLessEqual(start, max(self.marked_start(), self.deleted_before))
        if topic == TIERED:
            self.assertGreaterEqual(start, self.deleted_before)
        return self.assertEqual(records, [record for record in model if record[0] >= start], f"{topic} from {start}")

    def test_a_replay_gets_every_retained_record(self):
        once = [self.delete_records, self.expire_by_time, self.expire_by_size, self.mirror, self.restore_in_place]
        others = [self.write, self.abort, self.fail_over, self.restore_copies]
        steps = [*once, *others, *self.dice.choices(once + others, k=3)]
        self.dice.shuffle(steps)
        after_loss = self.dice.sample(
            [self.write, self.abort, self.mirror, self.restore_copies, self.delete_records], 3
        )
        for step in [self.write, *steps, self.accept_loss, self.expect_counts_without_the_gap, *after_loss]:
            print(f"seed {SEED}: {step.__name__}", flush=True)
            step()
            for topic, records in self.model.items():
                self.check(self.east, topic, records)
            for name, length in self.links.items():
                self.check(self.east, name, self.model[TIERED][:length])


unittest.main()
