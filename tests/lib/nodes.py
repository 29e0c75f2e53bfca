"""A lab, which owns a test's processes, and the one way in which Python tests and benchmarks start a node."""

import atexit
import os
import re
import signal
import tempfile
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Self
from urllib.error import HTTPError

import conditions
from access import open_http
from processes import ENVIRONMENT, Process, free_ports, wait_until
from volumes import Volume

CRASHES = (-signal.SIGABRT, -signal.SIGSEGV, -signal.SIGBUS, -signal.SIGILL, -signal.SIGFPE)


class Lab:
    """A scratch directory, and the processes that are killed when the `with` block ends. The block fails if a node has
    crashed.

    Without `directory`, it uses a temporary one. The conditions `under` are added to those of CAIRN_CONDITIONS."""

    def __init__(self, cairn: str, directory: str | Path | None = None, under: Iterable[str] = ()) -> None:
        self.temporary = None
        if directory is None:
            self.temporary = tempfile.TemporaryDirectory()
            directory = self.temporary.name
        self.cairn, self.directory = str(Path(cairn).resolve()), Path(directory).resolve()
        self.conditions = conditions.requested() | conditions.parse(under)
        self.environment = ENVIRONMENT | conditions.variables(self.conditions)
        self.processes: list[Process] = []
        self.file_system = os.environ.get("CAIRN_CONDITIONS_FILE_SYSTEM", "xfs")  # of volumes that are created later
        self.volumes: dict[str, Volume] = {}  # by the server's name

    def __enter__(self) -> Self:
        # A timeout must end the servers, too.
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        atexit.register(self.stop_all)  # unittest skips its cleanups after an interrupt
        return self

    def stop_all(self) -> None:
        for process in self.processes:
            process.stop()

    def data_directory(self, name: str) -> Path:
        """Of the server with this name, which creates it. Under `volume`, each name has a volume of its own."""
        if "volume" not in self.conditions:
            return self.directory / name
        if not self.volumes:
            atexit.register(self.close)
        if name not in self.volumes:
            self.volumes[name] = Volume(self.directory / f"{name}.volume", self.file_system)
        return self.volumes[name].directory / name

    def close(self) -> None:
        """Kills the processes, and then removes the volumes, even if one of these steps fails."""
        with ExitStack() as stack:
            while self.volumes:
                _, volume = self.volumes.popitem()
                stack.callback(volume.remove)
                volume.lift_limits()
            self.stop_all()

    def __exit__(self, *_: object) -> None:
        self.close()
        crashes = [
            report for process in self.processes if isinstance(process, Node) for report in process.crashes.values()
        ]
        if self.temporary:
            self.temporary.cleanup()
        assert not crashes, "\n".join(crashes)

    def start(self, name: str, command: list[str], environment: dict[str, str] | None = None) -> Process:
        process = Process(
            command, self.directory / f"{name}-{len(self.processes)}.log", environment or self.environment
        )
        process.start()
        self.processes.append(process)
        return process

    def write(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text)
        return str(self.directory / name)


class Node(Process):
    """A `cairn server` that has not started yet.
    Each start uses the current attributes, such as `program` and `flags`."""

    def __init__(
        self, lab: Lab, name: str, *flags: str, port: int = 0, host: str = "127.0.0.1", data: Path | None = None
    ) -> None:
        super().__init__([], lab.directory / f"{name}.log", lab.environment)
        self.lab, self.name, self.program, self.flags = lab, name, lab.cairn, list(flags)
        self.data = data or lab.data_directory(name)
        self.port = port or free_ports(3)
        self.address, self.gossip_address, self.gateway_address = (f"{host}:{self.port + step}" for step in range(3))
        self.prefix: Sequence[str] = ()  # a command that runs the node, such as `ip netns exec NAME`
        self.joins: Sequence[Node] = ()
        self.crashes: dict[int, str] = {}  # by process ID
        self.log_start = 0

    def start(self) -> None:
        """Does not wait."""
        join = ["--start-join-addrs", ",".join(node.gossip_address for node in self.joins)] if self.joins else []
        self.command = [
            *self.prefix,
            self.program,
            "server",
            "--data-dir",
            str(self.data),
            "--node-name",
            self.name,
            "--rpc-port",
            str(self.port),
            "--bind-addr",
            self.gossip_address,
            *join,
            *self.flags,
        ]
        self.log_start = self.log.stat().st_size if self.log.exists() else 0
        super().start()
        if self not in self.lab.processes:
            self.lab.processes.append(self)

    def try_start(self) -> bool:
        """Waits until the node listens, or has exited."""
        self.start()
        wait_until(
            lambda: b"listening on" in self.log.read_bytes()[self.log_start :] or not self.is_running(),
            f"{self.name} listens",
        )
        return self.is_running()

    def start_listening(self) -> None:
        assert self.try_start(), self.exit_report()

    def start_ready(self) -> None:
        self.start()
        wait_until(self.is_ready, f"{self.name} is ready")

    def stop(self, how: signal.Signals = signal.SIGKILL) -> int:
        if (status := super().stop(how)) in CRASHES:
            self.crashes[self.popen.pid] = self.exit_report()
        return status

    def has_crashed(self) -> bool:
        return self.popen.poll() in CRASHES

    def is_ready(self) -> bool:
        """Fails if the node has exited."""
        assert self.is_running(), self.exit_report()
        try:
            self.get("/readyz")
        except HTTPError as error:
            error.close()
            return False
        except OSError:
            return False
        return True

    def get(self, path: str) -> str:
        with open_http(self.port, path, "observer") as response:
            return response.read().decode()

    def metric(self, name: str) -> float:
        """The sum over all labels."""
        return sum(
            float(value) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)", self.get("/metrics"), re.MULTILINE)
        )
