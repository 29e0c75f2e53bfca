"""tests/state/standby_test.py CAIRN [TEST...] — the users, ACLs, quotas and settings of a standby."""

import unittest

from harness import Cairn
from sites import SitesTest, apply, delete_topics, fill


class AccessTest(SitesTest):
    def setUp(self):
        super().setUp()
        self.east, self.west = self.secure("east"), self.secure("west")
        delete_topics(self.east)
        self.add_shop(self.east)
        self.once = ("mirror", "run", "--once", *self.source("admin"))
        self.verify = ("mirror", "verify", *self.source("admin"))
        self.west.run(*self.once)

    def source(self, user):
        return ("--from", self.east.address, "--from-user", user, "--from-password-file", self.login(user)[-1])

    def warnings(self, *words):
        done = self.west.attempt(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stderr

    def test_verify_fails_until_the_team_can_work_at_the_standby(self):
        self.assertIn("would apply + ACL", self.warnings(*self.once, "--access", "--dry-run"))
        self.west.fails(*self.verify, saying="(?s)user shop: is missing.*quota of topics shop-.*ACL allow User:shop")
        self.west.run(*self.verify, "--data-only")
        self.assertIn("user shop cannot be created", self.warnings(*self.once, "--access"))
        self.west.fails(*self.verify, saying="user shop: is missing")
        self.west.run(*self.once, "--access", "--password-verifiers")
        self.assertNotIn("warning", self.warnings(*self.verify))
        apply(self.west, "quotas: [{user: shop, producer_byte_rate: 5000}]")
        self.assertIn("quota of user shop differs", self.warnings(*self.verify))
        self.east.nodes[0].stop()
        self.west.run("mirror", "promote", "*", "--force")
        self.assertEqual(
            self.as_user(self.west, "shop").run("consume", "shop-orders", "--group", "shop-billing"), "record\n" * 4
        )

    def test_status_and_promote_only_warn_and_a_promoted_site_keeps_its_rules(self):
        for command in (("status",), ("promote", "*", "--quiet-ms", "0")):
            self.assertIn("warning: user shop: is missing", self.warnings("mirror", *command, *self.source("admin")))
        self.west.fails(*self.once, "--access", saying="promoted")
        self.assertIn("acls: []", self.west.run("export"))

    def test_verify_only_warns_without_permission_or_for_a_mirror_of_some_topics(self):
        self.assertIn("the source left out the ACLs", self.warnings("mirror", "verify", *self.source("shop")))
        self.west.fails("mirror", "run", "--once", "--access", *self.source("shop"), saying="the source denies")
        self.west.run(*self.verify, "shop-orders")
        fill(self.east, "other")
        self.assertIn("this cluster lacks 5 of", self.warnings(*self.verify))

    def test_a_running_mirror_deletes_only_when_asked(self):
        self.add_user(self.west, "former", "read", "--topics", "*")
        self.west.run(*self.once, "--access")
        self.assertIn("User:former", self.west.run("export"))
        mirror = self.west.start_mirror("run", *self.source("admin"), "--access", "--delete-access")
        mirror.await_output("applied - ACL allow User:former")
        self.assertNotIn("former", self.west.run("export"))
        mirror.popen.terminate()
        self.assertEqual(mirror.popen.wait(), 0)

    def test_verify_and_promote_say_that_the_source_hides_groups(self):
        self.east.run("consume", "shop-orders", "--group", "audit", "-n", "2")
        for command in (("verify",), ("promote", "--quiet-ms", "0")):
            said = self.warnings("mirror", *command, "shop-orders", *self.source("shop"))
            self.assertIn("groups that this user may not describe", said)


class CasbinTest(SitesTest):
    def test_a_stored_policy_does_not_keep_deleted_users(self):
        model = self.lab.write(
            "model.conf",
            "[request_definition]\nr = sub, obj, act\n[policy_definition]\np = sub, obj, act\n"
            "[policy_effect]\ne = some(where (p.eft == allow))\n[matchers]\nm = r.sub == p.sub\n",
        )
        policy, login = self.lab.write("policy.csv", "p, admin, *, *\n"), self.login("admin")
        flags = ("--passwords", "--admin-password-file", login[-1], "--acl-from-cluster")
        flags += ("--acl-model-file", model, "--acl-policy-file", policy)
        east, west = (Cairn(self.lab, name, flags=flags, login=login) for name in ("east", "west"))
        east.run("acl", "set", "--model", model, "--policy", policy)
        fill(east, "orders")
        west.run("user", "set", "former", "--new-password-file", self.login("former")[-1])
        source = ("--from", east.address, "--from-user", "admin", "--from-password-file", login[-1])
        west.run("mirror", "run", "--once", *source, "--access", "--delete-access")
        self.assertNotIn("former", west.run("user", "list"))


class SettingsTest(SitesTest):
    def test_a_batch_limit_admits_the_same_records_at_both_sites(self):
        east, west = Cairn(self.lab, "east"), Cairn(self.lab, "west")
        east.run("topic", "create", "t", "--max-batch-bytes", "64KiB")
        for change in ((), ("--config", "max.message.bytes=100000"), ("--delete-config", "max.message.bytes")):
            if change:
                east.run("topic", "alter", "t", *change)
            west.run("mirror", "run", "--once", "--from", east.address)
            west.run("mirror", "verify")
            self.assertEqual(*("max.message.bytes" in site.run("topic", "describe", "t") for site in (east, west)))

    def test_a_standby_follows_both_size_limits(self):
        east, west = Cairn(self.lab, "east"), Cairn(self.lab, "west")
        east.run("topic", "create", "t", "--max-batch-bytes", "2MiB")
        for change in ((), ("--max-batch-bytes", "3MiB"), ("--max-record-bytes", "16MiB")):
            if change:
                east.run("topic", "alter", "t", *change)
                west.fails("mirror", "verify", saying="the source has max")
            west.run("mirror", "run", "--once", "--from", east.address)
            west.run("mirror", "verify")
            for limit in ("max_record_bytes", "max_batch_bytes"):
                self.assertEqual(*(site.json("topic", "describe", "t")["settings"][limit] for site in (east, west)))
        west.run("mirror", "promote", "*", "--force")
        west.run("produce", "t", "--raw", "5000000", stdin="x" * 5_000_000)


if __name__ == "__main__":
    unittest.main()
