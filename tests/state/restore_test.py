"""tests/state/restore_test.py CAIRN [TEST...] — the cluster's state in backups and in the archive."""

import unittest
from datetime import UTC, datetime

from harness import Cairn, wait_until
from sites import SitesTest, commit, delete_topics, fill, offsets, without_ids


def begin_transaction(site, topic):
    """Returns the function that commits it."""
    owner = {
        "id": "slow",
        **site.call_until_ok("cairn.v1.Transactions/InitProducer", {"id": "slow", "timeoutMs": 600_000}),
    }
    site.call_until_ok(
        "cairn.v1.Transactions/WriteRecords", {**owner, "batches": [{"topic": topic, "records": [{"value": "eA=="}]}]}
    )
    return lambda: site.call_until_ok("cairn.v1.Transactions/EndTransaction", {**owner, "commit": True})


class StoreTest(SitesTest):
    def setUp(self):
        super().setUp()
        self.store = self.lab.directory / "store"
        self.backup = ("backup", str(self.store))
        self.restore = ("restore", "--from", str(self.store), "--copy")
        self.archive = ("--archive-url", f"file://{self.store}")

    def snapshots(self):
        return sorted(self.store.glob("*/state/*.yaml"))


class OffsetsTest(StoreTest):
    def setUp(self):
        super().setUp()
        self.east, self.west = Cairn(self.lab, "east"), Cairn(self.lab, "west")
        fill(self.east, "in")
        self.process(3)
        self.east.run(*self.backup, "--verify")

    def process(self, offset):
        fill(self.east, "out")
        commit(self.east, "app", "in", offset)

    def restored(self, *flags):
        self.west.run(*self.restore, *flags)
        return offsets(self.west, "app")

    def test_sets_offsets_only_on_the_restored_topics(self):
        self.assertEqual(self.west.json(*self.restore, "--dry-run")["state"], ["offsets of group app"])
        self.assertEqual(self.restored("--topic", "out"), {})
        self.assertEqual(self.restored("--offsets", "none"), {})
        self.assertEqual(self.restored("--topic", "in", "--as", "copy"), {"copy": 3})
        self.assertEqual(self.restored(), {"copy": 3, "in": 3})

    def test_offsets_are_not_ahead_of_results_behind_an_open_transaction(self):
        end = begin_transaction(self.east, "out")
        self.process(7)
        self.assertIn("open transaction", self.east.json(*self.backup)["warnings"][0])
        self.assertIn("may be ahead of the records of out", self.west.run(*self.restore))
        self.assertEqual(offsets(self.west, "app"), {"in": 3})
        end()
        self.assertEqual(self.east.json(*self.backup)["warnings"], [])
        self.assertEqual(len(self.snapshots()), 2)
        self.west.run("group", "delete", "app")
        self.assertEqual(self.restored(), {"in": 7})

    def test_a_backup_waits_for_an_open_transaction(self):
        end = begin_transaction(self.east, "out")
        self.process(7)
        backup = self.lab.start("backup", self.east.command(*self.backup))
        wait_until(lambda: len(self.snapshots()) == 2, "the backup has read the offsets")
        end()
        self.assertEqual(backup.popen.wait(), 0)
        self.assertEqual(self.restored(), {"in": 7})

    def test_offsets_are_not_ahead_of_a_topic_that_the_last_run_skipped(self):
        self.process(7)
        self.east.run(*self.backup, "in")
        self.assertEqual(self.restored(), {"in": 3})
        self.west.run("group", "delete", "app")
        self.assertEqual(self.restored("--offsets", "newest"), {"in": 7})

    def test_a_point_in_time_gets_earlier_offsets_and_none_lies_past_the_end(self):
        then = datetime.now(UTC).isoformat()
        commit(self.east, "app", "in", 99)
        self.east.run(*self.backup)
        self.assertEqual(self.restored("--at", then), {"in": 3})
        self.assertEqual(self.restored("--topic", "in", "--as", "now")["now"], 10)

    def test_a_repeated_restore_moves_a_group_only_with_new_records(self):
        self.restored()
        commit(self.west, "app", "in", 5)
        self.assertEqual(self.restored(), {"in": 5})
        fill(self.east, "in")
        self.process(15)
        self.east.run(*self.backup)
        self.assertEqual(self.restored(), {"in": 15})
        commit(self.west, "app", "in", 20)
        fill(self.east, "in")
        self.east.run(*self.backup)
        self.assertEqual(self.restored(), {"in": 20})

    def test_a_group_with_members_gets_its_offsets_on_a_new_topic(self):
        fill(self.west, "other")
        self.lab.start("member", self.west.command("consume", "other", "--group", "app", "--follow")).await_output(
            "record"
        )
        self.assertEqual(self.restored()["in"], 3)

        fill(self.east, "in")
        self.process(15)
        self.east.run(*self.backup)
        self.west.fails(*self.restore, saying="NOT RESTORED  offsets of group app: .*has members")

    def test_a_recreated_topic_does_not_get_the_offsets_of_the_deleted_one(self):
        self.east.run("topic", "delete", "in")
        self.east.run(*self.backup)
        self.assertEqual(self.restored("--topic", "in", "--as", "deleted"), {"deleted": 3})
        fill(self.east, "in")
        self.east.run(*self.backup)
        self.snapshots()[-1].unlink()
        self.assertEqual(self.restored(), {"deleted": 3})

    def test_reports_a_corrupt_snapshot_and_uses_the_one_before(self):
        self.process(7)
        self.east.run(*self.backup)
        newest = self.snapshots()[-1]
        newest.write_text(newest.read_text().replace("0: 7", "0: 9"))
        self.west.fails(*self.restore, saying=f"{newest.name}.*checksum")
        self.assertEqual(offsets(self.west, "app"), {"in": 3})
        self.east.fails(*self.backup, "--verify-all", saying=f"{newest.name}.*checksum")


class AccessTest(StoreTest):
    def test_restores_access_rules_only_on_request(self):
        east, west = self.secure("east"), self.secure("west")
        delete_topics(west)
        self.add_shop(east)
        east.run(*self.backup)
        west.run(*self.restore)
        self.assertIn("users: {}\nacls: []\nquotas: []\ngroups:\n  shop-billing:", west.run("export"))
        self.assertIn("user shop cannot be created", west.run(*self.restore, "--access"))
        east.run(*self.backup, "--password-verifiers")
        west.run(*self.restore, "--access")
        self.assertEqual(*(without_ids(site.run("export", "--password-verifiers")) for site in (west, east)))

    def test_a_job_without_permissions_on_groups_succeeds_and_names_what_it_left_out(self):
        east, west = self.secure("east"), self.secure("west")
        self.add_shop(east)
        job = self.add_user(east, "job", "read", "--topics", "*")
        self.assertRegex(
            str(job.json(*self.backup)["warnings"]), "ACLs.*users.*quotas.*settings of some.*offsets of some"
        )
        job.fails(*self.backup, "--password-verifiers", saying="not permitted")
        west.fails(*self.restore, "--access", saying="NOT RESTORED  the ACLs")
        east.run(*self.backup)
        job = self.add_user(west, "job", "all", "--topics", "*")
        west.run("acl", "allow", "job", "describe", "--cluster")
        self.assertIn("left out offsets of group shop-billing", job.run(*self.restore))


class ArchiveTest(StoreTest):
    def test_an_application_continues_after_a_flush_and_the_loss_of_its_cluster(self):
        east = self.secure("east", *self.archive, "--archive-password-verifiers")
        self.add_shop(east)
        east.run("archive", "flush")
        east.nodes[0].stop()
        # A cluster with records of its own would have to name the source.
        west = self.secure("west", *self.archive, without=("aged",))
        west.run("restore", "--from", str(self.store), "--access")
        self.assertEqual(
            self.as_user(west, "shop").run("consume", "shop-orders", "--group", "shop-billing"), "record\n" * 4
        )
        west.run("archive", "flush")
        newest = max(self.snapshots(), key=lambda path: path.stat().st_mtime_ns).read_text()
        self.assertRegex(newest, "(?s)  shop: {}.*session.timeout.ms: 20000")

    def test_three_nodes_archive_offsets_and_a_restore_skips_those_without_results(self):
        east = Cairn(self.lab, "east", nodes=3, flags=(*self.archive, "--archive-delay-ms", "100"))
        fill(east, "in")
        fill(east, "out")
        commit(east, "app", "in", 3)
        self.await_snapshot("0: 3\n")
        east.run("archive", "flush")
        begin_transaction(east, "out")
        fill(east, "out")
        commit(east, "app", "in", 7)
        self.await_snapshot("0: 7\n")
        west = Cairn(self.lab, "west")
        west.run(*self.restore)
        self.assertEqual(offsets(west, "app"), {"in": 3})

    def test_deletes_expired_snapshots(self):
        east = Cairn(self.lab, "east", flags=self.archive)
        fill(east, "in")
        for offset in range(14):
            commit(east, "app", "in", offset)
            east.run("archive", "flush")
        self.assertIn(len(self.snapshots()), range(11, 14))

    def await_snapshot(self, text):
        wait_until(lambda: any(text in path.read_text() for path in self.snapshots()[-1:]), f"a snapshot has {text}")


if __name__ == "__main__":
    unittest.main()
