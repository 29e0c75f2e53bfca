"""losses_test.py CAIRN [TEST]: what readers, `verify` and `restore` do after the archive has
lost or damaged an object."""

import shutil
import signal
import sys
import tempfile
import unittest
from pathlib import Path

from harness import Cairn, Lab, wait_until

CAIRN = sys.argv.pop(1)


class LossesTest(unittest.TestCase):
    def setUp(self):
        lab = self.enterContext(Lab(CAIRN))
        self.store = lab.directory / "archive"
        self.url = f"file://{self.store}"
        flags = ("--archive-url", self.url, "--archive-delay-ms", "300", "--retention-interval-ms", "300")
        self.cluster = Cairn(lab, "a", 1, flags)

    def write(self, topic, text):
        # An idempotent producer would commit the feature level, which a new cluster must not need.
        self.cluster.run("produce", topic, "--no-idempotence", stdin=text)
        self.cluster.run_until_ok("archive", "flush", topic)

    def test_the_loss_of_the_newest_object_hides_no_older_one(self):
        self.cluster.run("topic", "create", "events", "--segment-ms", "1s", "--local-retention-ms", "1s")
        for text in ("first", "second", "third"):
            self.write("events", text)
        self.cluster.run_until_ok("archive", "status", "events", saying="on disks from 3")
        wait_until(lambda: list(self.store.glob(f"*/ends/events~*/0/{2:020}_*")), "the chain's end is noted")
        self.cluster.nodes[0].stop()
        (newest,) = self.store.glob(f"*/topics/events~*/0/{2:020}")
        newest.unlink()
        self.cluster.start_all()

        self.assertEqual(self.cluster.run_until_ok("consume", "events", "-n", "2").split(), ["first", "second"])
        self.assertEqual(self.cluster.attempt("consume", "events").returncode, 1)
        verify = [CAIRN, "archive", "verify", "--archive-url", self.url]
        self.cluster.lab.start("verify", verify).await_output("newest objects are missing, from offset 2 to 2")
        for name, flags in (("linked", ()), ("copied", ("--copy",))):
            restore = ("restore", "--from", self.url, "--topic", "events", "--as", name, *flags)
            self.cluster.fails(*restore, saying="has lost its newest records")
            self.assertEqual(self.cluster.run_until_ok("consume", name).split(), ["first", "second"])

        self.cluster.run("produce", "events", stdin="fourth")
        self.cluster.run_until_ok("archive", "status", "events", saying="events --partition 0 --before 3`")
        self.assertFalse(newest.exists(), "a skip would pass the loss off as an expiry")
        self.cluster.run("topic", "delete-records", "events", "--before", "3", "--yes")
        self.cluster.run_until_ok("archive", "flush", "events")
        self.assertEqual(self.cluster.run_until_ok("consume", "events").split(), ["fourth"])

    def save(self, directory):
        """Returns a copy of the directory, which is made while the node is stopped."""
        self.cluster.nodes[0].stop(signal.SIGTERM)
        copy = shutil.copytree(directory, tempfile.mkdtemp(dir=self.cluster.lab.directory), dirs_exist_ok=True)
        self.cluster.start_all()
        return copy

    def restart_from(self, copy, directory):
        self.cluster.nodes[0].stop(signal.SIGTERM)
        shutil.rmtree(directory)
        shutil.copytree(copy, directory)
        self.cluster.start_all()

    def test_an_incomplete_copy_of_the_store_hides_nothing_and_can_be_completed(self):
        tiered = ("--segment-ms", "1s", "--local-retention-ms", "1s")
        self.cluster.run("topic", "create", "short", *tiered)
        self.write("short", "first")
        incomplete = self.save(self.store)
        self.cluster.run("topic", "create", "absent", *tiered)
        for topic, text in (("short", "second"), ("absent", "first"), ("absent", "second")):
            self.write(topic, text)
        for topic in ("short", "absent"):
            self.cluster.run_until_ok("archive", "status", topic, saying="on disks from 2")
        complete = self.save(self.store)

        self.restart_from(incomplete, self.store)
        for topic in ("short", "absent"):
            self.cluster.run_until_ok("archive", "status", topic, saying="lacks the archived records")
            self.cluster.run("produce", topic, stdin="third")
            self.cluster.fails("consume", topic, saying="archive")
        wait_until(lambda: "archive is incomplete" in self.cluster.attempt("cluster", "why").stdout, "it is reported")

        for chain in Path(complete).glob("*/topics"):
            shutil.copytree(chain, self.store / chain.relative_to(complete), dirs_exist_ok=True)
        for topic in ("short", "absent"):
            self.cluster.run_until_ok("archive", "flush", topic)
            self.assertEqual(self.cluster.run_until_ok("consume", topic).split(), ["first", "second", "third"])
        self.cluster.lab.start("verify", [CAIRN, "archive", "verify", "--archive-url", self.url]).await_output("intact")

    def test_the_records_of_a_partition_without_objects_can_be_given_up(self):
        topics = {"marked": ("topics",), "absent": ("topics", "starts", "ends")}
        for topic in topics:
            self.cluster.run("topic", "create", topic, "--segment-ms", "1s", "--local-retention-ms", "1s")
            self.write(topic, "lost")
            self.cluster.run_until_ok("archive", "status", topic, saying="on disks from 1")
        self.cluster.nodes[0].stop(signal.SIGTERM)
        for topic, kinds in topics.items():
            for folder in [folder for kind in kinds for folder in self.store.glob(f"*/{kind}/{topic}~*")]:
                shutil.rmtree(folder)
        self.cluster.start_all()

        for topic in topics:
            self.cluster.run("produce", topic, stdin="kept")
            self.cluster.run_until_ok("archive", "status", topic, saying=f"{topic} --partition 0 --before 1`")
            self.cluster.fails("consume", topic, saying="missing from the archive")
            self.cluster.run("topic", "delete-records", topic, "--partition", "0", "--before", "1", "--yes")
            self.cluster.run_until_ok("archive", "flush", topic)
            self.assertEqual(self.cluster.run_until_ok("consume", topic).split(), ["kept"])

    def test_consumers_get_no_record_of_another_history(self):
        self.cluster.run("topic", "create", "events", "--segment-ms", "1s")
        self.write("events", "shared")
        snapshot = self.save(self.cluster.data_directory())
        for _ in range(4):
            self.write("events", "discarded")
        self.restart_from(snapshot, self.cluster.data_directory())
        self.cluster.run_until_ok("archive", "status", "events", saying="snapshot")

        self.cluster.run("produce", "events", stdin="expired")
        self.cluster.run("topic", "alter", "events", "--retention-ms", "1s")
        self.cluster.run_until_ok("archive", "status", "events", saying="on disks from 2")
        self.cluster.run("topic", "alter", "events", "--retention-ms", "1d")
        self.cluster.run("produce", "events", stdin="new")
        self.assertEqual(self.cluster.run_until_ok("consume", "events").split(), ["new"])

    def test_a_failed_read_reports_the_loss_of_a_topic_without_retention(self):
        self.cluster.run("topic", "create", "events", "--segment-ms", "1s", "--local-retention-ms", "1s")
        self.write("events", "first")
        self.write("events", "second")
        self.cluster.run_until_ok("archive", "status", "events", saying="B from 0.*on disks from 2")
        (oldest,) = self.store.glob(f"*/topics/events~*/0/{0:020}")
        oldest.unlink()
        self.cluster.fails("consume", "events", saying="missing from the archive")
        self.cluster.run_until_ok("archive", "status", "events", saying="lost the oldest records")

    def test_verify_reports_a_lifecycle_rule_that_has_also_deleted_the_marker(self):
        self.cluster.run("topic", "create", "events")
        self.write("events", "old")
        wait_until(lambda: list(self.store.glob("*/starts/events~*/0/*")), "the marker is written")
        expired = [path for path in self.store.rglob("*") if path.is_file()]
        self.write("events", "new")
        self.cluster.nodes[0].stop()
        for path in expired:
            path.unlink(missing_ok=True)
        verify = self.cluster.lab.start("verify", [CAIRN, "archive", "verify", "--archive-url", self.url])
        verify.await_output("look for a lifecycle rule")

    def test_a_copy_in_conflict_deletes_nothing_of_the_other_history(self):
        self.cluster.run("topic", "create", "events", "--segment-ms", "1s")
        self.write("events", "shared")
        snapshot = self.save(self.cluster.data_directory())
        self.write("events", "right")
        objects = set(self.store.glob("*/topics/events~*/0/*")) | set(self.store.glob("*/starts/events~*/0/*"))

        self.restart_from(snapshot, self.cluster.data_directory())
        for _ in range(3):
            self.cluster.run("produce", "events", stdin="wrong")
        self.cluster.attempt("archive", "flush", "events", "--timeout", "1")
        self.cluster.run_until_ok("archive", "status", "events", saying="copies of this cluster|from a snapshot")
        self.cluster.run("topic", "create", "control", "--segment-ms", "1s")
        for _ in range(4):
            self.write("control", "record")
        for topic in ("events", "control"):
            self.cluster.run("topic", "delete-records", topic, "--before", "3", "--yes")
        wait_until(lambda: not list(self.store.glob(f"*/topics/control~*/0/{2:020}")), "retention has run")
        found = set(self.store.glob("*/topics/events~*/0/*")) | set(self.store.glob("*/starts/events~*/0/*"))
        self.assertEqual(found, objects)

    def test_the_loss_of_the_folder_of_a_restored_topic_is_no_expiry(self):
        self.cluster.run("topic", "create", "events")
        self.write("events", "restored")
        self.cluster.run("restore", "--from", self.url, "--topic", "events", "--as", "linked")
        self.write("linked", "own")
        self.cluster.run("topic", "delete", "events", "--yes")  # it would upload its record again
        self.cluster.nodes[0].stop(signal.SIGTERM)
        for folder in list(self.store.glob("*/*/events~*/")):
            shutil.rmtree(folder)
        self.cluster.start_all()

        self.assertEqual(self.cluster.run_until_ok("consume", "linked", "--from", "1"), "own\n")
        self.cluster.fails("consume", "linked", saying="missing from the archive")
        self.cluster.fails("restore", "--from", self.url, "--topic", "linked", "--as", "copy", "--copy", saying="lost")
        for verb, saying in (("verify", "missing with their folder"), ("accept", "offset 1"), ("verify", "is intact")):
            command = [CAIRN, "archive", verb, "linked", "--archive-url", self.url]
            self.cluster.lab.start(verb, command).await_output(saying)
        self.assertEqual(self.cluster.run_until_ok("consume", "linked"), "own\n")

    def test_a_restore_in_place_reports_a_hole(self):
        self.cluster.run("topic", "create", "events")
        for text in ("first", "second", "third"):
            self.write("events", text)
        (middle,) = self.store.glob(f"*/topics/events~*/0/{1:020}")
        middle.unlink()

        restore = ("restore", "--from", self.url, "--topic", "events", "--as", "linked")
        for _ in range(2):
            self.cluster.fails(*restore, saying="lost the records from offset 1 to 1; .* --partition 0 --before 2`")
        self.cluster.run("topic", "delete-records", "linked", "--partition", "0", "--before", "2", "--yes")
        self.cluster.run(*restore)
        self.assertEqual(self.cluster.run_until_ok("consume", "linked").split(), ["third"])

    def test_a_search_by_time_does_not_pass_over_a_lost_object(self):
        self.cluster.run("topic", "create", "events", "--segment-ms", "1s", "--local-retention-ms", "1s")
        for second in (1, 2, 3):
            line = f'{{"value": "at-{second}", "timestamp_ms": {second}000}}'
            self.cluster.run("produce", "events", "--jsonl", stdin=line)
            self.cluster.run_until_ok("archive", "flush", "events")
        self.cluster.run_until_ok("archive", "status", "events", saying="on disks from 3")
        (middle,) = self.store.glob(f"*/topics/events~*/0/{1:020}")
        middle.unlink()
        self.cluster.fails("consume", "events", "--from", "1970-01-01T00:00:02Z", saying="missing from the archive")
        self.assertEqual(self.cluster.run("consume", "events", "--from", "1970-01-01T00:00:01Z", "-n", "1"), "at-1\n")

        self.cluster.nodes[0].stop()
        middle.with_name(f"{0:020}").unlink()
        self.cluster.start_all()
        self.cluster.run_until_ok("consume", "events", "--from", "2")
        for command in (("consume", "events", "--from"), ("topic", "delete-records", "events", "--yes", "--before")):
            for second in (1, 2):
                self.cluster.fails(*command, f"1970-01-01T00:00:0{second}Z", saying="missing from the archive")

    def test_nothing_is_uploaded_before_the_start_marker_of_another_history(self):
        self.cluster.run("topic", "create", "events")
        self.write("events", "first")
        (marker,) = wait_until(lambda: list(self.store.glob("*/starts/events~*/0/*")), "the marker is written")
        self.cluster.nodes[0].stop()
        foreign = marker.rename(marker.with_name(f"{9:020}"))
        self.cluster.start_all()
        self.cluster.run_until_ok("archive", "status", "events", saying="before its start marker")
        self.assertTrue(foreign.exists())

    def test_a_damaged_entry_of_one_deleted_topic_blocks_no_other(self):
        for topic in ("damaged", "intact"):
            self.cluster.run("topic", "create", topic)
            self.write(topic, topic)
            self.cluster.run("topic", "delete", topic, "--yes")

        def entries():
            self.cluster.run_until_ok("archive", "flush")
            found = sorted(self.store.glob("*/deleted/0*"))
            listed = max(self.store.glob("*/metadata/0*")).read_text()
            return len(found) == 2 and "damaged" not in listed and found

        next(
            path for path in wait_until(entries, "both have left the list") if "damaged" in path.read_text()
        ).write_text("junk")
        done = self.cluster.attempt("restore", "--from", self.url, "--topic", "intact")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("does not describe a deleted topic", done.stderr)
        self.assertEqual(self.cluster.run_until_ok("consume", "intact"), "intact\n")


unittest.main()
