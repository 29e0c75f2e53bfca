"""identity_test.py CAIRN [TEST...]: an empty node joins only its own cluster.

UpgradeTest needs the binary of the last release in CAIRN_PREVIOUS_RELEASE; tests/kafka/rolling_upgrade_test runs it."""

import json
import os
import shutil
import signal
import subprocess
import sys
import unittest
import uuid
from contextlib import suppress
from typing import Any

from access import open_http
from harness import Lab, Node, wait_until

CAIRN = os.path.abspath(sys.argv.pop(1))
PREVIOUS = os.path.abspath(os.environ.pop("CAIRN_PREVIOUS_RELEASE", ""))


def identity(text: str) -> tuple[str, ...]:
    return ("--cluster-identity", text)


class ClustersTest(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(CAIRN))

    def ask(self, node: Node, *words: str) -> Any:
        """None while the node does not answer."""
        command = [CAIRN, *words, "--addr", node.address, "--timeout", "2", "--output", "json"]
        done = subprocess.run(command, capture_output=True, text=True, env=self.lab.environment, check=False)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def members(self, node: Node) -> dict[str, int]:
        status = self.ask(node, "cluster", "status") or {"nodes": []}
        return {row["name"]: row["id"] for row in status["nodes"] if row["state"] == "active"}

    def form(self, prefix: str, *flags: str, program: str = CAIRN) -> list[Node]:
        """Three nodes. The first has no join address."""
        nodes = [Node(self.lab, f"{prefix}-{number}", *flags) for number in range(3)]
        for node in nodes:
            node.program = program
            node.joins = () if node is nodes[0] else nodes[:1]
            node.start_ready()
        self.await_healthy(nodes[0])
        return nodes

    def await_healthy(self, node: Node) -> None:
        wait_until(lambda: self.ask(node, "cluster", "health", "--nodes", "3"), "the cluster is healthy", 300)

    def take_address(self, node: Node, name: str, *flags: str) -> Node:
        """Kills the node, and returns an empty one with its ports."""
        node.stop()
        return Node(self.lab, name, *flags, port=node.port, data=self.lab.directory / f"new-{name}")

    def replace(self, node: Node, witness: Node) -> None:
        former = self.members(witness)[node.name]
        node.stop()
        shutil.rmtree(node.data)
        node.start()
        wait_until(lambda: self.members(witness).get(node.name, former) != former, f"{node.name} has a new ID")

    def expect_own_cluster(self, first: Node, other: Node) -> None:
        """`first` waits for a second node until `other` has called it, and then forms a cluster with that one."""
        second = Node(self.lab, "staging-1", *first.flags)
        first.joins = second.joins = (first, second)
        first.start_listening()
        first.await_output("this is node 0, not|has the cluster_identity")
        second.start()
        wait_until(lambda: len(self.members(second)) >= 2, "the new nodes are in a cluster")
        self.assertEqual(set(self.members(second)), {first.name, second.name})
        self.assertNotIn(second.name, self.members(other))
        # A cluster without an identity may have heard of the node before that had a cluster.
        listed = [row for row in self.ask(other, "cluster", "members")["members"] if row["name"] == second.name]
        self.assertIn([row["kind"] for row in listed], ([], ["joining"]))


class IdentityTest(ClustersTest):
    def test_a_starting_node_never_describes_a_cluster_without_an_id(self) -> None:
        def first_id(node: Node) -> str:
            """Asks without a pause, because the ID is unknown for only a few milliseconds."""
            path, headers = "/cairn.v1.Admin/DescribeCluster", {"Content-Type": "application/json"}
            while node.is_running():
                with suppress(OSError), open_http(node.port, path, "admin", b"{}", headers=headers) as response:
                    return json.load(response)["clusterId"]
            raise AssertionError(node.exit_report())

        for number in range(20):
            node = Node(self.lab, f"new-{number}")
            node.start()
            self.assertNotEqual(uuid.UUID(first_id(node)).int, 0)
            node.stop()

    def test_nodes_with_join_addresses_form_their_own_cluster_at_a_reused_address(self) -> None:
        prod = self.form("prod")
        staging = self.take_address(prod[2], "prod-2", "--bootstrap-expect", "2", "--log-level", "debug")
        staging.log = self.lab.directory / "staging.log"
        self.expect_own_cluster(staging, prod[0])

    def test_a_first_node_is_taken_back_only_under_its_name(self) -> None:
        prod = self.form("prod")
        stranger = self.take_address(prod[0], "stranger")
        stranger.start_ready()
        stranger.await_output("the called node belongs to cluster")
        self.assertEqual(list(self.members(stranger)), ["stranger"])
        stranger.stop()
        wait_until(lambda: self.members(prod[1]), "the cluster has a controller")
        self.replace(prod[0], prod[1])

    def test_a_first_node_whose_only_join_address_is_its_own_is_taken_back(self) -> None:
        first, second, _ = self.form("prod")
        for address, flags in (
            (first.gossip_address, ["--bootstrap"]),
            (f"localhost:{first.port + 1}", ["--bootstrap-expect", "3"]),
            (f"localhost:{first.port}", ["--bootstrap"]),
        ):
            first.flags = ["--start-join-addrs", address, *flags]
            self.replace(first, second)
            self.await_healthy(second)

    def test_a_node_that_is_called_by_its_name_forms_no_cluster_until_the_calls_end(self) -> None:
        prod = self.form("prod")
        twin = self.take_address(prod[0], "prod-0", "--bootstrap")
        twin.joins = (Node(self.lab, "absent"),)
        twin.start()
        twin.await_output("a cluster expects a member here")
        twin.await_output('"level":"warn".*not joined yet')  # long after it would have formed one
        self.assertEqual(self.members(twin), {})
        for node in prod[1:]:
            node.stop()
        wait_until(lambda: list(self.members(twin)) == ["prod-0"], "it has formed a cluster")

    def test_another_identity_is_rejected_for_a_join_and_a_replacement(self) -> None:
        prod = self.form("prod", *identity("prod"))
        before = self.members(prod[1])
        newcomer = Node(self.lab, "newcomer", *identity("staging"))
        newcomer.joins = prod[1:]
        newcomer.start_listening()
        newcomer.await_output("not joined yet.*has the cluster_identity")

        twin = self.take_address(prod[0], "prod-0", *identity("staging"))
        twin.start_ready()
        self.assertEqual(list(self.members(twin)), ["prod-0"])
        self.assertEqual(wait_until(lambda: self.members(prod[1]), "the cluster has a controller"), before)

    def test_the_first_identity_is_stored_and_a_node_without_one_may_join(self) -> None:
        first = Node(self.lab, "first", *identity("prod"), "--cluster-name", "one")
        first.start_ready()
        metadata = first.data / "controller"
        wait_until(
            lambda: any(b"set_cluster_identity" in file.read_bytes() for file in metadata.rglob("*.store")),
            "the identity is stored",
        )
        first.stop(signal.SIGTERM)
        first.flags = list(identity("renamed"))
        first.start_ready()
        first.await_output("cluster_identity ignored")

        nodes = [
            Node(self.lab, "renamed", *identity("renamed")),
            Node(self.lab, "same", *identity("prod"), "--cluster-name", "two"),
            Node(self.lab, "none"),
        ]
        for node in nodes:
            node.joins = (first,)
            node.start_listening()
        nodes[0].await_output("not joined yet.*has the cluster_identity")
        wait_until(lambda: set(self.members(first)) == {"first", "same", "none"}, "two nodes have joined")


class UpgradeTest(ClustersTest):
    def test_a_pod_is_replaced_during_and_after_an_upgrade(self) -> None:
        """As with the chart, the identity arrives as a variable, and every node has all join addresses."""
        prod = self.form("prod", program=PREVIOUS)
        for node in prod:
            node.joins, node.program = prod, CAIRN
            node.flags += ["--bootstrap-expect", "3"]
            node.environment = node.environment | {"CAIRN_CLUSTER_IDENTITY": "shop/prod"}

        self.replace(prod[2], prod[0])
        for node in prod[:2]:
            self.await_healthy(prod[2])
            node.stop(signal.SIGTERM)
            node.start_ready()
        self.await_healthy(prod[2])
        self.replace(prod[0], prod[2])
        self.await_healthy(prod[2])

    def test_new_nodes_do_not_join_an_older_cluster_that_calls_them(self) -> None:
        prod = self.form("prod", program=PREVIOUS)
        flags = ("--bootstrap-expect", "2", "--log-level", "debug", *identity("staging"))
        self.expect_own_cluster(self.take_address(prod[2], "staging-0", *flags), prod[0])


if __name__ == "__main__":
    unittest.main()
