"""Dead letters hold their jobs, and a redrive returns each job once. See tests/queues/run."""

import base64
import json
import random
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import LIMIT_S, wait_until
from operations_test import QueueTest
from queue_client import Queue, value_of
from teams import Teams

COPIES = "errors.deadletterqueue.copy.record.enable"
TAKES_LETTERS = ("--config", "errors.deadletterqueue.group.enable=true")


class LetterCase(QueueTest):
    def fail_jobs(self, queue, count, **more):
        before = queue.total("dead_lettered")
        self.assertEqual(queue.acknowledge(queue.take(count), "REJECT", **more), [])
        self.await_total(queue, "dead_lettered", before + count)

    def letter_headers(self, topic):
        lines = self.node.run("consume", topic, "--format", "json").splitlines()
        return [
            {one["name"].removeprefix("__dlq.errors."): one["value"] for one in json.loads(line)["headers"]}
            for line in lines
        ]

    def send_large(self, queue, *values, **settings):
        producer, errors = queue.producer(message_max_bytes=20_000_000, **settings), []
        for value in values:
            producer.produce(queue.name, value, on_delivery=lambda error, _: errors.append(error))
            producer.flush(LIMIT_S)
        self.assertEqual(errors, [None] * len(values))


class CopyTest(LetterCase):
    def apply(self, name, more=""):
        text = (
            f"topics: {{{name}: {{}}, {name}-dead: {{configs: {{{TAKES_LETTERS[1].replace('=', ': ')}}}}}}}\n"
            f"groups: {{{name}: {{cairn.queue.topics: {name}, errors.deadletterqueue.topic.name: {name}-dead{more}}}}}"
        )
        self.node.run("apply", "-", stdin=text)
        return Queue(self.node, name), text

    def test_an_applied_queue_copies_its_jobs_with_their_timestamps(self):
        queue, text = self.apply("applied")
        self.node.run(
            "produce",
            queue.name,
            "--jsonl",
            stdin='{"value": "a", "timestamp_ms": 1234}\n{"value": null, "timestamp_ms": 5}\n',
        )
        self.fail_jobs(queue, 2)
        self.assertEqual([one["timestamp"] for one in self.letter_headers("applied-dead")], ["1234", "5"])
        self.assertEqual(self.redrive(queue)["redriven"], 2)
        self.assertEqual([(job.get("value"), job["headers"]) for job in queue.take(2)], [("YQ==", []), (None, [])])
        self.assertNotIn("group applied", self.node.run("apply", "-", "--delete", "--dry-run", stdin=text))

    def test_copying_can_be_switched_off(self):
        queue, _ = self.apply("private", f", {COPIES}: false")
        queue.send("secret")
        self.fail_jobs(queue, 1)
        self.assertEqual(self.node.run("consume", "private-dead"), "\n")
        self.node.fails("queue", "redrive", queue.name, saying="no copy")
        self.assertNotIn("warning", queue.describe())

    def test_failed_jobs_wait_while_it_is_open_whether_letters_hold_them(self):
        teams = Teams(self.lab, "teams")
        teams.shop.run("topic", "create", "shop-jobs")
        teams.manage("acl", "allow", "bulk", "all", "--groups", "shop-*")
        teams.bulk.run("topic", "create", "bulk-letters", *TAKES_LETTERS)
        teams.bulk.run("queue", "set", "shop-jobs", "--config", "errors.deadletterqueue.topic.name=bulk-letters")
        # This user has not chosen that topic, so the declaration must not send the jobs there.
        teams.shop.run_until_ok("queue", "set", "shop-jobs", "--topics", "shop-jobs")
        teams.admin.run(
            "queue", "set", "shop-jobs", "--lock", "1m", "--config", "errors.deadletterqueue.topic.name=bulk-letters"
        )
        exported = teams.admin.run("export", "--only", "groups")
        self.assertIn(COPIES, teams.admin.attempt("apply", "-", "--delete", stdin=exported).stderr)
        queue = Queue(teams.shop, "shop-jobs")
        queue.send("job")
        teams.shop.run("consume", queue.name, "--queue", queue.name, "--exec", "exit 65")
        described = teams.admin.json("queue", "describe", queue.name)
        self.assertIn(f"set {COPIES} to true", described["dead_letter_error"])
        self.assertNotIn(COPIES, described["settings"])

        teams.admin.run("queue", "set", queue.name, "--config", f"{COPIES}=true")
        teams.admin.run_until_ok("consume", "bulk-letters", saying="job")

    def test_a_large_job_of_a_kafka_producer_comes_back(self):
        declared, (applied, _) = self.declare("scans"), self.apply("pages")
        self.node.run("topic", "alter", declared.name, "--config", "max.message.bytes=1000000")
        for queue, body, settings in (
            (applied, random.Random(1).randbytes(2_000_000), {}),
            (declared, b"x" * 3_000_000, {"compression_type": "zstd"}),
        ):
            self.send_large(queue, body, **settings)
            self.fail_jobs(queue, 1)
            self.assertEqual(self.redrive(queue)["redriven"], 1)
            self.assertTrue(base64.b64decode(queue.take(1)[0]["value"]) == body)

    def test_a_job_that_cannot_be_copied_waits_and_holds_up_no_other(self):
        self.node.run("topic", "create", "small", *TAKES_LETTERS, "--max-record-bytes", "1000")
        queue = self.declare("waiting", "--dead-letters", "small")
        queue.send("a" * 2000, "b", "c" * 2000, "d")
        queue.acknowledge(queue.take(4), "REJECT")
        self.await_total(queue, "dead_lettered", 2)
        self.node.run_until_ok(
            "queue",
            "describe",
            queue.name,
            saying="cannot copy 2 failed jobs to small, beginning with waiting/0 offset 0",
        )
        wait_until(
            lambda: "queue waiting: cannot copy" in self.node.attempt("cluster", "why").stdout, "`cluster why` shows it"
        )

        self.node.run("topic", "delete-records", queue.name, "--before", "1", "--yes")
        self.await_total(queue, "dead_lettered", 3)
        self.node.run("topic", "alter", "small", "--max-record-bytes", "3000")
        self.await_total(queue, "dead_lettered", 4)
        self.assertNotIn("dead_letter_error", queue.describe())
        self.assertEqual(
            [(one["offset"], one.get("gone")) for one in self.letter_headers("small")],
            [("1", None), ("3", None), ("0", "true"), ("2", None)],
        )
        self.assertIn(
            "waiting/0 offset 0: its record was removed", self.node.attempt("queue", "redrive", queue.name).stderr
        )
        self.assertEqual(self.drain(queue), ["b", "d", "c" * 2000])

    def test_a_mass_failure_keeps_its_reasons(self):
        queue = self.declare("outage")
        queue.send(*range(2000))
        self.fail_jobs(queue, 2000, error="SMTP timeout" + "\n  at send (mailer.js:10)" * 16)
        self.assertEqual(self.redrive(queue, "--reason", "SMTP timeout")["redriven"], 2000)


class RedriveTest(LetterCase):
    def test_a_rejected_job_is_named_and_neither_blocks_nor_repeats_others(self):
        queue = self.declare("payments")
        self.node.run("topic", "alter", queue.name, "--partitions", "2")
        self.node.run("schema", "register", "payments-value", "-", "--type", "AVRO", stdin='"int"')
        for partition in "01":
            for text, flags in (("1\n2\n", ["--encode"]), ("no schema\n", []), ("3\n", ["--encode"])):
                self.node.run("produce", queue.name, "--partition", partition, *flags, stdin=text)
        self.fail_jobs(queue, 8)
        self.node.run("topic", "alter", queue.name, "--config", "confluent.value.schema.validation=true")
        for redriven in (6, 0):
            done = self.node.attempt("queue", "redrive", queue.name, "--output", "json")
            result = json.loads(done.stdout)
            self.assertEqual((done.returncode, result["redriven"], result["skipped"]), (1, redriven, 2))
            self.assertCountEqual(
                [(job["partition"], job["offset"], "schema ID" in job["cause"]) for job in result["skipped_jobs"]],
                [(0, 2, True), (1, 2, True)],
            )
        self.assertEqual(self.node.run("consume", queue.name, "--decode", "--from", "4").split(), ["1", "2", "3"] * 2)

        self.node.run("topic", "alter", queue.name, "--config", "confluent.value.schema.validation=false")
        self.assertEqual((self.redrive(queue)["redriven"], self.node.ends(queue.name)), (2, [8, 8]))

    def test_a_topic_without_permission_blocks_no_other(self):
        teams = Teams(self.lab, "teams")
        for topic in ("shop-open", "bulk-closed"):
            teams.admin.run("topic", "create", topic)
            teams.admin.run("produce", topic, stdin="job\n")
        teams.admin.run_until_ok("queue", "create", "shop-both", "--topics", "bulk-closed,shop-open")
        for topic in ("bulk-closed", "shop-open"):
            teams.admin.run("consume", topic, "--queue", "shop-both", "--exec", "exit 65", "-n", "1")
        self.await_total(Queue(teams.admin, "shop-both"), "dead_lettered", 2)

        done = teams.shop.attempt("queue", "redrive", "shop-both", "--output", "json")
        result = json.loads(done.stdout)
        self.assertEqual((done.returncode, result["redriven"]), (1, 1))
        self.assertEqual([job["topic"] for job in result["skipped_jobs"]], ["bulk-closed"])
        self.assertEqual(teams.admin.run("queue", "redrive", "shop-both"), "redrove 1 job\n")

    def test_a_topic_that_was_just_created_again_gets_its_jobs(self):
        queue = self.declare("recreated")
        queue.send("job")
        for _ in range(5):
            self.fail_jobs(queue, 1)
            self.node.run("topic", "delete", queue.name, "--yes")
            self.node.run("topic", "create", queue.name)
            self.assertEqual((self.redrive(queue)["redriven"], self.node.ends(queue.name)), (1, [1]))

    def test_concurrent_redrives_repeat_no_job(self):
        queue = self.declare("contested")
        queue.send(*range(5000))
        self.fail_jobs(queue, 5000)
        with ThreadPoolExecutor() as pool:
            counts = list(pool.map(lambda _: self.redrive(queue)["redriven"], range(4)))
        self.assertEqual((sum(counts), self.node.ends(queue.name)), (5000, [10_000]))
        self.assertEqual(sorted(int(value_of(job)) for job in queue.take(5000)), list(range(5000)))


if __name__ == "__main__":
    unittest.main()
