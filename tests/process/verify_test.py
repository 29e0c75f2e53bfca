"""verify_test.py CAIRN: real nodes find corruption in records that nobody reads."""

import json
import signal
import sys
import unittest

from harness import Cairn, Lab, Node, wait_until

CAIRN = sys.argv.pop(1)


def flip_bit(node: Node, segment: int) -> None:
    with sorted(node.data.glob("topics/orders~*/0/*.store"))[segment].open("r+b") as store:
        store.seek(5000)
        byte = store.read(1)[0]
        store.seek(5000)
        store.write(bytes([byte ^ 1]))


class VerifyTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = Cairn(self.enterContext(Lab(CAIRN)), "node", 3)
        self.cluster.run("topic", "create", "orders", "--partitions", "2", "--segment-bytes", "1MiB")
        for _ in range(5):
            self.cluster.run("produce", "orders", "--partition", "0", stdin=f"{'x' * 1000}\n" * 500)
        self.cluster.await_settled()

    def verify(self, *words: str) -> tuple[int, list[dict[str, object]]]:
        """Returns the exit status, and the replicas that are not intact."""
        result = self.cluster.attempt("topic", "verify", "orders", "--output", "json", *words)
        return result.returncode, [row for row in json.loads(result.stdout)["replicas"] if not row["intact"]]

    def test_the_command_fails_until_the_corruption_that_it_found_is_repaired(self) -> None:
        self.assertEqual(self.cluster.run("topic", "verify", "orders").count(": intact"), 6)
        node = self.cluster.nodes[1]
        flip_bit(node, -1)
        self.assertEqual(self.verify("--partition", "1"), (0, []))

        status, [corrupt] = self.verify()
        self.assertEqual((status, corrupt["partition"], corrupt["node"]), (1, 0, self.cluster.node_ids()[node.name]))
        self.assertIn(".store", str(corrupt["damage"]))
        self.cluster.run_until_ok("topic", "verify", "orders")
        self.assertIn("damaged log repaired", node.output())

        self.cluster.fails("topic", "verify", "orders", "--partition", "2", saying="has no partition 2")
        self.cluster.fails("topic", "verify", "missing", saying="missing")

    def test_a_stopped_node_fails_the_command_and_a_drain_warns_like_may_stop(self) -> None:
        self.cluster.nodes[2].stop(signal.SIGTERM)
        needed = self.cluster.nodes[1].name
        wait_until(
            lambda: "too few of the other replicas" in self.cluster.attempt("cluster", "may-stop", needed).stderr,
            "the stop is noticed",
        )

        status, unverified = self.verify()
        self.assertEqual((status, len(unverified)), (1, 2))
        warnings = self.cluster.json("cluster", "drain", needed, "--dry-run")["warnings"]
        self.assertIn("must not be stopped now", " ".join(warnings))

    def test_scrubbing_repairs_an_old_segment(self) -> None:
        node = self.cluster.nodes[0]
        flip_bit(node, 0)
        self.cluster.run("cluster", "set", "--config", "scrub_interval_ms=5s")
        wait_until(lambda: "damaged log repaired" in node.output(), "the replica is repaired")
        self.cluster.run_until_ok("topic", "verify", "orders")


unittest.main()
