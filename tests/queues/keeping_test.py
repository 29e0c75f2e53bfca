"""No default, and no change of a queue or its topics, loses a job or runs it early. See tests/queues/run."""

import time
import unittest
from contextlib import closing

from access import kafka_settings
from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from harness import LIMIT_S, Cairn, wait_until
from operations_test import DAY_MS, QueueTest
from queue_client import Queue
from teams import Teams

TAKES_LETTERS = "errors.deadletterqueue.group.enable"


class KeepingCase(QueueTest):
    def undeclared(self, name, cluster=None):
        queue = Queue(cluster or self.node, name)
        queue.cluster.run_until_ok("topic", "create", name)
        return queue

    def work(self, queue, command, *flags):
        done = queue.cluster.attempt("consume", queue.name, "--queue", queue.name, "--exec", command, *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def reject_with_kafka(self, queue):
        """Rejects the next job, and returns its value."""
        settings = {"group.id": queue.name, "share.acknowledgement.mode": "explicit", "log_level": 0}
        with closing(ShareConsumer(kafka_settings(queue.cluster.address, "consumer") | settings)) as consumer:
            consumer.subscribe([queue.name])
            jobs = []
            wait_until(lambda: jobs.extend(consumer.poll(0.2)) or jobs, "the Kafka worker gets a job")
            (job,) = jobs
            consumer.acknowledge(job, AcknowledgeType.REJECT)
            consumer.commit_sync()
            return job.value().decode()


class FailedJobsTest(KeepingCase):
    def test_the_jobs_of_a_queue_that_a_worker_has_created_outlast_an_outage(self):
        cluster = Cairn(self.lab, "three", 3, without=["secured"])  # its workers may create no topic
        queue = self.undeclared("outage", cluster)
        queue.set("--deliveries", "2", "--retry-delay", "0")
        queue.send(*range(10))
        self.assertIn("failed jobs go to outage-dead-letters", self.work(queue, "false", "-f", "-n", "20"))
        self.await_total(queue, "dead_lettered", 10)

        queue.send("of Kafka")
        self.reject_with_kafka(queue)
        self.await_total(queue, "dead_lettered", 11)
        self.assertEqual(self.redrive(queue)["redriven"], 11)
        again = cluster.run("consume", queue.name, "--queue", queue.name, "-f", "-n", "11").splitlines()
        self.assertCountEqual(again, [*map(str, range(10)), "of Kafka"])
        self.assertEqual(queue.total("discarded"), 0)

    def test_the_jobs_of_a_worker_that_may_create_no_topic_wait_for_a_declaration(self):
        teams = Teams(self.lab, "teams")
        owned = self.undeclared("shop-jobs", teams.shop)
        owned.send("job")
        teams.manage("acl", "allow", "bulk", "read", "--topics", owned.name, "--groups", owned.name)
        self.assertIn("failed jobs wait until", self.work(Queue(teams.bulk, owned.name), "exit 65"))
        self.assertNotIn("dead-letters", teams.admin.run("topic", "list"))

        teams.admin.nodes[0].stop()
        teams.admin.start_all()
        teams.admin.run_until_ok("cluster", "health")
        teams.shop.run_until_ok("queue", "describe", owned.name, saying="keeps shop-jobs/0 offset 0 .rejected")
        teams.shop.fails("queue", "redrive", owned.name, saying="cairn queue create shop-jobs --topics shop-jobs")
        teams.shop.run("queue", "create", owned.name, "--topics", owned.name)
        self.await_total(owned, "dead_lettered", 1)
        self.assertEqual((self.redrive(owned)["redriven"], self.drain(owned)), (1, ["job"]))

    def test_only_a_kafka_worker_of_an_undeclared_queue_discards(self):
        queue = self.undeclared("shared")
        queue.set("--config", "share.auto.offset.reset=earliest")
        queue.send("of Kafka")
        self.reject_with_kafka(queue)
        queue.send("of cairn")
        self.assertIn("kept as failed", self.work(queue, "exit 65", "-f", "-n", "1"))
        self.assertEqual((queue.total("discarded"), queue.total("failed")), (1, 1))

        queue.set("--discard-failed")
        self.await_total(queue, "discarded", 2)

    def test_a_queue_that_is_full_of_failed_jobs_is_reported(self):
        queue = self.declare("full", "--dead-letters", "", "--config", "share.partition.max.record.locks=2")
        queue.send(1, 2, 3)
        queue.acknowledge(queue.take(2), "REJECT")
        wait_until(lambda: "queue full has reached" in self.node.attempt("cluster", "why").stdout, "it is reported")
        self.node.run("queue", "create", queue.name, "--topics", queue.name)
        self.assertEqual(queue.take(1)[0]["offset"], "2")

    def test_a_redrive_fails_while_jobs_wait_for_their_letters(self):
        queue = self.declare("blocked")
        self.node.run("topic", "alter", "blocked-dead-letters", "--max-record-bytes", "100B")
        queue.send("large" * 100)
        self.work(queue, "exit 65")
        wait_until(lambda: queue.describe().get("dead_letter_error"), "the letter is rejected")
        self.node.fails("queue", "redrive", queue.name, saying="need their dead letters first")

    def test_a_queue_that_a_worker_has_created_copies_by_default(self):
        queue = self.undeclared("copying", Cairn(self.lab, "copying", 1, without=["secured"]))
        self.work(queue, "true")
        queue.set("--delete-config", "errors.deadletterqueue.copy.record.enable")
        queue.send("job")
        self.work(queue, "exit 65")
        self.await_total(queue, "dead_lettered", 1)
        self.assertEqual(self.redrive(queue)["redriven"], 1)


class ConditionsTest(KeepingCase):
    def rejects(self, *words, saying):
        done = self.node.attempt(*words)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(saying, done.stderr)

    def test_no_protocol_makes_a_dead_letter_topic_unsuitable(self):
        letters = self.declare("refunds").name + "-dead-letters"
        before = self.node.run("export", "--only", "topics,groups")
        admin = AdminClient(kafka_settings(self.node.address, "owner"))
        for name, value in (
            ("cleanup.policy", "compact"),
            ("cleanup.policy", "compact,delete"),
            (TAKES_LETTERS, "false"),
        ):
            self.rejects("topic", "alter", letters, "--config", f"{name}={value}", saying="dead-letter topic of")
            state = f"topics: {{{letters}: {{configs: {{{name}: '{value}'}}}}}}"
            self.assertNotEqual(self.node.attempt("apply", "-", stdin=state).returncode, 0)
            entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
            for validate_only in (True, False):
                (altered,) = admin.incremental_alter_configs(
                    [ConfigResource("topic", letters, incremental_configs=[entry])], validate_only=validate_only
                ).values()
                self.assertRaisesRegex(KafkaException, "dead-letter topic of", altered.result, LIMIT_S)
        self.rejects("topic", "alter", letters, "--delete-config", TAKES_LETTERS, saying="dead-letter topic of")
        self.assertEqual(self.node.run("export", "--only", "topics,groups"), before)

        self.node.run("topic", "delete", letters, "--yes")
        compacted = ("topic", "create", letters, "--cleanup-policy", "compact", "--config", f"{TAKES_LETTERS}=true")
        self.rejects(*compacted, saying="must not be compacted")
        self.node.run("queue", "delete", "refunds", "--yes")
        self.node.run(*compacted)

    def test_neither_a_file_nor_another_topic_hides_failed_jobs(self):
        cluster = Cairn(self.lab, "applied", 1, without=["secured"])
        queue = self.undeclared("kept", cluster)
        queue.send("job")
        self.work(queue, "exit 65")
        self.await_total(queue, "dead_lettered", 1)
        before = cluster.run("export", "--only", "topics,groups")
        letters = f"kept-dead-letters: {{configs: {{{TAKES_LETTERS}: true}}}}"
        cluster.run("apply", "-", "--delete", "--yes", stdin=f"{{topics: {{{letters}}}, groups: {{kept: {{}}}}}}")
        self.assertEqual(cluster.run("export", "--only", "topics,groups"), before)

        cluster.run("topic", "create", "other", "--config", f"{TAKES_LETTERS}=true")
        for command in ("set", "create"):
            cluster.fails(
                "queue",
                command,
                queue.name,
                "--topics",
                queue.name,
                "--dead-letters",
                "other",
                saying="--leave-letters",
            )
        self.assertEqual(self.redrive(queue)["redriven"], 1)
        queue.set("--dead-letters", "other")

    def test_a_later_change_of_a_queue_meets_the_conditions_of_its_creation(self):
        queue = self.undeclared("changed")
        self.node.run("topic", "alter", queue.name, "--config", f"{TAKES_LETTERS}=true")
        self.node.run("topic", "create", "table", "--cleanup-policy", "compact", "--config", f"{TAKES_LETTERS}=true")
        self.node.run("topic", "create", "ordinary")
        queue.send("job")
        self.drain(queue)
        before = self.node.run("export", "--only", "groups")
        for flags, error in (
            (("--dead-letters", "table"), "must not be compacted"),
            (("--dead-letters", "ordinary"), TAKES_LETTERS),
            (("--dead-letters", queue.name), "its own dead-letter topic"),
            (("--topics", "changed,mistyped"), "mistyped"),
        ):
            self.rejects("queue", "set", queue.name, *flags, saying=error)
        self.assertEqual(self.node.run("export", "--only", "groups"), before)


class DeliveryTimeTest(KeepingCase):
    def send_at(self, queue, due):
        self.node.run("produce", queue.name, "-H", f"cairn-deliver-at={due}", stdin=f"{due}\n")

    def test_a_job_waits_where_failing_would_discard_it(self):
        for name, flags in (("of-kafka", ()), ("discarding", ("--discard-failed",))):
            queue = self.undeclared(name)
            queue.set("--config", "share.auto.offset.reset=earliest", *flags)
            self.send_at(queue, "2099-01-01T10:00:00")
            self.send_at(queue, int(time.time()) + 40 * 86_400)
            queue.send("now")
            self.assertEqual(self.reject_with_kafka(queue), "now")
            self.node.run_until_ok(
                "queue", "describe", name, saying=f"{name}/0 offset 0 .cairn-deliver-at is unreadable"
            )
            self.assertEqual([queue.total(state) for state in ("failed", "delayed", "discarded")], [1, 1, 1])

    def test_a_job_that_retention_would_remove_before_its_time_gets_a_dead_letter(self):
        queue = self.declare("expiring")
        self.node.run("topic", "alter", queue.name, "--retention-ms", "7d")
        for days in (6, 8, 6):
            self.send_at(queue, int(time.time() * 1000) + days * DAY_MS)
        self.assertEqual(self.drain(queue), [])
        self.await_total(queue, "dead_lettered", 1)

        self.node.run("topic", "alter", queue.name, "--retention-ms", "9d")
        self.assertEqual(self.redrive(queue, "--reason", "retention.ms")["redriven"], 1)
        self.assertEqual((self.drain(queue), queue.total("delayed")), ([], 3))

    def test_the_fetch_that_creates_a_queue_checks_retention_and_both_names(self):
        queue = self.undeclared("first", Cairn(self.lab, "first", 1, without=["secured"]))
        queue.cluster.run("topic", "alter", queue.name, "--retention-ms", "7d")
        for name, days in (("cairn-deliver-at", 8), ("Cairn-Deliver-At", 6)):
            queue.cluster.run("produce", queue.name, "-H", f"{name}={time.time() + days * 86_400}", stdin="job\n")
        self.work(queue, "true")
        self.await_total(queue, "dead_lettered", 1)
        self.assertEqual(queue.total("delayed"), 1)


if __name__ == "__main__":
    unittest.main()
