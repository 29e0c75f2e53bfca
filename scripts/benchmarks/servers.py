"""Starts cairn and Apache Kafka for the benchmarks, on ports 19400 to 19499 of 127.0.0.1."""
import shlex
import subprocess
import time
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PORT = 19400
START_SECONDS = 120


def install_kafka() -> None:
    subprocess.run(["bash", "-c", "source tests/kafka/common.sh && install_clients mvn build/kafka-clients"], cwd=ROOT, check=True)


def server_command(system: str, node: int, nodes: int, data: Path) -> list[str]:
    port = PORT + 10 * node
    if system == "kafka":
        voters = ",".join(f"{n}@127.0.0.1:{PORT + 10 * n + 1}" for n in range(nodes))
        return [str(ROOT / "tests/kafka/apache_kafka"), str(ROOT / "build/kafka-clients/mvn"), str(data), str(port),
                f"node.id={node}", f"controller.quorum.voters={voters}"]
    binary, *flags = shlex.split(system)
    return [binary, "server", "--data-dir", str(data), "--node-name", f"node-{node}", "--rpc-port", str(port),
            "--bind-addr", f"127.0.0.1:{port + 1}", *(["--start-join-addrs", f"127.0.0.1:{PORT + 1}"] if node else []), *flags]


def wait_until_ready(system: str, nodes: int, log: Path) -> None:
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        try:
            if system != "kafka":
                for node in range(nodes):
                    urllib.request.urlopen(f"http://127.0.0.1:{PORT + 10 * node}/readyz", timeout=5).close()
            if system != "kafka" or log.read_text().count("ready\n") == nodes:
                return
        except OSError:
            pass
        time.sleep(0.1)
    raise SystemExit(f"{system} did not start; see {log}")
