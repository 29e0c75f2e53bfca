"""The life of jobs on one node. See tests/queues/run."""

import json
import os
import tempfile
import time
import unittest

from access import http_connection, http_login
from harness import LIMIT_S, Cairn, Lab, read_records, wait_until
from queue_client import Queue, acknowledgement, get, value_of
from teams import Teams

TAKES_LETTERS = ("--config", "errors.deadletterqueue.group.enable=true")


def values(jobs):
    return [value_of(job) for job in jobs]


class JobsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(os.environ["CAIRN"], cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.node = Cairn(cls.lab, "node")

    def queue(self, name, *flags, cluster=None):
        queue = Queue(cluster or self.node, name)
        queue.cluster.run("topic", "create", name, *flags)
        queue.set("--lock", "1h", "--retry-delay", "0")
        return queue

    def test_failed_jobs_wait_for_their_topic_and_keep_their_headers(self):
        queue = self.queue("failing")
        queue.set("--deliveries", "2", "--dead-letters", "letters")
        producer = queue.producer(compression_type="zstd")
        for value in ("bad", "flaky"):
            producer.produce(queue.name, value, "key", headers={"trace": "7"})
        producer.produce(queue.name, "too late", headers={"cairn-deliver-at": str(2**62)})
        producer.flush(LIMIT_S)
        bad, flaky = queue.take(2)
        queue.acknowledge([bad], "REJECT")
        queue.acknowledge([flaky], "RELEASE")
        queue.acknowledge(queue.take(1), "RELEASE")
        wait_until(lambda: not queue.receive() and queue.total("failed") == 3, "all have failed")
        wait_until(lambda: "does not exist" in queue.describe().get("dead_letter_error", ""), "the cause is shown")
        wait_until(lambda: queue.metric("cairn_queue_dead_letters_blocked") == 1, "the metric shows it")
        wait_until(
            lambda: "queue failing: cannot write dead letters" in self.node.attempt("cluster", "why").stdout,
            "`cluster why` shows it",
        )
        self.node.run(
            "topic", "create", "letters", *TAKES_LETTERS, "--config", "confluent.value.schema.validation=true"
        )
        self.assertNotEqual(
            self.node.attempt("produce", "letters", stdin="only letters need no schema\n").returncode, 0
        )
        wait_until(lambda: queue.total("lag") == 0, "the letters are written")
        wait_until(lambda: "dead letters" not in self.node.attempt("cluster", "why").stdout, "the finding ends")
        letters = read_records(self.node.address, "letters")
        self.assertEqual(len(letters), 3)
        self.assertRegex(letters[0], b"key 3 bad trace=7,.*topic=failing,.*offset=0,.*count=1,.*rejected")
        self.assertRegex(letters[1], b"flaky .*count=2,.*delivery limit")
        self.assertRegex(letters[2], b"too late .*30 days")

    def test_a_delayed_job_comes_after_its_time_and_blocks_no_other(self):
        queue = self.queue("delayed")
        producer, due_ms = queue.producer(), int(time.time() * 1000) + 700
        for value, at in (("later", due_ms + 3_600_000), ("soon", due_ms), ("now", 0)):
            producer.produce(queue.name, value, headers={"cairn-deliver-at": str(at)})
        producer.flush(LIMIT_S)
        self.assertEqual(
            sorted((value_of(job), job["deliveryCount"]) for job in queue.take(2)), [("now", 1), ("soon", 1)]
        )
        self.assertGreaterEqual(time.time() * 1000, due_ms)
        wait_until(lambda: queue.total("delayed") == 1, "one job is delayed")

    def test_all_views_show_the_same_backlog_and_oldest_job(self):
        queue = self.queue("viewed")
        producer, hour_ago_ms = queue.producer(), int(time.time() * 1000) - 3_600_000
        for number in range(10):
            producer.produce(queue.name, str(number), timestamp=hour_ago_ms + number)
        producer.flush(LIMIT_S)
        jobs = queue.take(6)
        queue.acknowledge([jobs[0], *jobs[4:]])
        queue.acknowledge([jobs[3]], "RELEASE", delayMs=3_600_000)
        command, console = (
            queue.describe()["partitions"][0],
            json.loads(get(self.node.ports[0], "/groups.json?group=viewed"))["partitions"][0],
        )
        wait_until(lambda: queue.metric("cairn_group_lag_records") == 7, "the metric has the lag")
        self.assertEqual((command["lag"], console["lag"]), (7, 7))
        for state, count in {"available": 4, "acquired": 2, "delayed": 1, "failed": 0}.items():
            self.assertEqual((command[state], console[state]), (count, count))
            wait_until(
                lambda state=state, count=count: queue.metric("cairn_queue_records", state) == count,
                f"the metric has {state}",
            )
        self.assertEqual(
            command["oldest"], {"offset": 1, "timestamp_ms": hour_ago_ms + 1, "deliveries": 1, "holder": "w"}
        )
        self.assertEqual((console["oldest_offset"], console["member"]), (1, "w"))
        wait_until(lambda: (queue.metric("cairn_queue_oldest_seconds") or 0) > 3599, "the metric has the age")

    def test_invalid_requests_and_settings_change_nothing(self):
        queue = self.queue("strict")
        queue.send("a")
        job = queue.take(1)[0]
        valid = {
            "group": "strict",
            "topics": ["strict"],
            "worker": "w",
            "acknowledgements": [acknowledgement(job, "ACCEPT")],
        }
        for wrong in (
            {"worker": ""},
            {"maxRecords": 10_001},
            {"waitMs": -1},
            {"topics": ["__groups"]},
            {"acknowledgements": [acknowledgement(job, "ACCEPT"), acknowledgement(job, "RELEASE", delayMs=2**30)]},
        ):
            self.assertEqual(
                self.node.call("cairn.v1.Queues/Receive", valid | wrong).get("code"), "invalid_argument", wrong
            )
        self.assertEqual(queue.acknowledge([job, job | {"offset": 9}], worker="other"), ["LOCK_LOST", "NOT_DELIVERED"])
        before = self.node.run("export", "--only", "groups")
        for wrong in (
            "share.delivery.count.limit=1",
            "share.auto.offset.reset=by_duration:1h",
            "share.isolation.level=all",
            "errors.deadletterqueue.topic.name=__groups",
            "share.heartbeat.interval.ms=50000",
            "share.what=1",
        ):
            self.assertIn(
                wrong.split("=")[0],
                self.node.attempt("group", "set", "strict", "--lock", "5s", "--config", wrong).stderr,
            )
        self.assertEqual(self.node.run("export", "--only", "groups"), before)
        self.node.fails("group", "delete", "strict", "--yes", saying="has members")
        self.node.fails("consume", "strict", "--group", "strict", saying="queue")
        self.assertEqual(queue.total("acquired"), 1)

    def test_a_command_gets_each_record_on_stdin_and_its_exit_status_decides(self):
        queue = self.queue("commands")
        trap = self.lab.directory / "trap"
        queue.send(f"$(touch {trap})", "bad", "flaky")
        self.node.fails("consume", "commands", "--queue", "commands", "--exec", "no-such-command", saying="cannot run")
        script = (
            'read -r job; echo "$job $CAIRN_JOB_DELIVERY_COUNT"; case $job$CAIRN_JOB_DELIVERY_COUNT in bad1) '
            "exit 65;; flaky1) exit 1;; esac"
        )
        printed = self.node.run("consume", "commands", "--queue", "commands", "--exec", script, "-f", "-n", "4")
        self.assertEqual(printed.splitlines(), [f"$(touch {trap}) 2", "bad 1", "flaky 1", "flaky 2"])
        self.assertEqual((trap.exists(), queue.total("lag")), (False, 0))
        wait_until(lambda: queue.describe()["state"] == "Empty", "the worker has gone")
        self.node.run("group", "reset", "commands", "--topic", "commands", "--to", "1")
        self.assertEqual(self.node.run("consume", "commands", "--queue", "commands"), "bad\nflaky\n")

    def test_a_waiting_worker_keeps_its_queue_in_use_until_it_disconnects(self):
        queue = self.queue("awaited")
        self.assertEqual(queue.receive(), [])
        wait_until(lambda: queue.describe()["state"] == "Empty", "nobody waits")
        connection = http_connection(self.node.ports[0])
        connection.request(
            "POST",
            "/cairn.v1.Queues/Receive",
            json.dumps({"group": "awaited", "topics": ["awaited"], "worker": "gone", "waitMs": 20_000}),
            {"content-type": "application/json"} | http_login(self.node.ports[0], "consumer"),
        )
        wait_until(lambda: queue.describe()["state"] == "Stable", "the worker waits")
        self.node.fails("group", "delete", "awaited", "--yes", saying="has members")
        connection.close()
        queue.send("job")
        self.assertEqual(queue.take(1)[0]["deliveryCount"], 1)

    def test_aborted_records_and_markers_are_no_jobs(self):
        queue = self.queue("transactional")
        producer = queue.producer(transactional_id="t")
        producer.init_transactions(LIMIT_S)
        for value, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce(queue.name, value)
            producer.flush(LIMIT_S)
            self.assertEqual(queue.receive(), [])
            end(LIMIT_S)
        jobs = queue.take(1)
        queue.acknowledge(jobs)
        self.assertEqual((values(jobs), queue.total("lag"), queue.total("lost")), (["committed"], 0, 0))

    def test_deleted_jobs_are_counted_and_a_held_one_can_still_be_accepted(self):
        queue = self.queue("trimmed")
        queue.send("held")
        held = queue.take(1)
        queue.send(1, 2, 3)
        self.node.run("topic", "delete-records", "trimmed", "--before", "3", "--yes")
        self.assertEqual(values(queue.take(1)), ["3"])
        self.assertEqual((queue.acknowledge(held), queue.total("lost")), ([], 2))

    def test_only_the_first_start_follows_the_reset_setting(self):
        queue = self.queue("starting")
        queue.set(
            "--config", "share.auto.offset.reset=BY_DURATION:PT1H30M", "--config", "share.partition.max.record.locks=1"
        )
        for expected in ("1", "2"):
            producer = queue.producer()
            for hours in (2, 1, 0):
                producer.produce(queue.name, str(hours), timestamp=int(time.time() - 3600 * hours) * 1000)
            producer.flush(LIMIT_S)
            self.assertEqual((values(queue.take(1)), queue.receive()), ([expected], []))
            self.node.run("topic", "delete", queue.name, "--yes")
            self.node.run("topic", "create", queue.name)

    def test_backup_export_and_mirror_carry_settings_and_start_offsets(self):
        source = Cairn(self.lab, "source")
        queue = self.queue("moving", cluster=source)
        queue.send(0, 1, 2)
        queue.acknowledge(queue.take(1))
        queue.set("--config", "share.auto.offset.reset=latest")
        state = source.run("export", "--only", "groups,offsets").partition("topic_ids:")[0]
        self.assertIn("0: {start: 1}", state)
        backup = tempfile.mkdtemp(dir=self.lab.directory)
        source.run("backup", backup)
        restored, standby = Cairn(self.lab, "restored"), Cairn(self.lab, "standby")
        restored.run("restore", "--from", backup, "--copy")
        queue.set("--deliveries", "9")
        standby.run("mirror", "run", "--once", "--from", source.address)
        self.assertIn("share.delivery.count.limit: 9", standby.run("export", "--only", "groups"))
        queue.set("--delete-config", "share.delivery.count.limit")
        standby.run("mirror", "promote", "*", "--quiet-ms", "100")
        for site in (restored, standby):
            self.assertEqual(site.run("export", "--only", "groups,offsets").partition("topic_ids:")[0], state)
            self.assertEqual(site.run("consume", "moving", "--queue", "moving", "-f", "-n", "2"), "1\n2\n")

    def test_the_way_back_carries_start_offsets_and_verify_names_changed_settings(self):
        old, new = Cairn(self.lab, "old"), Cairn(self.lab, "new")
        queue = self.queue("returning", cluster=old)
        queue.send(0)
        queue.acknowledge(queue.take(1))
        new.run("mirror", "run", "--once", "--from", old.address)
        new.run("mirror", "promote", "*", "--quiet-ms", "100")
        moved = Queue(new, queue.name)
        moved.send(1, 2)
        moved.acknowledge(moved.take(1))
        moved.set("--deliveries", "9", "--delete-config", "cairn.retry.delay.ms")
        new.run("mirror", "back", "--once", queue.name)
        verified = new.attempt("mirror", "verify", queue.name)
        output = verified.stdout + verified.stderr
        self.assertEqual(verified.returncode, 0, output)
        self.assertIn("share.delivery.count.limit is 9 here, but not at the source", output)
        self.assertIn("cairn.retry.delay.ms is the default here", output)
        self.assertNotIn("lock.duration", output)
        self.assertEqual(old.run("consume", queue.name, "--queue", queue.name, "-f", "-n", "1"), "2\n")

    def test_permissions_cover_the_topics_and_a_quota_delays_no_acknowledgement(self):
        teams = Teams(self.lab, "teams")
        self.queue("shop-jobs", cluster=teams.shop).send("x" * 500_000, "next")
        teams.bulk.fails("consume", "shop-jobs", "--queue", "bulk-q", saying="shop-jobs")
        teams.shop.fails("group", "set", "shop-jobs", "--dead-letters", "bulk-letters", saying="bulk-letters")
        teams.manage("quota", "set", "--user", "shop", "--consume-rate", "1000")
        request = {"group": "shop-jobs", "topics": ["shop-jobs"], "worker": "w"}
        jobs = []
        wait_until(
            lambda: (
                jobs.extend(json.loads(teams.http("shop", "cairn.v1.Queues/Receive", request)[1]).get("jobs", []))
                or jobs
            ),
            "a job comes",
        )
        request["acknowledgements"] = [acknowledgement(jobs[0], "ACCEPT")]
        response = json.loads(teams.http("shop", "cairn.v1.Queues/Receive", request)[1])
        self.assertEqual(
            (response["jobs"], response["refused"], Queue(teams.shop, "shop-jobs").total("lag")), ([], [], 1)
        )


if __name__ == "__main__":
    unittest.main()
