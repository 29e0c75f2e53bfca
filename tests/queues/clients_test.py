"""Java, librdkafka and franz-go work on one queue on three nodes, directly and through a gateway. See tests/queues/run.

A worker releases "flaky" jobs once, rejects "bad" ones, and prints "finished JOB" when that is confirmed.
"""

import collections
import os
import re
import sys
import tempfile
import unittest
from pathlib import Path

from confluent_kafka.admin import AdminClient, NewTopic
from harness import LIMIT_S, Cairn, Kafka, Lab, free_ports, wait_until
from queue_client import Queue

HERE, CLIENTS = Path(__file__).resolve().parent, os.environ["CLIENTS"]
WORKERS = (
    ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{CLIENTS}/mvn/*", str(HERE / "Worker.java")],
    [sys.executable, "-B", str(HERE / "worker.py")],
    [f"{CLIENTS}/go/queues", "work"],
)
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


class ClientsTest(unittest.TestCase):
    def finished(self):
        return collections.Counter(
            job for worker in self.workers for job in re.findall(r"^finished (\S+)\n", worker.output(), re.MULTILINE)
        )

    def send(self):
        """Sends a batch to each partition."""
        self.rounds += 1
        producer = self.producers[self.rounds % len(CODECS)]
        for number in range(30):
            self.sent.append(f"{('bad', 'flaky', 'plain', 'plain', 'plain')[number % 5]}-{len(self.sent)}")
            producer.produce("jobs", self.sent[-1], "k" * 1000, number % 3)
        self.assertEqual(producer.flush(LIMIT_S), 0)

    def keep_all_busy(self, queue):
        before = [worker.output().count("finished") for worker in self.workers]

        def all_have_worked():
            for worker in self.workers:
                self.assertTrue(worker.is_running(), worker.output()[-3000:])
            self.send()
            return self.rounds >= len(CODECS) and all(
                worker.output().count("finished") > count for worker, count in zip(self.workers, before, strict=True)
            )

        wait_until(all_have_worked, "every worker has finished a job")
        wait_until(lambda: queue.total("lag") == 1, "only the slow job is left")

    def test_no_job_is_lost_or_finished_twice_when_the_coordinator_is_killed(self):
        lab = self.enterContext(Lab(os.environ["CAIRN"], self.enterContext(tempfile.TemporaryDirectory())))
        cluster = Cairn(lab, "node", 3, without=["secured"])  # the workers do not log in
        gateways = [f"127.0.0.1:{free_ports(1)}" for _ in range(3)]
        for node, gateway in zip(cluster.nodes, gateways, strict=True):
            node.stop()
            node.flags += ["--kafka-gateway-addr", gateway]
            node.start()
        for topic in ("jobs", "letters"):
            command = (
                "topic",
                "create",
                topic,
                "--partitions",
                "3",
                "--replication-factor",
                "3",
                "--config",
                "errors.deadletterqueue.group.enable=true",
            )
            wait_until(
                lambda command=command: cluster.attempt(*command).returncode == 0 or cluster.ends(command[2]),
                f"{topic} exists",
            )
        queue = Queue(cluster, "jobs")
        queue.set("--lock", "1h", "--dead-letters", "letters", "--deliveries", "100")
        queue.send("slow")
        slow, victim = queue.take(1), queue.coordinator()
        self.sent, self.rounds = [], 0
        self.producers = [queue.producer(compression_type=codec, enable_idempotence=True) for codec in CODECS]
        self.workers = [
            lab.start("worker", [*command, address, "jobs"])
            for command in WORKERS
            for address in (cluster.address, gateways[victim - 1])
        ]
        self.keep_all_busy(queue)

        # A client may drop the acknowledgements for a former leader. Those jobs return with their locks.
        queue.set("--lock", "20s")
        self.send()
        cluster.nodes[victim].stop()
        del cluster.ports[victim]
        self.assertEqual(queue.acknowledge(slow, "RELEASE", delayMs=3_600_000), [])
        self.keep_all_busy(queue)

        # A confirmation may be lost with the node, so each job is only known to have been received.
        received = {
            job for worker in self.workers for job in re.findall(r"^finishing (\S+)\n", worker.output(), re.MULTILINE)
        }
        self.assertEqual(received, set(self.sent))
        self.assertEqual([job for job, times in self.finished().items() if times > 1], [])
        self.assertEqual(
            set(cluster.run("consume", "letters", "--linearizable").split()),
            {job for job in self.sent if job.startswith("bad")},
        )


class MigrationTest(unittest.TestCase):
    def test_the_mirror_copies_the_settings_that_a_queue_has_from_its_brokers(self):
        lab = self.enterContext(Lab(os.environ["CAIRN"], self.enterContext(tempfile.TemporaryDirectory())))
        state = [
            f"share.coordinator.state.topic.{name}=1" for name in ("replication.factor", "min.isr", "num.partitions")
        ]
        kafka = Kafka(
            lab,
            f"{CLIENTS}/mvn",
            1,
            ("group.share.record.lock.duration.ms=60000", "group.share.delivery.count.limit=10", *state),
        )
        admin = AdminClient({"bootstrap.servers": kafka.address})
        admin.create_topics([NewTopic("jobs", 1)])["jobs"].result()
        worker = lab.start("worker", [*WORKERS[1], kafka.address, "jobs"])
        producer = Queue(kafka, "jobs").producer()
        wait_until(
            lambda: producer.produce("jobs", "job") or "finished" in worker.output(), "the queue has a start offset"
        )
        node = Cairn(lab, "node")
        node.run("mirror", "run", "--once", "jobs", "--from", kafka.address)
        self.assertEqual(
            node.json("queue", "describe", "jobs")["settings"],
            {"share.record.lock.duration.ms": "60000", "share.delivery.count.limit": "10"},
        )


if __name__ == "__main__":
    unittest.main()
