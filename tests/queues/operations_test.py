"""The daily work on queues. See tests/queues/run."""

import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from contextlib import closing

from access import kafka_settings, password_of
from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
)
from harness import LIMIT_S, Cairn, Lab, wait_until
from queue_client import Queue, get, value_of
from teams import Teams

DAY_MS = 86_400_000


class QueueTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(os.environ["CAIRN"], cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.node = Cairn(cls.lab, "node")

    def declare(self, name, *flags, cluster=None):
        queue = Queue(cluster or self.node, name)
        queue.cluster.run("topic", "create", name)
        queue.cluster.run_until_ok("queue", "create", name, "--topics", name, "--retry-delay", "0", *flags)
        return queue

    def await_total(self, queue, field, count):
        wait_until(lambda: queue.total(field) == count, f"{count} jobs are {field}")

    def redrive(self, queue, *flags):
        return queue.cluster.json("queue", "redrive", queue.name, *flags)

    def drain(self, queue):
        return queue.cluster.run("consume", queue.name, "--queue", queue.name).split()

    def send_delayed(self, queue, count, days):
        producer, due_ms = queue.producer(), int(time.time() * 1000) + days * DAY_MS
        for number in range(count):
            producer.produce(queue.name, "later", headers={"cairn-deliver-at": str(due_ms + number)})
        self.assertEqual(producer.flush(LIMIT_S), 0)


class OperatorTest(QueueTest):
    def test_the_backlog_needs_no_worker(self):
        queue = self.declare("counted")
        queue.send(1, 2)
        self.assertEqual(queue.total("available"), 2)
        self.node.run("topic", "alter", queue.name, "--partitions", "2")
        self.node.run("produce", queue.name, "--partition", "1", stdin="3\n")
        wait_until(lambda: queue.metric("cairn_queue_records", "available") == 3, "the new partition counts")
        self.assertRegex(self.node.run("queue", "list"), r"counted +idle +3 ")
        self.node.fails("consume", "counted-dead-letters", "--queue", queue.name, saying="cairn queue redrive")
        self.node.run("queue", "delete", queue.name)
        self.assertNotIn("counted", self.node.run("queue", "list") + self.node.run("export", "--only", "groups"))

    def test_a_rejected_declaration_leaves_nothing(self):
        self.declare("taken").send(1)
        self.node.run("consume", "taken", "--group", "readers")
        before = self.node.run("export", "--only", "topics,groups")
        for words, error in (
            (("new", "--topics", "missing"), "missing"),
            (("readers", "--topics", "taken"), "consumer group"),
            (("new", "--topics", "taken", "--deliveries", "1"), "count.limit"),
            (("taken", "--topics", "taken-dead-letters"), "other topics"),
            (("new", "--topics", "taken", "--dead-letters", "taken"), "its own dead-letter topic"),
        ):
            self.assertIn(error, self.node.attempt("queue", "create", *words).stderr)
        self.node.fails("queue", "pause", "new", saying="new")
        self.assertEqual(self.node.run("export", "--only", "topics,groups"), before)

    def test_a_paused_queue_takes_acknowledgements_and_a_purge_drops_held_jobs(self):
        queue = self.declare("paused", "--lock", "1h")
        self.send_delayed(queue, 1, days=1)
        queue.send(1, 2, 3)
        first, _held = queue.take(2)
        self.node.run("queue", "pause", queue.name)
        self.assertEqual((queue.receive(), queue.acknowledge([first])), ([], []))
        wait_until(lambda: queue.metric("cairn_queue_paused") == 1, "the metric shows it")
        self.assertEqual(self.node.run("queue", "purge", queue.name), "purged 3 jobs\n")
        queue.send(4)
        self.node.run("queue", "resume", queue.name)
        self.assertEqual(value_of(queue.take(1)[0]), "4")
        self.node.run("group", "reset", queue.name, "--topic", queue.name, "--to", "3", "--force")
        self.assertEqual(self.drain(queue), ["3", "4"])

    def test_an_applied_queue_discards_nothing_until_it_is_told_to(self):
        self.node.run(
            "apply",
            self.lab.write(
                "state.yaml",
                "format: 1\ntopics: {applied: {partitions: 1}}\ngroups: {applied: {cairn.queue.topics: applied}}\n",
            ),
        )
        queue = Queue(self.node, "applied")
        queue.send(1)
        queue.acknowledge(queue.take(1), "REJECT")
        self.node.run_until_ok("queue", "describe", queue.name, saying="no dead-letter topic")
        self.assertEqual(queue.total("failed"), 1)
        queue.set("--discard-failed")
        self.await_total(queue, "discarded", 1)
        queue.send(2)
        self.assertIn(
            "discarded", self.node.attempt("consume", queue.name, "--queue", queue.name, "--exec", "exit 65").stderr
        )
        self.node.nodes[0].stop()
        self.node.start_all()
        wait_until(lambda: queue.metric("cairn_queue_outcomes_total", "discarded") == 2, "the count is stored")

    def test_a_file_that_does_not_mention_a_pause_leaves_it(self):
        queue = self.declare("outage")
        exported = self.lab.write("exported.yaml", self.node.run("export", "--only", "topics,groups"))
        self.node.run("queue", "pause", queue.name)
        self.node.run("apply", exported, "--delete")
        self.assertTrue(queue.describe()["paused"])
        self.node.run("apply", "-", stdin="groups: {outage: {cairn.queue.paused: false}}")
        self.assertFalse(queue.describe()["paused"])

    def test_a_purge_covers_a_partition_that_was_just_added(self):
        queue = self.declare("grown")
        for partition in range(1, 6):
            self.node.run("topic", "alter", queue.name, "--partitions", str(partition + 1))
            self.node.run("produce", queue.name, "--partition", str(partition), stdin="job\n")
            self.assertEqual(self.node.run("queue", "purge", queue.name), "purged 1 job\n")
        self.assertEqual(self.drain(queue), [])

    def test_a_purge_keeps_the_jobs_of_an_open_transaction(self):
        queue = self.declare("committing")
        queue.send(1)
        producer = queue.producer(transactional_id="committing")
        producer.init_transactions(LIMIT_S)
        producer.begin_transaction()
        producer.produce(queue.name, "2")
        self.assertEqual(producer.flush(LIMIT_S), 0)

        self.assertEqual(self.node.run("queue", "purge", queue.name), "purged 1 job\n")
        producer.commit_transaction(LIMIT_S)
        self.assertEqual(value_of(queue.take(1)[0]), "2")

    def test_delivery_times_have_several_forms_and_unreadable_ones_fail(self):
        queue, due = self.declare("formats"), time.time() + 3600
        readable = (due * 1000 + 0.25, int(due), due, time.strftime("%FT%TZ", time.gmtime(due)))
        unreadable = ("tomorrow", "1h", "3600", time.strftime("%FT%T", time.gmtime(due)))
        for form in (*readable, *unreadable):
            self.node.run("produce", queue.name, "-H", f"cairn-deliver-at={form}", stdin=f"{form}\n")
        self.assertEqual((self.drain(queue), queue.total("delayed")), ([], 4))
        self.await_total(queue, "dead_lettered", 4)
        failed = self.redrive(queue, "--dry-run", "--reason", "cairn-deliver-at is unreadable")["jobs"]
        self.assertEqual([job["offset"] for job in failed], [4, 5, 6, 7])

    def test_the_metrics_of_an_idle_queue_consume_no_record(self):
        cluster = Cairn(self.lab, "idle", 3)
        cluster.run("topic", "create", "idle", "--partitions", "3")
        cluster.run_until_ok("queue", "create", "idle", "--topics", "idle")
        cluster.await_settled()
        for partition in "012":
            cluster.run("produce", "idle", "--partition", partition, stdin="job\n")
        queue = Queue(cluster, "idle")
        wait_until(
            lambda: queue.metric("cairn_queue_oldest_seconds", node=queue.coordinator()), "the oldest jobs were read"
        )

        def consumed():
            pages = "".join(get(port, "/metrics") for port in cluster.ports)
            return sum(
                map(float, re.findall(r'^cairn_partition_consumed_records_total.*"idle".* (\S+)$', pages, re.MULTILINE))
            )

        # The metrics may be cached. When they show this record, they also show the earlier reads.
        cluster.run("consume", "idle", "--partition", "0")
        self.assertEqual(wait_until(consumed, "the record is counted"), 1)

    def test_a_redrive_takes_each_selected_job_once(self):
        queue = self.declare("failed")
        queue.send(*range(2500))
        jobs = queue.take(2500)
        queue.acknowledge([jobs.pop(7)], "REJECT", error="no such user " + "é" * 999)
        queue.acknowledge(jobs, "REJECT")
        self.await_total(queue, "dead_lettered", 2500)
        self.assertEqual(
            [
                job["offset"]
                for job in self.redrive(queue, "--reason", "such user", "--since", "1h", "--dry-run")["jobs"]
            ],
            [7],
        )
        self.assertIn(
            "other readers see them again", self.node.attempt("queue", "redrive", queue.name, "--offset", "7").stderr
        )
        (again,) = queue.take(1)
        self.assertEqual((value_of(again), again["headers"]), ("7", []))
        queue.acknowledge([again])
        self.assertEqual([self.redrive(queue, *flags)["redriven"] for flags in (("-n", "10"), (), ())], [10, 2489, 0])
        self.assertCountEqual(self.drain(queue), map(value_of, jobs))

    def test_a_redrive_skips_letters_that_name_other_topics(self):
        queue, other = self.declare("forged"), self.declare("bystander")
        producer = queue.producer()
        claims = {"topic": other.name, "partition": "0", "offset": "0", "group": queue.name}
        producer.produce(
            "forged-dead-letters", "x", headers={f"__dlq.errors.{name}": value for name, value in claims.items()}
        )
        producer.flush(LIMIT_S)
        done = self.node.attempt("queue", "redrive", queue.name, "--output", "json")
        self.assertEqual((done.returncode, json.loads(done.stdout)["skipped"], other.total("lag")), (1, 1, 0))

    def test_dead_letters_reveal_no_job_to_a_user_who_may_not_read_it(self):
        teams = Teams(self.lab, "teams")
        queue = self.declare("shop-jobs", cluster=teams.shop)
        teams.manage("acl", "allow", "bulk", "all", "--groups", "shop-*")
        teams.bulk.run("topic", "create", "bulk-letters", "--config", "errors.deadletterqueue.group.enable=true")
        teams.bulk.fails("queue", "set", queue.name, "--dead-letters", "bulk-letters", saying="topic.*shop-jobs")
        queue.set("--config", "errors.deadletterqueue.copy.record.enable=false")
        admin = AdminClient(
            {
                "bootstrap.servers": teams.admin.address,
                "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "PLAIN",
                "sasl.username": "bulk",
                "sasl.password": password_of("bulk"),
            }
        )
        copies = ConfigEntry(
            "errors.deadletterqueue.copy.record.enable", "true", incremental_operation=AlterConfigOpType.SET
        )
        (altered,) = admin.incremental_alter_configs(
            [ConfigResource("group", queue.name, incremental_configs=[copies])]
        ).values()
        self.assertRaisesRegex(KafkaException, "TOPIC_AUTHORIZATION_FAILED", altered.result, LIMIT_S)
        teams.bulk.fails("queue", "purge", queue.name, saying="topic.*shop-jobs")
        teams.bulk.run("queue", "set", queue.name, "--lock", "1m")
        # This queue gets its topic later.
        teams.bulk.run("queue", "set", "shop-later", "--dead-letters", "bulk-letters")
        queue.send("secret")
        teams.shop.run("consume", queue.name, "--queue", "shop-later", "--exec", "exit 65")
        teams.shop.run_until_ok("queue", "describe", "shop-later", saying="may not read")
        self.assertEqual(teams.bulk.run("consume", "bulk-letters"), "")
        self.assertNotIn("author", teams.admin.run("queue", "describe", "shop-later", "--output", "json"))
        teams.manage("acl", "allow", "bulk", "read", "--topics", queue.name)
        teams.bulk.run_until_ok("consume", "bulk-letters", saying="secret")
        teams.bulk.fails("queue", "redrive", "shop-later", saying="shop-jobs")
        teams.shop.fails("queue", "redrive", "shop-later", saying="bulk-letters")
        self.assertEqual(teams.admin.run("queue", "redrive", "shop-later"), "redrove 1 job\n")

    def test_dead_letters_wait_when_their_author_loses_a_permission(self):
        teams = Teams(self.lab, "authors")
        teams.bulk.run("topic", "create", "bulk-jobs")
        teams.bulk.run("queue", "create", "bulk-jobs", "--topics", "bulk-jobs", "--dead-letters", "bulk-letters")
        for operation, topic in (("write", "bulk-letters"), ("read", "bulk-jobs")):
            rule = ("deny", "bulk", operation, "--topics", topic)
            teams.manage("acl", *rule)
            teams.admin.run("produce", "bulk-jobs", stdin=operation)
            teams.admin.run("consume", "bulk-jobs", "--queue", "bulk-jobs", "--exec", "exit 65", "-n", "1")
            teams.admin.run_until_ok("queue", "describe", "bulk-jobs", saying=f"may not {operation}")
            self.assertNotIn(operation, teams.admin.run("consume", "bulk-letters"))
            teams.manage("acl", "remove", *rule)
            teams.admin.run_until_ok("consume", "bulk-letters", saying=operation)

    def assert_letters_wait_for(self, teams, queue, user):
        """A failed job of the queue gets its letter only when `user` may write it."""
        rule = ("deny", user, "write", "--topics", "bulk-letters")
        teams.manage("acl", *rule)
        teams.admin.run("produce", queue, stdin=f"for-{user}")
        teams.admin.run_until_ok("consume", queue, "--queue", queue, "--exec", "exit 65", "-n", "1")
        teams.admin.run_until_ok("queue", "describe", queue, saying=f"{user}, may not write")
        self.assertNotIn(f"for-{user}", teams.admin.run("consume", "bulk-letters"))
        teams.manage("acl", "remove", *rule)
        teams.admin.run_until_ok("consume", "bulk-letters", saying=f"for-{user}")

    def test_copies_of_a_queue_write_dead_letters_as_its_author(self):
        source, applied, restored, standby = (Teams(self.lab, f"author-{name}") for name in "abcd")
        source.bulk.run("topic", "create", "bulk-jobs")
        source.bulk.run("queue", "create", "bulk-jobs", "--topics", "bulk-jobs", "--dead-letters", "bulk-letters")
        source.bulk.run("produce", "bulk-jobs", stdin="first")
        source.bulk.run("consume", "bulk-jobs", "--queue", "bulk-jobs", "-n", "1")
        topics = ("bulk-jobs", "bulk-letters")

        document = source.admin.run("export", "--only", "topics,groups")
        self.assertIn("with the permissions of bulk", applied.admin.run("apply", "-", stdin=document))
        self.assertEqual(applied.admin.run("apply", "-", stdin=document), "no changes\n")
        # Another change of the letters keeps the author of the file.
        applied.admin.run("apply", "-", stdin=re.sub(r"(copy.record.enable: )\S+", r"\1false", document))
        applied.admin.run("apply", "-", stdin=document)

        backup = tempfile.mkdtemp(dir=self.lab.directory)
        source.admin.run("backup", backup, *topics)
        restored.admin.run("restore", "--from", backup, "--copy")

        login = ("--from-user", "admin", "--from-password-file", source.password_file("admin"))
        standby.admin.run("mirror", "run", "--once", "--from", source.admin.address, *login, *topics)
        standby.admin.run("mirror", "promote", "--from", source.admin.address, *login, *topics, "--quiet-ms", "100")
        for copy in (applied, restored, standby):
            self.assert_letters_wait_for(copy, "bulk-jobs", "bulk")

        # The file does not undo a takeover.
        applied.admin.run("queue", "set", "bulk-jobs", "--dead-letters", "bulk-letters")
        self.assertEqual(applied.admin.run("apply", "-", stdin=document), "no changes\n")

    def test_a_promoted_queue_does_not_depend_on_the_user_of_the_mirror(self):
        source, standby = (Teams(self.lab, f"promoted-{name}") for name in "ab")
        source.bulk.run("topic", "create", "bulk-jobs")
        source.bulk.run("queue", "create", "bulk-jobs", "--topics", "bulk-jobs")
        standby.manage("acl", "allow", "shop", "all", "--topics", "*", "--groups", "*")
        login = ("--from", source.admin.address, "--from-user", "admin")
        words = (*login, "--from-password-file", source.password_file("admin"), "bulk-jobs", "bulk-jobs-dead-letters")
        standby.shop.run("mirror", "run", "--once", *words)
        self.assertRegex(standby.admin.run("export", "--only", "groups"), "author: .*,")
        standby.admin.run("mirror", "promote", *words, "--quiet-ms", "100")
        self.assertEqual(*(one.admin.run("export", "--only", "groups") for one in (source, standby)))

    def test_an_author_from_a_file_gives_its_user_no_permission(self):
        teams = Teams(self.lab, "forged")
        teams.bulk.run("topic", "create", "bulk-letters", "--config", "errors.deadletterqueue.group.enable=true")
        teams.manage("acl", "allow", "bulk", "all", "--groups", "shop-*")
        teams.admin.run("queue", "set", "shop-model", "--dead-letters", "bulk-letters")
        exported = teams.bulk.run("export", "--only", "groups", "--allow-partial")
        document = exported.replace("shop-model", "shop-later")
        self.assertIn("with the permissions of admin", teams.bulk.run("apply", "-", stdin=document))
        self.assertEqual(teams.bulk.run("apply", "-", stdin=document), "no changes\n")
        teams.bulk.fails("apply", "-", stdin=re.sub(r"(author: )\S+", r"\1admin", document), saying="omit it")

        # An administrator's copy of that queue keeps both authors.
        copied = teams.admin.run("export", "--only", "groups").replace("shop-later", "shop-copy")
        self.assertIn("with the permissions of admin, bulk", teams.admin.run("apply", "-", stdin=copied))
        teams.shop.run("topic", "create", "shop-jobs")
        teams.shop.run("produce", "shop-jobs", stdin="secret")
        for queue in ("shop-later", "shop-copy"):
            teams.shop.run("consume", "shop-jobs", "--queue", queue, "--exec", "exit 65")
            teams.shop.run_until_ok("queue", "describe", queue, saying="bulk, may not read")
        self.assertEqual(teams.bulk.run("consume", "bulk-letters"), "")

    def test_many_delayed_jobs_block_no_due_one_and_short_retention_is_reported(self):
        queue = self.declare("scheduled")
        self.send_delayed(queue, 30_000, days=29)
        queue.send("now")
        self.assertEqual((self.drain(queue), queue.total("delayed")), (["now"], 30_000))
        self.node.run("topic", "alter", queue.name, "--retention-ms", "7d")
        self.node.run_until_ok("queue", "describe", queue.name, saying="retention will remove")
        self.node.run("queue", "purge", queue.name)
        wait_until(lambda: "warning" not in queue.describe(), "the warning ends")

    def test_a_reached_limit_of_delayed_jobs_is_reported(self):
        queue = self.declare("limited", "--config", "share.partition.max.record.locks=5")
        queue.send(*range(6))
        queue.acknowledge(queue.take(5), "RELEASE", delayMs=3_600_000)
        self.node.run_until_ok("queue", "describe", queue.name, saying="limit of delayed jobs")
        self.node.run("queue", "purge", queue.name)

    def test_copies_repeat_no_finished_or_redriven_job(self):
        source, restored, standby = (Cairn(self.lab, name) for name in ("source", "restored", "standby"))
        queue = self.declare("moving", cluster=source)
        self.send_delayed(queue, 1, days=1)
        queue.send(*range(400))
        jobs = queue.take(400)
        standby.run("mirror", "run", "--once", "--from", source.address)
        queue.acknowledge(jobs[:1], "REJECT")
        queue.acknowledge(jobs[2::2])
        queue.acknowledge(jobs[1::2], "RELEASE")
        wait_until(lambda: self.redrive(queue)["redriven"], "the failed job is redriven")
        backup = tempfile.mkdtemp(dir=self.lab.directory)
        source.run("backup", backup)
        restored.run("restore", "--from", backup, "--copy")
        standby.run("mirror", "run", "--once", "--from", source.address)
        standby.run("mirror", "promote", "*", "--quiet-ms", "100")
        for copy in (Queue(restored, queue.name), Queue(standby, queue.name)):
            self.assertCountEqual(self.drain(copy), ["0", *map(value_of, jobs[1::2])])
            self.assertEqual((copy.total("delayed"), self.redrive(copy)["redriven"]), (1, 0))
        # The markers of transactions shift the offsets on the way back.
        producer = copy.producer(transactional_id="t")
        producer.init_transactions(LIMIT_S)
        for value in "abcd":
            producer.begin_transaction()
            producer.produce(queue.name, value)
            producer.commit_transaction(LIMIT_S)
        copy.acknowledge(copy.take(4)[::2])
        wait_until(lambda: queue.describe()["state"] == "Empty", "the old site has no worker")
        standby.run("mirror", "back", "--once", queue.name)
        self.assertEqual(self.drain(queue), ["b", "d"])

    def test_a_failback_copies_the_finished_jobs_past_the_lock_of_a_dead_worker(self):
        primary, standby = (Cairn(self.lab, name) for name in ("primary", "reserve"))
        queue = self.declare("returning", "--lock", "1h", cluster=primary)
        self.send_delayed(queue, 1, days=1)
        queue.send(*range(10))
        queue.take(1)
        standby.run("mirror", "run", "--once", "--from", primary.address)
        standby.run("mirror", "promote", "*", "--force")
        self.assertEqual(len(self.drain(Queue(standby, queue.name))), 10)

        primary.run("mirror", "run", "--once", "--adopt", "--from", standby.address)
        primary.run("mirror", "promote", "*", "--quiet-ms", "100")
        self.assertEqual(queue.describe()["state"], "Empty")
        self.assertEqual(self.drain(queue), [])

    def test_a_job_that_was_finished_at_the_standby_does_not_hide_the_others(self):
        primary, standby = (Cairn(self.lab, name) for name in ("active", "passive"))
        queue = self.declare("stray", cluster=primary)
        self.send_delayed(queue, 1, days=1)
        queue.send(*range(10))
        standby.run("mirror", "run", "--once", "--from", primary.address)
        copy = Queue(standby, queue.name)
        copy.acknowledge(copy.take(1))
        self.drain(queue)
        standby.fails("mirror", "verify", saying="other finished jobs")
        standby.fails("mirror", "promote", "*", "--quiet-ms", "100", saying="other finished jobs")


class ArchiveTest(QueueTest):
    def test_a_job_in_an_unreachable_archive_holds_up_no_other(self):
        store = self.lab.directory / "archive"
        store.mkdir()
        flags = ("--archive-url", f"file://{store}", "--archive-delay-ms", "100", "--retention-interval-ms", "100")
        cluster = Cairn(self.lab, "tiered", 1, flags)
        queue = self.declare("cold", cluster=cluster)
        cluster.run("topic", "alter", "cold", "--segment-bytes", "1MiB", "--local-retention-bytes", "1B")
        queue.send("old")
        held = queue.take(1)
        for _ in range(3):
            queue.send("x" * 700_000)
            queue.acknowledge(queue.take(1))
        segments = "**/cold~*/0/00000000000000000000.store"
        wait_until(lambda: not list(self.lab.directory.glob(segments)), "the job has left the disk")

        cluster.nodes[0].stop()
        folder = next(store.glob("*/topics/cold~*"))
        away = folder.rename(self.lab.directory / "away")
        folder.symlink_to("missing")
        cluster.start_all()
        queue.acknowledge(held, "RELEASE")
        queue.send("new")
        self.assertEqual([value_of(job) for job in queue.take(1)], ["new"])
        idle = cluster.attempt("consume", "cold", "--queue", "cold", "--timeout", "2")
        self.assertIn("the archive cannot be read", idle.stderr)

        folder.unlink()
        away.rename(folder)
        self.assertEqual([(value_of(job), job["deliveryCount"]) for job in queue.take(1)], [("old", 2)])


class WorkerTest(QueueTest):
    def worker(self, queue, script, *flags):
        """Returns once a job has printed a line. Its stdout ends when all its processes have ended."""
        worker = self.enterContext(
            subprocess.Popen(
                queue.cluster.command("consume", queue.name, "--queue", queue.name, "-f", "--exec", script, *flags),
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                start_new_session=True,
                cwd=self.lab.directory,
            )
        )
        self.addCleanup(worker.kill)
        self.assertTrue(worker.stdout.readline())
        return worker

    def test_the_first_signal_lets_concurrent_jobs_finish(self):
        queue = self.declare("graceful")
        queue.send(1, 2, 3)
        worker = self.worker(queue, "cat; until [ -e go ]; do sleep 0.05; done", "--concurrency", "2")
        self.assertTrue(worker.stdout.readline())
        os.killpg(worker.pid, signal.SIGINT)
        self.lab.write("go", "")
        self.assertEqual((worker.wait(LIMIT_S), self.drain(queue)), (0, ["3"]))

    def test_another_signal_returns_the_job_uncounted(self):
        queue = self.declare("impatient")
        queue.send(1)
        worker = self.worker(queue, "cat; sleep 999")
        wait_until(lambda: worker.terminate() or worker.poll() is not None, "the worker ends")
        self.assertEqual(queue.take(1)[0]["deliveryCount"], 1)

    def test_a_job_ends_with_its_lock_and_with_its_worker(self):
        queue = self.declare("locked", "--lock", "3s")
        queue.send(1)
        worker = self.worker(queue, "cat; sleep 999 | cat")
        self.node.run("queue", "purge", queue.name)
        self.assertIn("its lock is lost", worker.stderr.readline())
        queue.send(2)
        self.assertEqual(worker.stdout.readline(), "2\n")
        worker.kill()
        self.assertEqual(worker.communicate(timeout=LIMIT_S)[0], "")

    def test_a_stopped_job_ends_with_its_other_process_groups(self):
        queue = self.declare("wrapped")
        queue.send(1, 2)
        script = "timeout 999 sh -c 'trap \"\" TERM; cat; sleep 999'; echo done"
        limited = self.worker(queue, script, "-n", "1", "--time-limit", "2s")
        self.assertEqual(limited.communicate(timeout=LIMIT_S)[0], "")
        killed = self.worker(queue, script)
        killed.kill()
        self.assertEqual(killed.communicate(timeout=LIMIT_S)[0], "")

    def test_a_job_that_kills_its_worker_fails_alone(self):
        queue = self.declare("deadly", "--lock", "1s", "--deliveries", "2")
        queue.send("crash", 1, 2, 3)
        first = self.worker(queue, "cat; sleep 999", "--concurrency", "4")
        self.await_total(queue, "acquired", 4)
        first.kill()
        self.await_total(queue, "available", 4)

        # A job that ran beside the deadly one would not end before the worker is killed.
        script = """read job; [ $job != crash ] || { touch deadly; echo $job; sleep 999; }
            sleep 0.2; [ ! -e deadly ] || sleep 999"""
        second = self.worker(queue, script, "--concurrency", "4")
        self.await_total(queue, "acquired", 1)
        second.kill()
        self.drain(queue)
        self.await_total(queue, "lag", 0)
        self.assertEqual(self.node.run("consume", "deadly-dead-letters").split(), ["crash"])

    def test_a_worker_says_when_it_creates_a_queue(self):
        declared = self.declare("existing")
        said = [
            self.node.attempt("consume", declared.name, "--queue", name).stderr
            for name in ("mistyped", "mistyped", declared.name)
        ]
        self.assertRegex(said[0], "created the queue mistyped; failed jobs go to mistyped-dead-letters")
        self.assertEqual(said[1:], ["", ""])

    def test_a_worker_that_starts_before_its_node_finds_the_others(self):
        cluster = Cairn(self.lab, "early", 3)
        queue = self.declare("early", "--lock", "1h", cluster=cluster)
        cluster.await_settled()
        queue.send(1)
        cluster.nodes[2].stop()
        command = Teams.at(cluster, cluster.ports[2]).command(
            "consume",
            queue.name,
            "--queue",
            queue.name,
            "-f",
            "-n",
            "1",
            "--timeout",
            "10",
            "--exec",
            "cat; until [ -e finish ]; do sleep 0.05; done",
        )
        # The worker's first connection fails.
        with socket.create_server(("127.0.0.1", cluster.ports[2])) as port:
            worker = self.enterContext(
                subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=self.lab.directory)
            )
            self.addCleanup(worker.kill)
            port.accept()[0].close()
        cluster.start_all()
        self.assertEqual(worker.stdout.readline(), "1\n")
        cluster.await_settled()
        cluster.nodes[2].stop()
        self.lab.write("finish", "")
        self.assertEqual((worker.wait(LIMIT_S), queue.total("lag")), (0, 0))

    def test_a_worker_says_that_a_job_was_not_acknowledged(self):
        cluster = Cairn(self.lab, "vanishing")
        queue = self.declare("unacknowledged", "--lock", "1h", cluster=cluster)
        queue.send(1)
        worker = self.worker(queue, "cat; until [ -e vanished ]; do sleep 0.05; done", "-n", "1", "--timeout", "2")
        cluster.nodes[0].stop()
        self.lab.write("vanished", "")
        self.assertRegex(worker.communicate(timeout=LIMIT_S)[1], "acknowledgement failed.* delivered again")

    def test_the_time_limit_is_the_reason_in_the_dead_letter(self):
        queue = self.declare("slow", "--deliveries", "2")
        queue.send(1)
        self.node.run(
            "consume",
            queue.name,
            "--queue",
            queue.name,
            "-f",
            "-n",
            "2",
            "--exec",
            "sleep 999",
            "--time-limit",
            "100ms",
        )
        self.await_total(queue, "dead_lettered", 1)
        self.assertIn("delivery limit: exceeded the time limit", json.dumps(self.redrive(queue, "--dry-run")))

    def test_a_worker_outlives_the_node_that_it_was_given(self):
        cluster = Cairn(self.lab, "three", 3)
        queue = self.declare("roaming", cluster=cluster)
        cluster.await_settled()
        queue.send(1)
        worker = self.worker(Queue(Teams.at(cluster, cluster.ports[0]), queue.name), "cat", "-n", "2")
        self.await_total(queue, "lag", 0)
        cluster.nodes[0].stop()
        queue.send(2)
        self.assertEqual(worker.communicate(timeout=LIMIT_S)[0], "2\n")

    def test_a_busy_kafka_worker_holds_up_no_partition(self):
        queue = self.declare("shared", "--lock", "1h", "--config", "share.heartbeat.interval.ms=200")
        self.node.run("topic", "alter", queue.name, "--partitions", "2")
        settings = kafka_settings(self.node.address, "consumer") | {
            "group.id": queue.name,
            "share.acknowledgement.mode": "explicit",
            "log_level": 0,
        }
        busy, free = (self.enterContext(closing(ShareConsumer(settings))) for _ in range(2))
        queue.send("slow")
        busy.subscribe([queue.name])
        wait_until(lambda: len(busy.poll(0.2)), "one worker has a job")
        free.subscribe([queue.name])
        for partition in "01":
            self.node.run("produce", queue.name, "--partition", partition, stdin="quick\n")
            (job,) = wait_until(lambda: list(free.poll(0.2)), f"the other worker serves partition {partition}")
            free.acknowledge(job, AcknowledgeType.ACCEPT)


if __name__ == "__main__":
    unittest.main()
