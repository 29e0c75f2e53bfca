"""An ID names one schema across backups, the archive, the mirror and an import."""

import itertools
import json
import shutil
import time
import unittest
from datetime import UTC, datetime
from unittest import mock

from access import registry_settings
from harness import Cairn, wait_until
from lab_case import VALIDATED, LabCase
from schema_api import ask, avro, line_with, register, succeed
from teams import Teams, password_of

GAP = 100_000


def evolve(site, doc):
    number = register(site.ports[0], "orders-value", avro(doc))
    site.run("produce", "orders", "--jsonl", stdin=line_with(number))
    return number


def everything(site):
    return succeed(site.ports[0], "GET", "/schemas?deleted=true")


def pass_moment():
    """A time between all earlier and all later events, in milliseconds and for --at."""
    moment_ms = time.time_ns() // 1_000_000 + 1
    wait_until(lambda: time.time_ns() // 1_000_000 > moment_ms, "the moment has passed")
    return moment_ms, datetime.fromtimestamp(moment_ms / 1000, UTC).isoformat(timespec="milliseconds")


def registry_of(site, path=""):
    """The arguments of `cairn schema import`."""
    settings = registry_settings(site.address, "operator")
    if "secured" not in site.conditions:
        return [settings["url"] + path]
    return [
        settings["url"] + path,
        "--schema-registry-ca-file",
        settings["ssl.ca.location"],
        "--schema-registry-credentials-file",
        site.lab.write("credentials", settings["basic.auth.user.info"]),
    ]


class SitesTest(LabCase):
    def site(self, name, *flags):
        """Its first record is older than the validation."""
        site = Cairn(self.lab, name, flags=flags)
        site.run("topic", "create", "orders")
        site.run("produce", "orders", stdin="old\n")
        site.run("topic", "alter", "orders", *VALIDATED)
        self.assertEqual(evolve(site, name), 1)
        return site

    def test_a_restore_keeps_the_ids_and_continues_after_a_gap(self):
        lost, backup = self.site("lost"), str(self.lab.directory / "backup")
        lost.run("backup", backup, "orders")
        lost.run("backup", backup)
        saved = everything(lost)
        self.assertEqual(evolve(lost, "not saved"), 2)

        restored = Cairn(self.lab, "restored")
        for _ in range(2):
            restored.run("restore", "--from", backup, "--copy")
        self.assertEqual(everything(restored), saved)
        self.assertEqual(restored.run("consume", "orders", "--decode"), 'old\n{"n":21}\n')
        self.assertEqual([evolve(restored, doc) for doc in "ab"], [GAP + 2, GAP + 3])
        restored.fails("produce", "orders", stdin="text\n", saying="has no schema ID")

        other = Cairn(self.lab, "other")
        register(other.ports[0], "other", avro("other"))
        other.fails(
            "restore",
            "--from",
            backup,
            "--copy",
            saying="'orders' lacks its schemas: orders-value version 1: the ID 1 names another schema",
        )
        self.assertEqual(other.ends("orders"), [])
        other.run("restore", "--from", backup, "--copy", "--topic", "orders", "--without-schemas")

    def test_topics_that_are_restored_one_by_one_bring_their_schemas(self):
        lost, new, backup = self.site("whole"), Cairn(self.lab, "stepwise"), str(self.lab.directory / "whole")
        register(lost.ports[0], "users-value", avro("users"))
        lost.run("backup", backup)
        self.assertIn(
            "restored 1 schema version\n", new.run("restore", "--from", backup, "--copy", "--topic", "orders")
        )
        self.assertEqual(new.run("consume", "orders", "--decode"), 'old\n{"n":21}\n')
        evolve(lost, "only in a later run")
        lost.run("backup", backup, "orders")
        self.assertIn("_schemas  merged", new.run("restore", "--from", backup, "--copy"))
        self.assertEqual(everything(new), everything(lost))
        self.assertEqual(evolve(new, "new"), GAP + 4)

    def test_a_team_copies_its_schemas_and_only_an_administrator_imports_them(self):
        east, west, backup = Teams(self.lab, "shop-east"), Teams(self.lab, "shop-west"), self.lab.directory / "team"
        east.shop.run("topic", "create", "shop-orders")
        east.admin.run("schema", "register", "shared", "-", stdin=avro("shared"))
        east.admin.run(
            "schema",
            "register",
            "shop-orders-value",
            "-",
            "--type",
            "avro",
            "--reference",
            "Order=shared:1",
            stdin='["Order"]',
        )
        east.shop.run("produce", "shop-orders", "--encode", stdin='{"n":7}\n')
        for _ in range(2):
            east.shop.run("backup", str(backup), "shop-orders", "--verify-all")
        (saved,) = backup.glob("*/schemas/*")
        restore = ("restore", "--from", str(backup), "--copy", "--topic", "shop-orders", "--as")
        mirror = (
            "mirror",
            "run",
            "--once",
            "shop-orders",
            "--from",
            east.admin.address,
            "--from-user",
            "shop",
            "--from-password-file",
            self.lab.write("shop-login", password_of("shop")),
        )
        west.manage("acl", "allow", "shop", "describe", "--cluster")
        west.shop.fails(*restore, "shop-a", saying="is missing here, and cannot be imported")
        self.assertIn("shop-orders: is copied without schema", west.shop.attempt(*mirror).stderr)
        west.admin.run(*mirror)
        west.shop.run(*restore, "shop-a")
        self.assertEqual(west.shop.run("consume", "shop-a", "--decode"), '{"n":7}\n')

        east.shop.run(
            "topic", "create", "shop-named", "--config", "confluent.value.subject.name.strategy=RecordNameStrategy"
        )
        said = east.shop.attempt("backup", str(self.lab.directory / "named"), "shop-named").stderr
        self.assertIn("only the subjects that this user may describe", said)

        saved.write_text(saved.read_text().replace("Order", "Other"))
        west.admin.fails(*restore, "shop-b", saying="wrong checksum")
        east.shop.fails("backup", str(backup), "shop-orders", "--verify-all", saying="wrong checksum")
        shutil.rmtree(saved.parent)  # as before release 0.6
        self.assertIn("the backup does not have them", west.admin.json(*restore, "shop-b")["warnings"][0])

    def test_a_restore_brings_back_a_permanently_deleted_schema(self):
        site, backup = self.site("deleting"), str(self.lab.directory / "before-deletion")
        site.run("backup", backup)
        before = site.run("consume", "orders", "--decode")
        site.run("topic", "delete", "orders", "--yes")
        for query in ("", "?permanent=true"):
            succeed(site.ports[0], "DELETE", "/subjects/orders-value" + query)
        shutil.copytree(backup, later := backup + "-and-after")
        site.run("backup", later)
        for source in (("--from", later, "--topic", "orders"), ("--from", backup)):
            self.assertIn("schema version", site.run("restore", *source))
            self.assertEqual(site.run("consume", "orders", "--decode"), before)
            site.run("topic", "delete", "orders", "--yes")
            ask(site.ports[0], "DELETE", "/subjects/orders-value")
            succeed(site.ports[0], "DELETE", "/subjects/orders-value?permanent=true")

    def test_a_restore_brings_back_a_schema_whose_subject_was_created_again(self):
        site, backup = self.site("reusing"), str(self.lab.directory / "reused-subject")
        site.run("backup", backup)
        before = site.run("consume", "orders", "--decode")
        site.run("topic", "delete", "orders", "--yes")
        for query in ("", "?permanent=true"):
            succeed(site.ports[0], "DELETE", "/subjects/orders-value" + query)
        register(site.ports[0], "orders-value", avro("other"))
        latest = succeed(site.ports[0], "GET", "/subjects/orders-value/versions/latest")
        site.run("backup", backup)

        site.run("restore", "--from", backup, "--topic", "orders", "--as", "old-orders")
        self.assertEqual(site.run("consume", "old-orders", "--decode"), before)
        self.assertEqual(succeed(site.ports[0], "GET", "/subjects/orders-value/versions/latest"), latest)

    def test_a_restore_changes_no_latest_version_and_names_a_deleted_subject(self):
        site, backup = self.site("keeping"), str(self.lab.directory / "with-bad-version")
        latest = succeed(site.ports[0], "GET", "/subjects/orders-value/versions/latest")
        evolve(site, "bad")
        site.run("backup", backup)
        before = site.run("consume", "orders", "--decode")
        for query in ("", "?permanent=true"):
            succeed(site.ports[0], "DELETE", "/subjects/orders-value/versions/2" + query)

        restore = ("restore", "--from", backup, "--topic", "orders", "--as")
        self.assertNotIn("stays deleted", str(site.json(*restore, "copy")))
        self.assertEqual(site.run("consume", "copy", "--decode"), before)
        self.assertEqual(succeed(site.ports[0], "GET", "/subjects/orders-value/versions/latest"), latest)

        succeed(site.ports[0], "DELETE", "/subjects/orders-value")
        self.assertIn("orders-value stays deleted", site.json(*restore, "second-copy")["warnings"][0])

    def test_a_restore_to_a_time_brings_the_later_schema_of_an_earlier_timestamp(self):
        lost, backup = self.site("timed"), str(self.lab.directory / "timed-backup")
        latest = succeed(lost.ports[0], "GET", "/subjects/orders-value/versions/latest")
        moment_ms, moment = pass_moment()
        late = json.loads(line_with(register(lost.ports[0], "orders-value", avro("late"))))
        lost.run("produce", "orders", "--jsonl", stdin=json.dumps(late | {"timestamp_ms": moment_ms}))
        lost.run("backup", backup)

        restored = Cairn(self.lab, "earlier")
        for _ in range(2):
            restored.run("restore", "--from", backup, "--at", moment)
        self.assertEqual(restored.run("consume", "orders", "--decode"), 'old\n{"n":21}\n{"n":21}\n')
        self.assertEqual(succeed(restored.ports[0], "GET", "/subjects/orders-value/versions/latest"), latest)

        later = evolve(lost, "after the first restore")
        lost.run("backup", backup)
        restored.run("restore", "--from", backup)
        self.assertEqual(everything(restored), everything(lost))
        restored.run("produce", "orders", "--jsonl", stdin=line_with(later))

        restored.run("restore", "--from", backup, "--at", moment)
        restored.run("produce", "orders", "--jsonl", stdin=line_with(later))

    def test_a_restore_to_a_time_brings_back_a_subject_that_was_deleted_since(self):
        site = self.site("careless")
        backups = {str(self.lab.directory / "of-all"): (), str(self.lab.directory / "of-one"): ("orders",)}
        before = site.run("consume", "orders", "--decode")
        for backup, topics in backups.items():
            site.run("backup", backup, *topics)
        _, moment = pass_moment()

        for number, (backup, topics) in enumerate(backups.items()):
            ask(site.ports[0], "DELETE", "/subjects/orders-value")
            succeed(site.ports[0], "DELETE", "/subjects/orders-value?permanent=true")
            site.run("backup", backup, *topics)
            site.run("restore", "--from", backup, "--topic", "orders", "--as", f"before-{number}", "--at", moment)
            self.assertEqual(site.run("consume", "orders", "--decode"), before)
            succeed(site.ports[0], "GET", "/subjects/orders-value/versions/latest")

    def test_a_mirror_copies_a_schema_before_its_first_record(self):
        source, standby = self.site("evolving"), Cairn(self.lab, "reading")
        mirror = standby.start_mirror("run", "--from", source.address, "orders")
        mirror.await_output("schema versions copied: 1")
        for end, doc in enumerate("abc", start=3):
            number = evolve(source, doc)
            wait_until(lambda end=end: standby.ends("orders") == [end], "the record is copied")
            succeed(standby.ports[0], "GET", f"/schemas/ids/{number}")

        taken = {"version": 1, "id": number + 1, "schema": avro("of another source")}
        succeed(standby.ports[0], "POST", "/schemas/import/other-value", taken)
        evolve(source, "conflicting")
        mirror.await_output("names another schema here")
        self.assertEqual(standby.ends("orders"), [end])
        mirror.stop()

    def test_the_address_flag_overrides_its_variable(self):
        meant, other = self.site("meant"), Cairn(self.lab, "unmeant")
        with mock.patch.dict(self.lab.environment, CAIRN_ADDR=other.address):
            meant.run("schema", "register", "flagged", "-", stdin=avro("flagged"))
        self.assertIn("flagged", meant.run("schema", "list"))
        self.assertNotIn("flagged", other.run("schema", "list"))

    def test_a_later_backup_of_one_topic_decides_its_active_versions(self):
        lost, backup = self.site("hourly"), str(self.lab.directory / "nightly-and-hourly")
        evolve(lost, "bad")
        lost.run("backup", backup)
        for query in ("", "?permanent=true"):
            succeed(lost.ports[0], "DELETE", "/subjects/orders-value/versions/2" + query)
        good = evolve(lost, "good")
        lost.run("backup", backup, "orders")

        restored = Cairn(self.lab, "current")
        restored.run("restore", "--from", backup)
        self.assertEqual(succeed(restored.ports[0], "GET", "/subjects/orders-value/versions/latest")["id"], good)

    def test_a_restore_finds_a_deleted_schema_in_a_replaced_copy_of_the_registry(self):
        site, backup = self.site("compacting"), self.lab.directory / "replaced"
        eager = (
            "delete.retention.ms=1ms",
            "segment.ms=100",
            "min.cleanable.dirty.ratio=0",
            "max.compaction.lag.ms=100",
        )
        site.run("topic", "alter", "_schemas", *(f"--config={one}" for one in eager))
        site.run("backup", str(backup))
        before = site.run("consume", "orders", "--decode")
        site.run("topic", "delete", "orders", "--yes")
        for query in ("", "?permanent=true"):
            succeed(site.ports[0], "DELETE", "/subjects/orders-value" + query)
        numbers = itertools.count()

        def is_compacted():
            register(site.ports[0], "other", avro(str(next(numbers))))
            return "orders-value" not in site.run("consume", "_schemas", "--format", "json")

        wait_until(is_compacted, "the tombstones of the subject have expired")
        site.run("backup", str(backup))
        site.run("restore", "--from", str(backup), "--topic", "orders")
        self.assertEqual(site.run("consume", "orders", "--decode"), before)

    def test_a_mirror_of_some_topics_follows_deletions_in_their_subjects(self):
        source, standby = self.site("correcting"), Cairn(self.lab, "corrected")
        once = ("mirror", "run", "--once", "--from", source.address, "orders")
        evolve(source, "bad")
        standby.run(*once)
        succeed(source.ports[0], "DELETE", "/subjects/orders-value/versions/2")
        standby.fails("mirror", "verify", "orders", saying="updates of orders-value: the active IDs")
        succeed(source.ports[0], "DELETE", "/subjects/orders-value/versions/2?permanent=true")
        good = evolve(source, "good")

        standby.run(*once)
        standby.run("mirror", "verify", "orders")
        standby.run("mirror", "promote", "orders", "--quiet-ms", "100")
        standby.run("produce", "orders", "--jsonl", stdin=line_with(good))
        self.assertEqual(succeed(standby.ports[0], "GET", "/subjects/orders-value/versions/latest")["id"], good)
        self.assertEqual(standby.run("consume", "orders", "--decode"), "old\n" + '{"n":21}\n' * 4)

    def test_a_schema_is_archived_without_waiting_for_more_records(self):
        archive = self.lab.directory / "slow-archive"
        archive.mkdir()
        site = self.site("prompt", "--archive-url", f"file://{archive}")
        for count, doc in enumerate("ab", start=2):
            evolve(site, doc)
            archived = rf"_schemas/0 +offsets \[0, {count}\)"
            site.run_until_ok("restore", "--from", str(archive), "--dry-run", saying=archived)

    def test_the_topic_of_the_schemas_can_be_mirrored_after_another_topic(self):
        source = self.site("named")
        once = ("mirror", "run", "--once", "--from", source.address)
        standby, diverged = Cairn(self.lab, "naming"), Cairn(self.lab, "diverged")
        for site in (standby, diverged):
            site.run(*once, "orders")
        evolve(source, "later")
        standby.as_user("admin").run(*once, "_schemas")  # replacing the topic requires a super user
        standby.run("mirror", "verify", "_schemas")
        wait_until(lambda: everything(standby) == everything(source), "the registry reads the mirror")

        register(diverged.ports[0], "own-value", avro("own"))
        own = everything(diverged)
        diverged.as_user("admin").fails(*once, "_schemas", saying="writable topic")
        self.assertEqual(everything(diverged), own)

    def test_a_mirror_of_some_topics_follows_their_schemas(self):
        source, standby = self.site("partial"), Cairn(self.lab, "following")
        mirror = standby.start_mirror("run", "--from", source.address, "orders")
        mirror.await_output("schema versions copied: 1")
        evolve(source, "later")
        wait_until(lambda: everything(standby) == everything(source), "the new version is copied")
        mirror.stop()
        register(source.ports[0], "users-value", avro("users"))
        self.assertIn(
            "_schemas: is merged", standby.attempt("mirror", "run", "--once", "--from", source.address).stderr
        )
        standby.run("mirror", "verify", "*", "--data-only")
        register(source.ports[0], "orders-value", avro("last"))
        standby.fails(
            "mirror", "verify", "orders", saying="orders: schema orders-value version 3: the ID 4 is missing here"
        )
        standby.run("mirror", "promote", "*", "--quiet-ms", "100")
        self.assertEqual(everything(standby), everything(source))
        self.assertGreater(evolve(standby, "new"), GAP + 4)

    def test_a_conflicting_id_stops_its_topic_before_the_first_record(self):
        source, taken = self.site("conflicting"), Cairn(self.lab, "taken")
        source.run("topic", "create", "plain")
        source.run("produce", "plain", stdin="text\n")
        register(taken.ports[0], "weather-value", avro("weather"))
        for words in (("run", "--dry-run"), ("run", "--once"), ("promote",)):
            taken.fails(
                "mirror",
                *words,
                "orders",
                "plain",
                "--from",
                source.address,
                saying="orders: .*the ID 1 names another schema here",
            )
        self.assertEqual((taken.ends("orders"), taken.ends("plain")), ([0], [1]))

    def test_verify_names_what_a_takeover_would_not_support(self):
        old, new = Cairn(self.lab, "foreign"), Cairn(self.lab, "heir-of-foreign")
        old.run("topic", "create", "_schemas", "--config", "cleanup.policy=compact")

        def store(subject, schema):
            key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}
            old.run(
                "produce",
                "_schemas",
                "--jsonl",
                stdin=json.dumps({"key": json.dumps(key), "value": schema and json.dumps({"id": 5, "schema": schema})}),
            )
            new.run("mirror", "run", "--once", "--from", old.address)

        for subject in ("a", ":.test:a", "twin"):
            store(subject, avro(subject))
        for site, *words in ((old, "schema", "verify"), (new, "mirror", "verify"), (new, "mirror", "promote", "*")):
            site.fails(*words, saying="gives the ID 5 to a second schema")
        store("twin", None)
        for said in (old.run("schema", "verify"), new.attempt("mirror", "verify").stderr):
            self.assertRegex(said, "':.test:a': schema contexts are not supported\n.*has no default level")
        new.run("mirror", "promote", "*", "--quiet-ms", "100")
        new.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=true")
        self.assertEqual(register(new.ports[0], "b", avro("b")), 6)

    def test_the_archive_has_the_schemas(self):
        archive = self.lab.directory / "archive"
        archive.mkdir()
        flags = ("--archive-url", f"file://{archive}", "--archive-delay-ms", "100")
        lost = self.site("archived", *flags)
        saved = everything(lost)
        for archived in (r"orders/0 +offsets \[0, 2\)", r"_schemas/0 +offsets \[0, 1\)"):
            lost.run_until_ok("restore", "--from", str(archive), "--dry-run", saying=archived)
        lost.nodes[0].stop()
        # A cluster with records of its own would have to name the source.
        heir = Cairn(self.lab, "heir", flags=flags, without=["aged"])
        heir.run("restore", "--from", str(archive))
        self.assertEqual(everything(heir), saved)
        self.assertEqual(evolve(heir, "new"), GAP + 2)

    def test_a_failback_replaces_diverged_schemas_and_can_save_their_ids(self):
        east, west = self.site("east"), Cairn(self.lab, "west")
        west.run("mirror", "run", "--once", "--from", east.address)
        self.assertEqual(everything(west), everything(east))
        west.fails("schema", "register", "new", "-", stdin=avro("new"), saying="mirror topic")
        self.assertEqual(register(east.ports[0], "orders-value", avro("not copied")), 2)
        west.run("mirror", "promote", "*", "--force", "--yes")
        self.assertEqual(evolve(west, "west"), GAP + 2)

        east.fails(
            "mirror", "run", "--once", "--adopt", "--from", west.address, saying="_schemas: stopped: cannot adopt"
        )
        west.fails("schema", "import", *registry_of(east), saying="NOT IMPORTED  orders-value version 2")
        west.run("schema", "import", *registry_of(east), "--conflict-suffix", ".east")
        east.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=false")
        east.run("topic", "delete", "_schemas", "--yes")
        east.run("mirror", "run", "--once", "--adopt", "--from", west.address)
        east.run("mirror", "promote", "*", "--quiet-ms", "100")
        self.assertEqual(everything(east), everything(west))
        self.assertEqual(east.run("schema", "get", "--id", "2"), avro("not copied") + "\n")
        self.assertEqual(evolve(east, "back"), GAP + 3)

    def test_a_mirror_of_the_schemas_is_not_trusted_when_it_is_behind_or_promoted_alone(self):
        source, standby = self.site("staged"), Cairn(self.lab, "staging")
        once = ("mirror", "run", "--once", "--from", source.address)
        standby.run(*once)
        evolve(source, "later")
        standby.fails(*once, "orders", saying="the ID 2 is missing here")
        standby.fails("mirror", "verify", "orders", saying="the ID 2 is missing here")

        standby.run(*once)
        standby.run("mirror", "promote", "_schemas", "--quiet-ms", "100")
        self.assertGreater(register(standby.ports[0], "moved-value", avro("moved")), GAP)

    def test_a_standby_without_the_schemas_does_not_repeat_their_ids(self):
        source, standby = self.site("source"), Cairn(self.lab, "standby")
        standby.run("mirror", "run", "--once", "--from", source.address, "orders", "--without-schemas")
        standby.run("mirror", "promote", "*", "--force", "--yes")
        self.assertEqual(evolve(standby, "new"), GAP + 1)

    def test_an_import_keeps_references_deletions_and_levels(self):
        old, new = self.site("old"), Cairn(self.lab, "new")
        register(
            old.ports[0], "a%2Fb", '["Order"]', references=[{"name": "Order", "subject": "orders-value", "version": 1}]
        )
        evolve(old, "deleted")
        old.run("schema", "delete", "orders-value", "2", "--yes")
        old.run("schema", "compatibility", "a/b", "--set", "NONE")
        for _ in range(2):
            self.assertEqual(new.run("schema", "import", *registry_of(old, "/")), "imported 3 versions\n")
        self.assertEqual(everything(new), everything(old))
        self.assertEqual(ask(new.ports[0], "GET", "/config/a%2Fb"), (200, {"compatibilityLevel": "NONE"}))
        self.assertEqual(register(new.ports[0], "next", avro("next")), 4)
        new.run("schema", "mode", "--set", "READONLY")
        old.run("schema", "delete", "a/b", "--yes")
        new.run("schema", "import", *registry_of(old))
        self.assertEqual((new.run("schema", "list"), new.run("schema", "mode")), ("next\norders-value\n", "READONLY\n"))
        succeed(new.ports[0], "PUT", "/mode?force=true", {"mode": "IMPORT"})
        new.run_until_ok("cluster", "why", saying="IMPORT mode")


unittest.main()
