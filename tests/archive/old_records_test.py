"""Questions about records that are only in the archive. Run it with tests/schemas/run."""

import contextlib
import os
import signal
import time
import unittest

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec
from harness import LIMIT_S, Cairn, Lab, wait_until


class OldRecordsTest(unittest.TestCase):
    def setUp(self):
        lab = self.enterContext(Lab(os.environ["PROGRAM"]))
        self.store = lab.directory / "archive"
        self.url = f"file://{self.store}"
        flags = ("--archive-url", self.url, "--retention-interval-ms", "300")
        self.cluster = Cairn(lab, "a", 1, flags, without=["secured"])
        self.settings = {"bootstrap.servers": self.cluster.address, "log_level": 0}
        self.cluster.run("topic", "create", "events", "--segment-ms", "1s")

    def write(self, topic, *seconds):
        """Writes a batch for each time, and archives all of them in one object."""
        for second in seconds:
            line = f'{{"value": "{topic}-{second}", "timestamp_ms": {second}000}}'
            self.cluster.run("produce", topic, "--jsonl", stdin=line)
        self.cluster.run_until_ok("archive", "flush", topic)

    def trim(self, end):
        self.cluster.run("topic", "alter", "events", "--local-retention-ms", "1s")
        self.cluster.run_until_ok("archive", "status", "events", saying=f"on disks from {end}")

    def test_the_largest_timestamp_is_found_in_the_archive_and_on_the_disk(self):
        admin = AdminClient(self.settings)

        def largest():
            (answer,) = admin.list_offsets({TopicPartition("events", 0): OffsetSpec.max_timestamp()}).values()
            found = answer.result(LIMIT_S)
            return found.offset, found.timestamp

        self.assertEqual(largest(), (-1, -1))
        self.write("events", 1, 5, 2)
        self.assertEqual(largest(), (1, 5000))
        self.trim(3)
        self.assertEqual(largest(), (1, 5000))
        self.cluster.run("topic", "alter", "events", "--local-retention-ms", "-1")
        self.write("events", 3)
        self.assertEqual(largest(), (1, 5000))
        self.write("events", 9, 4)
        self.assertEqual(largest(), (4, 9000))

    def test_librdkafka_sees_no_empty_partition_while_the_store_is_unreachable(self):
        self.write("events", 1, 2, 3)
        self.trim(3)
        self.cluster.nodes[0].stop(signal.SIGTERM)
        away = self.store.rename(self.store.with_name("away"))
        self.store.symlink_to(away.with_name("empty"))
        away.with_name("empty").mkdir()
        self.cluster.start_all()

        with contextlib.closing(Consumer(self.settings | {"group.id": "unused", "retry.backoff.ms": 5})) as consumer:

            def watermarks():
                with contextlib.suppress(KafkaException):
                    return consumer.get_watermark_offsets(TopicPartition("events", 0), LIMIT_S)

            self.assertEqual({watermarks() for _ in range(100)}, {None})
            self.cluster.nodes[0].stop(signal.SIGTERM)
            self.store.unlink()
            away.rename(self.store)
            self.cluster.start_all()
            self.assertEqual(wait_until(watermarks, "the start is known"), (0, 3))

    def test_a_copy_of_a_topic_that_was_cut_within_an_object_has_its_own_later_records(self):
        cut_s = int(time.time()) + 1
        self.write("events", 1, 2, cut_s + 1, cut_s + 2)
        restore = ("restore", "--from", self.url, "--topic")
        self.cluster.run(*restore, "events", "--as", "cut", "--at", f"{cut_s}000ms")
        expected = ["events-1", "events-2"]
        for second in (5, 6, 7):
            self.write("cut", second)
            expected.append(f"cut-{second}")
            self.cluster.run(*restore, "cut", "--as", f"copy-{second}", "--copy")
            self.assertEqual(self.cluster.run("consume", f"copy-{second}").split(), expected)


unittest.main()
