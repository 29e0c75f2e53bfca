"""duties_test.py CAIRN: a real node reports the background work that it cannot do,
and cleans up after interrupted work."""

import json
import re
import shutil
import signal
import subprocess
import sys
import unittest

from harness import Cairn, Lab, wait_until

CAIRN = sys.argv.pop(1)


def age_of(node, duty, event):
    return float(
        re.search(rf'^cairn_duty_age_seconds{{duty="{duty}",of="{event}"}} (\S+)', node.get("/metrics"), re.MULTILINE)[
            1
        ]
    )


class DutiesTest(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(CAIRN))

    def test_failing_retention_is_a_problem_everywhere_but_blocks_no_restart(self):
        cluster = Cairn(self.lab, "node", 3, ("--retention-interval-ms", "200"))
        cluster.run("topic", "create", "orders")
        cluster.run("produce", "orders", stdin="order\n" * 10)
        cluster.await_settled()
        node = cluster.nodes[1]
        obstacle = next(node.data.glob("topics/orders~*/0")) / "log-start.new"
        obstacle.mkdir()
        cluster.run("topic", "alter", "orders", "--retention-ms", "1ms")

        problem = (
            r'\(node-1\): background duty "retention" has been failing for \d+ s: partition orders/0: .*log-start.new'
        )
        cluster.run_until_ok("cluster", "why", saying=problem)
        cluster.fails("cluster", "health", saying=problem)
        self.assertGreater(age_of(node, "retention", "problem"), 0)
        self.assertEqual(age_of(cluster.nodes[0], "retention", "problem"), 0)
        self.assertEqual(node.output().count("a background duty is not being done"), 1)

        self.assertTrue(node.is_ready())
        for other in cluster.nodes:
            cluster.run_until_ok("cluster", "may-stop", other.name)
        health = cluster.json("cluster", "health", "--wait", "--timeout", "60", "--ignore-duties")
        self.assertRegex(health["warnings"][0], problem)

        obstacle.rmdir()
        cluster.run_until_ok("cluster", "health")
        self.assertEqual(age_of(node, "retention", "pending_work"), 0)
        self.assertIn("a background duty has recovered", node.output())
        self.assertEqual([path.name for path in obstacle.parent.glob("*.store")], [f"{10:020}.store"])

    def test_state_snapshots_that_the_archive_rejects_are_a_problem(self):
        archive = self.lab.directory / "archive"
        archive.mkdir()
        cluster = Cairn(self.lab, "node", 1, ("--archive-url", archive.as_uri(), "--archive-delay-ms", "1000"))
        folder = wait_until(lambda: list(archive.glob("*/state")), "the first snapshot is written")[0]
        shutil.rmtree(folder)
        folder.touch()
        cluster.run("topic", "create", "orders")
        cluster.run_until_ok("cluster", "why", saying='"state_snapshots" has been failing')
        folder.unlink()
        cluster.run_until_ok("cluster", "health")

    def test_security_files_that_are_not_in_use_are_a_problem_until_they_are_corrected(self):
        cluster = Cairn(self.enterContext(Lab(CAIRN, under=["secured"])), "node")
        cluster.await_settled()
        key = cluster.secrets / "node-key.pem"
        original = key.read_bytes()
        for spoil, subject in (
            (lambda: key.write_text("no key\n"), "the certificates"),
            (key.unlink, "the security files"),
        ):
            spoil()
            cluster.run_until_ok(
                "cluster", "why", saying=f'"security_reload" has been failing .*{subject}: .*node-key.pem'
            )
            key.write_bytes(original)
            cluster.run_until_ok("cluster", "health")

    def test_a_token_issuer_without_keys_and_an_invalid_list_of_issuers_are_problems(self):
        issuers = self.lab.directory / "issuers.yaml"
        template = "issuers:\n  - issuer: https://127.0.0.1:1/{0}\n    audience: cairn\n    jwks_file: {1}\n"
        issuers.write_text(template.format("gone", self.lab.directory / "missing.json"))
        admin = self.lab.write("admin", "password-is-admin\n")
        flags = ("--passwords", "--admin-password-file", admin, "--oidc-file", str(issuers))
        cluster = Cairn(self.lab, "node", 1, flags, ("--user", "admin", "--password-file", admin))
        cluster.run_until_ok("cluster", "why", saying='"token_keys" has been failing .*/gone.*missing.json')
        issuers.write_text("issuers: [")
        cluster.run_until_ok("cluster", "why", saying='"security_reload" has been failing .*the token issuers')


class LeftoversTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cairn(self.enterContext(Lab(CAIRN)), "node", 1, ("--retention-interval-ms", "200"))
        self.node = self.cluster.nodes[0]

    def verify(self):
        done = subprocess.run(
            [CAIRN, "log", "verify", self.node.data, "--output", "json"], capture_output=True, text=True, check=False
        )
        report = json.loads(done.stdout)
        self.assertEqual(done.returncode, 0 if report["ok"] else 1)
        return report

    def assert_is_removed_by_a_start(self, leftover, topic, records):
        report = self.verify()
        self.assertEqual((report["findings"], report["leftovers"]), ([], [str(leftover)]))
        self.assertTrue(leftover.exists())
        self.node.start_ready()
        self.assertFalse(leftover.exists())
        self.assertEqual(self.cluster.run("consume", topic, "--linearizable"), records)

    def test_a_directory_that_cannot_be_checked_whole_is_not_called_intact(self):
        self.node.stop()
        raft = self.node.data / "raft"
        raft.rename(raft.with_name("moved"))
        raft.touch()
        for path, status, cause in (
            (self.node.data, 1, "cannot check for missing"),
            (self.node.data.parent, 2, "a data directory"),
        ):
            done = subprocess.run([CAIRN, "log", "verify", path], capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stdout), (status, ""))
            self.assertIn(cause, done.stderr)

    def test_an_interrupted_roll_is_no_damage_but_an_emptied_segment_is(self):
        self.cluster.run("topic", "create", "orders")
        self.cluster.run("produce", "orders", stdin="order\n" * 10)
        self.node.stop()
        second = next(self.node.data.glob("topics/orders~*/0")) / f"{10:020}.store"
        second.touch()
        self.assert_is_removed_by_a_start(second, "orders", "order\n" * 10)

        self.cluster.run("topic", "alter", "orders", "--segment-ms", "1s")
        wait_until(second.exists, "the log rolls")
        self.cluster.run("topic", "alter", "orders", "--segment-ms", "1h")
        self.cluster.run("produce", "orders", stdin="order\n")
        self.node.stop(signal.SIGTERM)
        second.write_bytes(b"")
        report = self.verify()
        self.assertEqual((report["ok"], report["leftovers"]), (False, []))

    def test_the_sources_of_an_interrupted_compaction_are_no_damage(self):
        self.cluster.run("topic", "create", "table", "--segment-ms", "1s")
        log = wait_until(lambda: list(self.node.data.glob("topics/table~*/0")), "the replica exists")[0]
        for number in (1, 2):
            self.cluster.run("produce", "table", "--key-separator", ":", stdin=f"k:{number}\n")
            wait_until((log / f"{number:020}.store").exists, "the log rolls")
        source = log / f"{1:020}.store"
        saved = shutil.copy(source, self.cluster.lab.directory)
        self.cluster.run("topic", "alter", "table", "--config", "cleanup.policy=compact")
        wait_until(lambda: not source.exists(), "compaction merges the segments")
        self.node.stop(signal.SIGTERM)
        shutil.copy(saved, source)
        self.assert_is_removed_by_a_start(source, "table", "2\n")


unittest.main()
