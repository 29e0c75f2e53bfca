"""The three-node clusters of `scripts/bench compare`, with their default settings."""

import shlex
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from harness import ROOT, Lab, Process
from machine import DiskLimit, device_of
from servers import start_cairn

NODES = range(3)
TOOLS = ROOT / "build/compare"
KAFKA_JARS = str(ROOT / "build/kafka-clients/mvn/*")
NATS_SERVER = "github.com/nats-io/nats-server/v2@v2.15.4"
# Those of kafka-server-start.sh.
JVM_FLAGS = [
    "-Xms1G",
    "-Xmx1G",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-XX:MaxInlineLevel=15",
]


def kafka_command(port: int, node: int, data: Path) -> list[str]:
    config = data / "server.properties"
    voters = ",".join(f"{n}@127.0.0.1:{port + 10 + n}" for n in NODES)
    config.write_text(
        f"process.roles=broker,controller\nnode.id={node}\ncontroller.quorum.voters={voters}\n"
        f"listeners=PLAINTEXT://127.0.0.1:{port + node},CONTROLLER://127.0.0.1:{port + 10 + node}\n"
        f"controller.listener.names=CONTROLLER\nlog.dirs={data}/log\n"
        # Otherwise the files of a run would be deleted during the run of another system.
        "log.segment.delete.delay.ms=100\n"
    )
    subprocess.run(
        [
            "java",
            "-cp",
            KAFKA_JARS,
            "kafka.tools.StorageTool",
            "format",
            "--cluster-id",
            "bench-compare-0000000A",
            "--config",
            str(config),
        ],
        check=True,
        capture_output=True,
    )
    return ["java", *JVM_FLAGS, "-cp", KAFKA_JARS, "kafka.Kafka", str(config)]


def producer_perf_command(addresses: list[str], topic: str, records: int, record_bytes: int) -> list[str]:
    """kafka-producer-perf-test.sh at full speed, with the JVM flags of that script and the producer's defaults."""
    java = ["java", "-Xmx512M", *JVM_FLAGS[2:], "-cp", KAFKA_JARS, "org.apache.kafka.tools.ProducerPerformance"]
    load = [f"--topic={topic}", f"--num-records={records}", f"--record-size={record_bytes}", "--throughput=-1"]
    return [*java, *load, f"--bootstrap-server={','.join(addresses)}"]


def nats_command(setting: str, port: int, node: int, data: Path) -> list[str]:
    config = data / "nats.conf"
    routes = ",".join(f'"nats://127.0.0.1:{port + 10 + n}"' for n in NODES if n != node)
    config.write_text(
        f'server_name: "{port + node}"\nlisten: "127.0.0.1:{port + node}"\njetstream {{\nstore_dir: '
        f'"{data}"\n{setting}\n}}\n'
        f'cluster {{ name: bench, listen: "127.0.0.1:{port + 10 + node}", routes: [{routes}] }}\n'
    )
    return [str(TOOLS / "nats-server"), "-c", str(config)]


class Cluster:
    """`server` is a cairn binary, whose nodes choose their ports,
    or a function that gives the command of another system's node."""

    def __init__(
        self, stack: ExitStack, scratch: Path, port: int, server: str | Callable[[int, int, Path], list[str]]
    ) -> None:
        self.limits = [DiskLimit(stack, port + node, device_of(scratch)) for node in NODES]
        self.log = stack.enter_context((TOOLS / f"{port}.log").open("w"))
        directory = scratch / str(port)
        directory.mkdir()
        lab = stack.enter_context(Lab(server if isinstance(server, str) else "", directory))
        self.nodes = lab.processes
        if isinstance(server, str):
            self.addresses = start_cairn(
                lab, shlex.quote(server), len(NODES), prefix_of=lambda node: self.limits[node].prefix
            ).address.split(",")
            return
        self.addresses = [f"127.0.0.1:{port + node}" for node in NODES]
        for node in NODES:
            data, log = directory / str(node), TOOLS / f"server-{port + node}.log"
            data.mkdir()
            log.write_text("")
            process = Process(self.limits[node].prefix + server(port, node, data), log, lab.environment)
            process.start()
            self.nodes.append(process)

    def pids(self) -> list[int]:
        return [process.popen.pid for process in self.nodes]
