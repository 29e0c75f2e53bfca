"""Starts and stops one node."""

import os
import select
import subprocess
import tempfile
from pathlib import Path
from typing import Self

PROGRAM = Path(__file__).parent / "server/bin/cairn"
TIMEOUT_SECONDS = 60


class Node:
    """A running node with an empty data directory, on a free port of 127.0.0.1.

    `flags` are passed to `cairn server`. Use it in a `with` statement, or call `stop`.
    """

    def __init__(self, *flags: str) -> None:
        self._directory = tempfile.TemporaryDirectory(prefix="cairn-")
        directory = Path(self._directory.name)
        self._log = directory / "log"
        # The developer's settings for real clusters must not apply. These are variables, so that flags override them.
        self._environment = {name: value for name, value in os.environ.items() if not name.startswith("CAIRN_")}
        defaults = {
            "CAIRN_DATA_DIR": str(directory / "data"),
            "CAIRN_RPC_PORT": "0",
            "CAIRN_BIND_ADDR": "127.0.0.1:0",
            "CAIRN_GROUP_INITIAL_DELAY_MS": "0",
            "CAIRN_SHARDS": "1",
        }
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(
                [PROGRAM, "server", *flags],
                env={**self._environment, **defaults},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        try:
            self.address = self._await_address()
        except BaseException:
            self.stop()
            raise

    def _await_address(self) -> str:
        output = self._process.stdout
        assert output is not None
        ready, _, _ = select.select([output], [], [], TIMEOUT_SECONDS)
        line = output.readline() if ready else ""
        if not line.startswith("listening on "):
            raise RuntimeError(f"cairn did not start:\n{self.log()}")
        return str(line.split()[2])

    def log(self) -> str:
        """What the node has logged so far."""
        return self._log.read_text(errors="replace")

    def run(self, *arguments: str, stdin: str = "") -> str:
        """Runs a `cairn` command against this node and returns its output. Raises RuntimeError if it fails."""
        result = subprocess.run(
            [PROGRAM, *arguments],
            env={**self._environment, "CAIRN_ADDR": self.address},
            input=stdin,
            capture_output=True,
            encoding="utf-8",
            check=False,
        )
        if result.returncode != 0:
            raise RuntimeError(f"cairn {' '.join(arguments)} exited with status {result.returncode}: {result.stderr}")
        return result.stdout

    def stop(self) -> None:
        """Kills the node and deletes its data."""
        with self._process:
            self._process.kill()
        self._directory.cleanup()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
