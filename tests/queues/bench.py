"""The figures of docs/queues.md. See scripts/benchmarks/queues."""

import argparse
import itertools
import json
import re
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from harness import Cairn, Kafka, Lab, Process
from queue_client import Queue

PARTITIONS = 6
KAFKA_WARM_UP_S = 200  # its rate can stay level for several rounds while the JIT compiler takes the cores
KAFKA_SETTINGS = (
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "offsets.topic.replication.factor=3",
    "share.coordinator.state.topic.num.partitions=3",
)


class Bench:
    """One cluster of three nodes, with a backlog in the topic `jobs`."""

    def __init__(self, lab: Lab, cluster: Cairn | Kafka, options: argparse.Namespace) -> None:
        self.lab, self.cluster, self.options = lab, cluster, options
        self.groups = (f"group-{number}" for number in itertools.count())
        self.run("fill", "jobs", records=options.records, partitions=PARTITIONS)

    def say(self, what: str, figure: str) -> None:
        print(f"{type(self.cluster).__name__.lower():6} {what:62} {figure}", flush=True)

    def start(self, mode: str, topic: str, **flags: object) -> Process:
        flags = {"group": next(self.groups), "seconds": self.options.seconds} | flags
        return self.lab.start(
            mode,
            [
                f"{self.options.clients}/go/queues",
                mode,
                self.cluster.address,
                topic,
                *(f"-{name}={value}" for name, value in flags.items()),
            ],
        )

    @staticmethod
    def result(process: Process) -> Any:
        assert process.popen.wait() == 0, process.output()[-3000:]
        return json.loads(process.output().splitlines()[-1])

    def run(self, mode: str, topic: str, **flags: object) -> Any:
        return self.result(self.start(mode, topic, **flags))

    def perf_tests(self, tool: str, *flags: str) -> str:
        low, median, high = sorted(self.perf_test(tool, *flags) for _ in range(3))
        return f"{median:,.0f} records/s ({low:,.0f} to {high:,.0f})"

    def perf_test(self, tool: str, *flags: str) -> float:
        group = next(self.groups)
        self.run("configure", "jobs", group=group)
        done = subprocess.run(
            [
                "java",
                "-cp",
                f"{self.options.clients}/mvn/*",
                f"org.apache.kafka.tools.{tool}",
                "--bootstrap-server",
                self.cluster.address,
                "--topic",
                "jobs",
                "--group",
                group,
                "--num-records",
                str(self.options.records),
                "--timeout",
                "60000",
                *flags,
            ],
            capture_output=True,
            text=True,
            check=True,
        )
        rows = [line.split(", ") for line in done.stdout.splitlines() if re.match(r"start\.time|\d{4}-", line)]
        return float(rows[-1][rows[0].index("nMsg.sec")])

    def rates(self) -> None:
        self.run("rate", "jobs", workers=4, batch=500, records=self.options.records)
        if isinstance(self.cluster, Kafka):
            self.run("rate", "jobs", workers=100, seconds=KAFKA_WARM_UP_S)
        rounds: list[float] = []  # until three in a row are no faster; these count
        while len(rounds) <= 3 or max(rounds[-3:]) > 1.05 * max(rounds[:-3]):
            rounds.append(self.run("rate", "jobs", workers=100)["rate"])
        self.say(
            "kafka-share-consumer-perf-test, 4 consumers", self.perf_tests("ShareConsumerPerformance", "--threads", "4")
        )
        self.say(
            "100 workers, one record in each round",
            f"{sorted(rounds[-3:])[1]:,.0f} jobs/s; rounds: {list(map(round, rounds))}",
        )
        self.run("fill", "idle", records=0, partitions=1)
        times = self.run("latency", "idle")
        self.say(
            "from the produce response to an idle worker, median",
            f"{times['delivery_ms']:.2f} ms (a produce takes {times['produce_ms']:.2f} ms)",
        )

    def neighbours(self, cluster: Cairn) -> None:
        self.say("kafka-consumer-perf-test, one consumer", self.perf_tests("ConsumerPerformance"))
        free = self.run("rate", "jobs", workers=12)["rate"]
        cluster.run("group", "set", "held", "--lock", "1h")
        request = {"group": "held", "topics": ["jobs"], "worker": "slow", "waitMs": 20_000}
        assert cluster.call_until_ok("cairn.v1.Queues/Receive", request)["jobs"]
        self.say(
            "rate of the other jobs while one is held",
            f"{self.run('rate', 'jobs', workers=12, group='held')['rate'] / free:.0%}",
        )
        self.commits("no queue")
        for name, job in (("12 workers with jobs of 10 ms", "10ms"), ("12 workers at full speed", "0")):
            load = self.start("rate", "jobs", workers=12, seconds=3600, job=job)
            load.await_output("measuring")
            self.commits(name)
            load.stop()

    def commits(self, beside: str) -> None:
        p99 = self.run("commits", "idle")
        self.say(
            f"p99 of commits beside {beside}",
            f"offsets {p99['offset']:.1f} ms, transactions {p99['transaction']:.1f} ms",
        )

    def failover(self, cluster: Cairn) -> None:
        def log_mib() -> float:
            partitions = cluster.data_directory().glob("topics/__groups*/*")
            return (
                max(sum(file.stat().st_size for file in partition.glob("*.store")) for partition in partitions) / 2**20
            )

        # Released jobs come back in many small ranges, which fills the coordinator's log fastest.
        cluster.run("group", "set", "failing", "--deliveries", "1000")
        churn = self.start("churn", "jobs", group="failing", workers=PARTITIONS, batch=5000)
        while churn.is_running() and log_mib() < self.options.log_mib:
            time.sleep(0.5)
        assert churn.is_running(), churn.output()[-3000:]
        churn.stop()
        victim, size = Queue(cluster, "failing").coordinator(), log_mib()
        load = self.start("rate", "jobs", group="failing", workers=24, seconds=8, confirm=True)
        load.await_output("measuring")
        cluster.nodes[victim].stop()
        result = self.result(load)
        self.say(
            f"kill -9 of the coordinator, with a log of {size:.0f} MiB",
            f"pause {result['pause_s']:.1f} s, {result['repeated']} accepted jobs again",
        )
        self.say(
            "peak memory of the other nodes",
            ", ".join(f"{node.peak_memory_mb():.0f} MB" for node in cluster.nodes if node.is_running()),
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("clients", type=lambda text: Path(text).resolve())
    parser.add_argument("--cairn", default="build/release/bin/cairn")
    parser.add_argument("--systems", default="cairn,kafka")
    parser.add_argument("--seconds", type=float, default=6)
    parser.add_argument("--records", type=int, default=4_000_000)
    parser.add_argument("--log-mib", type=int, default=192)
    options = parser.parse_args()
    for system in options.systems.split(","):
        with (
            tempfile.TemporaryDirectory(dir="build") as scratch,
            Lab(options.cairn, str(Path(scratch).resolve())) as lab,
        ):
            cluster = (
                Kafka(lab, f"{options.clients}/mvn", 3, KAFKA_SETTINGS) if system == "kafka" else Cairn(lab, "node", 3)
            )
            bench = Bench(lab, cluster, options)
            bench.rates()
            if isinstance(cluster, Cairn):
                bench.neighbours(cluster)
                bench.failover(cluster)


if __name__ == "__main__":
    main()
