#!/usr/bin/env python3
"""tests/tenants/pools_test.py CAIRN [TEST...] — bulk exhausts each shared pool, and shop,
admin and the probes are still served. Needs kcat."""

import base64
import http.client
import itertools
import json
import re
import resource
import select
import shutil
import socket
import struct
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from harness import HTTP, LIMIT_S, Cairn, Lab, wait_until
from kafka_client import (
    KafkaClient,
    array,
    batch_of,
    names_of_one_coordinator,
    sized,
    text,
)
from teams import Teams, password_of

INVALID_COMMIT_OFFSET_SIZE, POLICY_VIOLATION, CONCURRENT_TRANSACTIONS, MEMBER_ID_REQUIRED, GROUP_MAX_SIZE_REACHED = (
    28,
    44,
    51,
    79,
    81,
)
LOGIN_OF_BULK = "Basic " + base64.b64encode(f"bulk:{password_of('bulk')}".encode()).decode()
LARGE = "x" * 100_000


def name_of(prefix):
    return next(names_of_one_coordinator(prefix))


def first_error(request, prefix, success=0):
    """Sends requests with new names until one fails."""
    errors = (request(name) for name in itertools.islice(names_of_one_coordinator(prefix), 5000))
    return next(error for error in errors if error != success)


def fill(request, prefix):
    """Long names stand in for many short ones, which then take the last bytes."""
    return {first_error(request, prefix + "x" * length) for length in (32_000, 1000, 0)}


class NodeTest(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(CAIRN, self.enterContext(tempfile.TemporaryDirectory())))

    def kafka(self, user):
        return self.enterContext(closing(KafkaClient(self.port, user)))

    def http(self, path, headers, body=None):
        connection = self.enterContext(closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=LIMIT_S)))
        connection.request("POST" if body else "GET", path, body, headers)
        return connection

    def assert_probes_pass(self, paths=("livez", "readyz")):
        for path in paths:
            with HTTP.open(f"http://127.0.0.1:{self.port}/{path}", timeout=LIMIT_S) as response:
                self.assertEqual(response.status, 200)

    def assert_commits(self, client, name):
        self.assertEqual((client.add_group(name, name), client.commit_transaction(name)), (0, 0))


class TeamTest(NodeTest):
    def start(self, *flags, nodes=1):
        self.teams = Teams(self.lab, "node", nodes, flags=("--memory-limit-bytes", "256Mi", *flags))
        self.port = self.teams.admin.ports[0]
        self.bulk_topic, self.shop_topic = f"bulk-on-{self.port}", f"shop-on-{self.port}"

    def start_coordinators(self):
        self.start()
        bulk = self.kafka("bulk")
        wait_until(
            lambda: bulk.init(name_of("bulk-old")) == 0 and bulk.commit(name_of("bulk-old"), self.bulk_topic) == 0,
            "the coordinators run",
        )
        return bulk

    def bulk_get(self, path):
        return self.http(path, {"authorization": LOGIN_OF_BULK})

    def waiting(self, pool):
        return self.teams.metric(f'cairn_memory_pool_waiting{{pool="{pool}"}}')

    def assert_one_is_rejected(self, connections):
        ready = select.select([one.sock for one in connections], [], [], LIMIT_S)[0]
        self.assertIn(b"user bulk holds", next(one for one in connections if one.sock in ready).getresponse().read())

    def assert_others_are_served(self, pool=None):
        """With `pool`, bulk must still hold its share afterwards."""
        teams, topic = self.teams, self.shop_topic
        self.assert_probes_pass()
        self.assertEqual(teams.http("shop", f"search.json?topic={topic}&text=y")[0], 200)
        self.assertEqual(teams.http("shop", f"records.json?topic={topic}")[0], 200)
        self.assertEqual(
            teams.http("shop", "log.v1.Log/Produce", {"topic": topic, "records": [{"value": LARGE}]})[0], 200
        )
        teams.shop.run("produce", topic, stdin=LARGE)
        self.assertEqual(teams.kcat("shop", "-P", "-t", topic, stdin=LARGE).returncode, 0)
        self.assertEqual(teams.kcat("shop", "-C", "-c", "1", "-f", "%o", "-t", topic).stdout, "0")
        self.assertEqual(teams.shop.run("consume", topic, "--from", "-1"), LARGE + "\n")
        self.assertIn(topic, teams.admin.run("topic", "list"))
        if pool:
            self.assertGreater(teams.metric(f'cairn_pool_share_used_ratio{{pool="{pool}"}}'), 0.8)

    def test_each_pool_has_a_test(self):
        self.start_coordinators()
        pools = set(
            re.findall(r'^cairn_pool_used_ratio{pool="(\w+)"}', self.teams.http("admin", "metrics")[1], re.MULTILINE)
        )
        pools.remove("queued_calls")  # fills only while its threads are blocked: see UserWorkersTest
        self.assertEqual(
            pools, {name.removeprefix("test_pool_") for name in dir(self) if name.startswith("test_pool_")}
        )

    def test_pool_connections(self):
        self.start("--max-connections", "100")
        with self.assertRaises(ConnectionError):
            for _ in range(100):
                self.kafka("bulk")
        self.assert_others_are_served("connections")

    def test_pool_http_connections(self):
        self.start("--max-connections", "1200")
        self.assertIn(503, (self.bulk_get("/permissions.json").getresponse().status for _ in range(1000)))
        self.assertGreater(self.teams.metric('cairn_pool_used_ratio{pool="http_connections"}'), 0.5)
        # Neither do requests without a login take the rest.
        self.assertEqual(
            {self.http(path, {}).getresponse().status for path in ("/livez", "/permissions.json") * 300}, {200, 401}
        )
        self.assert_others_are_served()

    def test_pool_http_workers(self):
        self.start("--max-connections", "800")
        request = json.dumps({"group": "bulk-idle", "topics": [self.bulk_topic], "worker": "w", "waitMs": 20_000})
        headers = {"authorization": LOGIN_OF_BULK, "content-type": "application/json"}
        self.assertEqual(self.bulk_get("/permissions.json").getresponse().status, 200)
        self.assert_one_is_rejected([self.http("/cairn.v1.Queues/Receive", headers, request) for _ in range(450)])
        self.assertEqual(self.bulk_get("/permissions.json").getresponse().status, 200)
        self.assert_others_are_served()

    def test_pool_http_bodies(self):
        self.start()
        self.assert_one_is_rejected(
            [self.http("/", {"authorization": LOGIN_OF_BULK, "content-length": 2 << 20}) for _ in range(32)]
        )
        self.assert_others_are_served()

    def test_pool_schema_requests(self):
        self.start()
        for number in range(20):
            self.teams.http(
                "bulk", f"subjects/bulk-{number}/versions", {"schema": f'{{"type":"int","doc":"{LARGE * 5}"}}'}
            )
        connections = [self.bulk_get("/schemas") for _ in range(14)]
        self.assertEqual({connection.getresponse().status for connection in connections}, {200, 429})
        self.assertEqual(self.teams.http("shop", "subjects/shop-a/versions", {"schema": "[]"})[0], 200)

    def test_pool_console_reads(self):
        self.start()
        self.assert_one_is_rejected(
            [self.bulk_get(f"/records.json?topic={self.bulk_topic}&wait_ms=20000") for _ in range(128)]
        )
        self.assert_others_are_served()

    def test_pool_console_searches(self):
        self.start()
        self.teams.manage("quota", "set", "--user", "bulk", "--request-percentage", "0.001")
        self.assert_one_is_rejected([self.bulk_get(f"/search.json?topic={self.bulk_topic}&text=a") for _ in range(8)])
        self.assert_others_are_served()

    def test_pool_kafka_requests(self):
        self.start()
        for client in [self.kafka("bulk") for _ in range(30)]:
            client.socket.sendall(struct.pack(">ihhih", 1 << 20, 0, 7, 1, -1) + bytes(40_000))  # the rest never comes
        wait_until(lambda: self.waiting("kafka_requests"), "bulk waits for memory")
        self.assert_others_are_served("kafka_requests")

    def test_pool_http2_requests(self):
        def frame(kind, flags, stream, payload):
            return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload

        self.start()
        headers = {
            ":method": "POST",
            ":scheme": "http",
            ":authority": "localhost",
            ":path": "/log.v1.Log/Produce",
            "content-type": "application/grpc",
            "te": "trailers",
            "authorization": LOGIN_OF_BULK,
        }
        block = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in headers.items()).encode()
        calls = b"".join(
            frame(1, 4, stream, block)
            + frame(0, 0, stream, struct.pack(">bi", 0, 1 << 20))
            + frame(0, 0, stream, bytes(16_000)) * 4
            for stream in range(1, 80, 2)
        )
        self.enterContext(socket.create_connection(("127.0.0.1", self.port))).sendall(
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + calls
        )
        wait_until(lambda: self.waiting("http2_requests"), "bulk waits for memory")
        self.assert_others_are_served("http2_requests")

    def test_pool_responses(self):
        self.start()
        # More than the socket's buffers take.
        self.teams.bulk.run("topic", "create", "bulk-large", "--max-record-bytes", "7MB")
        self.teams.bulk.run("produce", "bulk-large", stdin="x" * 6_000_000)
        for _ in range(12):
            client = self.kafka("bulk")
            client.send(
                1,
                4,
                struct.pack(">iiiib", -1, 60_000, 1, 1 << 20, 0)
                + array(text("bulk-large") + array(struct.pack(">iqi", 0, 0, 1 << 20))),
            )
            wait_until(
                lambda client=client: select.select([client.socket], [], [], 0)[0] or self.waiting("responses"),
                "the fetch has begun",
            )
        wait_until(lambda: self.waiting("responses"), "bulk waits for memory")
        self.assertLess(self.teams.metric('cairn_pool_used_ratio{pool="responses"}'), 0.9)
        self.assert_others_are_served()

    def test_pool_writes(self):
        self.start("--max-inflight-bytes", "1MiB")
        self.teams.bulk.run("topic", "create", "bulk-wide", "--partitions", "8")
        batch = sized(batch_of(b"x" * 250_000))
        request = struct.pack(">hhi", -1, -1, 60_000) + array(
            text("bulk-wide") + array(*(struct.pack(">i", i) + batch for i in range(8)))
        )

        def is_rejected_beside_shop():
            bulk = self.kafka("bulk")
            bulk.send(0, 8, request)
            self.assertEqual(
                self.teams.http(
                    "shop", "log.v1.Log/Produce", {"topic": self.shop_topic, "records": [{"value": LARGE}]}
                )[0],
                200,
            )
            return b"user bulk holds" in bulk.receive()

        wait_until(is_rejected_beside_shop, "bulk exceeds its share")
        self.assert_others_are_served()

    def test_forwarded_writes_count_for_their_user(self):
        self.start("--max-inflight-bytes", "1MiB", nodes=2)
        self.teams.bulk.run("topic", "create", "bulk-one", "--replication-factor", "1")
        request = {
            "topic": "bulk-one",
            "records": [{"value": "x" * 520_000}],
        }  # two fit into the pool, but not into the share
        with ThreadPoolExecutor(8) as threads:
            for port in self.teams.admin.ports:  # one of them forwards

                def write(_, port=port):
                    return self.teams.http("bulk", "log.v1.Log/Produce", request, port)[1]

                wait_until(
                    lambda write=write: "in flight: user bulk holds" in "".join(threads.map(write, range(8))),
                    "bulk exceeds its share",
                )

    def test_pool_metadata_changes(self):
        def create(user, names, timeout_ms):
            client = self.kafka(user)
            topics = array(*(text(f"{user}-{name}") + struct.pack(">ih", 1, 1) + array() + array() for name in names))
            client.send(19, 2, topics + struct.pack(">i?", timeout_ms, False))
            return client

        self.start(nodes=3)
        for node in self.teams.admin.nodes[1:]:
            node.stop()
        del self.teams.admin.ports[1:]
        wait_until(lambda: b"controller" in create("shop", ["first"], 1).receive(), "the controller is lost")
        for first in range(0, 20_000, 1000):
            create("bulk", range(first, first + 1000), 120_000)
        wait_until(lambda: b"user bulk holds" in create("bulk", ["more"], 1).receive(), "bulk exceeds its share")
        self.assertGreater(self.teams.metric('cairn_pool_share_used_ratio{pool="metadata_changes"}'), 0.8)
        self.assertNotIn(b"too many", create("shop", ["second"], 1).receive())
        self.assert_probes_pass(("livez",))

    def test_pool_transactional_ids(self):
        self.assertEqual(fill(self.start_coordinators().init, "bulk-"), {POLICY_VIOLATION})
        # The owners are stored.
        self.teams.admin.nodes[0].stop()
        self.teams.admin.nodes[0].start()
        wait_until(
            lambda: re.search(
                "transactional_ids .* user bulk has used 100 %", self.teams.admin.attempt("cluster", "why").stdout
            ),
            "it is reported",
        )
        self.assertIn(
            "share of the transactional ids",
            self.teams.http("bulk", "cairn.v1.Transactions/InitProducer", {"id": name_of("bulk-one-more")})[1],
        )
        for user, name in (("bulk", name_of("bulk-old")), ("shop", name_of("shop-new"))):
            client = self.kafka(user)
            self.assertEqual(client.init(name), 0)
            self.assert_commits(client, name)
        self.assert_others_are_served("transactional_ids")

    def test_pool_open_transactions(self):
        bulk = self.start_coordinators()
        self.assertEqual(
            first_error(lambda group: bulk.add_group(name_of("bulk-old"), group), "bulk-" + "x" * 32_000),
            CONCURRENT_TRANSACTIONS,
        )
        for client, name in ((bulk, name_of("bulk-small")), (self.kafka("shop"), name_of("shop-new"))):
            self.assertEqual(client.init(name), 0)
            self.assert_commits(client, name)
        self.assert_others_are_served("open_transactions")

    def test_pool_groups(self):
        bulk = self.start_coordinators()
        self.assertEqual(fill(lambda group: bulk.commit(group, self.bulk_topic), "bulk-"), {INVALID_COMMIT_OFFSET_SIZE})
        self.assertEqual(bulk.commit(name_of("bulk-old"), self.bulk_topic, "x" * 4000), INVALID_COMMIT_OFFSET_SIZE)
        self.assertEqual(bulk.commit(name_of("bulk-old"), self.bulk_topic), 0)
        self.teams.bulk.run("consume", self.bulk_topic, "--group", name_of("bulk-old"))
        self.teams.bulk.fails(
            "group",
            "reset",
            name_of("bulk-one-more"),
            "--topic",
            self.bulk_topic,
            "--to",
            "earliest",
            "--create",
            saying="no space",
        )
        self.assertEqual(self.kafka("shop").commit(name_of("shop-new"), self.shop_topic, "x" * 4000), 0)
        self.assert_others_are_served("groups")

    def test_pool_new_groups(self):
        self.assertEqual(
            first_error(self.start_coordinators().begin_join, "bulk-", MEMBER_ID_REQUIRED), GROUP_MAX_SIZE_REACHED
        )
        self.teams.shop.run("consume", self.shop_topic, "--group", name_of("shop-new"))
        self.assert_others_are_served("new_groups")


class AnonymousTest(NodeTest):
    def setUp(self):
        super().setUp()
        self.port = Cairn(self.lab, "node", flags=("--max-connections", "1200"), without=["secured"]).ports[0]

    def test_a_known_id_commits_when_no_new_id_fits(self):
        client = self.kafka(None)
        wait_until(lambda: client.init(name_of("old")) == 0, "the coordinator runs")
        self.assertEqual(fill(client.init, "job-"), {POLICY_VIOLATION})
        self.assertEqual(client.init(name_of("old")), 0)
        self.assert_commits(client, name_of("old"))

    def test_probes_pass_when_no_http_connection_is_left(self):
        self.assertIn(503, (self.http("/permissions.json", {}).getresponse().status for _ in range(1000)))
        self.assert_probes_pass(("livez", "readyz", "metrics"))


if __name__ == "__main__":
    if not shutil.which("kcat"):
        print("kcat is not installed: skipped")
        sys.exit(77)
    CAIRN = sys.argv.pop(1)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    unittest.main()
