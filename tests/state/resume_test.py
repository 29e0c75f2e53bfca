"""tests/state/resume_test.py CAIRN [TEST...] — a restore takes the right source, and running consumers resume.
Needs kcat."""

import json
import unittest

from access import kcat_command
from harness import Cairn
from sites import SitesTest, commit, offsets

HOLD = "cairn.restore.pending"
WAITING = "topic orders: groups and queues wait for its restore"


def produce(site, name, count, topic="orders"):
    site.run("produce", topic, stdin="".join(f"{name}-{number}\n" for number in range(count)))


def records_of(consumer):
    return [line for line in consumer.output().splitlines() if line.startswith(("order-", "new-"))]


class SourceTest(SitesTest):
    def setUp(self):
        super().setUp()
        self.url = f"file://{self.lab.directory}/archive"
        self.restore = ("restore", "--from", self.url)

    def site(self, name, records=0):
        # The choice of the source depends on which clusters have records, and an aged one always has some.
        site = Cairn(self.lab, name, flags=("--archive-url", self.url), without=["aged"])
        if records:
            site.run("topic", "create", "orders")
            produce(site, name, records)
        site.run_until_ok("archive", "flush")
        return site

    def expect_question(self, site, *flags):
        done = site.attempt(*self.restore, *flags)
        self.assertEqual(done.returncode, 2, done.stdout)
        self.assertIn("choose one with --cluster", done.stderr)

    def test_a_deleted_topic_comes_from_the_cluster_itself(self):
        self.site("staging", 7)
        production = self.site("production", 10)
        for flags in ((), ("--topic", "orders", "--as", "copy")):
            self.expect_question(production, *flags)

        production.run("topic", "delete", "orders", "--yes")
        done = production.attempt(*self.restore, "--topic", "orders")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, r"source: cluster \S+ \(this cluster\), with records up to \S+Z, \S+ ago")
        self.assertEqual(production.run("consume", "orders").split(), [f"production-{n}" for n in range(10)])

    def test_a_cluster_with_a_history_takes_nothing_from_another_unasked(self):
        self.site("staging", 7)
        production = self.site("production")
        produce(production, "own", 1, "default")
        production.run("archive", "flush")
        self.expect_question(production, "--topic", "orders")

    def test_a_new_cluster_finds_the_only_one_with_records(self):
        self.site("unused")
        old = self.site("old", 3)
        old_id = old.json("cluster", "status")["cluster_id"]
        old.nodes[0].stop()
        new = self.site("new")
        for _ in range(2):
            result = new.json(*self.restore)
            self.assertEqual((result["source"]["cluster"], result["missing"]), (old_id, []))
            new.run("archive", "flush")

        self.site("staging", 1)
        self.expect_question(self.site("third"))


class HoldTest(SitesTest):
    def setUp(self):
        super().setUp()
        self.site = Cairn(self.lab, "site")
        self.store = self.lab.directory / "backup"
        self.restore = ("restore", "--from", str(self.store), "--topic", "orders")
        self.site.run("topic", "create", "orders")
        produce(self.site, "order", 100)
        for group in ("native", "kafka"):
            commit(self.site, group, "orders", 98)
        self.site.run("consume", "orders", "--queue", "workers", "-n", "98")
        self.site.run("backup", str(self.store))
        self.site.run("topic", "delete", "orders", "--yes")

    def interrupt_restore(self):
        """The first run finds a queue under the name of a consumer group, and cannot set its offsets."""
        self.site.run("group", "delete", "native")
        self.site.run("queue", "create", "native", "--topics", "default")
        done = self.site.attempt(*self.restore, "--output", "json")
        self.assertEqual(done.returncode, 1)
        self.assertIn("groups and queues still wait for topic 'orders'", json.loads(done.stdout)["missing"][-1])
        self.site.run("queue", "delete", "native", "--yes")
        self.assertIn(WAITING, self.site.run("cluster", "why"))

    def start_consumers(self):
        kcat = [
            *kcat_command(self.site.address, "operator"),
            "-u",
            "-X",
            "auto.offset.reset=earliest",
            "-G",
            "kafka",
            "orders",
        ]
        consumers = [
            self.lab.start("native", self.site.command("consume", "orders", "--group", "native", "--follow")),
            self.lab.start("kcat", kcat),
            self.lab.start("worker", self.site.command("consume", "orders", "--queue", "workers", "--follow")),
        ]
        for group in ("native", "kafka", "workers"):
            self.site.run_until_ok("group", "describe", group, saying="Stable")
        return consumers

    def expect_resumed(self, consumers):
        produce(self.site, "new", 1)
        for consumer in consumers:
            consumer.await_output("new-0")
            self.assertEqual(records_of(consumer), ["order-98", "order-99", "new-0"], consumer.log.name)

    def test_consumers_wait_until_a_second_run_has_finished(self):
        self.interrupt_restore()
        consumers = self.start_consumers()
        self.assertEqual(len(self.site.run("consume", "orders").split()), 100)
        self.assertEqual([records_of(one) for one in consumers], [[], [], []])
        self.assertNotIn(HOLD, self.site.run("export"))

        self.site.run(*self.restore)
        self.expect_resumed(consumers)
        self.site.await_settled()

    def test_an_interrupted_restore_can_be_released(self):
        self.interrupt_restore()
        self.site.run("topic", "alter", "orders", "--delete-config", HOLD)
        self.site.await_settled()
        self.assertEqual(self.site.run("consume", "orders", "--queue", "workers").split(), ["order-98", "order-99"])

    def test_a_later_backup_does_not_hide_the_deleted_topic(self):
        self.site.run("topic", "create", "orders")
        self.site.run("backup", str(self.store))
        self.site.run("topic", "delete", "orders", "--yes")
        self.interrupt_restore()
        self.site.run("backup", str(self.store))
        self.site.run("topic", "delete", "orders", "--yes")

        self.assertIn("the one before it is restored", self.site.run(*self.restore))
        self.assertEqual((self.site.ends("orders"), offsets(self.site, "native")), ([100], {"orders": 98}))

    def test_an_empty_topic_is_filled_only_if_no_consumer_has_a_position(self):
        self.site.run("topic", "create", "orders")
        native, kcat, worker = self.start_consumers()
        self.site.fails(*self.restore, saying="is reading the empty topic 'orders'")
        self.assertEqual(self.site.ends("orders"), [0])

        for consumer in (native, kcat):
            consumer.popen.terminate()
        self.site.run_until_ok(*self.restore)
        self.expect_resumed([worker])
        self.assertEqual(offsets(self.site, "kafka"), {"orders": 98})


class PermissionTest(SitesTest):
    def test_a_team_holds_its_topic_without_permissions_on_the_cluster(self):
        site = self.secure("site")
        shop = self.add_user(site, "shop", "all", "--topics", "shop-*", "--groups", "shop-*")
        store = str(self.lab.directory / "backup")
        shop.run_until_ok("topic", "create", "shop-orders")
        produce(shop, "order", 10, "shop-orders")
        shop.run("consume", "shop-orders", "--queue", "shop-work")
        shop.run("backup", store, "shop-orders")

        shop.run("topic", "delete", "shop-orders", "--yes")
        shop.run("topic", "create", "shop-orders")
        worker = self.lab.start("worker", shop.command("consume", "shop-orders", "--queue", "shop-work", "--follow"))
        shop.run_until_ok("group", "describe", "shop-work", saying="Stable")
        result = shop.json("restore", "--from", store)
        self.assertEqual((result["missing"], result["state"]), ([], ["offsets of group shop-work"]))
        produce(shop, "new", 1, "shop-orders")
        worker.await_output("new-0")
        self.assertEqual(records_of(worker), ["new-0"])

        shop.run("topic", "delete", "shop-orders", "--yes")
        site.run("acl", "deny", "shop", "alter-configs", "--topics", "shop-*")
        self.assertIn("running consumers may read", shop.attempt("restore", "--from", store).stderr)
        self.assertNotIn(HOLD, site.run("topic", "describe", "shop-orders"))


if __name__ == "__main__":
    unittest.main()
