"""Waiting for a condition, free ports, and child processes."""

import atexit
import os
import random
import re
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

LIMIT_S = 120  # for each wait
ENVIRONMENT = {
    name: value for name, value in os.environ.items() if not name.startswith("CAIRN_") or name == "CAIRN_DEBUG_CHECKS"
}


def wait_until[Result](condition: Callable[[], Result], what: str, limit_s: float = LIMIT_S) -> Result:
    """Returns the first true result."""
    deadline = time.monotonic() + limit_s
    pause_s = 0.02
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {limit_s} s until {what}")
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.3, 0.5)
    return result


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def free_ports(count: int) -> int:
    """The first of `count` free ports. They are below the ephemeral range,
    so they stay free while a server restarts."""
    while True:
        first = random.SystemRandom().randrange(12_000, 30_000)
        try:
            for port in range(first, first + count):
                # An abstract Unix socket keeps concurrent tests from choosing the same port.
                claim = socket.socket(socket.AF_UNIX)
                atexit.register(claim.close)
                claim.bind(f"\0cairn-test-port-{port}")
                for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                    with socket.socket(type=kind) as probe:
                        probe.bind(("127.0.0.1", port))
        except OSError:
            continue
        return first


class Process:
    """A process group whose output is appended to a file. It can be killed and started again."""

    def __init__(self, command: list[str], log: Path, environment: dict[str, str]) -> None:
        self.command, self.log, self.environment = command, log, environment

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.popen = subprocess.Popen(
                self.command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.environment,
                cwd=self.log.parent,
                start_new_session=True,
            )

    def is_running(self) -> bool:
        return self.popen.poll() is None

    def stop(self, how: signal.Signals = signal.SIGKILL) -> int:
        if self.is_running():
            os.killpg(self.popen.pid, how)
        return self.popen.wait()

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def exit_report(self) -> str:
        return f"{self.log.stem} exited with {self.popen.returncode}:\n{self.output()[-3000:]}"

    def await_output(self, pattern: str) -> re.Match[str]:
        wait_until(lambda: re.search(pattern, self.output()) or not self.is_running(), f"{self.log.name} has {pattern}")
        found = re.search(pattern, self.output())
        assert found, f"{self.log.name} lacks {pattern}:\n{self.output()[-3000:]}"
        return found

    def peak_memory_mb(self) -> float:
        found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.popen.pid}/status").read_text())
        assert found
        return int(found[1]) * 1024 / 1e6
