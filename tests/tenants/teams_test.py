#!/usr/bin/env python3
"""tests/tenants/teams_test.py CAIRN [TEST...] — ACL rules and quotas on three nodes, through all protocols.
Needs kcat."""

import base64
import json
import shutil
import signal
import socket
import struct
import sys
import tempfile
import unittest

from harness import Lab, free_ports, wait_until
from teams import Teams, password_of

teams: Teams
KILOBYTE = "x" * 999 + "\n"


def used(key, **entity):
    rows = teams.admin.json("quota", "list")["quotas"]
    return next(row.get("used", 0) for row in rows if row["quota"] == key and entity.items() <= row.items())


def decides(port, *request):
    return teams.at(teams.admin, port).attempt("acl", "check", *request).returncode == 0


def await_decision(allowed, *request):
    for port in teams.admin.ports:
        wait_until(lambda port=port: decides(port, *request) == allowed, f"the node at {port} has the rule")


def produce_by_http(user, topic):
    return teams.http(
        user,
        "log.v1.Log/Produce",
        {"topic": topic, "records": [{"value": base64.b64encode(KILOBYTE.encode()).decode()}]},
    )


class KafkaConnection:
    """A connection that has logged in, if `admitted`."""

    def __init__(self, user, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 60)
        token = f"\0{user}\0{password_of(user)}".encode()
        self.admitted = (
            self.ask(17, 1, b"\0\5PLAIN")
            and self.ask(36, 0, struct.pack(">i", len(token)) + token)
            and self.ask(18, 0, b"")
        )

    def ask(self, api, version, body):
        request = struct.pack(">hhih", api, version, 1, -1) + body
        try:
            self.socket.sendall(struct.pack(">i", len(request)) + request)
            with self.socket.makefile("rb") as response:
                size = response.read(4)
                return len(size) == 4 and response.read(struct.unpack(">i", size)[0])[4:6] == b"\0\0"
        except ConnectionError:
            return False


class AclTest(unittest.TestCase):
    def test_a_team_reaches_only_its_own_names_by_every_protocol(self):
        teams.shop.run("topic", "create", "shop-private")
        teams.shop.run("produce", "shop-private", stdin="secret\n")
        self.assertEqual(teams.kcat("shop", "-C", "-e", "-q", "-t", "shop-private").stdout, "secret\n")
        teams.bulk.fails("consume", "shop-private", saying="not permitted")
        teams.bulk.fails("topic", "create", "shop-other", saying="not permitted")
        teams.bulk.fails("acl", "allow", "bulk", "all", "--topics", "*", saying="not permitted")
        self.assertNotIn("shop-", teams.bulk.run("topic", "list"))
        self.assertIn("authorization failed", teams.kcat("bulk", "-C", "-e", "-t", "shop-private").stderr)
        self.assertNotIn("shop-", teams.kcat("bulk", "-L").stdout)
        self.assertEqual(teams.http("bulk", "records.json?topic=shop-private")[0], 403)
        self.assertEqual(produce_by_http("bulk", "shop-private")[0], 403)

    def test_a_denial_for_an_address_range_beats_a_permission(self):
        teams.shop.run("topic", "create", "shop-ledger")
        teams.manage("acl", "deny", "*", "write", "--topics", "shop-ledger", "--host", "10.2.0.0/16")
        await_decision(False, "shop", "shop-ledger", "produce", "--host", "10.2.3.4")
        teams.shop.run("produce", "shop-ledger", stdin="one\n")
        teams.manage("acl", "deny", "*", "write", "--topics", "shop-ledger", "--host", "127.0.0.0/8")
        await_decision(False, "shop", "shop-ledger", "produce", "--host", "127.0.0.1")
        teams.shop.fails("produce", "shop-ledger", stdin="two\n", saying="not permitted")
        self.assertIn("authorization failed", teams.kcat("shop", "-P", "-t", "shop-ledger", stdin="two\n").stderr)
        self.assertEqual(teams.shop.run("consume", "shop-ledger"), "one\n")

    def test_removing_a_rule_ends_the_streams_that_needed_it(self):
        teams.shop.run("topic", "create", "shop-shared")
        teams.shop.run("produce", "shop-shared", stdin="first\n")
        teams.manage("acl", "allow", "bulk", "read", "--topics", "shop-shared")
        await_decision(True, "bulk", "shop-shared", "consume")
        reader = lab.start("reader", teams.bulk.command("consume", "shop-shared", "--follow"))
        reader.await_output("first")
        teams.manage("acl", "remove", "allow", "bulk", "read", "--topics", "shop-shared")
        await_decision(False, "bulk", "shop-shared", "consume")
        teams.shop.run("produce", "shop-shared", stdin="second\n")
        reader.await_output("not permitted")
        self.assertNotIn("second", reader.output())

    def test_a_transaction_needs_a_rule_for_its_id(self):
        teams.shop.run("topic", "create", "shop-exactly")
        for name, status in (("shop-writer", 0), ("bulk-writer", 1)):
            done = teams.kcat("shop", "-P", "-t", "shop-exactly", "-X", f"transactional.id={name}", stdin=f"{name}\n")
            self.assertEqual(done.returncode, status, done.stderr)
        wait_until(lambda: teams.shop.run("consume", "shop-exactly") == "shop-writer\n", "the record is committed")

    def test_a_mistyped_denial_takes_effect_or_is_rejected(self):
        teams.manage("acl", "allow", "*", "read", "--topics", "typed-*")
        await_decision(True, "User:bulk", "typed-b", "consume")
        teams.manage("acl", "deny", "user: bulk", "read", "--topics", "typed-a, typed-b")
        await_decision(False, "User:bulk", "typed-b", "consume")
        done = teams.admin.attempt("acl", "deny", "shop,bulk", "read", "--topics", "typed-c")
        self.assertEqual((done.returncode, "one principal" in done.stderr), (2, True), done.stderr)
        rule = {"resource": "topic", "name": "typed-c", "principal": "user:bulk", "operation": "read", "deny": True}
        status, body = teams.http("admin", "cairn.v1.Admin/ChangeAcls", {"add": [rule]})
        self.assertEqual((status, "would match no client" in body), (400, True), body)
        quota = {"entity": {"user": "User:bulk"}, "limits": {"connections": 1}}
        status, body = teams.http("admin", "cairn.v1.Admin/SetQuota", quota)
        self.assertEqual((status, "would match no client" in body), (400, True), body)
        self.assertNotIn("typed-c", teams.manage("acl", "list"))

    def test_the_output_of_kafka_acls_is_applied_unchanged(self):
        listed = (
            "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=moved-, patternType=PREFIXED)`: \r\n"
            " \t(principal=User:mover, host=*, operation=READ, permissionType=ALLOW)\r\n"
        )
        teams.admin.run("acl", "from-kafka", "--apply", stdin=listed)
        await_decision(True, "mover", "moved-1", "consume")
        self.assertIn("moved-*", teams.manage("acl", "list", "--user", "mover"))


class QuotaTest(unittest.TestCase):
    def set(self, *entity, **limits):
        flags = {f"--{key.replace('_', '-')}": value for key, value in limits.items()}
        teams.manage("quota", "set", *entity, *(word for pair in flags.items() for word in pair))
        self.addCleanup(teams.manage, "quota", "remove", *entity)
        for port in teams.admin.ports:
            node = teams.at(teams.admin, port)
            wait_until(lambda node=node: entity[1] in node.run("quota", "list"), f"the node at {port} has the quota")

    def test_stored_bytes_stop_one_prefix_until_its_records_are_deleted(self):
        self.set("--topics", "bulk-full*", stored_bytes="200kB")
        teams.bulk.run("topic", "create", "bulk-full", "--partitions", "3")
        wait_until(
            lambda: teams.bulk.attempt("produce", "bulk-full", stdin=KILOBYTE * 50).returncode != 0,
            "the quota is reached",
        )
        wait_until(
            lambda: teams.metric('cairn_quota_used_ratio{quota="stored_bytes",prefix="bulk-full*"}') >= 3,
            "all nodes know it",
        )
        teams.bulk.fails("produce", "bulk-full", stdin="one\n", saying="quota")
        self.assertIn("Policy violation", teams.kcat("bulk", "-P", "-t", "bulk-full", stdin="one\n").stderr)
        self.assertEqual(produce_by_http("bulk", "bulk-full")[0], 429)
        self.assertGreater(teams.metric('cairn_quota_rejections_total{quota="stored_bytes"}'), 2)
        self.assertIn("bulk-full*", teams.admin.attempt("cluster", "why").stdout)
        self.assertGreaterEqual(len(teams.bulk.run("consume", "bulk-full")), 150_000)
        self.assertEqual(teams.kcat("bulk", "-P", "-t", "bulk-other", stdin="one\n").returncode, 0)
        teams.bulk.run("topic", "delete", "bulk-full", "--yes")
        wait_until(lambda: used("stored_bytes", topics="bulk-full") == 0, "the bytes are released")
        teams.bulk.run("topic", "create", "bulk-full-again")
        wait_until(
            lambda: teams.bulk.attempt("produce", "bulk-full-again", stdin="one\n").returncode == 0, "writes resume"
        )

    def test_values_have_units_and_an_ambiguous_one_is_an_error(self):
        self.assertIn("grace_ms 5400000", teams.manage("cluster", "set", "--config", "grace_ms=1h30m"))
        for size, cause in (("100Mb", "bits or bytes"), ("1.000", "thousands")):
            rejected = teams.bulk.attempt("topic", "create", "bulk-sized", "--retention-bytes", size)
            self.assertEqual((rejected.returncode, rejected.stderr.count(cause)), (2, 1))

    def test_a_team_at_its_quota_can_delete_keys(self):
        self.set("--topics", "bulk-keyed*", stored_bytes="1.5kB")
        teams.bulk.run(
            "topic", "create", "bulk-keyed", "--cleanup-policy", "compact", "--config", "delete.retention.ms=1d"
        )

        def write(lines):
            return teams.kcat("bulk", "-P", "-t", "bulk-keyed", "-K", ":", "-Z", stdin=lines)

        wait_until(lambda: "Policy violation" in write("a:" + KILOBYTE).stderr, "the quota is reached")
        self.assertEqual(write("a:\n").returncode, 0)
        self.assertIn("Policy violation", write("a:\nb:one\n").stderr)

    def test_a_transaction_at_the_quota_can_still_end(self):
        self.set("--topics", "bulk-open*", stored_bytes="20kB")
        teams.bulk.run("topic", "create", "bulk-open")
        done = teams.kcat(
            "bulk",
            "-P",
            "-t",
            "bulk-open",
            "-X",
            "transactional.id=bulk-open",
            "-X",
            "batch.num.messages=10",
            "-X",
            "transaction.timeout.ms=5000",
            stdin=KILOBYTE * 100,
        )
        self.assertIn("Policy violation", done.stderr)
        wait_until(
            lambda: "bulk-open" not in teams.admin.run("transaction", "list", "--open"), "the transaction is aborted"
        )
        self.assertEqual(teams.bulk.run("consume", "bulk-open"), "")

    def test_partitions_are_limited_for_every_way_to_get_them(self):
        self.set("--topics", "bulk-few*", partitions="3")
        teams.bulk.run("topic", "create", "bulk-few", "--partitions", "3")
        teams.bulk.fails("topic", "create", "bulk-few-more", saying="quota")
        teams.bulk.fails("topic", "alter", "bulk-few", "--partitions", "4", saying="quota")
        self.assertNotEqual(
            teams.kcat("bulk", "-P", "-t", "bulk-few-auto", "-X", "message.timeout.ms=3000", stdin="one\n").returncode,
            0,
        )
        self.assertEqual(used("partitions", topics="bulk-few"), 3)

    def test_old_groups_commit_when_new_ones_are_rejected(self):
        topic = "bulk-grouped"
        teams.bulk.run("topic", "create", topic)

        def commit(number):
            return teams.http(
                "bulk",
                "cairn.v1.Groups/CommitOffsets",
                {"group": f"bulk-job-{number}", "offsets": [{"topic": topic, "offset": 1, "metadata": "x" * 3000}]},
            )

        self.set("--groups", "bulk-job*", group_bytes="32kB")
        wait_until(lambda: commit(0)[0] == 200, "the coordinators run")
        self.assertTrue(any("quota" in commit(number)[1] for number in range(1, 100)))
        self.assertEqual(commit(0)[0], 200)

    def test_each_protocol_is_paused_and_loses_nothing(self):
        self.set("--user", "bulk", produce_rate="50kB", consume_rate="50kB")
        topic = "bulk-paced"
        teams.bulk.run("topic", "create", topic)
        records = KILOBYTE * 80

        def pauses(quota, job):
            sample = f'cairn_quota_throttled_seconds_total{{quota="{quota}_byte_rate"}}'
            before = teams.metric(sample)
            result = job()
            self.assertGreater(teams.metric(sample), before)
            return result

        self.assertEqual(pauses("producer", lambda: teams.kcat("bulk", "-P", "-t", topic, stdin=records)).returncode, 0)
        pauses("producer", lambda: teams.bulk.run("produce", topic, stdin=records))
        self.assertEqual(
            pauses("consumer", lambda: teams.kcat("bulk", "-C", "-e", "-q", "-t", topic)).stdout, records * 2
        )
        self.assertEqual(pauses("consumer", lambda: teams.bulk.run("consume", topic)), records * 2)
        self.assertEqual(
            pauses("consumer", lambda: teams.http("bulk", f"records.json?topic={topic}&offset=0&limit=160"))[0], 200
        )

    def test_rules_and_quotas_hold_through_a_gateway(self):
        node, gateway = teams.admin.nodes[2], f"127.0.0.1:{free_ports(1)}"
        node.stop(signal.SIGTERM)
        node.flags += ["--kafka-gateway-addr", gateway]
        node.start()
        await_decision(True, "bulk", "bulk-far", "produce")
        self.set("--user", "bulk", produce_rate="50kB")
        self.set("--topics", "bulk-far*", stored_bytes="100kB")
        teams.bulk.run("topic", "create", "bulk-far", "--partitions", "3")

        def write(user, partition, records):
            return teams.kcat(user, "-b", gateway, "-P", "-t", "bulk-far", "-p", str(partition), stdin=records)

        sample = 'cairn_quota_throttled_seconds_total{quota="producer_byte_rate"}'
        before = teams.metric(sample)
        self.assertEqual(write("bulk", 0, KILOBYTE * 110).returncode, 0)
        self.assertGreater(teams.metric(sample), before)
        for partition in range(3):
            self.assertIn("authorization failed", write("shop", partition, "one\n").stderr)
            wait_until(
                lambda partition=partition: "Policy violation" in write("bulk", partition, "one\n").stderr,
                "the quota is reached",
            )

    def test_connections_are_limited_for_each_user(self):
        self.set("--user", "bulk", connections="2")
        port = teams.admin.ports[1]
        held = []

        def hold(user):
            connection = KafkaConnection(user, port)
            self.addCleanup(connection.socket.close)
            return connection.admitted and not held.append(connection)

        for _ in range(2):
            wait_until(lambda: hold("bulk"), "bulk has a connection")
        self.assertFalse(hold("bulk"))
        teams.at(teams.bulk, port).fails("topic", "list", "--timeout", "2", saying="quota")
        self.assertTrue(hold("shop"))
        held[0].socket.close()
        wait_until(lambda: hold("bulk"), "the place is free again")


class RestartTest(unittest.TestCase):
    def test_rules_and_quotas_survive_a_crash_of_all_nodes(self):
        teams.manage("quota", "set", "--client-id", "kept", "--produce-rate", "1MB")
        rules = teams.manage("acl", "list")
        for node in teams.admin.nodes:
            node.stop()
        for node in teams.admin.nodes:
            node.start()
        await_decision(True, "shop", "shop-any", "produce")
        self.assertEqual(teams.manage("acl", "list"), rules)
        self.assertIn(
            {"client_id": "kept", "quota": "producer_byte_rate", "limit": 1e6},
            json.loads(teams.admin.run("quota", "list", "--output", "json"))["quotas"],
        )


if __name__ == "__main__":
    if not shutil.which("kcat"):
        print("kcat is not installed: skipped")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as scratch, Lab(sys.argv.pop(1), scratch) as lab:
        teams = Teams(lab, "teams", nodes=3)
        unittest.main()
