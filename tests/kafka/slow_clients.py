"""Slow and long-lived clients. See tests/kafka/slow_clients_test. The sleeps are the pace of a client."""

import asyncio
import json
import os
import re
import resource
import socket
import struct
import subprocess
import threading
import time
import unittest
from contextlib import closing, contextmanager

import aiokafka
from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient, ConfigResource
from harness import LIMIT_S, Cairn, Kafka, Lab, read_records, wait_until
from kafka_client import KafkaClient, array, batch_of, sized, text

INVALID_SESSION_TIMEOUT, MEMBER_ID_REQUIRED = 26, 79
REMEMBERED_PRODUCERS = 2048 + 65_536
STALL_LIMIT_S = 10


def produce_request(topic, batch):
    return struct.pack(">hhi", -1, -1, 60_000) + array(text(topic) + array(bytes(4) + sized(batch)))


def join_request(group, session_ms):
    return text(group) + struct.pack(">iih", session_ms, 1000, 0) + text("consumer") + array(text("range") + sized(b""))


def post(method, request):
    body = json.dumps(request).encode()
    return b"POST /%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (
        method.encode(),
        len(body),
        body,
    )


@contextmanager
def repeating(step):
    done = threading.Event()

    def repeat():
        while not done.wait(0.25):
            step()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


class SlowClientsTest(unittest.TestCase):
    def start(self, *flags, memory="256Mi"):
        self.lab = self.enterContext(Lab(os.environ["CAIRN"]))
        self.cluster = Cairn(self.lab, "node", flags=("--memory-limit-bytes", memory, *flags), without=["secured"])
        self.node = self.cluster.nodes[0]
        self.cluster.run("topic", "create", "bulk", "local", "--max-record-bytes", "8Mi")

    def kafka(self, port=0):
        return self.enterContext(closing(KafkaClient(port or self.node.port, None)))

    def narrow_socket(self, source="127.0.0.1"):
        link = self.enterContext(socket.socket())
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
        link.settimeout(LIMIT_S)
        link.bind((source, 0))
        link.connect(("127.0.0.1", self.node.port))
        return link

    def waiting(self, pool):
        return self.node.metric(f'cairn_memory_pool_waiting{{pool="{pool}"}}')

    def assert_others_are_served(self, size):
        value = "x" * size
        subprocess.run(
            ["kcat", "-P", "-b", self.node.address, "-t", "local"], input=value, text=True, timeout=LIMIT_S, check=True
        )
        self.assertEqual(len(read_records(self.node.address, "local")), 1)
        self.assertEqual(self.cluster.run("consume", "local"), value + "\n")
        request = {"group": "local", "topics": ["local"], "worker": "w"}
        (job,) = wait_until(
            lambda: self.cluster.call_until_ok("cairn.v1.Queues/Receive", request)["jobs"], "the job arrives"
        )
        request = {
            "group": "local",
            "worker": "w",
            "acknowledgements": [{"topic": "local", "offset": job["offset"], "action": "ACCEPT"}],
        }
        self.assertEqual(self.cluster.call("cairn.v1.Queues/Acknowledge", request)["refused"], [])

    def test_slow_uploads_delay_only_each_other_and_all_finish(self):
        self.start()
        frame = sized(struct.pack(">hhih", 0, 7, 1, -1) + produce_request("bulk", batch_of(bytes(3_000_000))))
        clients, sent = [self.kafka() for _ in range(8)], [0]

        def upload():
            for client in clients:
                client.socket.sendall(frame[sent[0] : sent[0] + 4000])
            sent[0] += 4000

        with repeating(upload):
            wait_until(lambda: self.waiting("kafka_requests") == 5, "the uploads fill their part of the pool")
            self.assert_others_are_served(900_000)
            self.assertEqual(self.waiting("kafka_requests"), 5)
        for client in clients:
            threading.Thread(target=client.socket.sendall, args=(frame[sent[0] :],)).start()
        wait_until(lambda: self.cluster.ends("bulk") == [len(clients)], "all are stored")

    def test_only_a_stalled_download_is_disconnected(self):
        self.start()
        self.kafka().ask(0, 7, produce_request("bulk", batch_of(bytes(7_500_000))))
        fetch = sized(
            struct.pack(">hhihiiiib", 1, 4, 1, -1, -1, 60_000, 1, 1, 0)
            + array(text("bulk") + array(struct.pack(">iqi", 0, 0, 1)))
        )
        links, left = [self.narrow_socket() for _ in range(6)], {}
        for link in links[:4]:
            link.sendall(fetch)
            left[link] = int.from_bytes(link.recv(4))
        del left[links[0]]

        def download():
            for link in left:
                left[link] -= len(link.recv(8000))

        with repeating(download):
            for link in links[4:]:
                link.sendall(fetch)
            wait_until(lambda: self.waiting("responses"), "the downloads fill the pool")
            self.assert_others_are_served(50_000)
            self.node.await_output("not reading while others wait")
            time.sleep(2)
        for link, rest in left.items():
            with link.makefile("rb") as response:
                self.assertEqual(len(response.read(rest)), rest)

    def test_http_transfers_may_outlast_their_timeouts_while_they_advance(self):
        self.start()
        self.cluster.run("produce", "bulk", stdin="x" * 900_000)
        request = post("log.v1.Log/Produce", {"topic": "local", "records": [{"value": "x" * 800_000}]})
        upload, download, stalled = (self.narrow_socket() for _ in range(3))
        download.sendall(post("log.v1.Log/Consume", {"topic": "bulk"}))
        stalled.sendall(request[:100_000])
        response = b""
        for _ in range(4 * (STALL_LIMIT_S + 3)):
            request = request[upload.send(request[:4000]) :]
            response += download.recv(8000)
            time.sleep(0.25)
        upload.sendall(request)
        self.assertIn(b" 200 ", upload.recv(100))
        head, body = response.split(b"\r\n\r\n")
        with download.makefile("rb") as rest:
            self.assertIn(
                "record", json.loads(body + rest.read(int(re.search(rb"Length: (\d+)", head)[1]) - len(body)))
            )
        self.assertEqual(stalled.recv(100), b"")

    def test_5000_waiting_workers_leave_a_node_with_one_gibibyte_usable(self):
        self.start(memory="1Gi")
        request = {"group": "idle", "topics": ["bulk"], "maxRecords": 1}
        self.cluster.call_until_ok("cairn.v1.Queues/Receive", request | {"worker": "first"})
        workers = []
        for number in range(5000):
            workers.append(self.narrow_socket(f"127.0.0.{2 + number % 2}"))
            workers[-1].sendall(post("cairn.v1.Queues/Receive", request | {"worker": f"w{number}", "waitMs": 20_000}))
            if number % 250 == 0:
                self.node.get("/livez")  # the node keeps up with the new connections
        self.assert_others_are_served(100)
        self.assertEqual(json.loads(self.node.get("/subjects")), [])
        self.cluster.run("produce", "bulk", stdin="job\n" * len(workers))
        self.assertEqual({worker.recv(12) for worker in workers}, {b"HTTP/1.1 200"})
        print(f"peak memory with 5,000 workers: {self.node.peak_memory_mb():.0f} MB")
        self.assertLess(self.node.peak_memory_mb(), 512)

    def test_forgotten_producers_continue(self):
        self.start()
        kafkajs = self.enterContext(
            subprocess.Popen(
                ["node", f"{os.environ['CLIENTS']}/npm/lines.js", self.node.address, "bulk"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
        )

        def crowd_out():
            client = self.kafka()
            for first in range(0, REMEMBERED_PRODUCERS, 256):
                for number in range(first, first + 256):
                    client.send(0, 7, produce_request("bulk", batch_of(b"", 2**40 + number)))
                with client.socket.makefile("rb") as responses:
                    for _ in range(256):
                        responses.read(int.from_bytes(responses.read(4)))

        async def send_rarely():
            async with aiokafka.AIOKafkaProducer(
                bootstrap_servers=self.node.address, enable_idempotence=True
            ) as producer:
                for value in ("first", "second", "third"):
                    await producer.send_and_wait("bulk", value.encode())
                    print(value, file=kafkajs.stdin, flush=True)
                    self.assertEqual(kafkajs.stdout.readline(), value + "\n")
                    if value == "first":
                        await asyncio.to_thread(crowd_out)

        asyncio.run(send_rarely())
        self.assertEqual(self.cluster.ends("bulk"), [REMEMBERED_PRODUCERS + 6])

    def test_session_timeouts_have_the_configured_bounds(self):
        self.start("--group-min-session-timeout-ms", "500", "--group-max-session-timeout-ms", "5s")
        self.cluster.run("produce", "local", stdin="one\n")
        settings = {"bootstrap.servers": self.node.address}
        with closing(
            Consumer(
                settings
                | {
                    "group.id": "brief",
                    "session.timeout.ms": 2000,
                    "heartbeat.interval.ms": 100,
                    "auto.offset.reset": "earliest",
                }
            )
        ) as consumer:
            consumer.subscribe(["local"])
            self.assertEqual(consumer.poll(LIMIT_S).value(), b"one")
        self.assertEqual(self.cluster.run("consume", "local", "--group", "native", "-n", "1"), "one\n")
        errors = [
            int.from_bytes(self.kafka().ask(11, 4, join_request("brief", ms))[4:6]) for ms in (499, 500, 5000, 5001)
        ]
        self.assertEqual(
            errors, [INVALID_SESSION_TIMEOUT, MEMBER_ID_REQUIRED, MEMBER_ID_REQUIRED, INVALID_SESSION_TIMEOUT]
        )
        admin = AdminClient(settings)
        (described,) = admin.describe_configs([ConfigResource("broker", "1")]).values()
        names = ("group.min.session.timeout.ms", "group.max.session.timeout.ms", "advertised.listeners")
        self.assertEqual(
            [described.result()[name].value for name in names], ["500", "5000", f"PLAINTEXT://{self.node.address}"]
        )

    def test_commits_without_a_generation_get_the_errors_of_apache_kafka(self):
        self.start()

        def errors_of(client):
            def commit(group, member):
                offsets = array(text("local") + array(bytes(12) + text("")))
                return int.from_bytes(
                    client.ask(8, 5, text(group) + struct.pack(">i", -1) + text(member) + offsets)[-2:]
                )

            client.ask(3, 1, array(text("local")))
            wait_until(
                lambda: not any(client.commit(f"warm-{number}", "local") for number in range(100)),
                "the coordinators run",
            )
            errors = {"unknown group": commit("g", "stranger"), "empty group": commit("g", "stranger")}
            joined = client.ask(11, 1, join_request("g", 60_000))
            member = joined[15 : 15 + int.from_bytes(joined[13:15])].decode()
            client.ask(14, 0, text("g") + joined[2:6] + text(member) + array())
            errors |= {"stranger": commit("g", "stranger"), "member": commit("g", member), "nobody": commit("g", "")}
            client.ask(13, 0, text("g") + text(member))
            return errors | {"former member": commit("g", member)}

        expected = errors_of(self.kafka(Kafka(self.lab, f"{os.environ['CLIENTS']}/mvn").ports[0]))
        print("Apache Kafka:", expected)
        self.assertEqual(errors_of(self.kafka()), expected)


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    unittest.main()
