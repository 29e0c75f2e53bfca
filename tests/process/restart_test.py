"""restart_test.py CAIRN: real nodes restart from an old metadata snapshot, or on a busy machine."""

import signal
import sys
import unittest

import aged
from harness import Cairn, Lab, Node, wait_until

CAIRN = sys.argv.pop(1)


class RestartTest(unittest.TestCase):
    def test_without_a_controller_only_the_local_password_counts_and_nothing_expires(self):
        lab = self.enterContext(Lab(CAIRN))
        admin, old, new = (lab.write(name, f"password-is-{name}\n") for name in ("admin", "old", "new"))
        operator = ("--user", "admin", "--password-file", admin)
        cluster = Cairn(
            lab, "node", 3, ("--passwords", "--admin-password-file", admin, "--retention-interval-ms", "100"), operator
        )
        cluster.await_settled()
        cluster.run(
            "topic", "create", "orders", "--partitions", "3", "--replication-factor", "1", "--retention-bytes", "1B"
        )
        for user in ("shop", "former"):
            cluster.run("user", "set", user, "--new-password-file", old)
        aged.force_snapshot(cluster.nodes, operator)
        cluster.run("user", "set", "shop", "--new-password-file", new)
        cluster.run("user", "delete", "former", "--yes")
        cluster.run("topic", "alter", "orders", "--retention-bytes", "-1")
        for partition in "012":
            cluster.run("produce", "orders", "--partition", partition, stdin="order\n" * 100)
        for node in cluster.nodes:
            node.stop(signal.SIGTERM)

        first = cluster.nodes[0]
        first.start_listening()
        cluster.address = first.address
        self.assertFalse(first.is_ready())
        cluster.fails("cluster", "why", "--timeout", "2", saying="no controller.*has not caught up")
        for user, password in (("former", old), ("shop", old), ("shop", new)):
            cluster.login = ("--user", user, "--password-file", password)
            cluster.fails("topic", "describe", "default", "--timeout", "2", saying="has not loaded the cluster's users")

        reader = lab.start("reader", cluster.command("topic", "list", "--timeout", "120"))
        cluster.login = operator
        cluster.start_all()
        wait_until(lambda: not reader.is_running(), "the waiting client is served")
        self.assertIn("orders", reader.output())
        self.assertEqual(cluster.run("consume", "orders", "--linearizable"), "order\n" * 300)
        cluster.login = ("--user", "former", "--password-file", old)
        cluster.fails("topic", "list", saying="wrong name or password")

    def test_a_node_starts_at_new_addresses_on_a_busy_machine(self):
        lab = self.enterContext(Lab(CAIRN, under=["busy"]))
        for _ in range(20):
            node = Node(lab, "node")
            node.start_ready()
            self.assertEqual(
                (node.metric("cairn_metadata_caught_up"), node.metric("cairn_retention_waiting_seconds")), (1, 0)
            )
            self.assertEqual(node.stop(signal.SIGTERM), 0, node.output()[-3000:])


unittest.main()
