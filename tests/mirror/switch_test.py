#!/usr/bin/env python3
"""tests/mirror/switch_test.py CAIRN [TEST...] — what applications find after a promotion, an adoption and a rollback.
Needs kcat."""

import base64
import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import unittest

from access import kcat_command
from cairn_test import commit, committed, produce
from harness import Cairn, Lab, read_records, wait_until

lab: Lab


class Transaction:
    """Writes `values` to partition 0, and stays open."""

    def __init__(self, cluster, topic, values):
        self.cluster = cluster
        self.who = {"id": f"writer-of-{topic}"}
        self.who |= cluster.call_until_ok("cairn.v1.Transactions/InitProducer", self.who)
        for first in range(0, len(values), 500):
            records = [
                {"key": "aw==", "value": base64.b64encode(value.encode()).decode()}
                for value in values[first : first + 500]
            ]
            cluster.call_until_ok(
                "cairn.v1.Transactions/WriteRecords",
                self.who | {"batches": [{"topic": topic, "partition": 0, "baseSequence": first, "records": records}]},
            )

    def end(self, commits):
        self.cluster.call_until_ok("cairn.v1.Transactions/EndTransaction", self.who | {"commit": commits})
        wait_until(
            lambda: self.cluster.call_until_ok("cairn.v1.Transactions/DescribeTransaction", {"id": self.who["id"]})[
                "transaction"
            ]["state"].startswith("Complete"),
            "the markers are written",
        )


class SwitchTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.east, cls.west = Cairn(lab, "east"), Cairn(lab, "west")

    def setUp(self):
        self.topic = self.id().rsplit(".test_")[-1]
        self.once = ("mirror", "run", "--once", "--from", self.east.address, self.topic + "*")
        self.adopt = ("mirror", "run", "--once", "--adopt", "--from", self.west.address, self.topic)
        self.promote = ("mirror", "promote", self.topic + "*", "--quiet-ms", "0")
        self.back = ("mirror", "back", "--once", self.topic + "*")
        self.east.run("topic", "create", self.topic)
        produce(self.east, self.topic, 0, 10)

    def move(self):
        self.west.run(*self.once)
        self.west.run(*self.promote)

    def offset(self, cluster):
        return committed(cluster, self.topic)[0][0]

    def kcat(self, cluster, text, *flags):
        subprocess.run(
            [*kcat_command(cluster.address, "producer"), "-P", "-t", self.topic, *flags],
            input=text.encode(),
            check=True,
        )

    def test_promote_brings_configs_and_deletions(self):
        self.west.run(*self.once)
        self.east.run("topic", "alter", self.topic, "--retention-ms", "9d")
        self.east.run("topic", "delete-records", self.topic, "--before", "7")
        self.west.run(*self.promote)
        self.assertEqual(len(read_records(self.west.address, self.topic)), 3)
        self.assertEqual(
            self.west.call("cairn.v1.Admin/DescribeTopic", {"name": self.topic})["topic"]["settings"]["retentionMs"],
            "777600000",
        )

    def test_keep_all_lasts_until_it_is_ended(self):
        self.west.run(*self.once, "--keep-all")
        self.east.run("topic", "delete-records", self.topic, "--before", "7")
        for flags, records in (((), 10), (("--no-keep-all",), 3)):
            self.west.run(*self.once, *flags)
            self.assertEqual(len(read_records(self.west.address, self.topic)), records)

    def test_promote_respects_keep_all(self):
        self.west.run(*self.once)
        self.west.run(*self.once, "--keep-all")
        self.east.run("topic", "delete-records", self.topic, "--before", "7")
        self.west.run(*self.promote)
        self.assertEqual(len(read_records(self.west.address, self.topic)), 10)

    def test_promote_needs_no_permission_beyond_the_copy(self):
        password = lab.write("password", "a password")
        west = Cairn(
            lab,
            "ruled",
            flags=("--passwords", "--admin-password-file", password, "--acl-rules"),
            login=("--user", "admin", "--password-file", password),
        )
        west.run("user", "set", "mirror", "--new-password-file", password)
        west.run("acl", "allow", "mirror", "create,alter,produce,consume,delete", "--topics", self.topic)
        west.login = ("--user", "mirror", "--password-file", password)
        west.run(*self.once)
        west.run(*self.promote)
        west.fails("topic", "alter", self.topic, "--retention-ms", "9d", saying="alter-configs")

    def test_gzip_batches_keep_their_size(self):
        self.kcat(self.east, "".join(os.urandom(500).hex() + "\n" for _ in range(500)), "-z", "gzip")
        self.assertLess(self.west.json(*self.once)["topics"][0]["bytes"], 350_000)

    def test_offsets_wait_for_the_results(self):
        results = self.topic + "-results"
        self.east.run("topic", "create", results)
        commit(self.east, self.topic, self.topic, 2)
        self.west.run(*self.once)
        transaction = Transaction(self.east, results, ["open"])
        produce(self.east, results, 2, 10)
        commit(self.east, self.topic, self.topic, 10)
        self.west.fails(*self.once, "--timeout", "3", saying=f"offsets wait until {results}/0 is copied")
        self.assertEqual(self.offset(self.west), 2)
        transaction.end(commits=False)
        self.west.run(*self.once)
        self.assertEqual(self.offset(self.west), 10)

    def test_a_group_that_has_committed_here_is_left_alone(self):
        commit(self.east, self.topic, self.topic, 2)
        self.west.run(*self.once)
        self.west.run("consume", self.topic, "--group", self.topic, "-n", "3")
        self.west.nodes[0].stop()
        self.west.nodes[0].start()
        self.assertIn("has committed here", self.west.attempt(*self.once).stderr)
        self.west.run("mirror", "verify", self.topic)
        commit(self.east, self.topic, self.topic, 9)
        for command in (self.once, self.promote, ("mirror", "verify", self.topic)):
            self.west.fails(*command, saying="cairn group reset")
        self.assertEqual(self.offset(self.west), 5)
        self.west.call_until_ok("cairn.v1.Groups/DeleteGroup", {"group": self.topic})
        self.west.run(*self.once)
        self.assertEqual(self.offset(self.west), 9)

    def test_a_group_that_replays_here_does_not_block_the_promotion(self):
        commit(self.east, self.topic, self.topic, 9)
        self.west.run(*self.once)
        commit(self.west, self.topic, self.topic, 2)
        replay = [*kcat_command(self.west.address, "consumer"), "-u", "-G", self.topic, self.topic]
        member = lab.start("replay", [*replay, "-X", "enable.auto.offset.store=false"])
        self.addCleanup(member.stop)
        member.await_output("assigned")
        self.west.run(*self.promote)

    def test_back_leaves_the_offsets_of_a_topic_that_was_created_again(self):
        self.west.run(*self.once)
        commit(self.west, self.topic, self.topic, 8)
        self.east.run("topic", "delete", self.topic, "--yes")
        self.east.run("topic", "create", self.topic)
        self.west.fails(*self.back, saying="deleted and created again")

    def test_back_does_not_repeat_what_the_source_has_expired_after_a_shift(self):
        self.move()
        Transaction(self.west, self.topic, ["x"] * 1500).end(commits=False)
        produce(self.west, self.topic, 0, 5)
        self.west.run(*self.back)
        self.east.run("topic", "alter", self.topic, "--retention-ms", "1ms")
        self.east.run("topic", "delete-records", self.topic, "--before", "15")
        self.assertIn("older than the source's retention", self.west.attempt(*self.back).stderr)
        self.assertEqual(self.east.ends(self.topic), [15])
        self.east.run("topic", "alter", self.topic, "--retention-ms", "1d")
        produce(self.east, self.topic, 0, 1)
        self.west.fails(*self.promote, saying="was promoted earlier")

    def test_a_second_move_after_a_rollback_needs_the_new_records(self):
        self.move()
        self.west.run(*self.promote)
        produce(self.east, self.topic, 10, 15)
        self.assertIn("was promoted earlier", self.west.attempt("mirror", "status", self.topic).stderr)
        self.west.fails(*self.promote, saying="--adopt --once")
        self.west.run(*self.once, "--adopt")
        self.west.run(*self.promote)
        self.assertEqual(self.west.ends(self.topic), [15])

    def test_adoption_refuses_an_emptied_partition_that_was_ahead_of_the_promotion(self):
        self.west.run(*self.once)
        produce(self.east, self.topic, 10, 15)
        self.west.run(*self.promote, "--force")
        produce(self.west, self.topic, 100, 108)
        self.east.run("topic", "delete-records", self.topic, "--before", "15")
        self.east.fails(*self.adopt, saying="no record left to compare")

    def test_adoption_refuses_to_drop_records_that_were_deleted_before_they_expired(self):
        self.move()
        self.east.run("topic", "delete-records", self.topic, "--before", "5")
        self.east.fails(*self.adopt, saying="offsets 0 to 4, which the source keeps")
        self.west.run("topic", "delete-records", self.topic, "--before", "5")
        self.east.run(*self.adopt)

    def test_adoption_refuses_to_drop_what_the_active_site_retains_longer(self):
        self.east.run("topic", "alter", self.topic, "--retention-ms", "1d")
        self.move()
        self.west.run("topic", "alter", self.topic, "--retention-ms", "30d")
        self.east.run("topic", "delete-records", self.topic, "--before", "5")
        self.east.fails(*self.adopt, saying="offsets 0 to 4, which the source keeps")

    def test_a_config_that_is_deleted_at_the_source_has_no_effect_at_the_mirror(self):
        config = "confluent.value.schema.validation"
        self.east.run("topic", "alter", self.topic, "--config", f"{config}=true")
        self.west.run(*self.once)
        self.east.run("topic", "alter", self.topic, "--delete-config", config)
        self.west.fails("mirror", "verify", self.topic, saying=config)
        self.west.run(*self.promote)
        produce(self.west, self.topic, 10, 11)

    def test_a_prefix_without_topics_is_named(self):
        for command in (self.once, ("mirror", "verify", self.topic), self.promote):
            self.assertIn("hidden-*: matches no topic", self.west.attempt(*command, "hidden-*").stderr)

    def test_a_worker_moves_and_returns_with_the_offsets_of_its_unpromoted_input(self):
        group, output = self.topic, "out-" + self.topic
        self.east.run("topic", "create", output)
        self.west.run(*self.once, output)
        commit(self.east, group, self.topic, 3)
        promoted = self.west.attempt("mirror", "promote", output, "--quiet-ms", "0")
        self.assertRegex(promoted.stderr, f"group {group}: has reached offset 3 .* `cairn mirror run --once`")

        self.west.run(*self.once)
        self.west.run("consume", self.topic, "--group", group, "-n", "4")
        back = ("mirror", "back", "--once", output)
        self.assertRegex(self.west.attempt(*back).stderr, f"group {group}: has reached offset 7 .* add that topic")
        self.west.run(*back, self.topic)
        self.assertEqual(self.offset(self.east), 7)

        commit(self.east, group, self.topic, 8)
        self.west.run(*self.once)
        self.west.run("consume", self.topic, "--group", group, "-n", "1")
        commit(self.east, group, self.topic, 10)
        self.west.run(*self.back)
        self.assertEqual((self.offset(self.west), self.offset(self.east)), (9, 10))

    def test_a_site_does_not_adopt_from_its_own_mirror(self):
        self.west.run(*self.once)
        self.east.fails(*self.adopt, saying="read-only mirror of this cluster")
        produce(self.east, self.topic, 10, 11)

    def test_verify_accepts_the_append_times_of_records_that_went_back(self):
        self.east.run("topic", "alter", self.topic, "--config", "message.timestamp.type=LogAppendTime")
        self.move()
        produce(self.west, self.topic, 10, 15)
        self.west.run(*self.back)
        self.west.run("mirror", "verify", self.topic)

    def test_a_copy_replaces_only_the_offset_that_it_has_read(self):
        self.west.run(*self.once)
        for offset, replaces, expected in ((3, -1, 3), (5, -1, 3), (5, 4, 3), (5, 3, 5)):
            copy = {"topic": self.topic, "offset": offset, "copied": True, "replaces": replaces}
            self.west.call_until_ok("cairn.v1.Groups/CommitOffsets", {"group": self.topic, "offsets": [copy]})
            self.assertEqual(self.offset(self.west), expected)

    def test_adoption_refuses_an_open_transaction_and_replaces_stale_offsets(self):
        self.move()
        commit(self.east, self.topic, self.topic, 10)
        commit(self.west, self.topic, self.topic, 6)
        transaction = Transaction(self.east, self.topic, ["open"])
        self.east.fails(*self.adopt, saying=f"the transaction writer-of-{self.topic} is open at offset 10")
        transaction.end(commits=False)
        Transaction(self.west, self.topic, ["the same gap"]).end(commits=False)
        self.east.run(*self.adopt)
        self.assertEqual(self.offset(self.east), 6)

    def test_verify_reports_the_records_after_an_open_transaction(self):
        transaction = Transaction(self.east, self.topic, ["open"])
        produce(self.east, self.topic, 0, 5)
        self.west.run(*self.once)
        self.west.run(*self.promote, "--force")
        produce(self.west, self.topic, 0, 20)
        self.west.fails("mirror", "verify", self.topic, saying="offsets 10 to 15 were never copied")
        saved = self.east.attempt("consume", self.topic, "--from", "10", "--timeout", "2")
        self.assertEqual((saved.returncode, saved.stdout), (1, ""))
        self.assertIn("open transaction at offset 10", saved.stderr)
        transaction.end(commits=False)

    def test_a_late_marker_is_acknowledged_and_not_written(self):
        transaction = Transaction(self.east, self.topic, ["open"])
        self.east.call_until_ok(
            "cairn.v1.Admin/AlterTopic",
            {"name": self.topic, "settings": {"mirror": {"sourceAddress": self.west.address}}},
        )
        self.east.fails("produce", self.topic, stdin="foreign", saying="read-only mirror")
        transaction.end(commits=False)
        self.assertEqual(self.east.ends(self.topic), [11])

    def test_back_writes_the_gaps_of_transactions(self):
        self.move()
        for _ in range(2):  # the second run continues after a gap
            for commits in (True, False, True):
                Transaction(self.west, self.topic, ["a", "b"]).end(commits)
            self.west.run(*self.back)
            self.assertEqual(read_records(self.east.address, self.topic), read_records(self.west.address, self.topic))
            self.assertEqual(self.east.ends(self.topic), self.west.ends(self.topic))
        self.west.run("mirror", "verify", self.topic)
        self.west.run(*self.once, "--adopt")

    def test_back_translates_group_offsets_after_a_large_gap(self):
        self.move()
        Transaction(self.west, self.topic, ["x" * 1000] * 3000).end(commits=False)
        for turn in range(3):
            Transaction(self.west, self.topic, [f"{turn}-{number}" for number in range(4)]).end(commits=True)
            self.west.run(*self.back)
        for offset in (3026, 3025, 3018, 3015, 3011, 500, 4):
            commit(self.west, self.topic, self.topic, offset)
            self.west.run(*self.back)
            self.assertEqual(
                *(site.run("consume", self.topic, "--from", str(self.offset(site))) for site in (self.east, self.west))
            )
        self.assertIn("22 equal records", self.west.run("mirror", "verify", self.topic))
        self.east.run("topic", "delete-records", self.topic, "--before", "15")
        self.assertIn("7 equal records", self.west.run("mirror", "verify", self.topic))
        self.east.run("produce", self.topic, stdin="a forgotten producer")
        self.west.fails("mirror", "verify", self.topic, saying="another writer")
        self.west.fails(*self.back, saying="another writer")

    def test_back_continues_after_either_side_has_deleted_its_records(self):
        self.move()
        Transaction(self.west, self.topic, ["a", "b"]).end(commits=True)
        self.west.run(*self.back)
        produce(self.west, self.topic, 0, 5)
        self.east.run("topic", "delete-records", self.topic, "--before", "13")
        self.west.run("topic", "delete-records", self.topic, "--before", "16")
        self.assertEqual(self.west.json(*self.back)["topics"][0]["lost_offsets"], 3)
        self.assertEqual(read_records(self.east.address, self.topic), read_records(self.west.address, self.topic))

    def test_back_does_not_take_deleted_records_of_another_writer_for_its_copies(self):
        self.move()
        produce(self.east, self.topic, 0, 3)
        self.east.run("topic", "delete-records", self.topic, "--before", "13")
        produce(self.west, self.topic, 0, 5)
        self.assertEqual(self.west.json(*self.back)["topics"][0]["lost_offsets"], 3)
        copies = [record for record in read_records(self.west.address, self.topic) if int(record.split()[1]) >= 13]
        self.assertEqual(len(copies), 2)
        self.assertEqual(read_records(self.east.address, self.topic), copies)

    def test_back_compresses_a_record_below_the_limit(self):
        self.east.run("topic", "alter", self.topic, "-c", "max.message.bytes=100000")
        self.move()
        self.kcat(self.west, os.urandom(75_000).hex(), "-z", "zstd")
        self.assertIn("copied 1 record ", self.west.run(*self.back))

    def test_back_names_a_new_topic_and_copies_it_once_the_source_has_it(self):
        self.move()
        new = self.topic + "-new"
        self.west.run("topic", "create", new)
        produce(self.west, new, 0, 3)
        self.west.fails(*self.back, saying=f"{new}: is not copied back")
        self.west.fails("mirror", "verify", self.topic + "*", saying=f"{new}: is not copied back")
        self.east.run("topic", "create", new)
        self.west.run(*self.back)
        self.assertEqual(read_records(self.east.address, new), read_records(self.west.address, new))

    def test_lists_a_source_with_100000_partitions(self):
        def array(items):
            return struct.pack(">i", len(items)) + b"".join(items)

        def text(value):
            return struct.pack(">h", len(value)) + value.encode()

        def serve(server):  # ApiVersions 0, and then Metadata 4
            partitions = array([struct.pack(">h10i", 0, number, 1, *(3, 1, 2, 3) * 2) for number in range(100)])
            broker = struct.pack(">i", 1) + text("127.0.0.1") + struct.pack(">ih", server.getsockname()[1], -1)
            topics = array([bytes(2) + text(f"t{number}") + bytes(1) + partitions for number in range(1000)])
            with server.accept()[0] as connection, connection.makefile("rb") as requests:
                for body in (
                    struct.pack(">hihhh", 0, 1, 3, 4, 4),
                    bytes(4) + array([broker]) + text("large") + bytes(4) + topics,
                ):
                    request = requests.read(int.from_bytes(requests.read(4)))
                    connection.sendall(struct.pack(">i", 4 + len(body)) + request[4:8] + body)

        with socket.create_server(("127.0.0.1", 0)) as server:
            threading.Thread(target=serve, args=[server], daemon=True).start()
            self.west.run("mirror", "run", "--dry-run", "--from", f"127.0.0.1:{server.getsockname()[1]}", "shop-*")


if __name__ == "__main__":
    if not shutil.which("kcat"):
        print("kcat is not installed: skipped")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as scratch, Lab(sys.argv.pop(1), scratch) as lab:
        unittest.main()
