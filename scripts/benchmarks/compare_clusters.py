"""The three-node clusters of `scripts/bench compare`, with their default settings."""
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from machine import DiskLimit, device_of
from servers import ROOT

NODES = range(3)
TOOLS = ROOT / "build/compare"
NATS_SERVER = "github.com/nats-io/nats-server/v2@v2.15.3"
# Those of kafka-server-start.sh.
JVM_FLAGS = ["-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
             "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15"]


def cairn_command(binary: str, port: int, node: int, data: Path) -> list[str]:
    return [binary, "server", "--data-dir", str(data / "data"), "--node-name", f"node-{node}", "--rpc-port", str(port + node), "--bootstrap-expect", "3",
            "--bind-addr", f"127.0.0.1:{port + 10 + node}", "--start-join-addrs", ",".join(f"127.0.0.1:{port + 10 + n}" for n in NODES)]


def kafka_command(port: int, node: int, data: Path) -> list[str]:
    config, jars = data / "server.properties", str(ROOT / "build/kafka-clients/mvn/*")
    voters = ",".join(f"{n}@127.0.0.1:{port + 10 + n}" for n in NODES)
    config.write_text(
        f"process.roles=broker,controller\nnode.id={node}\ncontroller.quorum.voters={voters}\n"
        f"listeners=PLAINTEXT://127.0.0.1:{port + node},CONTROLLER://127.0.0.1:{port + 10 + node}\n"
        f"controller.listener.names=CONTROLLER\nlog.dirs={data}/log\n"
        # Otherwise the files of a run would be deleted during the run of another system.
        "log.segment.delete.delay.ms=100\n")
    subprocess.run(["java", "-cp", jars, "kafka.tools.StorageTool", "format", "--cluster-id", "bench-compare-0000000A", "--config", str(config)],
                   check=True, capture_output=True)
    return ["java", *JVM_FLAGS, "-cp", jars, "kafka.Kafka", str(config)]


def nats_command(setting: str, port: int, node: int, data: Path) -> list[str]:
    config = data / "nats.conf"
    routes = ",".join(f'"nats://127.0.0.1:{port + 10 + n}"' for n in NODES if n != node)
    config.write_text(f'server_name: "{port + node}"\nlisten: "127.0.0.1:{port + node}"\njetstream {{\nstore_dir: "{data}"\n{setting}\n}}\n'
                      f'cluster {{ name: bench, listen: "127.0.0.1:{port + 10 + node}", routes: [{routes}] }}\n')
    return [str(TOOLS / "nats-server"), "-c", str(config)]


class Cluster:
    def __init__(self, stack: ExitStack, scratch: Path, port: int, command_of: Callable[[int, int, Path], list[str]]) -> None:
        self.stack = stack
        self.addresses = [f"127.0.0.1:{port + node}" for node in NODES]
        self.limits = [DiskLimit(stack, port + node, device_of(scratch)) for node in NODES]
        self.log = stack.enter_context((TOOLS / f"{port}.log").open("w"))
        self.commands = []
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        for node in NODES:
            data = scratch / str(port + node)
            data.mkdir()
            self.commands.append(self.limits[node].prefix + command_of(port, node, data))
            self.start(node)

    def start(self, node: int) -> None:
        self.nodes[node] = self.stack.enter_context(subprocess.Popen(self.commands[node], stdout=self.log, stderr=self.log))
        self.stack.callback(self.nodes[node].kill)

    def pids(self) -> list[int]:
        return [process.pid for process in self.nodes.values()]
