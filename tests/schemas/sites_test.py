"""An ID names one schema across backups, the archive, the mirror and an import."""
import unittest

from access import registry_settings
from harness import Cairn
from lab_case import VALIDATED, LabCase
from schema_api import ask, avro, line_with, register, succeed

GAP = 100_000


def evolve(site, doc):
    number = register(site.ports[0], "orders-value", avro(doc))
    site.run("produce", "orders", "--jsonl", stdin=line_with(number))
    return number


def everything(site):
    return succeed(site.ports[0], "GET", "/schemas?deleted=true")


def registry_of(site, path=""):
    """The arguments of `cairn schema import`."""
    settings = registry_settings(site.address, "operator")
    if "secured" not in site.conditions:
        return [settings["url"] + path]
    return [settings["url"] + path, "--schema-registry-ca-file", settings["ssl.ca.location"],
            "--schema-registry-credentials-file", site.lab.write("credentials", settings["basic.auth.user.info"])]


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
        self.assertIn("has not copied _schemas", lost.attempt("backup", backup, "orders").stderr)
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
        other.fails("restore", "--from", backup, "--copy", saying="might name other schemas")
        self.assertEqual(other.ends("orders"), [])

    def test_the_archive_has_the_schemas(self):
        archive = self.lab.directory / "archive"
        archive.mkdir()
        flags = ("--archive-url", f"file://{archive}", "--archive-delay-ms", "100")
        lost = self.site("archived", *flags)
        saved = everything(lost)
        for archived in (r"orders/0 +offsets \[0, 2\)", r"_schemas/0 +offsets \[0, 1\)"):
            lost.run_until_ok("restore", "--from", str(archive), "--dry-run", saying=archived)
        lost.nodes[0].stop()
        heir = Cairn(self.lab, "heir", flags=flags)
        heir.run("restore", "--from", str(archive))
        self.assertEqual(everything(heir), saved)
        self.assertEqual(evolve(heir, "new"), GAP + 2)

    def test_a_failback_replaces_diverged_schemas_and_can_save_their_ids(self):
        east, west = self.site("east"), Cairn(self.lab, "west")
        west.run("mirror", "run", "--once", "--from", east.address, "orders")
        status = west.attempt("mirror", "status", "orders")
        self.assertIn("_schemas: is not mirrored", status.stdout + status.stderr)
        west.run("mirror", "run", "--once", "--from", east.address)
        self.assertEqual(everything(west), everything(east))
        west.fails("schema", "register", "new", "-", stdin=avro("new"), saying="mirror topic")
        self.assertEqual(register(east.ports[0], "orders-value", avro("not copied")), 2)
        west.run("mirror", "promote", "*", "--force", "--yes")
        self.assertEqual(evolve(west, "west"), GAP + 2)

        east.fails("mirror", "run", "--once", "--adopt", "--from", west.address, saying="_schemas: stopped: cannot adopt")
        west.fails("schema", "import", *registry_of(east), saying="NOT IMPORTED  orders-value version 2")
        west.run("schema", "import", *registry_of(east), "--conflict-suffix", ".east")
        east.run("topic", "alter", "_schemas", "--config", "cairn.schema.registry=false")
        east.run("topic", "delete", "_schemas", "--yes")
        east.run("mirror", "run", "--once", "--adopt", "--from", west.address)
        east.run("mirror", "promote", "*", "--quiet-ms", "100")
        self.assertEqual(everything(east), everything(west))
        self.assertEqual(east.run("schema", "get", "--id", "2"), avro("not copied") + "\n")
        self.assertEqual(evolve(east, "back"), GAP + 3)

    def test_a_standby_without_the_schemas_does_not_repeat_their_ids(self):
        source, standby = self.site("source"), Cairn(self.lab, "standby")
        standby.run("mirror", "run", "--once", "--from", source.address, "orders")
        standby.run("mirror", "promote", "*", "--force", "--yes")
        self.assertEqual(evolve(standby, "new"), GAP + 1)

    def test_an_import_keeps_references_deletions_and_levels(self):
        old, new = self.site("old"), Cairn(self.lab, "new")
        register(old.ports[0], "a%2Fb", '["Order"]', references=[{"name": "Order", "subject": "orders-value", "version": 1}])
        evolve(old, "deleted")
        old.run("schema", "delete", "orders-value", "2", "--yes")
        old.run("schema", "compatibility", "a/b", "--set", "NONE")
        for _ in range(2):
            self.assertEqual(new.run("schema", "import", *registry_of(old, "/")), "imported 3 versions\n")
        self.assertEqual(everything(new), everything(old))
        self.assertEqual(ask(new.ports[0], "GET", "/config/a%2Fb"), (200, {"compatibilityLevel": "NONE"}))
        self.assertEqual(register(new.ports[0], "next", avro("next")), 4)


unittest.main()
