"""tests/state/apply_test.py CAIRN [TEST...] — `cairn export` and `cairn apply`."""

import unittest

from harness import Cairn
from sites import SitesTest, apply, commit, delete_topics, fill, offsets, without_ids


class ApplyTest(SitesTest):
    def test_an_export_gives_another_cluster_the_same_state(self):
        east, west = self.secure("east"), self.secure("west")
        delete_topics(west)
        self.add_shop(east)
        east.run(
            "topic",
            "create",
            "table",
            "-p",
            "3",
            "--cleanup-policy",
            "compact",
            "--max-record-bytes",
            "16MiB",
            "-c",
            "delete.retention.ms=5000ms",
        )
        fill(west, "shop-orders")
        document, before = east.run("export", "--password-verifiers"), west.run("export")
        self.assertIn("+ topic table: partitions 3", apply(west, document, "--dry-run", "--trust-offsets"))
        self.assertEqual(west.run("export"), before)
        apply(west, document, "--trust-offsets")
        self.assertEqual(without_ids(west.run("export", "--password-verifiers")), without_ids(document))
        self.assertEqual(apply(west, document, "--delete", "--delete-topics"), "no changes\n")
        self.assertEqual(
            self.as_user(west, "shop").run("consume", "shop-orders", "--group", "shop-billing"), "record\n" * 4
        )
        self.assertEqual(
            west.json("topic", "describe", "table")["settings"], east.json("topic", "describe", "table")["settings"]
        )

    def test_only_a_super_user_who_asks_gets_verifiers(self):
        east = self.secure("east")
        operator = self.add_user(east, "operator", "all", "--cluster")
        self.assertIn("  operator: {}\n", east.run("export"))
        self.assertIn("  operator: {}\n", operator.run("export", "--only", "users"))
        operator.fails("export", "--password-verifiers", saying="requires a super user")

    def test_a_team_exports_and_applies_its_own_part(self):
        east = self.secure("east")
        self.add_shop(east)
        shop = self.as_user(east, "shop")
        done = shop.attempt("export")
        self.assertRegex(done.stderr, "left out the ACLs.*\n.*left out the users.*\n.*left out the quotas")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(shop.run("export", "--allow-partial"), done.stdout)
        self.assertNotIn("acls", done.stdout)
        self.assertIn("partitions 1 -> 2", apply(shop, done.stdout.replace("partitions: 1", "partitions: 2")))
        shop.fails("apply", "-", stdin="acls: []", saying="cannot compare")
        shop.fails(
            "apply",
            "-",
            stdin="groups: {other: {consumer.session.timeout.ms: 9000}}",
            saying="NOT APPLIED  group other",
        )

    def test_a_partial_export_deletes_nothing_that_its_user_could_not_see(self):
        east = self.secure("east")
        self.add_shop(east)
        fill(east, "payroll")
        auditor = self.add_user(east, "auditor", "describe", "--cluster")
        auditor.fails("export", "--only", "topics", saying="left out some topics")
        before = east.run("export")
        self.assertNotIn("partial", before)

        for user in (auditor, self.as_user(east, "shop")):
            document = user.run("export", "--only", "topics", "--allow-partial")
            self.assertNotIn("payroll", document)
            east.fails("apply", "-", "--delete-topics", stdin=document, saying="may lack some topics")
            self.assertEqual(apply(east, document), "no changes\n")
        self.assertEqual(east.run("export"), before)

    def test_a_short_retention_survives_an_export_of_any_release(self):
        east = Cairn(self.lab, "east")
        earlier = "format: 1\ntopics: {brief: {configs: {retention.ms: 600000}}}"
        apply(east, earlier)
        self.assertEqual(apply(east, earlier), "no changes\n")
        east.fails("apply", "-", stdin=earlier.replace("600000", "30"), saying="line 2: .*needs a unit")

        document = east.run("export")
        east.run("topic", "alter", "brief", "--retention-ms", "1d")
        self.assertIn("retention.ms 86400000 -> 600000", apply(east, document))

    def test_deletes_only_when_asked(self):
        east = self.secure("east")
        delete_topics(east)
        self.add_shop(east)
        nothing = "format: 2\nusers: {}\nacls: []\nquotas: []\ngroups: {}\n"
        self.assertEqual(apply(east, nothing + "topics: {}"), "no changes\n")
        apply(east, nothing + "topics: {}", "--delete")
        self.assertEqual(east.run("export", "--only", "users,acls,quotas,groups"), nothing)
        self.assertEqual(apply(east, "topics: {}", "--delete-topics"), "- topic shop-orders\napplied 1 change\n")
        self.assertEqual(east.ends("shop-orders"), [])

    def test_one_run_reaches_any_combination_of_size_limits(self):
        east = Cairn(self.lab, "east")
        choices = [
            "",
            "max.message.bytes: 2000",
            "max_record_bytes: 2000",
            "max.message.bytes: 3000",
            "max.message.bytes: 2000, max_record_bytes: 2000",
            "max.message.bytes: 3000, max_record_bytes: 2000",
        ]
        pairs = [(first, second) for first in choices for second in choices]
        for step in (0, 1):
            text = "topics:\n" + "".join(f"  t{i}: {{configs: {{{pair[step]}}}}}\n" for i, pair in enumerate(pairs))
            apply(east, text, "--delete")
            self.assertEqual(apply(east, text, "--delete"), "no changes\n")

    def test_an_invalid_file_changes_nothing(self):
        east = Cairn(self.lab, "east")
        apply(east, "topics: {wide: {partitions: 2}}")
        before = east.run("export")
        for entry in (
            "b: {configs: {retention.ms: soon}}",
            "wide: {partitions: 1}",
            "wide: {configs: {retention.ms: 30}}",
            "b: {replication_factor: 3}",
            "b: [",
            "b: {configs: {cleanup.policy: compact, local.retention.ms: 5ms}}",
        ):
            east.fails(
                "apply", self.lab.write("bad.yaml", f"topics:\n  a: {{}}\n  {entry}\n"), saying="bad.yaml: line 3: "
            )
        east.fails("apply", "/dev/zero", saying="limit of 32 MiB")
        self.assertEqual(east.run("export"), before)

    def test_reads_a_file_that_was_saved_on_windows(self):
        path = self.lab.directory / "windows.yaml"
        path.write_bytes("quotas:\r\n- user: müller\r\n  connections: 3\r\n".encode("utf-16"))
        self.assertEqual(
            Cairn(self.lab, "east").json("apply", str(path))["changes"],
            [{"action": "create", "subject": "quota of user müller", "details": ["connections 3"]}],
        )

    def test_an_old_export_rewinds_a_group_only_when_asked(self):
        east = Cairn(self.lab, "east")
        fill(east, "orders")
        commit(east, "billing", "orders", 3)
        document = east.run("export")
        commit(east, "billing", "orders", 8)
        apply(east, document)
        self.assertEqual(offsets(east, "billing"), {"orders": 8})
        apply(east, document, "--reset-offsets")
        self.assertEqual(offsets(east, "billing"), {"orders": 3})

    def test_offsets_of_another_topic_with_that_name_change_nothing(self):
        east = Cairn(self.lab, "east")
        fill(east, "orders")
        commit(east, "billing", "orders", 5)
        document = east.run("export").replace("topics:\n", "topics:\n  new: {}\n", 1)
        east.run("topic", "delete", "orders")
        fill(east, "orders")

        east.fails("apply", "-", stdin=document, saying="exported from another topic")
        east.fails("apply", "-", "--reset-offsets", stdin=document, saying="exported from another topic")
        east.fails("apply", "-", stdin=without_ids(document), saying="does not say which topic")
        self.assertEqual(east.ends("new"), [])
        self.assertEqual(east.run("consume", "orders", "--group", "billing"), "record\n" * 10)

    def test_deleted_offsets_return_only_when_asked(self):
        east, standby = Cairn(self.lab, "east"), Cairn(self.lab, "standby")
        fill(east, "orders")
        commit(east, "billing", "orders", 5)
        document = east.run("export", "--only", "offsets")
        east.run("group", "delete", "billing")
        standby.run("mirror", "run", "--once", "--from", east.address, "orders")

        for site in (east, standby):
            apply(site, document)
            self.assertEqual(offsets(site, "billing"), {})
            apply(site, document, "--reset-offsets")
            self.assertEqual(offsets(site, "billing"), {"orders": 5})

    def test_applying_an_export_twice_skips_no_record(self):
        west = Cairn(self.lab, "west")
        document = (
            "topics: {orders: {partitions: 1}}\noffsets: {billing: {orders: {0: 6}}, mailers: {orders: {0: "
            "{start: 6}}}}"
        )
        self.assertIn("starts at the first record", west.attempt("apply", "-", stdin=document).stderr)
        fill(west, "orders")
        self.assertEqual(apply(west, document), "no changes\n")
        for reader in (("--group", "billing"), ("--queue", "mailers")):
            self.assertEqual(west.run("consume", "orders", *reader), "record\n" * 10)

    def test_the_topic_of_another_registry_is_not_deleted(self):
        east = self.secure("east")
        east.run("topic", "create", "_schemas", "--cleanup-policy", "compact")
        delete_topics(east)
        east.run("topic", "describe", "_schemas")

    def test_a_quota_prefix_may_end_with_a_star(self):
        east, document = Cairn(self.lab, "east"), "quotas: [{topic_prefix: 'bulk-*', partitions: 2}]"
        self.assertIn("+ quota of topics bulk-*: partitions 2", apply(east, document))
        self.assertEqual(apply(east, document), "no changes\n")
        east.fails("topic", "create", "bulk-logs", "--partitions", "5", saying="quota")
        east.fails(
            "apply",
            "-",
            stdin="quotas: [{topic_prefix: 'a*', partitions: 2}, {topic_prefix: a, partitions: 3}]",
            saying="line 1.*twice",
        )

    def test_a_new_password_for_admin_fails_while_a_file_overrides_it(self):
        east = self.secure("east")
        exports = []
        for password in ("first", "second"):
            source = Cairn(self.lab, password)
            source.run("user", "set", "admin", "--new-password-file", self.lab.write("new", password))
            exports.append(source.run("export", "--only", "users", "--password-verifiers"))
        operator = self.add_user(east, "operator", "all", "--cluster")
        self.assertIn("applied 1 change", apply(operator, exports[0]))
        done = operator.attempt("apply", "-", stdin=exports[1])
        self.assertEqual(done.returncode, 1)
        self.assertIn("the old password of admin still works", done.stdout)

    def test_literal_stars_are_rejected_unless_the_cluster_has_them(self):
        east = Cairn(self.lab, "east")
        names = ("name: 'a-*'", "prefix: 'b-*'", "prefix: a-")
        rules = [f"acls: [{{principal: 'User:a', allow: read, resource: group, {name}}}]" for name in names]
        for document in (*rules[:2], "quotas: [{topic_prefix: 'a-**', partitions: 2}]"):
            east.fails("apply", "-", stdin=document, saying="line 1: .* is not a wildcard")
        apply(east, rules[2])

        # Other clients store them.
        rule = {"resource": "group", "principal": "User:a", "host": "*", "operation": "read"}
        literal = [{**rule, "name": "a-*"}, {**rule, "name": "b-*", "prefixed": True}]
        east.call_until_ok("cairn.v1.Admin/ChangeAcls", {"add": literal})
        east.call_until_ok("cairn.v1.Admin/SetQuota", {"entity": {"topics": "a-*"}, "limits": {"partitions": 2}})
        self.assertIn('group "a-*" (literal)', east.run("acl", "list"))
        self.assertIn("(literal)", east.run("quota", "list"))
        self.assertIn("a-**", exported := east.run("export"))
        for document in (exported, "quotas: [{topic_prefix: 'a-*', partitions: 2}]"):
            self.assertEqual(apply(east, document), "no changes\n")
        east.run("quota", "remove", "--topics", "a-*", "--literal")
        east.run("acl", "remove", "allow", "a", "read", "--groups", "a-*,b-*", "--literal")
        self.assertEqual(east.run("acl", "list"), "allow User:a read on group a-*\n")


if __name__ == "__main__":
    unittest.main()
