"""conditions_test.py CAIRN: each condition has its effect, so that a test under it proves something."""

import os
import re
import signal
import subprocess
import sys
import unittest

import aged
import conditions
from harness import Cairn, Lab, Node, read_records, wait_until

CAIRN = sys.argv.pop(1)
SYNC_NS, STORE_NS = 2_000_000, 30_000_000


class ConditionsTest(unittest.TestCase):
    def traced(self, condition, *flags):
        """Starts a node, and returns a function that gives the lengths of the sleeps that it has asked for."""
        lab = self.enterContext(Lab(CAIRN, under=[condition]))
        node, trace = Node(lab, "node", *(flag.format(lab.directory) for flag in flags)), lab.directory / "trace"
        node.prefix = ["strace", "-f", "--seccomp-bpf", "-e", "trace=clock_nanosleep", "-o", str(trace)]
        node.start_ready()
        return lambda: set(map(int, re.findall(r"tv_nsec=(\d+)", trace.read_text())))

    def test_cloud_delays_syncs_and_a_directory_store(self):
        sleeps = self.traced("cloud", "--archive-url", "file://{}/archive")
        wait_until(lambda: {SYNC_NS, STORE_NS} <= sleeps(), "both are delayed")

    def test_cloud_delays_requests_to_a_bucket(self):
        lab = self.enterContext(Lab(CAIRN))
        port = lab.start("store", [sys.executable, "-u", "-m", "http.server", "--bind", "127.0.0.1", "0"]).await_output(
            r"port (\d+) "
        )[1]
        credentials = lab.write("credentials", "[default]\naws_access_key_id=test\naws_secret_access_key=test\n")
        sleeps = self.traced(
            "cloud",
            "--archive-url",
            "s3://bucket/a",
            "--archive-endpoint",
            f"http://127.0.0.1:{port}",
            "--archive-region",
            "us-east-1",
            "--archive-credentials-file",
            credentials,
        )
        wait_until(lambda: STORE_NS in sleeps(), "a request is delayed")

    def test_busy_pauses_for_random_times(self):
        sleeps = self.traced("busy")
        wait_until(lambda: len(sleeps()) >= 10, "ten pauses differ")

    def test_an_aged_cluster_has_a_history(self):
        cluster = Cairn(self.enterContext(Lab(CAIRN, under=["aged"])), "node", 3)
        trimmed, _ = aged.topics_of(cluster)
        self.assertEqual(cluster.node_ids(), {"node-0": 1, "node-1": 2, "node-2": 4})
        snapshot = (cluster.data_directory() / "controller/metadata.snapshot").read_bytes()
        self.assertEqual(set(re.findall(rb'"name":"aged-.*?"retention_ms":(-?\d+)', snapshot)), {b"1000"})
        segments = [int(path.stem) for path in cluster.data_directory().glob(f"topics/{trimmed}~*/0/*.store")]
        self.assertTrue(len(segments) > 1 and min(segments) > 0, segments)
        cluster.run("topic", "delete-records", trimmed, "--before", "end", "--yes")
        self.assertRaisesRegex(AssertionError, "has 0 records", aged.verify, cluster)

    def test_secured_users_have_only_their_permissions(self):
        cluster = Cairn(self.enterContext(Lab(CAIRN, under=["secured"])), "node")
        cluster.run("topic", "create", "orders")
        cluster.run("produce", "orders", stdin="one\n")
        self.assertEqual(len(read_records(cluster.address, "orders")), 1)
        for user, *words in (
            ("consumer", "produce", "orders"),
            ("producer", "consume", "orders"),
            ("observer", "topic", "create", "other"),
        ):
            cluster.as_user(user).fails(*words, stdin="two\n", saying="not permitted")

    def test_a_crash_fails_the_lab_even_after_a_restart(self):
        with self.assertRaisesRegex(AssertionError, "node exited with -6"), Lab(CAIRN) as lab:
            node = Node(lab, "node")
            node.start_listening()
            node.stop(signal.SIGABRT)
            node.start_listening()

    def test_a_test_near_its_time_limit_shows_where_it_waits(self):
        # The program waits for its input, and is stopped at the latest by the alarm.
        program = "import harness, signal\ndef hangs(): input()\nsignal.alarm(60)\nhangs()"
        with subprocess.Popen(
            [sys.executable, "-Bc", program],
            env=os.environ | {"TEST_TIMEOUT_SECONDS": "5"},
            stdin=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as test:
            is_shown = any("in hangs" in line for line in test.stderr)
            test.kill()
        self.assertTrue(is_shown)

    def test_all_includes_the_volume_only_on_request(self):
        self.assertNotIn("volume", conditions.parse(["all"]))
        self.assertEqual(conditions.parse(["all", "volume"]), conditions.ALL | {"volume"})

    def test_a_misspelled_condition_is_rejected(self):
        self.assertRaisesRegex(SystemExit, "unknown condition 'clod'", Lab, CAIRN, ".", ["clod"])


unittest.main()
