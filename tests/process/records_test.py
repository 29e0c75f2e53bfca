"""records_test.py CAIRN — loading, positions and following on the command line."""

import base64
import json
import os
import pty
import re
import subprocess
import sys
import time
import unittest
from pathlib import Path

from access import open_http
from harness import HTTP, Cairn, Lab, wait_until

CAIRN = os.path.abspath(sys.argv.pop(1))
TWO_DAYS_MS = 2 * 24 * 3600 * 1000


def jsonl(lines):
    return "".join(json.dumps(line) + "\n" for line in lines)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class WithCluster(unittest.TestCase):
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(CAIRN))
        cls.lab.environment["TMPDIR"] = str(cls.lab.directory)
        cls.cairn = Cairn(cls.lab, cls.__name__.lower(), cls.nodes)

    def topic(self, name, *flags):
        self.cairn.run("topic", "create", name, *flags)
        return name

    def records(self, topic, *flags):
        return [json.loads(line) for line in self.cairn.run("consume", topic, "-o", "json", *flags).splitlines()]

    def values(self, topic, *flags):
        return self.cairn.run("consume", topic, *flags).split()


class LoadTest(WithCluster):
    def lines(self, count):
        return [{"key": f"k{number % 50}", "value": str(number)} for number in range(1, count + 1)]

    def failed_load(self, topic, lines, *flags):
        done = self.cairn.attempt("produce", topic, "--jsonl", "-o", "json", *flags, stdin=jsonl(lines))
        self.assertEqual(done.returncode, 1, done.stdout)
        return json.loads(done.stderr)["error"]

    def assert_loaded_once_in_order(self, topic, lines):
        def by_key(records):
            return sorted(((one["key"], one["value"]) for one in records), key=lambda pair: pair[0])

        self.assertEqual(by_key(self.records(topic)), by_key(lines))

    def test_a_line_without_a_key_stops_the_load_exactly_there(self):
        topic, lines = self.topic("keyless", "-p", "3", "--cleanup-policy", "compact"), self.lines(3000)
        error = self.failed_load(topic, [*lines[:1499], {"value": "1500"}, *lines[1500:]])
        self.assertIn("line 1500 of the input", error["message"])
        self.assertEqual((error["reason"], error["metadata"]["skip"]), ("RECORD_WITHOUT_KEY", "1499"))
        self.cairn.run("produce", topic, "--jsonl", "--skip", "1499", stdin=jsonl(lines))
        self.assert_loaded_once_in_order(topic, lines)

    def test_a_load_that_the_node_rejects_resumes_without_loss_or_repetition(self):
        for partitions, bad, flags in ((1, 1500, ()), (3, 1500, ()), (3, 1, ()), (3, 700, ("--codec", "zstd"))):
            with self.subTest(partitions=partitions, bad=bad):
                topic, lines = self.topic(f"future-{partitions}-{bad}", "-p", str(partitions)), self.lines(3000)
                wrong = [dict(line) for line in lines]
                wrong[bad - 1]["timestamp_ms"] = int(time.time() * 1000) + TWO_DAYS_MS
                error = self.failed_load(topic, wrong, "--batch-bytes", "1024", *flags)
                advice = error["metadata"]
                self.assertEqual(advice["line"], str(bad))
                self.assertNotIn("uncertain_records", advice)

                if "unstored_file" in advice:
                    self.assertGreater(partitions, 1)
                    saved = [json.loads(line) for line in Path(advice["unstored_file"]).read_text().splitlines()]
                    del saved[int(re.search(rf"line {bad} is line (\d+)", error["message"])[1]) - 1]["timestamp_ms"]
                    self.cairn.run("produce", topic, "--jsonl", stdin=jsonl(saved))
                self.cairn.run("produce", topic, "--jsonl", "--skip", advice["skip"], stdin=jsonl(lines))
                self.assert_loaded_once_in_order(topic, lines)

    def test_mixed_line_endings_need_a_choice(self):
        for style, last in (("lf", "b\r"), ("crlf", "b")):
            topic = self.topic(f"mixed-{style}")
            self.cairn.fails("produce", topic, stdin="a\nb\r\n", saying="line 2 .*--line-endings.*--skip 1")
            self.cairn.run("produce", topic, "--line-endings", style, "--skip", "1", stdin="a\nb\r\n")
            self.assertEqual([one["value"] for one in self.records(topic)], ["a", last])

    def test_a_running_load_follows_added_partitions(self):
        command = self.cairn.command("produce", self.topic("grown"), "--key", "abc")
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.DEVNULL}
        with subprocess.Popen(command, **pipes, text=True, env=self.lab.environment) as load:
            sent = []

            def send():
                sent.append(str(len(sent)))
                print(sent[-1], file=load.stdin, flush=True)
                return self.cairn.ends("grown")

            wait_until(lambda: any(send()), "it has begun")
            self.cairn.run("topic", "alter", "grown", "--partitions", "5")
            wait_until(lambda: send()[2], "the key has moved")
        self.assertEqual((load.returncode, self.values("grown")), (0, sent))

    def test_lines_without_a_key_stay_with_their_partition(self):
        lines = [{"partition": number % 3, "value": str(number)} for number in range(6)]
        for count, values in ((3, "031425"), (2, "023514")):
            topic = self.topic(f"together-{count}", "-p", str(count))
            self.cairn.run("produce", topic, "--jsonl", stdin=jsonl(lines))
            self.assertEqual(self.values(topic), list(values))
        self.cairn.fails("produce", topic, "--jsonl", stdin='{"partition": "1"}', saying="a partition number")

    def test_a_key_that_names_another_partition_needs_a_choice(self):
        lines = [{"partition": number % 3, "key": "abc", "value": str(number)} for number in range(6)]
        error = self.failed_load(self.topic("moved", "-p", "3"), lines)
        self.assertRegex(error["message"], "line 2 .*--keep-partitions.*--ignore-partitions.*--skip 1")
        moved = self.cairn.run(
            "produce", "moved", "--jsonl", "--ignore-partitions", "--skip", "1", "-o", "json", stdin=jsonl(lines)
        )
        self.assertEqual(json.loads(moved)["moved_records"], 4)
        self.assert_loaded_once_in_order("moved", lines)

        keep = ("produce", self.topic("kept", "-p", "3"), "--jsonl", "--keep-partitions")
        self.assertEqual(self.cairn.attempt(*keep, stdin=jsonl(lines)).stderr, "")
        self.assertEqual(self.values("kept"), ["0", "3", "1", "4", "2", "5"])
        self.cairn.fails(*keep, stdin='{"partition": 3}', saying="line 1 .*partitions 0 to 2, not 3")
        self.cairn.fails(*keep, stdin='{"value": "v"}', saying="line 1 .*requires a partition")

    def test_a_compacted_topic_keeps_each_key_in_one_partition_and_in_order(self):
        topic = self.topic("table", "--cleanup-policy", "compact")
        self.cairn.run("topic", "alter", topic, "--partitions", "2")
        lines = [{"partition": number, "key": "k", "value": "v", "timestamp_ms": 9 - number} for number in range(2)]
        self.assertRegex(self.failed_load(topic, lines, "--ignore-partitions")["message"], "line 2 .*newer record")
        self.cairn.run("produce", topic, "--jsonl", "--ignore-partitions", stdin=jsonl(reversed(lines)))

        self.cairn.fails("topic", "alter", topic, "--partitions", "3", saying="--move-keys")
        self.cairn.fails("apply", "-", stdin="topics: {table: {partitions: 3}}", saying="--move-keys")
        self.cairn.run("topic", "alter", topic, "--partitions", "3", "--move-keys")


class SearchTest(WithCluster):
    ORDER = '{"type": "record", "name": "Order", "fields": [{"name": "customer", "type": "string"}]}'

    def orders(self, name):
        self.cairn.run("schema", "register", f"{name}-value", self.lab.write("order.avsc", self.ORDER))
        self.cairn.run("schema", "register", f"{name}-key", self.lab.write("key.avsc", '"string"'))
        flags = ("--encode", "--key-field", "customer", "--key-schema", f"{name}-key", "--json-value")
        customers = jsonl({"customer": one} for one in ("ann", "bob", "ann"))
        self.cairn.run("produce", self.topic(name), *flags, stdin=customers)
        return name

    def store(self, topic, **parts):
        line = {f"{part}_base64": base64.b64encode(data).decode() for part, data in parts.items()}
        self.cairn.run("produce", topic, "--jsonl", stdin=jsonl([line]))

    def offsets(self, topic, *flags):
        return [one["offset"] for one in self.records(topic, *flags)]

    def test_filters_match_decoded_records_in_a_pipe(self):
        topic = self.orders("piped")
        for flags in (("--field", "customer", "--find", "ann"), ("--key", "ann"), ("--find", '"ann"')):
            self.assertEqual(self.offsets(topic, *flags), [0, 2])
        self.assertEqual(self.offsets(topic, "--key", "bob", "--group", "searchers"), [1])
        self.assertRegex(self.cairn.run("consume", topic, "--key", "bob"), r"(?s)\A\0.{4}\x06bob\n\Z")

    def test_a_record_that_cannot_be_decoded_fails_the_command(self):
        unknown = (70_000).to_bytes(5, "big") + b"\x06ann"
        truncated = self.records(self.orders("whole"))[0]["value"].encode()[:-1]
        for name, parts, flags in (
            ("unknown", {"value": unknown}, ("--field", "customer", "--find", "ann")),
            ("truncated", {"value": truncated}, ("--find", "ann")),
            ("schemaless", {"value": b"\x06ann"}, ("--field", "customer", "--find", "ann")),
            ("lenient", {"value": b'{"customer": "ann", "total": NaN}'}, ("--field", "customer", "--find", "ann")),
            ("unknown-key", {"key": unknown, "value": b"text"}, ("--key", "ann")),
        ):
            with self.subTest(name):
                self.store(self.orders(name), **parts)
                # The second run of the group shows that only the earlier records were committed.
                for group in ((), ("--group", name), ("--group", name)):
                    self.cairn.fails(
                        "consume", name, *flags, *group, saying=f"search the record at offset 3 of {name}/0"
                    )
                self.assertEqual(self.offsets(name, "--group", name), [3])
                self.assertEqual(self.offsets(name, *flags, "--allow-undecoded"), [0, 2])

        printed = self.cairn.attempt("consume", "truncated", "--decode")
        self.assertEqual((printed.returncode, len(printed.stdout.splitlines())), (1, 3))
        self.assertEqual(len(self.values("truncated", "--decode", "--allow-undecoded")), 4)
        self.assertIn("value_note", self.records("truncated", "--decode")[3])

    def test_a_key_is_found_as_it_was_written(self):
        schema = self.lab.write("key.proto", 'syntax = "proto3"; message Key { int64 id = 1; string shop = 2; }')
        self.cairn.run("schema", "register", "spelled-key", schema)
        keys = ('{"shop": "a", "id": 42}', '{"id": 42, "shop": ""}', '{"id": 43}')
        lines = "".join(f"{key}|value\n" for key in keys)
        flags = ("--key-separator", "|", "--key-schema", "spelled-key")
        self.cairn.run("produce", self.topic("spelled"), *flags, stdin=lines)
        self.assertEqual([self.offsets("spelled", "--key", key) for key in keys], [[0], [1], [2]])

        self.store(self.topic("marked"), value=b'\xef\xbb\xbf{"customer": "ann"}')
        self.assertEqual(self.offsets("marked", "--field", "customer", "--find", "ann"), [0])

    def test_integer_keys_and_plain_text_do_not_fail_a_search(self):
        self.store(self.orders("mixed"), key=(1 << 24).to_bytes(8, "big"), value=b"text")
        self.store("mixed", key=(1 << 40).to_bytes(8, "big"))
        self.assertEqual(self.offsets("mixed", "--field", "customer", "--find", "bob"), [1])


class PositionTest(WithCluster):
    nodes = 2  # with one replica, so that the node that counts lacks some partitions

    def begin(self, topic, partition, values):
        """Returns the function that ends the transaction."""
        producer = self.cairn.call_until_ok("cairn.v1.Transactions/InitProducer", {"id": topic})["producer"]
        batch = {"topic": topic, "partition": partition, "records": [{"value": encoded(one)} for one in values]}
        session = {"id": topic, "producer": producer}
        self.cairn.call_until_ok("cairn.v1.Transactions/WriteRecords", session | {"batches": [batch]})
        end = "cairn.v1.Transactions/EndTransaction"
        return lambda *, commit: self.cairn.call_until_ok(end, session | {"commit": commit})

    def transact(self, topic, partition, values, *, commit):
        self.begin(topic, partition, values)(commit=commit)

    def test_a_tombstone_in_a_transaction_cannot_miss_its_key(self):
        topic = self.topic("erased", "-p", "5", "-r", "1")
        self.cairn.run("produce", topic, "--key", "abc", stdin="address\n")
        session = {"id": topic} | self.cairn.call_until_ok("cairn.v1.Transactions/InitProducer", {"id": topic})
        batch = {"topic": topic, "records": [{"key": encoded("abc")}]}
        rejected = self.cairn.call("cairn.v1.Transactions/WriteRecords", session | {"batches": [batch]})
        self.assertIn("a key that belongs to partition 2", str(rejected))
        batch["partition"] = 2
        self.cairn.call_until_ok("cairn.v1.Transactions/WriteRecords", session | {"batches": [batch]})
        self.cairn.call_until_ok("cairn.v1.Transactions/EndTransaction", session | {"commit": True})

        records = map(json.loads, self.cairn.run("consume", topic, "--format", "json").splitlines())
        self.assertEqual([(one["partition"], one["value"]) for one in records], [(2, "address"), (2, None)])

    def test_a_read_waits_for_an_open_transaction_or_fails(self):
        topic = self.topic("held", "-p", "2", "-r", "1")
        self.cairn.run("produce", topic, "-p", "0", stdin="first\n")
        end = self.begin(topic, 1, ["open"])
        self.cairn.run("produce", topic, "-p", "1", stdin="hidden\n")

        def read_until_timeout():
            """On a busy machine, the short timeout can end an earlier call."""
            done = self.cairn.attempt("consume", topic, "--timeout", "2")
            return "partition 1 has an open transaction at offset 0" in done.stderr and done

        short = wait_until(read_until_timeout, "the read ends at the transaction")
        self.assertEqual((short.returncode, short.stdout), (1, "first\n"))
        search = f"/search.json?topic={topic}"
        wait_until(
            lambda: "open transaction" in json.load(open_http(self.cairn.ports[0], search, "admin")).get("note", ""),
            "the console names the transaction",
        )
        self.assertEqual(self.values(topic, "-n", "1"), ["first"])
        self.assertEqual(self.values(topic, "--until", "0") + self.values(topic, "--from", "latest"), [])

        command = self.cairn.command("consume", topic, "--from", "-1", "--timeout", "60")
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=self.lab.environment) as reader:
            self.assertEqual(reader.stdout.readline(), "first\n")
            end(commit=True)
            self.assertEqual((reader.stdout.read(), reader.wait()), ("hidden\n", 0))

    def test_the_last_records_are_those_that_a_reader_sees(self):
        topic = self.topic("payments", "-p", "2", "-r", "1")
        for partition in (0, 1):
            for number in range(3):
                self.transact(topic, partition, [f"{number}a", f"{number}b"], commit=True)
                self.transact(topic, partition, ["aborted"] * 5, commit=False)
        wait_until(lambda: self.cairn.ends(topic) == [27, 27], "all markers are written")

        last = ["1b", "2a", "2b"] * 2
        self.assertEqual(self.values(topic, "--from", "-3"), last)
        self.assertEqual(len(self.values(topic, "--from", "-7")), 12)
        self.assertEqual(self.values(topic, "--from", "-1", "--isolation", "uncommitted"), ["aborted"] * 2)
        self.cairn.run_until_ok("group", "reset", "tail", "--topic", topic, "--to", "-3", "--create")
        self.assertEqual(sorted(self.values(topic, "--group", "tail")), sorted(last))
        self.cairn.run("topic", "delete-records", topic, "--before", "-3")
        wait_until(lambda: self.values(topic) == last, "only the last records are left")

    def test_a_reset_reports_both_offsets_and_refuses_an_offset_outside_the_log(self):
        self.cairn.run("produce", self.topic("orders", "-r", "1"), stdin="x\n" * 100)
        reset = ("group", "reset", "billing", "--topic", "orders", "--to")
        self.cairn.run_until_ok(*reset, "10", "--create")
        for number in ("1795341600", "1795341600000"):
            refused = self.cairn.attempt(*reset, number)
            self.assertEqual(refused.returncode, 2)
            self.assertIn("1795341600000ms", refused.stderr)

        self.cairn.run("topic", "delete-records", "orders", "--before", "5")
        for number, cause in (("500", "beyond the end of orders/0"), ("4", "before the start of orders/0")):
            refused = self.cairn.attempt(*reset, number, "--output", "json")
            self.assertEqual(refused.returncode, 2)
            self.assertIn(cause, refused.stderr)

        preview = self.cairn.run(*reset, "100", "--dry-run")
        self.assertEqual(preview, "orders/0 would resume at 100 (previous offset: 10)\n")
        (row,) = self.cairn.json(*reset, "100")["partitions"]
        self.assertEqual((row["previous_offset"], row["offset"]), (10, 100))

    def test_an_offset_within_the_log_is_accepted_however_large(self):
        request = {"name": "restored", "replicationFactor": 1, "firstOffsets": ["1795341600"]}
        self.cairn.call_until_ok("cairn.v1.Admin/CreateTopic", request)
        self.cairn.run("produce", "restored", stdin="a\nb\n")
        self.cairn.run_until_ok("group", "reset", "large", "--topic", "restored", "--to", "1795341601", "--create")
        self.assertEqual(self.values("restored", "--group", "large"), ["b"])

    def test_an_offset_that_a_partition_lacks_fails_before_any_output(self):
        self.cairn.run("produce", self.topic("uneven", "-p", "2", "-r", "1"), "-p", "0", stdin="x\n" * 60)
        for flags in ((), ("--follow",)):
            done = self.cairn.attempt("consume", "uneven", "--from", "50", *flags)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn("partition 1", done.stderr)
        self.assertEqual(len(self.values("uneven", "--from", "50", "-p", "0")), 10)

    def test_the_lag_of_a_stopped_consumer_includes_its_uncommitted_partitions(self):
        topic = self.topic("backlog", "-p", "2", "-r", "1")
        self.cairn.run("produce", topic, "-p", "0", stdin="x\n" * 3)
        self.cairn.run_until_ok("consume", topic, "--group", "stopped")
        self.cairn.run_until_ok("group", "reset", "manual", "--topic", f"{topic}:0", "--to", "0", "--create")
        self.cairn.run("produce", topic, "-p", "1", stdin="x\n" * 40)

        def get(node, path):
            return HTTP.open(f"http://{node.address}{path}").read().decode()

        for group, lags in (("stopped", [0, 40]), ("manual", [3])):
            described = self.cairn.json("group", "describe", group)
            shown = json.loads(get(self.cairn.nodes[0], f"/groups.json?group={group}"))
            metrics = "".join(get(node, "/metrics") for node in self.cairn.nodes)
            self.assertEqual([row["lag"] for row in described["partitions"]], lags)
            self.assertEqual([row["lag"] for row in shown["partitions"]], lags)
            samples = re.findall(rf'^cairn_group_lag_records{{group="{group}".*}} (\d+)$', metrics, re.MULTILINE)
            self.assertEqual(list(map(int, samples)), lags)


class ReadingTest(WithCluster):
    def follow(self, topic, *flags):
        """Returns the process, and a function that returns the partitions and values that it has printed."""
        path = self.lab.directory / f"{topic}.out"
        with path.open("wb") as out:
            process = subprocess.Popen(self.cairn.command("consume", topic, "-f", "-o", "json", *flags), stdout=out)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def printed():
            lines = map(json.loads, path.read_text().split("\n")[:-1])
            return [(line.get("partition", 0), line["value"]) for line in lines]

        return process, printed

    def test_following_reads_an_added_partition_from_its_start(self):
        self.cairn.run("produce", self.topic("growing"), stdin="old\nlast\n")
        _, printed = self.follow("growing", "--from", "-1")
        wait_until(printed, "it follows")
        self.cairn.run("topic", "alter", "growing", "--partitions", "3")
        self.cairn.run("produce", "growing", "-p", "2", stdin="a\nb\n")
        wait_until(lambda: len(printed()) >= 3, "it reads the new partition")
        self.assertEqual(printed(), [(0, "last"), (2, "a"), (2, "b")])

    def test_loading_and_following_reach_more_partitions_than_a_connection_has_streams(self):
        count = 1100
        self.cairn.run("topic", "create", "wide", "-p", str(count), "--timeout", "300")
        process, printed = self.follow("wide", "--timeout", "300")
        expected = []
        for value, step in (("first", 1), ("second", 7), ("third", count - 1)):
            lines = [{"partition": number, "value": value} for number in range(0, count, step)]
            self.cairn.run("produce", "wide", "--jsonl", "--keep-partitions", "--timeout", "300", stdin=jsonl(lines))
            expected += [(line["partition"], value) for line in lines]
            wait_until(lambda wanted=expected: len(printed()) >= len(wanted), f"it has read the {value} records")
        self.assertEqual(sorted(printed(), key=lambda one: one[0]), sorted(expected, key=lambda one: one[0]))
        process.terminate()
        self.assertEqual(process.wait(), 0)

    def test_following_ends_when_each_partition_has_reached_until(self):
        for partition in ("0", "1"):
            self.cairn.attempt("topic", "create", "bounded", "-p", "2")
            self.cairn.run("produce", "bounded", "-p", partition, stdin="a\nb\nc\n")
        self.assertEqual(sorted(self.values("bounded", "-f", "--until", "2")), ["a", "a", "b", "b"])

    def test_a_record_cannot_steer_a_terminal(self):
        record = "k\x1b[2J:\x1b]0;title\x07\u009b ü\n"
        self.cairn.run("produce", self.topic("hostile"), "--key-separator", ":", stdin=record)
        self.assertEqual(self.cairn.run("consume", "hostile", "--key-separator", ":"), record)
        for flags in ((), ("--format", "raw"), ("--group", "terminal"), ("-f",)):
            ours, theirs = pty.openpty()
            words = self.cairn.command("consume", "hostile", "--key-separator", ":", "-n", "1", *flags)
            subprocess.run(words, stdout=theirs, check=True)
            self.assertEqual(os.read(ours, 4096).decode().strip(), r"k\u001b[2J:\u001b]0;title\u0007\u009b ü")
            os.close(ours)
            os.close(theirs)


unittest.main()
