"""Clusters of cairn and Apache Kafka on 127.0.0.1, for all Python tests and benchmarks. See tests/README.md."""

import copy
import faulthandler
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.error
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, Self

import aged
import conditions
import secured
from access import AUTHORITIES, HTTP, kcat_command, login_flags, open_http
from conditions import ROOT
from nodes import Lab, Node
from processes import (
    ENVIRONMENT,
    LIMIT_S,
    Process,
    free_ports,
    is_listening,
    wait_until,
)

__all__ = [
    "ENVIRONMENT",
    "HTTP",
    "LIMIT_S",
    "ROOT",
    "Cairn",
    "Kafka",
    "Lab",
    "Node",
    "Process",
    "free_ports",
    "is_listening",
    "read_metrics",
    "read_records",
    "wait_until",
]

SETTLE_LIMIT_S = 300  # the balancer waits before it uses a node that has restarted
# In these commands, --user names the subject.
SUBJECT_COMMANDS = (("quota", "set"), ("quota", "remove"), ("acl", "list"))

# CTest kills a test at its time limit, and drops the unfinished line of unittest's dots, so the log would be empty.
# The stacks are printed well before that, because the limit also covers the installation of clients.
if time_limit := os.environ.get("TEST_TIMEOUT_SECONDS"):
    faulthandler.dump_traceback_later(0.8 * float(time_limit))


class Cairn:
    """A running cluster, under the conditions of its lab except `without`. `prepare` may change each node before its
    first start.

    `login` holds the client flags for a cluster with security settings of its own, to which `secured` does not
    apply. Its nodes get the peer certificates that they need in order to join."""

    def __init__(
        self,
        lab: Lab,
        name: str,
        nodes: int = 1,
        flags: tuple[str, ...] = (),
        login: tuple[str, ...] = (),
        *,
        without: Iterable[str] = (),
        prepare: Callable[[Node], object] | None = None,
    ) -> None:
        self.lab, self.name, self.login = lab, name, login
        self.conditions = lab.conditions - conditions.parse(without) - ({"secured"} if login else set())
        if omitted := lab.conditions - self.conditions:
            print(f"the cluster {name} runs without: {', '.join(sorted(omitted))}", file=sys.stderr)
        self.secrets = lab.directory / "secrets"
        self.mirror_source = ""
        if login and nodes > 1 and not any(str(flag).startswith("--peer-tls") for flag in flags):
            flags = (*flags, *secured.tls_flags(lab.cairn, lab.directory / "peer-certificates", "peer"))
        self.nodes = [
            Node(
                lab,
                one,
                "--group-initial-delay-ms",
                "0",
                *flags,
                data=lab.directory / one if "volume" in omitted else None,
            )
            for one in (f"{name}-{index}" for index in range(nodes))
        ]
        self.ports = [node.port for node in self.nodes]
        self.address = ",".join(node.address for node in self.nodes)
        for index, node in enumerate(self.nodes):
            node.environment = ENVIRONMENT | conditions.variables(self.conditions)
            node.joins = self.nodes[:1] if index else ()
            if "secured" in self.conditions:
                node.flags += secured.node_flags(lab.cairn, self.secrets)
                AUTHORITIES.update(dict.fromkeys((node.port, node.port + 2), self.secrets / "ca.pem"))
            if prepare:
                prepare(node)
            node.start_listening()
            wait_until(self._all_have_joined, f"{node.name} has joined")
        if "secured" in self.conditions:
            self.add_standard_users()
        if "aged" in self.conditions:
            aged.age(self)

    def _all_have_joined(self) -> bool:
        started = [node for node in self.nodes if node in self.lab.processes]
        for node in started:
            assert node.is_running(), node.exit_report()
        return len(self.as_user("admin").node_ids()) == len(started)

    def node_ids(self) -> dict[str, int]:
        """Of the active nodes, by name; none while the cluster does not respond."""
        done = self.attempt("cluster", "status", "--output", "json")
        return (
            {row["name"]: row["id"] for row in json.loads(done.stdout)["nodes"] if row["state"] == "active"}
            if done.returncode == 0
            else {}
        )

    def as_user(self, user: str) -> Self:
        """A view whose commands run as that user of the condition `secured`."""
        view = copy.copy(self)
        view.login = login_flags(self.address, user) or self.login
        return view

    def add_user(self, user: str, operations: dict[str, tuple[str, ...]]) -> None:
        """Grants what the manual states for these operations, by resource name or prefix.
        Requires the condition `secured`."""
        admin = self.as_user("admin")
        for names, granted in operations.items():
            for words in secured.allow_commands(user, granted, names):
                admin.run_until_ok(*words)
        admin.run_until_ok("user", "set", user, "--new-password-file", secured.password_file(self.secrets, user))

    def add_standard_users(self) -> None:
        for user, operations in (secured.USERS | {"operator": tuple(secured.manual())}).items():
            self.add_user(user, {"*": operations})

    def await_settled(self) -> None:
        self.run_until_ok("cluster", "why", saying="all is as it should be", limit_s=SETTLE_LIMIT_S)

    def start_all(self) -> None:
        """Starts the stopped nodes, and waits until the cluster has settled."""
        for node in self.nodes:
            if not node.is_running():
                node.start_listening()
        self.await_settled()

    def replace(self, node: Node) -> None:
        """Kills the node, and starts it with an empty disk. Returns when its replicas are rebuilt."""
        self.await_settled()
        former = wait_until(self.node_ids, "the cluster responds")[node.name]
        node.stop()
        shutil.rmtree(node.data)
        node.joins = [other for other in self.nodes if other is not node]
        node.start_listening()
        wait_until(lambda: self.node_ids().get(node.name, former) != former, f"{node.name} has a new ID")
        self.await_settled()

    def data_directory(self, index: int = 0) -> Path:
        return self.nodes[index].data

    def command(self, *words: str) -> list[str]:
        login = self.login or login_flags(self.address, secured.user_for(" ".join(words)))
        if words[:2] in SUBJECT_COMMANDS:
            login = tuple("--login-user" if word == "--user" else word for word in login)
        return [self.lab.cairn, *words, "--addr", self.address, *login, *self._source_login(words)]

    def _source_login(self, words: tuple[str, ...]) -> tuple[str, ...]:
        """A login at a secured source requires --from, so a mirror command without it gets the last one."""
        if words[0] != "mirror":
            return ()
        source = words[words.index("--from") + 1] if "--from" in words else self.mirror_source
        if not (login := login_flags(source, "operator", "--from-")):
            return ()
        self.mirror_source = source
        return login if "--from" in words else ("--from", source, *login)

    def attempt(self, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            self.command(*words), input=stdin, capture_output=True, text=True, env=self.lab.environment, check=False
        )

    def run(self, *words: str, stdin: str = "") -> str:
        done = self.attempt(*words, stdin=stdin)
        assert done.returncode == 0, (
            f"cairn {' '.join(words)} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
        )
        return done.stdout

    def run_until_ok(self, *words: str, saying: str = "", limit_s: float = LIMIT_S) -> str:
        """Repeats a command until it succeeds with output that matches `saying`,
        and fails at once if a node has crashed."""
        outputs = [""]

        def succeeds() -> bool:
            assert not any(node.has_crashed() for node in self.nodes), "a node has crashed"
            done = self.attempt(*words)
            outputs.append(done.stdout + (done.stderr if done.returncode else ""))
            return done.returncode == 0 and bool(re.search(saying, done.stdout))

        try:
            wait_until(succeeds, f"cairn {' '.join(words)} succeeds", limit_s)
        except AssertionError as error:
            error.add_note(outputs[-1])
            raise
        return outputs[-1]

    def fails(self, *words: str, stdin: str = "", saying: str) -> None:
        done = self.attempt(*words, stdin=stdin)
        said = done.stdout + done.stderr
        assert done.returncode == 1 and re.search(saying, said), (
            f"cairn {' '.join(words)} exited with {done.returncode}:\n{said}"
        )

    def json(self, *words: str) -> Any:
        return json.loads(self.run(*words, "--output", "json"))

    def ends(self, topic: str) -> list[int]:
        """The end offsets; none while the topic does not exist."""
        done = self.attempt("topic", "describe", topic, "--output", "json")
        return [row["high_watermark"] for row in json.loads(done.stdout)["partitions"]] if done.returncode == 0 else []

    def call(self, method: str, request: dict[str, Any]) -> Any:
        """Calls a gRPC method over plain HTTP, and returns the response or the error."""
        user = "operator" if "mirror" in request else secured.user_for(method)
        try:
            return json.load(
                open_http(
                    self.ports[0],
                    f"/{method}",
                    user,
                    json.dumps(request).encode(),
                    headers={"content-type": "application/json"},
                )
            )
        except urllib.error.HTTPError as error:
            with error:
                return json.load(error)

    def call_until_ok(self, method: str, request: dict[str, Any]) -> Any:
        """Repeats a call while it fails, as it may while a group coordinator starts."""
        return wait_until(
            lambda: [] if "code" in (response := self.call(method, request)) else [response], f"{method} succeeds"
        )[0]

    def start_mirror(self, *words: str) -> Process:
        return self.lab.start("mirror", self.command("mirror", *words))


def read_metrics(mirror: Process) -> dict[str, float]:
    """The samples of a mirror process that was started with --metrics-addr."""
    text = HTTP.open(mirror.await_output(r"serving metrics on (\S+)")[1], timeout=LIMIT_S).read().decode()
    return {name: float(value) for name, value in re.findall(r"^(cairn\S+) (\S+)$", text, re.MULTILINE)}


def read_records(address: str, topic: str) -> list[bytes]:
    """The committed records as an independent Kafka client sees them, one line each.
    Null keys and values have size -1."""
    done = subprocess.run(
        [
            *kcat_command(address, "consumer"),
            "-C",
            "-t",
            topic,
            "-o",
            "beginning",
            "-e",
            "-q",
            "-X",
            "fetch.wait.max.ms=10",
            "-X",
            "check.crcs=true",
            "-f",
            r"%p %o %T %K %k %S %s %h\n",
        ],
        capture_output=True,
        timeout=LIMIT_S,
        check=True,
    )
    return sorted(done.stdout.splitlines())


class Kafka:
    """Brokers of Apache Kafka. `address` is without TLS and login;
    `secure_address` needs `settings` for its listener SECURE."""

    def __init__(self, lab: Lab, jars: str, brokers: int = 1, settings: tuple[str, ...] = ()) -> None:
        self.ports = [free_ports(3) for _ in range(brokers)]
        self.address = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.secure_address = ",".join(f"127.0.0.1:{port + 2}" for port in self.ports)
        self.brokers: list[Process] = []
        for index, port in enumerate(self.ports):
            listeners = [f"PLAINTEXT://127.0.0.1:{port}"]
            listeners += (
                [f"SECURE://127.0.0.1:{port + 2}"] if any(".secure." in setting for setting in settings) else []
            )
            listeners += [] if index else [f"CONTROLLER://127.0.0.1:{port + 1}"]
            self.brokers.append(
                lab.start(
                    "kafka",
                    [
                        str(ROOT / "tests/kafka/apache_kafka"),
                        str(Path(jars).resolve()),
                        str(lab.directory / f"kafka-{port}"),
                        str(port),
                        f"node.id={index + 1}",
                        f"process.roles={'broker' if index else 'broker,controller'}",
                        f"controller.quorum.voters=1@127.0.0.1:{self.ports[0] + 1}",
                        f"listeners={','.join(listeners)}",
                        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
                        "offsets.topic.num.partitions=3",
                        "transaction.state.log.num.partitions=3",
                        "broker.session.timeout.ms=6000",
                        "broker.heartbeat.interval.ms=500",
                        *settings,
                    ],
                )
            )
        for broker in self.brokers:
            broker.await_output("ready")

    def restart(self, index: int) -> None:
        """Starts a stopped broker on its formatted directory, and does not wait for it."""
        broker = self.brokers[index]
        if broker.command[0] != "java":
            broker.command = [
                "java",
                "-Xmx1g",
                "-cp",
                f"{broker.command[1]}/*",
                "kafka.Kafka",
                f"{broker.command[2]}/server.properties",
            ]
        broker.start()
