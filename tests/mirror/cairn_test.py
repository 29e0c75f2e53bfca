#!/usr/bin/env python3
"""tests/mirror/cairn_test.py CAIRN [TEST...] — `cairn mirror` between two cairn nodes. Needs kcat."""

import base64
import os
import pty
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from access import kcat_command
from harness import ROOT, Cairn, Lab, free_ports, read_metrics, read_records, wait_until

lab: Lab


def lines(first: int, last: int) -> str:
    return "".join(f"key-{number % 7}:value-{number}\n" for number in range(first, last))


def produce(cluster: Cairn, topic: str, first: int, last: int) -> None:
    cluster.run("produce", topic, "--key-separator", ":", stdin=lines(first, last))


def commit(cluster: Cairn, group: str, topic: str, offset: int) -> None:
    offsets = [{"topic": topic, "offset": offset, "metadata": "note"}]
    cluster.call_until_ok("cairn.v1.Groups/CommitOffsets", {"group": group, "offsets": offsets})


def committed(cluster: Cairn, group: str) -> list[tuple[int, str]]:
    rows = cluster.call_until_ok("cairn.v1.Groups/FetchOffsets", {"group": group}).get("offsets", [])
    return [(int(row["offset"]), row.get("metadata", "")) for row in rows]


def record(value: str) -> dict[str, object]:
    return {"value": base64.b64encode(value.encode()).decode(), "timestampMs": 1_700_000_000_000}


class MirrorTest(unittest.TestCase):
    source: Cairn
    target: Cairn

    @classmethod
    def setUpClass(cls) -> None:
        cls.source, cls.target = Cairn(lab, "source"), Cairn(lab, "target")

    def setUp(self) -> None:
        self.topic = self.id().rsplit(".test_")[-1]
        self.once = ("mirror", "run", "--once", "--from", self.source.address, self.topic)

    def create(self, *flags: str, records: int = 10) -> None:
        self.source.run("topic", "create", self.topic, *flags)
        produce(self.source, self.topic, 0, records)

    def assert_equal_records(self) -> None:
        expected = read_records(self.source.address, self.topic)
        self.assertTrue(expected)
        self.assertEqual(read_records(self.target.address, self.topic), expected)

    def test_copies_all_codecs_headers_and_tombstones(self) -> None:
        self.create("--partitions", "3", "--retention-ms", "9d", "-c", "delete.retention.ms=1234ms")
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            subprocess.run(
                [
                    *kcat_command(self.source.address, "producer"),
                    "-P",
                    "-t",
                    self.topic,
                    "-K",
                    ":",
                    "-Z",
                    "-z",
                    codec,
                    "-H",
                    "a=b",
                ],
                input=lines(0, 200).encode() + b"gone:\n\xff\x00:\x01\xfe\n",
                check=True,
            )
        self.assertIn("would be created with 3 partitions", self.target.attempt(*self.once, "--dry-run").stderr)
        self.assertEqual(self.target.ends(self.topic), [])
        self.assertIn("copied 1,020 records", self.target.run(*self.once))
        self.assert_equal_records()
        self.assertIn(
            "1,020 equal records in 3 partitions, 0 differences", self.target.run("mirror", "verify", self.topic)
        )
        settings = self.target.call("cairn.v1.Admin/DescribeTopic", {"name": self.topic})["topic"]["settings"]
        self.assertEqual(
            (settings["retentionMs"], settings["kafkaConfigs"]["delete.retention.ms"]), ("777600000", "1234")
        )

    def test_follows_new_partitions_configs_and_log_starts(self) -> None:
        self.create()
        self.source.run("topic", "delete-records", self.topic, "--before", "3")
        self.target.run(*self.once)
        self.source.run("topic", "alter", self.topic, "--partitions", "2", "--retention-bytes", "1GB")
        self.source.run("topic", "delete-records", self.topic, "--partition", "0", "--before", "6")
        produce(self.source, self.topic, 10, 30)
        self.target.fails(
            "mirror", "verify", self.topic, saying=r"(?s)source has 2 partitions.*retention.bytes=1000000000"
        )
        self.target.run(*self.once)
        self.assert_equal_records()
        self.target.run("mirror", "verify", self.topic)

    def test_keeps_append_times_and_records_that_the_limits_would_reject(self) -> None:
        self.create("-c", "message.timestamp.type=LogAppendTime")
        self.source.run("produce", self.topic, stdin="no key, " + "x" * 5000)
        self.source.run(
            "topic",
            "alter",
            self.topic,
            "--cleanup-policy",
            "compact",
            "-c",
            "max.message.bytes=1000",
            "-c",
            "min.compaction.lag.ms=86400000",
        )
        self.target.run(*self.once)
        self.assert_equal_records()

    def test_gaps_keep_their_offsets_and_kafka_clients_reach_the_end(self) -> None:
        self.create(records=3)
        for offset, size in ((3, 1 << 20), (3 + (1 << 20), 5)):
            gap = {
                "topic": self.topic,
                "expectedOffset": offset,
                "batch": {"recordCount": size, "removedRecords": size},
            }
            self.assertEqual(int(self.source.call("log.v1.Log/Produce", gap)["offset"]), offset)
        for _ in range(2):  # the second run resumes after a gap
            self.target.run(*self.once)
            self.assertEqual(self.target.ends(self.topic), self.source.ends(self.topic))
            self.assert_equal_records()
            produce(self.source, self.topic, 3, 5)

    def test_records_deleted_before_the_copy_are_counted_as_lost(self) -> None:
        self.create()
        self.target.run(*self.once, "--keep-all")
        produce(self.source, self.topic, 10, 30)
        self.source.run("topic", "delete-records", self.topic, "--before", "25")
        self.assertEqual(self.target.json(*self.once, "--keep-all")["topics"][0]["lost_offsets"], 15)
        offsets = sorted(int(line.split()[1]) for line in read_records(self.target.address, self.topic))
        self.assertEqual(offsets, [*range(10), *range(25, 30)])

    def test_group_offsets_follow_the_source_and_never_pass_the_copy(self) -> None:
        self.create()
        for at_source, expected in ((4, 4), (2, 2), (99, 10)):
            commit(self.source, "readers", self.topic, at_source)
            self.target.run(*self.once)
            self.assertEqual(committed(self.target, "readers"), [(expected, "note")])
        row = self.target.json("mirror", "status", self.topic)["groups"][0]
        self.assertEqual((row["group"], row["source_offset"], row["mirror_offset"]), ("readers", 99, 10))

    def test_verify_and_promote_start_from_the_source(self) -> None:
        self.create()
        changelog = f"{self.topic}-app-counts-changelog"
        self.source.run("topic", "create", changelog)
        self.target.run(*self.once)
        self.target.run("mirror", "verify", self.topic)
        self.target.fails("mirror", "verify", self.topic + "*", saying=f"{changelog}: is not mirrored")
        commit(self.source, f"{self.topic}-app", self.topic, 1)
        self.assertIn("Kafka Streams", self.target.attempt("mirror", "status", self.topic).stderr)
        self.target.fails("mirror", "promote", self.topic, saying=f"(?s){changelog}.*nothing was promoted")
        self.target.run(*self.once, changelog)
        produce(self.source, self.topic, 10, 12)
        self.target.fails("mirror", "verify", self.topic, saying="offsets 10 to 11 are not copied yet")

    def test_a_mirror_topic_applies_no_retention_until_it_is_promoted(self) -> None:
        source = Cairn(lab, "lazy", flags=("--retention-interval-ms", "3600000"))
        source.run("topic", "create", self.topic, "--retention-ms", "1d", "--segment-ms", "100")
        source.call("log.v1.Log/Produce", {"topic": self.topic, "records": [record("of 2023")]})
        target = Cairn(lab, "eager", flags=("--retention-interval-ms", "50"))
        target.run("topic", "create", "witness", "--retention-ms", "1d", "--segment-ms", "100")
        target.run("mirror", "run", "--once", "--from", source.address, self.topic)
        target.call("log.v1.Log/Produce", {"topic": "witness", "records": [record("of 2023")]})
        wait_until(lambda: not read_records(target.address, "witness"), "retention has run")
        self.assertEqual(len(read_records(target.address, self.topic)), 1)
        target.run("mirror", "promote", self.topic, "--force", "--yes")
        wait_until(lambda: not read_records(target.address, self.topic), "the promoted topic applies its retention")

    def test_back_follows_new_partitions_and_verify_waits_for_it(self) -> None:
        self.create()
        self.target.run(*self.once)
        self.target.run("mirror", "promote", self.topic, "--quiet-ms", "0")
        back = self.target.start_mirror("back", self.topic)
        produce(self.target, self.topic, 0, 1)
        wait_until(lambda: self.source.ends(self.topic) == [11], "it copies")
        for cluster in (self.target, self.source):
            cluster.run("topic", "alter", self.topic, "--partitions", "2")
        self.target.run("produce", self.topic, "--partition", "1", stdin="new")
        wait_until(lambda: self.source.ends(self.topic) == [11, 1], "it copies the new partition")
        back.stop()
        self.target.run("produce", self.topic, "--partition", "1", stdin="late")
        self.target.fails("mirror", "verify", self.topic, saying="offsets 1 to 1 are not copied back yet")

    def test_foreign_writers_are_rejected(self) -> None:
        self.create()
        self.target.run(*self.once)
        self.target.fails("produce", self.topic, stdin="foreign", saying="read-only mirror")
        kcat = subprocess.run(
            [*kcat_command(self.target.address, "producer"), "-P", "-t", self.topic],
            input=b"foreign",
            capture_output=True,
            check=False,
        )
        self.assertIn(b"Policy violation", kcat.stderr)
        request = {"topic": self.topic, "expectedOffset": 10, "record": record("foreign")}
        self.assertIn("read-only mirror", self.target.call("log.v1.Log/Produce", request)["message"])
        self.assertIn(
            "created again", self.target.call("log.v1.Log/Produce", request | {"mirror": "another"})["message"]
        )
        self.assertEqual(self.target.ends(self.topic), [10])

    def test_a_writable_topic_of_the_same_name_is_left_alone(self) -> None:
        self.create()
        self.target.run("topic", "create", self.topic)
        self.target.run("produce", self.topic, stdin="ours")
        self.target.fails(*self.once, saying="has a writable topic of that name")
        self.target.fails(*self.once, "--adopt", saying="cannot adopt partition 0")
        self.source.fails(*self.once, saying="the source is this cluster")
        self.target.run("produce", self.topic, stdin="still ours")

    def test_verify_finds_one_changed_byte(self) -> None:
        self.source.run("topic", "create", self.topic)
        self.target.run(*self.once)
        topic_id = self.target.json("topic", "describe", self.topic)["id"]
        self.source.call(
            "log.v1.Log/Produce", {"topic": self.topic, "records": [record(text) for text in ("aa", "bb", "cc")]}
        )
        self.target.call(
            "log.v1.Log/Produce",
            {
                "topic": self.topic,
                "expectedOffset": 0,
                "mirror": topic_id,
                "records": [record(text) for text in ("aa", "bc", "cc")],
            },
        )
        self.target.fails("mirror", "verify", self.topic, saying=f"{self.topic}/0: at offset 1, the values differ")

    def test_a_recreated_source_topic_stops_a_running_mirror(self) -> None:
        self.create()
        mirror = self.target.start_mirror(
            "run", "--from", self.source.address, "--metrics-addr", "127.0.0.1:0", self.topic
        )
        label = f'{{topic="{self.topic}"}}'
        wait_until(lambda: read_metrics(mirror)["cairn_mirror_records_total" + label] == 10, "the records are counted")
        self.assertEqual(read_metrics(mirror)["cairn_mirror_stopped" + label], 0)
        # The alerts and the manual name exactly these metrics.
        exported = {name.split("{")[0] for name in read_metrics(mirror)}
        self.assertEqual(set(re.findall(r"cairn_mirror_\w+", (ROOT / "docs/ops/mirror.md").read_text())), exported)
        self.assertLessEqual(
            set(re.findall(r"cairn_mirror_\w+", (ROOT / "docs/ops/mirror-alerts.yml").read_text())), exported
        )
        self.source.run("topic", "delete", self.topic)
        self.create(records=30)
        mirror.await_output("diverged: the source topic was deleted and created again")
        wait_until(lambda: read_metrics(mirror)["cairn_mirror_stopped" + label] == 1, "the metric shows it")
        self.assertEqual(mirror.stop(signal.SIGTERM), 0)
        for command in ("status", "verify", "promote"):
            self.target.fails("mirror", command, self.topic, saying="deleted and created again")
        self.assertEqual(self.target.ends(self.topic), [10])

    def test_a_truncated_source_is_noticed_even_after_it_has_grown(self) -> None:
        source = Cairn(lab, "truncated")
        source.run("topic", "create", self.topic)
        produce(source, self.topic, 0, 6)
        source.nodes[0].stop()
        earlier = shutil.copytree(source.data_directory(), lab.directory / "earlier")
        source.nodes[0].start()
        produce(source, self.topic, 6, 10)
        once = ("mirror", "run", "--once", "--from", source.address, self.topic)
        self.target.run(*once)
        source.nodes[0].stop()
        self.target.fails(*once, saying=f"cannot reach the source broker {source.address}")
        self.target.fails("mirror", "promote", self.topic, saying="cannot reach the source broker")
        shutil.rmtree(source.data_directory())
        shutil.move(earlier, source.data_directory())
        source.nodes[0].start()
        wait_until(lambda: source.ends(self.topic) == [6], "the source is back")
        self.target.fails(*once, saying="diverged: the source ends at offset 6, but the mirror at 10")
        produce(source, self.topic, 100, 120)
        self.target.fails(*once, saying="diverged: the source differs from the mirror at offset 9")
        self.target.fails("mirror", "verify", self.topic, saying="at offset 6")
        self.assertEqual(self.target.ends(self.topic), [10])

    def test_logs_in_with_tls_and_reports_a_wrong_password(self) -> None:
        certs = str(lab.directory / "certs")
        subprocess.run([lab.cairn, "certs", "init", "--dir", certs], check=True, capture_output=True)
        subprocess.run(
            [lab.cairn, "certs", "issue", "node", "--node", "--host", "127.0.0.1", "--dir", certs],
            check=True,
            capture_output=True,
        )
        password = lab.write("password", "right,=password")
        tls = [
            flag
            for side in ("server", "peer")
            for flag in (
                f"--{side}-tls-cert-file={certs}/node.pem",
                f"--{side}-tls-key-file={certs}/node-key.pem",
                f"--{side}-tls-ca-file={certs}/ca.pem",
            )
        ]
        source = Cairn(
            lab,
            "secure",
            flags=(*tls, "--passwords", "--admin-password-file", password),
            login=("--tls-ca-file", f"{certs}/ca.pem", "--user", "admin", "--password-file", password),
        )
        source.run("topic", "create", self.topic)
        plain = ("mirror", "run", "--once", "--from", source.address, self.topic)
        secure = (*plain, "--from-tls-ca-file", f"{certs}/ca.pem")
        self.target.fails(*plain, saying="source broker")
        self.target.fails(*plain, "--from-tls", saying="TLS handshake")
        self.target.fails(*secure, saying="--from-user")
        for mechanism in ("SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"):
            login = (*secure, "--from-user", "admin", "--from-mechanism", mechanism, "--from-password-file")
            self.target.fails(
                *login, lab.write("wrong", "wrong"), saying=f"{mechanism} login of user admin was rejected"
            )
            produce(source, self.topic, 0, 2)
            self.assertIn("copied 2 records", self.target.run(*login, password))
        produce(source, self.topic, 0, 3)
        self.assertIn(
            "copied 3 records",
            self.target.run(
                *secure, "--from-tls-cert-file", f"{certs}/node.pem", "--from-tls-key-file", f"{certs}/node-key.pem"
            ),
        )

    def test_appends_need_the_alter_permission(self) -> None:
        self.create()
        password = lab.write("admin-password", "a password")
        model = lab.write(
            "model.conf",
            "[request_definition]\nr = sub, obj, act\n[policy_definition]\np = sub, obj, act\n[policy_effect]\n"
            "e = some(where (p.eft == allow))\n[matchers]\nm = r.sub == p.sub && keyMatch(r.obj, "
            "p.obj) && r.act == p.act\n",
        )
        policy = lab.write(
            "policy.csv", "".join(f"p, admin, *, {action}\n" for action in ("create", "describe", "produce", "consume"))
        )
        target = Cairn(
            lab,
            "guarded",
            flags=(
                "--passwords",
                "--admin-password-file",
                password,
                "--acl-model-file",
                model,
                "--acl-policy-file",
                policy,
            ),
            without=["aged"],  # the policy lets nobody set quotas
            login=("--user", "admin", "--password-file", password),
        )
        target.fails(*self.once, "--timeout", "5", saying="not permitted to alter")
        self.assertEqual(target.ends(self.topic), [0])

    def test_promote_waits_for_a_complete_copy_and_back_keeps_the_offsets(self) -> None:
        self.create("--partitions", "2")
        self.target.run(*self.once)
        produce(self.source, self.topic, 10, 20)
        promote = ("mirror", "promote", self.topic, "--quiet-ms", "0")
        self.target.fails(*promote, "--timeout", "5", saying="nothing was promoted")
        self.target.fails("mirror", "back", self.topic, saying="is not promoted")
        self.target.run(*self.once)
        commit(self.source, "movers", self.topic, 2)
        self.target.run(*promote)
        self.assertEqual(committed(self.target, "movers"), [(2, "note")])
        for round_ in range(2):  # the second run continues the sequences of the first
            produce(self.target, self.topic, 0, 50)
            commit(self.target, "movers", self.topic, 15 + round_)
            self.target.run("mirror", "back", "--once", self.topic)
            self.assert_equal_records()
            self.assertEqual(committed(self.source, "movers"), [(15 + round_, "note")])
        self.target.run("mirror", "verify", self.topic)
        self.source.run("produce", self.topic, "--partition", "1", stdin="a forgotten producer")
        produce(self.target, self.topic, 0, 50)
        self.target.fails("mirror", "back", "--once", self.topic, saying="another writer")

    def test_verify_names_what_a_forced_promotion_left_behind(self) -> None:
        self.create()
        self.target.run(*self.once)
        produce(self.source, self.topic, 10, 14)
        self.target.run("mirror", "promote", self.topic, "--force", "--from", f"127.0.0.1:{free_ports(1)}")
        for _ in range(2):  # before and after the promoted topic has passed the source
            self.target.fails("mirror", "verify", self.topic, saying="offsets 10 to 13 were never copied")
            produce(self.target, self.topic, 100, 110)
        self.source.fails(
            "mirror", "run", "--once", "--adopt", "--from", self.target.address, self.topic, saying="cannot adopt"
        )
        self.assertIn("is promoted", self.target.attempt(*self.once).stderr)

    def test_a_missed_tombstone_stops_the_partition(self) -> None:
        self.create(
            "--cleanup-policy",
            "compact",
            "--segment-ms",
            "100",
            "-c",
            "delete.retention.ms=1ms",
            "-c",
            "min.cleanable.dirty.ratio=0",
            "-c",
            "max.compaction.lag.ms=100",
            records=7,
        )
        self.target.run(*self.once)
        subprocess.run(
            [*kcat_command(self.source.address, "producer"), "-P", "-t", self.topic, "-K", ":", "-Z"],
            input=b"key-3:\n",
            check=True,
        )

        def is_forgotten() -> bool:
            self.source.run("produce", self.topic, "--key", "other", stdin="later")
            return not any(b"key-3" in line for line in read_records(self.source.address, self.topic))

        wait_until(is_forgotten, "the source has removed the tombstone")
        self.target.fails(*self.once, saying="has missed a tombstone")
        self.assertEqual(self.target.ends(self.topic), [7])

    def test_the_copy_is_exact_after_kills_of_the_mirror_and_of_nodes(self) -> None:
        source, target = Cairn(lab, "three-sources", 3), Cairn(lab, "three-targets", 3)
        source.run("topic", "create", self.topic, "--partitions", "3")
        source.run("produce", self.topic, "--key-separator", ":", "--batch-bytes", "1024", stdin=lines(0, 6000))
        run = ("run", "--from", source.address, self.topic)
        mirrors = [target.start_mirror(*run, "--rate", "10000") for _ in range(2)]
        for victim in (source.nodes[0], target.nodes[1], *mirrors):
            copied = sum(target.ends(self.topic))
            wait_until(lambda copied=copied: sum(target.ends(self.topic)) > min(copied, 5999), "the copy advances")
            victim.stop()
            victim.start()
        for mirror in mirrors:
            mirror.stop()
        target.run("mirror", *run, "--once")
        self.assertIn("6,000 equal records", target.run("mirror", "verify"))
        self.assertEqual(read_records(target.address, self.topic), read_records(source.address, self.topic))
        target.run("mirror", "promote", self.topic, "--quiet-ms", "0")
        produce(target, self.topic, 0, 10)
        for node in (*source.nodes, *target.nodes):
            node.stop()

    def test_shows_progress_on_a_terminal(self) -> None:
        self.create()
        reader, writer = pty.openpty()
        with subprocess.Popen(
            self.target.command("mirror", "run", "--from", self.source.address, self.topic),
            stdout=subprocess.DEVNULL,
            stderr=writer,
        ) as mirror:
            os.close(writer)
            shown = b""
            while b"following 1 partition: 10 records, lag 0" not in shown:
                shown += os.read(reader, 4096)
            mirror.terminate()
        os.close(reader)
        self.assertEqual(mirror.returncode, 0)


if __name__ == "__main__":
    if not shutil.which("kcat"):
        print("kcat is not installed: skipped")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as scratch, Lab(sys.argv.pop(1), scratch) as lab:
        unittest.main()
