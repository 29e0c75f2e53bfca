"""gRPC clients at their default settings keep a ledger of many streams on three small nodes. ./ledger_test runs it."""

import argparse
import hashlib
import random
import re
import shutil
import signal
import socket
from pathlib import Path

from harness import LIMIT_S, Cairn, Lab, wait_until
from ledger import FAILED_PRECONDITION, PARTITIONS, Stored, judge, make_plan, parse_results

MEMORY_LIMIT_BYTES = 256 << 20
SOURCES = Path(__file__).resolve().parent / "clients"
SLOW_LIMIT_S = 8 * LIMIT_S  # a sanitized node on a busy machine


def command_of(client, scratch):
    return {
        "grpc-go": [f"{scratch}/go/bin/ledger"],
        "grpc-js": ["node", f"{scratch}/npm/ledger.js"],
        "grpc-java": ["java", "-cp", f"{scratch}/mvn/target/classes:{scratch}/mvn/target/jars/*", "Ledger"],
        "grpcio": [
            "env",
            f"PYTHONPATH={SOURCES}/../../../api",
            f"{scratch}/python3/bin/python",
            f"{SOURCES}/python/ledger.py",
        ],
    }[client]


def check_connections(node):
    reasons = re.findall(r".*closing an HTTP/2 connection.*", node.output())
    assert node.metric("cairn_grpc_connections_closed_total") == 0, f"{node.name} has closed a connection: {reasons}"


class Load:
    """Each client on one connection to one node, until `finish`. Its node leads only one of the partitions."""

    def __init__(self, cluster, options, topic):
        self.cluster, self.topic, self.lab = cluster, topic, cluster.lab
        self.stop_file = self.lab.directory / f"{topic}.stop"
        cluster.run("topic", "create", topic, "--partitions", str(PARTITIONS))
        cluster.await_settled()

        self.plans, self.processes = {}, {}
        for index, client in enumerate(options.clients):
            plan = self.plans[client] = make_plan(options.seed, client, topic, 50_000)
            plan_file = self.lab.write(f"{topic}-{client}.plan", "".join(f"{call.line()}\n" for call in plan.values()))
            address = cluster.nodes[index % len(cluster.nodes)].address
            arguments = [address, plan_file, str(options.streams), str(self.stop_file)]
            self.processes[client] = self.lab.start(client, [*command_of(client, options.scratch), *arguments])

    def await_successes(self, more):
        """Until the clients have had that many more successful calls on average, and each at least a tenth of it."""

        def successes(process):
            assert process.is_running(), process.exit_report()
            assert not any(node.has_crashed() for node in self.cluster.nodes), "a node has crashed"
            return len(re.findall(r"^call \S+ \d+ \w+ 0 ", process.output(), re.MULTILINE))

        def is_enough():
            new = [successes(process) - count for process, count in before.items()]
            return sum(new) >= more * len(new) and min(new) >= more // 10

        before = {process: successes(process) for process in self.processes.values()}
        wait_until(is_enough, "calls succeed", SLOW_LIMIT_S)

    def finish(self, *, has_faults):
        self.stop_file.touch()
        for process in self.processes.values():
            assert process.popen.wait(SLOW_LIMIT_S) == 0, process.exit_report()
        for node in self.cluster.nodes:
            wait_until(lambda node=node: node.metric("cairn_rpc_streams") == 0, f"{node.name} has no stream")
            check_connections(node)
            wait_until(
                lambda node=node: 'cairn_memory_pool_used_bytes{pool="http2_requests"} 0\n' in node.get("/metrics"),
                f"{node.name} has returned its memory",
            )

        self.cluster.await_settled()
        stored = Stored(self.cluster.address, self.topic)
        for client, process in self.processes.items():
            codes = judge(stored, self.plans[client], parse_results(process.output()), has_faults=has_faults)
            print(f"{self.topic}: {client}: calls by status: {dict(sorted(codes.items()))}", flush=True)
            assert codes[FAILED_PRECONDITION] > 0
        print(f"{self.topic}: {sum(map(len, stored.by_partition.values()))} records", flush=True)
        self.cluster.run("topic", "delete", self.topic)


def leader_of(cluster, topic, partition=0):
    ids = wait_until(cluster.node_ids, "the cluster responds")
    leader = cluster.json("topic", "describe", topic)["partitions"][partition]["leader"]
    return next(node for node in cluster.nodes if ids[node.name] == leader)


def check_memory(cluster, options):
    for node in cluster.nodes:
        peak_mb = node.peak_memory_mb()
        print(f"{node.name}: peak memory {peak_mb:.0f} MB", flush=True)
        assert options.sanitized or peak_mb * 1e6 <= MEMORY_LIMIT_BYTES


def test_without_faults(cluster, options):
    load = Load(cluster, options, "calm")
    load.await_successes(options.calls)
    load.finish(has_faults=False)
    check_memory(cluster, options)


def test_leader_changes_and_restarts(cluster, options):
    dice = random.Random(options.seed)
    load = Load(cluster, options, "faults")
    for number in range(options.faults):
        load.await_successes(options.calls // options.faults)
        node = dice.choice(cluster.nodes)
        check_connections(node)
        if number % 3 == 0:
            node.stop(signal.SIGKILL)
        elif number % 3 == 1:
            assert node.stop(signal.SIGTERM) == 0, node.exit_report()
        else:
            for partition in range(PARTITIONS):
                cluster.run_until_ok("cluster", "transfer", "faults", str(partition), "--to", node.name)
        if not node.is_running():
            node.start_ready()
    load.await_successes(options.calls // options.faults)
    load.finish(has_faults=True)
    check_memory(cluster, options)


def test_a_file_survives_the_death_of_its_leader(cluster, options):
    file = Path(shutil.which("java")).resolve().parents[1] / "lib/modules"
    assert file.stat().st_size >= 100e6
    cluster.run("topic", "create", "file")
    cluster.await_settled()
    leader = leader_of(cluster, "file")
    # The stream goes through a follower, which has to report the unknown outcome.
    addresses = ",".join(node.address for node in sorted(cluster.nodes, key=lambda node: node is leader))

    client = cluster.lab.start("file", [f"{options.scratch}/go/bin/file", addresses, "file", str(file)])
    wait_until(lambda: sum(cluster.ends("file")) > 1_000, "it writes")
    leader.stop(signal.SIGKILL)
    assert client.popen.wait(SLOW_LIMIT_S) == 0, client.exit_report()
    assert "resuming at" in client.output(), "the leader was killed too late"
    assert f"sha256 {hashlib.sha256(file.read_bytes()).hexdigest()}" in client.output(), client.output()
    print(f"file: {file.stat().st_size} bytes came back unchanged", flush=True)
    cluster.start_all()


def test_a_flood_is_told_why_it_is_closed(cluster):
    node = cluster.nodes[0]
    settings, ping = bytes.fromhex("000000 04 00 00000000"), bytes.fromhex("000008 06 00 00000000") + bytes(8)
    with socket.create_connection(("127.0.0.1", node.port), timeout=LIMIT_S) as client:
        client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings + ping * 300)
        received = b""
        while b"too_many_pings" not in received:
            more = client.recv(4096)
            assert more, "the connection was closed without its reason"
            received += more
    assert 'cairn_grpc_connections_closed_total{reason="too_many_pings"} 1\n' in node.get("/metrics")
    node.await_output("closing an HTTP/2 connection.*too_many_pings")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cairn")
    parser.add_argument("scratch", type=Path)
    parser.add_argument("--clients", nargs="+", required=True)
    parser.add_argument("--streams", type=int, default=100, help="concurrent calls of each client")
    parser.add_argument("--calls", type=int, default=600, help="average successful calls of a client in each phase")
    parser.add_argument("--faults", type=int, default=6)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--sanitized", action="store_true", help="the binary needs more memory than its limit")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)

    with Lab(options.cairn) as lab:
        flags = ("--memory-limit-bytes", str(MEMORY_LIMIT_BYTES))
        cluster = Cairn(lab, "small", nodes=3, flags=flags, without=["secured"])
        try:
            test_without_faults(cluster, options)
            test_leader_changes_and_restarts(cluster, options)
            if "grpc-go" in options.clients:
                test_a_file_survives_the_death_of_its_leader(cluster, options)
            test_a_flood_is_told_why_it_is_closed(cluster)
            for node in cluster.nodes:
                assert node.stop(signal.SIGTERM) == 0, node.exit_report()
        except BaseException:
            for node in cluster.nodes:
                print(f"---- {node.name}\n{node.output()[-6000:]}")
            raise


if __name__ == "__main__":
    main()
