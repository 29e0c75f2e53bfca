"""tests/state/failback_test.py CAIRN [TEST...] — the stored scope of a mirror, its permissions,
and how a standby looks."""

import json
import shutil
import subprocess
import unittest

from harness import Cairn, wait_until
from sites import SitesTest, delete_topics, fill

ALL_ACCESS = ("--access", "--password-verifiers", "--delete-access")
PROMOTE = ("mirror", "promote", "*", "--quiet-ms", "0")
ONCE = ("mirror", "run", "--once")


class ScopeTest(SitesTest):
    def setUp(self):
        super().setUp()
        self.east, self.west = self.secure("east"), self.secure("west")
        for site in (self.east, self.west):
            delete_topics(site)
        self.add_shop(self.east)
        self.add_user(self.east, "leaver", "read", "--topics", "shop-orders")
        self.from_east, self.from_west = self.source(self.east), self.source(self.west)

    def source(self, site):
        name = f"{site.name}-{site.login[1]}"
        subprocess.run(
            [self.lab.cairn, "profile", "set", name, "--addr", site.address, *site.login],
            env=self.lab.environment,
            check=True,
        )
        return ("--from-profile", name)

    def fail_over(self, *scope):
        self.west.run(*ONCE, *self.from_east, *scope)
        self.west.run("mirror", "promote", "*", "--force")
        self.west.run("user", "delete", "leaver")
        self.west.run("acl", "remove", "allow", "leaver", "read", "--topics", "shop-orders")

    def change_password(self, site):
        site.run("user", "set", "shop", "--new-password-file", self.lab.write("new", "a new password"))

    def test_a_failback_keeps_revocations(self):
        self.fail_over(*ALL_ACCESS)
        self.change_password(self.west)
        self.west.nodes[0].stop()
        self.west.nodes[0].start_listening()
        self.west.run("cluster", "health", "--wait")
        self.assertIn("would apply: --access", self.east.attempt(*ONCE, "--adopt", "--dry-run", *self.from_west).stderr)
        self.east.run(*ONCE, "--adopt", *self.from_west)
        self.assertTrue(self.east.json("mirror", "verify", "*", *self.from_west)["complete"])
        self.east.run(*PROMOTE, *self.from_west)
        self.assertNotIn("leaver", self.east.run("export"))
        self.as_user(self.east, "shop").fails("consume", "shop-orders", saying="password")
        self.west.run(*ONCE, "--adopt", *self.from_east)
        self.assertIn(" ".join(ALL_ACCESS), self.west.run("topic", "describe", "shop-orders"))

    def test_a_reinstalled_primary_gets_the_users_and_rules(self):
        self.fail_over(*ALL_ACCESS)
        self.east.nodes[0].stop()
        shutil.rmtree(self.east.data_directory())
        self.east.nodes[0].start_listening()
        self.east.run("cluster", "health", "--wait")
        self.east.run(*ONCE, "--adopt", *self.from_west)
        self.east.run(*PROMOTE, *self.from_west)
        self.west.run(*ONCE, "--adopt", *self.from_east)
        for site in (self.east, self.west):
            self.assertEqual(len(self.as_user(site, "shop").run("consume", "shop-orders").split()), 10)
            self.assertNotIn("leaver", site.run("export"))

    def test_a_primary_at_a_new_address_must_be_given_the_scope(self):
        self.fail_over(*ALL_ACCESS)
        north = self.secure("north")
        north.fails(*ONCE, "--adopt", *self.from_west, saying="if this one replaces it, add " + " ".join(ALL_ACCESS))
        self.assertNotIn("shop", north.run("user", "list"))
        north.run(*ONCE, "--adopt", *self.from_west, *ALL_ACCESS)
        self.assertIn("shop", north.run("user", "list"))

    def test_a_topic_that_was_deleted_at_the_standby_is_named_and_kept(self):
        fill(self.east, "applicants")
        self.fail_over(*ALL_ACCESS)
        self.west.run("topic", "delete", "applicants", "--yes")
        for command in ((*ONCE, "--adopt"), ("mirror", "verify"), PROMOTE):
            done = self.east.attempt(*command, *self.from_west)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("applicants: exists only here", done.stderr)
        self.assertEqual(self.east.ends("applicants"), [10])

    def test_a_standby_that_follows_its_source_again_keeps_the_scope(self):
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.west.run(*PROMOTE, *self.from_east)
        self.east.run("user", "delete", "leaver")
        self.west.run(*ONCE, "--adopt", *self.from_east)
        self.assertNotIn("leaver", self.west.run("user", "list"))

    def test_topics_that_are_copied_again_inherit_the_scope(self):
        self.fail_over(*ALL_ACCESS)
        delete_topics(self.east)
        self.east.run(*ONCE, *self.from_west)
        self.assertNotIn("leaver", self.east.run("export"))

    def test_without_deletions_in_the_scope_the_promotion_refuses(self):
        self.fail_over("--access", "--password-verifiers")
        self.east.run(*ONCE, "--adopt", *self.from_west)
        self.east.fails("mirror", "verify", *self.from_west, saying="DIFFERENT  user leaver: exists only here")
        self.east.fails(*PROMOTE, *self.from_west, "--timeout", "5", saying="(?s)leaver.*nothing was promoted")
        self.assertIn("leaver", self.east.run("user", "list"))
        self.east.run(*PROMOTE, *self.from_west, "--data-only")

    def test_the_promotion_refuses_while_a_mirrored_user_is_missing(self):
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.east.run("user", "set", "newcomer", "--new-password-file", self.lab.write("new", "a new password"))
        self.west.fails(*PROMOTE, *self.from_east, "--timeout", "3", saying="(?s)newcomer.*nothing was promoted")
        self.west.run(*ONCE, *self.from_east)
        self.west.run(*PROMOTE, *self.from_east)

    def test_verify_fails_while_one_promoted_topic_keeps_revocations_from_the_standby(self):
        fill(self.east, "drill")
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.west.run("mirror", "promote", "drill", "--force")
        self.east.run("user", "delete", "leaver")
        self.west.run(*ONCE, *self.from_east)
        self.west.fails("mirror", "verify", "*", *self.from_east, saying="DIFFERENT .* drill is writable here")
        self.west.run(*ONCE, "--adopt", *self.from_east)
        self.assertNotIn("leaver", self.west.run("user", "list"))

    def test_a_primary_keeps_its_rules_when_it_gets_one_topic_back_from_its_standby(self):
        fill(self.east, "lost")
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.east.run("topic", "delete", "lost", "--yes")
        self.west.run("mirror", "promote", "lost", "--force")
        self.east.run("user", "delete", "leaver")
        self.east.fails(*ONCE, "lost", *self.from_west, *ALL_ACCESS, saying="the source is a standby of this cluster")
        self.east.run("mirror", "promote", "lost", "--quiet-ms", "0", *self.from_west)
        self.assertNotIn("leaver", self.east.run("user", "list"))

    def test_the_failback_of_some_topics_undoes_no_revocation(self):
        fill(self.east, "logs")
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.west.run("mirror", "promote", "shop-*", "--force")
        self.west.run("user", "delete", "leaver")
        self.east.run(*ONCE, "--adopt", "shop-*", *self.from_west)
        promote = ("mirror", "promote", "shop-*", "--quiet-ms", "0", *self.from_west)
        self.east.fails(*promote, saying="(?s)user leaver: exists only here.*repeat here the revocations")
        self.east.run("user", "delete", "leaver")
        self.east.run(*promote)

    def test_an_active_site_keeps_its_rules_when_it_adopts_one_topic(self):
        fill(self.east, "trial")
        self.fail_over(*ALL_ACCESS)
        self.assertIn(
            "shop-orders is writable here", self.east.attempt(*ONCE, "--adopt", "trial", *self.from_west).stderr
        )
        self.assertIn("leaver", self.east.run("user", "list"))

    def test_later_commands_use_the_scope_until_it_is_replaced(self):
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.change_password(self.east)
        self.west.fails("mirror", "verify", *self.from_east, saying="user shop: has another password")
        fill(self.east, "later")
        self.west.run(*ONCE, *self.from_east)
        self.west.run("mirror", "verify", *self.from_east)
        self.assertTrue(self.west.json("topic", "describe", "later")["mirror"]["scope"]["delete_access"])
        self.west.run(*ONCE, *self.from_east, "later", "--no-access")
        self.assertIn("--delete-access", self.west.attempt(*ONCE, *self.from_east).stderr)
        self.west.run(*ONCE, *self.from_east, "--no-access")
        self.east.run("user", "delete", "leaver")
        self.west.run(*ONCE, *self.from_east)
        self.west.run("mirror", "verify", *self.from_east)
        self.assertIn("leaver", self.west.run("user", "list"))

    def test_a_denied_check_is_incomplete_and_fails_within_the_scope(self):
        verify = ("mirror", "verify", *self.source(self.as_user(self.east, "shop")))
        self.west.run(*ONCE, *self.from_east)
        result = json.loads(self.west.attempt(*verify, "--output", "json").stdout)
        self.assertFalse(result["complete"])
        self.assertIn("left out the ACLs", " ".join(result["unchecked"]))
        self.west.run(*ONCE, *self.from_east, *ALL_ACCESS)
        self.west.fails(*verify, saying="(?s)0 differences; INCOMPLETE.*may not compare")
        self.assertIn("INCOMPLETE", self.west.run(*verify, "shop-orders"))

    def test_the_stated_permissions_suffice_but_store_no_scope(self):
        source = self.source(self.add_user_for(self.east, "reader", "mirror --from", "shop-*"))
        team = self.add_user_for(self.west, "writer", "mirror", "shop-*")
        self.assertIn("the scope is not stored", team.attempt(*ONCE, "shop-*", *source, "--no-access").stderr)
        self.east.run("topic", "alter", "shop-orders", "--partitions", "2", "--retention-ms", "30d")
        team.run(*ONCE, "shop-*", *source)
        mirror = team.json("topic", "describe", "shop-orders")["mirror"]
        self.assertEqual((mirror["scope"], mirror["lag"]["offsets"]), (None, 0))
        team.run("mirror", "status", *source)
        self.assertEqual(team.json("mirror", "verify", "shop-*", *source)["unchecked"], [])
        team.run("mirror", "promote", "shop-*", "--quiet-ms", "0", *source)
        self.assertEqual(team.run("consume", "shop-orders", "--group", "shop-billing"), "record\n" * 4)

    def test_a_team_restores_its_only_topic(self):
        backup = str(self.lab.directory / "backup")
        self.assertFalse(self.as_user(self.east, "shop").json("backup", backup)["complete"])
        self.east.run("topic", "delete", "shop-orders")
        team = self.add_user_for(self.east, "restorer", "restore --copy", "shop-*")
        team.run("restore", "--from", backup, "--copy")
        self.assertEqual(team.run("consume", "shop-orders", "--group", "shop-billing"), "record\n" * 4)

    def test_the_login_of_a_profile_goes_only_to_its_address(self):
        self.assertIn("leaver", self.west.run("export", *self.from_east))
        self.assertIn(
            "cannot be combined", self.west.attempt(*ONCE, *self.from_east, "--from", self.west.address).stderr
        )
        self.west.fails(*ONCE, "--from-profile", "north", saying="the profiles are east-admin")


class LagTest(SitesTest):
    def test_every_node_shows_the_lag_and_its_age(self):
        east, west = Cairn(self.lab, "east"), Cairn(self.lab, "west", nodes=3)
        fill(east, "orders")
        west.run(*ONCE, "--from", east.address, "orders")
        self.assertRegex(west.run("cluster", "status"), "standby of .*: 1 read-only mirror topic, lag 0 offsets .* ago")
        east.run("produce", "orders", stdin=("x" * 1000 + "\n") * 20_000)
        mirror = west.start_mirror("run", "--from", east.address, "orders", "--rate", "1000")

        def lag_at(node):
            return json.loads(node.get("/status.json?topic=orders"))["topics"][0]["mirror"]["lag"]

        wait_until(lambda: all((lag_at(node) or {}).get("offsets") for node in west.nodes), "all nodes know the lag")
        mirror.stop()
        wait_until(lambda: lag_at(west.nodes[0])["age_ms"] > 4000, "the report ages")
        self.assertIn("READ-ONLY", west.run("topic", "describe", "orders"))
        west.run("mirror", "promote", "orders", "--force")
        west.run_until_ok("topic", "describe", "orders", saying="promoted and writable")
        self.assertNotIn("standby", west.run("cluster", "status"))


if __name__ == "__main__":
    unittest.main()
