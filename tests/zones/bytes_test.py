"""tests/zones/bytes_test.py CAIRN JARS

Three zones, each a network namespace with a node and its clients, meet at a bridge. So the bridge's ports count the
bytes between zones, independently of cairn. Each load prints its row of docs/ops/zones.md.
"""

import json
import os
import re
import subprocess
import sys
import urllib.request
from collections import Counter
from pathlib import Path

from nodes import Lab, Node
from processes import wait_until

CAIRN, JARS = sys.argv[1:3]
ZONES = {"a": "10.77.0.1", "b": "10.77.0.2", "c": "10.77.0.3"}
RECORDS, RECORD_BYTES = 40_000, 1_000
SERIES = re.compile(r"^cairn_zone_bytes_total\{(.*)\} (\S+)$", re.MULTILINE)


def run(*command, stdin=None):
    done = subprocess.run(command, input=stdin, capture_output=True, check=False)
    assert done.returncode == 0, (command, done.stderr.decode()[-2000:])
    return done.stdout


class Zones:
    def __init__(self, lab):
        run("ip", "link", "add", "zones", "up", "type", "bridge")
        run("ip", "address", "add", "10.77.0.254/24", "dev", "zones")
        self.inside = {zone: self.add_zone(lab, zone, host) for zone, host in ZONES.items()}
        networks = ",".join(f"{zone}={host}/32" for zone, host in ZONES.items())
        self.nodes = []
        for zone, host in ZONES.items():
            node = Node(lab, zone, "--insecure", "--rack", zone, "--rack-networks", networks, port=8400, host=host)
            node.prefix, node.joins = self.inside[zone], self.nodes[:1]
            node.start()
            self.nodes.append(node)
            self.cairn("cluster", "health", "--wait", "--nodes", str(len(self.nodes)), "--timeout", "120")

    @staticmethod
    def add_zone(lab, zone, host):
        holder = lab.start(f"zone-{zone}", ["unshare", "--net", "sleep", "infinity"]).popen.pid
        wait_until(lambda: Path(f"/proc/{holder}/ns/net").readlink() != Path("/proc/self/ns/net").readlink(), "unshare")
        inside = ("nsenter", "--target", str(holder), "--net")
        run("ip", "link", "add", f"to-{zone}", "type", "veth", "peer", "name", "eth0", "netns", str(holder))
        run("ip", "link", "set", f"to-{zone}", "master", "zones", "up")
        run(*inside, "ip", "address", "add", f"{host}/24", "dev", "eth0")
        for link in ("eth0", "lo"):
            run(*inside, "ip", "link", "set", link, "up")
        return inside

    def cairn(self, *words):
        return run(CAIRN, *words, "--addr", self.nodes[0].address)

    def leaders(self, topic):
        status = json.loads(self.cairn("cluster", "status", "--topic", topic, "--output", "json"))
        names = {node["id"]: node["name"] for node in status["nodes"]}
        return Counter(names.get(partition["leader"]) for partition in status["partitions"])

    def create(self, topic, leaders, *flags):
        self.cairn("topic", "create", topic, "--partitions", "6", *flags)
        wait_until(lambda: self.leaders(topic) == leaders, f"the leaders of {topic} are {leaders}")

    def network_bytes(self):
        links = json.loads(run("ip", "-json", "-statistics", "link"))
        return sum(link["stats64"]["rx"]["bytes"] for link in links if link["ifname"].startswith("to-"))

    def counted_bytes(self):
        """The bytes between zones by their kind."""
        kinds = Counter()
        for node in self.nodes:
            text = urllib.request.urlopen(f"http://{node.address}/metrics?names=cairn_zone").read().decode()
            for labels, value in SERIES.findall(text):
                named = dict(re.findall(r'(\w+)="([^"]*)"', labels))
                if named["path"] == "cross":
                    kinds[named["kind"]] += float(value)
        return kinds

    def measure(self, label, load):
        """Returns the bytes between zones for each byte of the records, by their kind."""
        counted, network = self.counted_bytes(), self.network_bytes()
        load()
        self.cairn("cluster", "health", "--wait", "--timeout", "120")
        counted, network = self.counted_bytes() - counted, self.network_bytes() - network
        payload = RECORDS * RECORD_BYTES
        print(f"| {label} | {counted.total() / payload:.2f} | {network / payload:.2f} |", flush=True)
        # A load that stays in its zone leaves only a little background traffic.
        assert abs(counted.total() - network) <= max(network, payload / 4) / 10, (counted, network)
        return Counter({kind: size / payload for kind, size in counted.items()})

    def kcat(self, zone, *words, stdin=None):
        return run(*self.inside[zone], "kcat", "-b", f"{ZONES[zone]}:8400", *words, stdin=stdin)

    def java(self, zone, tool, *words):
        main = f"org.apache.kafka.tools.{tool}"
        return run(
            *self.inside[zone], "java", "-cp", f"{JARS}/*", main, "--bootstrap-server", f"{ZONES[zone]}:8400", *words
        )

    def produce_with_kcat(self, topic):
        lines = b"".join(b"%d:%s\n" % (n, os.urandom(RECORD_BYTES // 2).hex().encode()) for n in range(RECORDS))
        self.kcat("a", "-P", "-t", topic, "-K:", stdin=lines)

    def consume_with_kcat(self, topic, *settings):
        assert self.kcat("b", "-C", "-t", topic, "-e", "-q", "-f", ".", *settings) == b"." * RECORDS

    def produce_with_java(self, topic, *settings):
        sizes = ("--num-records", str(RECORDS), "--record-size", str(RECORD_BYTES), "--throughput", "-1")
        self.java("a", "ProducerPerformance", "--topic", topic, *sizes, "--command-property", "acks=all", *settings)

    def consume_with_java(self, topic, *settings):
        flags = ("--topic", topic, "--num-records", str(RECORDS), "--timeout", "60000")
        self.java("b", "ConsumerPerformance", *flags, *settings)


def expect(shares, **expected):
    shares["replication"] += shares.pop("copy", 0)  # a follower that falls behind catches up with a copy
    for kind in ("replication", "forwarding", "producer", "consumer"):
        assert abs(shares[kind] - expected.get(kind, 0)) < 0.2, (kind, shares)


def main():
    with Lab(CAIRN) as lab:
        zones = Zones(lab)
        even = Counter(a=2, b=2, c=2)
        for topic in ("kcat", "java", "aware"):
            zones.create(topic, even)
        zones.create("near", Counter(a=6), "--config", "cairn.leader.racks=a")
        measure = zones.measure

        print("| Load | Metric | Network |\n| --- | --: | --: |")
        expect(measure("librdkafka producer", lambda: zones.produce_with_kcat("kcat")), replication=2, producer=2 / 3)
        expect(measure("The same, with `cairn.leader.racks`", lambda: zones.produce_with_kcat("near")), replication=2)
        expect(measure("Java producer", lambda: zones.produce_with_java("java")), replication=2, producer=2 / 3)
        aware = ("client.rack=a", "partitioner.rack.aware=true")
        expect(
            measure("The same, with `partitioner.rack.aware`", lambda: zones.produce_with_java("aware", *aware)),
            replication=2,
        )
        expect(measure("librdkafka consumer", lambda: zones.consume_with_kcat("kcat")), consumer=2 / 3)
        expect(measure("The same, with `client.rack`", lambda: zones.consume_with_kcat("kcat", "-X", "client.rack=b")))
        local = ("--command-property", "client.rack=b")
        expect(measure("Java consumer", lambda: zones.consume_with_java("kcat")), consumer=2 / 3)
        expect(measure("The same, with `client.rack`", lambda: zones.consume_with_java("kcat", *local)))


main()
