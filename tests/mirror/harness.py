"""Clusters of cairn and Apache Kafka on 127.0.0.1, for the tests and the benchmark of `cairn mirror`."""
import json
import os
import random
import re
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

ROOT = Path(__file__).resolve().parents[2]
LIMIT_S = 120  # for each wait
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("CAIRN_")}


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + LIMIT_S
    pause_s = 0.02
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {LIMIT_S} s until {what}")
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.3, 0.5)


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


# Abstract Unix sockets, named by port. They keep concurrent tests from choosing the same ports.
_port_claims: list[socket.socket] = []


def free_ports(count: int) -> int:
    """The first of `count` free ports. They are below the ephemeral range, so they stay free while a server restarts."""
    while True:
        first = random.SystemRandom().randrange(12_000, 30_000)
        try:
            for port in range(first, first + count):
                _port_claims.append(claim := socket.socket(socket.AF_UNIX))
                claim.bind(f"\0cairn-test-port-{port}")
                for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                    with socket.socket(type=kind) as probe:
                        probe.bind(("127.0.0.1", port))
        except OSError:
            continue
        return first


class Process:
    """A process group whose output is appended to a file. It can be killed and started again."""

    def __init__(self, command: list[str], log: Path, environment: dict[str, str] | None = None) -> None:
        self.command, self.log, self.environment = command, log, environment or ENVIRONMENT
        self.start()

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.popen = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                          env=self.environment, cwd=self.log.parent, start_new_session=True)

    def is_running(self) -> bool:
        return self.popen.poll() is None

    def stop(self, how: signal.Signals = signal.SIGKILL) -> int:
        if self.is_running():
            os.killpg(self.popen.pid, how)
        return self.popen.wait()

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def await_output(self, pattern: str) -> re.Match[str]:
        wait_until(lambda: re.search(pattern, self.output()) or not self.is_running(), f"{self.log.name} has {pattern}")
        found = re.search(pattern, self.output())
        assert found, f"{self.log.name} lacks {pattern}:\n{self.output()[-3000:]}"
        return found

    def peak_memory_mb(self) -> float:
        found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.popen.pid}/status").read_text())
        assert found
        return int(found[1]) * 1024 / 1e6


class Lab:
    """A scratch directory, and the processes that are killed when the `with` block ends."""

    def __init__(self, cairn: str, directory: str) -> None:
        self.cairn, self.directory = str(Path(cairn).resolve()), Path(directory)
        self.processes: list[Process] = []

    def __enter__(self) -> Self:
        # A timeout must end the servers, too.
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.stop()

    def start(self, name: str, command: list[str], environment: dict[str, str] | None = None) -> Process:
        self.processes.append(Process(command, self.directory / f"{name}-{len(self.processes)}.log", environment))
        return self.processes[-1]

    def write(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text)
        return str(self.directory / name)


class Cairn:
    """A cairn cluster. `login` holds the flags that its clients need."""

    def __init__(self, lab: Lab, name: str, nodes: int = 1, flags: tuple[str, ...] = (), login: tuple[str, ...] = ()) -> None:
        self.lab, self.name, self.login = lab, name, login
        self.ports = [free_ports(2) for _ in range(nodes)]
        self.address = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.nodes: list[Process] = []
        for index, port in enumerate(self.ports):
            join = ["--start-join-addrs", f"127.0.0.1:{self.ports[0] + 1}"] if index else []
            self.nodes.append(lab.start(name, [
                lab.cairn, "server", "--data-dir", str(self.data_directory(index)), "--node-name", f"{name}-{index}",
                "--rpc-port", str(port), "--bind-addr", f"127.0.0.1:{port + 1}", "--group-initial-delay-ms", "0", *join, *flags]))
            self.nodes[-1].await_output("listening")
        wait_until(lambda: len(self.json("cluster", "status")["nodes"]) == nodes, f"{name} has {nodes} nodes")

    def data_directory(self, index: int = 0) -> Path:
        return self.lab.directory / f"{self.name}-{index}"

    def command(self, *words: str) -> list[str]:
        return [self.lab.cairn, *words, "--addr", self.address, *self.login]

    def attempt(self, *words: str, stdin: str = "") -> "subprocess.CompletedProcess[str]":
        return subprocess.run(self.command(*words), input=stdin, capture_output=True, text=True, env=ENVIRONMENT, check=False)

    def run(self, *words: str, stdin: str = "") -> str:
        done = self.attempt(*words, stdin=stdin)
        assert done.returncode == 0, f"cairn {' '.join(words)} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout

    def fails(self, *words: str, stdin: str = "", saying: str) -> None:
        done = self.attempt(*words, stdin=stdin)
        said = done.stdout + done.stderr
        assert done.returncode == 1 and re.search(saying, said), f"cairn {' '.join(words)} exited with {done.returncode}:\n{said}"

    def json(self, *words: str) -> Any:
        return json.loads(self.run(*words, "--output", "json"))

    def ends(self, topic: str) -> list[int]:
        """The end offsets; none while the topic does not exist."""
        done = self.attempt("topic", "describe", topic, "--output", "json")
        return [row["high_watermark"] for row in json.loads(done.stdout)["partitions"]] if done.returncode == 0 else []

    def call(self, method: str, request: dict[str, Any]) -> Any:
        """Calls a gRPC method over plain HTTP, and returns the response or the error."""
        post = urllib.request.Request(f"http://127.0.0.1:{self.ports[0]}/{method}", json.dumps(request).encode(),
                                      {"content-type": "application/json"})
        try:
            return json.load(HTTP.open(post, timeout=LIMIT_S))
        except urllib.error.HTTPError as error:
            return json.load(error)

    def call_until_ok(self, method: str, request: dict[str, Any]) -> Any:
        """Repeats a call while it fails, as it may while a group coordinator starts."""
        responses = []
        wait_until(lambda: responses.append(self.call(method, request)) or "code" not in responses[-1], f"{method} succeeds")
        return responses[-1]

    def start_mirror(self, *words: str) -> Process:
        return self.lab.start("mirror", self.command("mirror", *words))


def read_metrics(mirror: Process) -> dict[str, float]:
    """The samples of a mirror process that was started with --metrics-addr."""
    text = HTTP.open(mirror.await_output(r"serving metrics on (\S+)")[1], timeout=LIMIT_S).read().decode()
    return {name: float(value) for name, value in re.findall(r"^(cairn\S+) (\S+)$", text, re.MULTILINE)}


def read_records(address: str, topic: str) -> list[bytes]:
    """The committed records as an independent Kafka client sees them, one line each. Null keys and values have size -1."""
    done = subprocess.run(["kcat", "-C", "-b", address, "-t", topic, "-o", "beginning", "-e", "-q", "-X", "fetch.wait.max.ms=10",
                           "-X", "check.crcs=true", "-f", r"%p %o %T %K %k %S %s %h\n"],
                          capture_output=True, timeout=LIMIT_S, check=True)
    return sorted(done.stdout.splitlines())


class Kafka:
    """Brokers of Apache Kafka. `address` is without TLS and login; `secure_address` needs `settings` for its listener SECURE."""

    def __init__(self, lab: Lab, jars: str, brokers: int = 1, settings: tuple[str, ...] = ()) -> None:
        self.ports = [free_ports(3) for _ in range(brokers)]
        self.address = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.secure_address = ",".join(f"127.0.0.1:{port + 2}" for port in self.ports)
        self.brokers: list[Process] = []
        for index, port in enumerate(self.ports):
            listeners = [f"PLAINTEXT://127.0.0.1:{port}"]
            listeners += [f"SECURE://127.0.0.1:{port + 2}"] if any(".secure." in setting for setting in settings) else []
            listeners += [] if index else [f"CONTROLLER://127.0.0.1:{port + 1}"]
            self.brokers.append(lab.start("kafka", [
                str(ROOT / "tests/kafka/apache_kafka"), str(Path(jars).resolve()), str(lab.directory / f"kafka-{port}"), str(port),
                f"node.id={index + 1}", f"process.roles={'broker' if index else 'broker,controller'}",
                f"controller.quorum.voters=1@127.0.0.1:{self.ports[0] + 1}", f"listeners={','.join(listeners)}",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
                "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
                "broker.session.timeout.ms=6000", "broker.heartbeat.interval.ms=500", *settings]))
        for broker in self.brokers:
            broker.await_output("ready")

    def restart(self, index: int) -> None:
        """Starts a stopped broker on its formatted directory, and does not wait for it."""
        broker = self.brokers[index]
        if broker.command[0] != "java":
            broker.command = ["java", "-Xmx1g", "-cp", f"{broker.command[1]}/*", "kafka.Kafka", f"{broker.command[2]}/server.properties"]
        broker.start()
