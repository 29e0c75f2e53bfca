"""unlisted_test.py CAIRN [TEST]: archived topics are listed, and objects without a topic are reported and pruned."""

import json
import shutil
import subprocess
import sys
import unittest

from harness import Cairn, Lab, wait_until

CAIRN = sys.argv.pop(1)


class UnlistedTest(unittest.TestCase):
    def setUp(self):
        lab = self.enterContext(Lab(CAIRN))
        self.store = lab.directory / "archive"
        self.store.mkdir()
        self.url = f"file://{self.store}"
        self.cluster = Cairn(lab, "a", 1, ("--archive-url", self.url, "--archive-delay-ms", "100"))
        wait_until(lambda: list(self.store.glob("*/metadata/*")), "the first topic list is written")
        self.cluster.run("topic", "create", "scratch")
        self.cluster.run("produce", "scratch", stdin="record")
        self.folder = wait_until(lambda: list(self.store.glob("*/topics/scratch~*/0/0*")), "the record is uploaded")[
            0
        ].parents[1]

    def archive(self, *words):
        return subprocess.check_output([CAIRN, "archive", *words, "--archive-url", self.url], text=True)

    def test_a_topic_that_is_deleted_right_after_its_first_upload_can_be_restored(self):
        self.cluster.run("topic", "delete", "scratch", "--yes")
        self.assertEqual(json.loads(self.archive("verify", "--output", "json"))["unlisted"], [])
        self.cluster.run("restore", "--from", self.url, "--topic", "scratch")
        self.assertEqual(self.cluster.run_until_ok("consume", "scratch").split(), ["record"])

    def test_prune_deletes_only_topics_that_are_proven_gone(self):
        gone, newer = (shutil.copytree(self.folder, self.folder.with_name(f"scratch~{number}")) for number in (1, 99))
        self.assertRegex(
            self.archive("verify"), r"UNLISTED .*scratch~1/ .*cairn archive prune.*\nUNLISTED .*scratch~99/ .*kept"
        )
        self.assertIn("would delete 1 ", self.archive("prune", "--dry-run"))
        self.assertIn("deleted 0 ", self.archive("prune", "another-topic"))
        self.assertEqual(json.loads(self.archive("prune", "--output", "json"))["deleted_objects"], 1)
        self.assertEqual([len(list(folder.glob("0/*"))) for folder in (gone, newer, self.folder)], [0, 1, 1])


unittest.main()
