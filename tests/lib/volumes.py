"""The condition `volume`: XFS or ext4 on a model of a cloud volume, whose limits reads and writes share.

The file system is on a loop device, whose backing file volume.c serves through FUSE. The contents are in memory,
so a volume uses about as much memory as has been written to it."""

import math
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from conditions import build
from processes import ENVIRONMENT, LIMIT_S

CAPACITY_GIB = 64
SECTOR_BYTES = 512
# Nothing is discarded or initialized later, which would add traffic to a measurement.
FORMAT_OPTIONS = {
    "xfs": ["-q", "-K"],
    "ext4": ["-q", "-N", "100000", "-J", "size=128", "-E", "nodiscard,lazy_itable_init=0"],
}
# A network volume takes 64 requests of up to 256 KiB at a time, and has no volatile cache.
QUEUE_SETTINGS = {
    "scheduler": "none",
    "nr_requests": "64",
    "max_sectors_kb": "256",
    "read_ahead_kb": "128",
    "write_cache": "write through",
}


class Limits(NamedTuple):
    mb_per_s: float = math.inf
    iops: float = math.inf
    latency_ms: float = 0


UNLIMITED = Limits()
GP3 = Limits(mb_per_s=125, iops=3000, latency_ms=1)  # the baseline of Amazon's gp3


class Traffic(NamedTuple):
    requests: int
    read_bytes: int
    written_bytes: int


def missing_requirement(file_system: str) -> str | None:
    """Why this machine cannot have a volume."""
    if file_system not in FORMAT_OPTIONS:
        return f"one of the file systems {', '.join(FORMAT_OPTIONS)}, not '{file_system}'"
    if os.geteuid() != 0:
        return "root"
    for device, what in (("/dev/fuse", "FUSE"), ("/dev/loop-control", "loop devices")):
        try:
            os.close(os.open(device, os.O_RDWR))
        except OSError as error:
            return f"{what} ({device}: {error.strerror})"
    if not os.access("/sys/block", os.W_OK):
        return "a writable /sys"
    for command in ("losetup", f"mkfs.{file_system}", "pkg-config"):
        if not shutil.which(command):
            return f"the command {command}"
    if subprocess.run(["pkg-config", "--exists", "fuse3"], check=False).returncode != 0:
        return "libfuse3-dev (scripts/install-dependencies --groups=test,volume)"
    return None


def run(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def unmount(path: Path) -> None:
    """Does nothing if the mount has failed. If the unmount fails, so does the removal of the path."""
    subprocess.run(["umount", "--lazy", "--no-canonicalize", "--quiet", path], check=False)


class Volume:
    """A new file system at `directory`, with the limits GP3, until `remove`.

    The kernel releases each layer when the one above it is gone. The loop device is held open until then, so its
    number cannot pass to another process while this object uses it."""

    def __init__(self, directory: Path, file_system: str) -> None:
        if missing := missing_requirement(file_system):
            raise SystemExit(f"the condition volume requires {missing}")
        self.directory, self.limits = directory.resolve(), UNLIMITED
        with ExitStack() as stack:
            backing_file = self.directory.with_name(f"{directory.name}.device")
            backing_file.touch(exist_ok=False)
            stack.callback(backing_file.unlink)
            self._start_model(stack, backing_file)
            self.device = self._attach(stack, backing_file)
            self._configure_queue(stack)
            self._mount(stack, file_system)
            self.set_limits(GP3)
            self._stack = stack.pop_all()

    def _start_model(self, stack: ExitStack, backing_file: Path) -> None:
        program = build("volume.c", "", "-std=gnu2x", "-D_FILE_OFFSET_BITS=64", "-pthread", "-lfuse3")
        # Its priority keeps the servers from delaying their own disks. Its session keeps Ctrl-C from ending it.
        self._model = subprocess.Popen(
            ["nice", "-n", "-10", program, backing_file, str(CAPACITY_GIB)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
            env=ENVIRONMENT,
            start_new_session=True,
        )
        stack.callback(self._await_model)
        stack.callback(unmount, backing_file)
        self.set_limits(UNLIMITED)

    def _await_model(self) -> None:
        try:
            self._model.wait(LIMIT_S)
        finally:
            with self._model:  # closes the pipes
                self._model.kill()

    @staticmethod
    def _attach(stack: ExitStack, backing_file: Path) -> Path:
        device = Path(run("losetup", "--find", "--show", "--direct-io=on", backing_file))
        try:
            stack.callback(os.close, os.open(device, os.O_RDONLY))
        finally:
            run("losetup", "--detach", device)  # takes effect when the device is closed and unmounted
        return device

    def _configure_queue(self, stack: ExitStack) -> None:
        """The settings would outlast the attachment, so they are restored."""
        for name, value in QUEUE_SETTINGS.items():
            setting = Path("/sys/block", self.device.name, "queue", name)
            former = setting.read_text().rpartition("[")[2].partition("]")[0]  # the scheduler is in a list
            setting.write_text(value)
            stack.callback(setting.write_text, former)

    def _mount(self, stack: ExitStack, file_system: str) -> None:
        run(f"mkfs.{file_system}", *FORMAT_OPTIONS[file_system], self.device)
        self.directory.mkdir()
        stack.callback(self.directory.rmdir)
        stack.callback(unmount, self.directory)
        run("mount", "-o", "noatime", self.device, self.directory)

    def _send(self, limits: Limits, *, is_paused: bool) -> None:
        assert self._model.stdin and self._model.stdout
        self._model.stdin.write(f"{limits.mb_per_s} {limits.iops} {limits.latency_ms * 1000} {is_paused:d}\n".encode())
        assert self._model.stdout.readline(), f"the model of {self.directory} has exited"

    def set_limits(self, limits: Limits) -> None:
        """Applies to the requests that arrive after it returns."""
        self._send(limits, is_paused=False)
        self.limits = limits

    @contextmanager
    def limited_to(self, limits: Limits) -> Iterator[None]:
        former = self.limits
        self.set_limits(limits)
        try:
            yield
        finally:
            self.set_limits(former)

    @contextmanager
    def paused(self) -> Iterator[None]:
        """No request that arrives in the block completes before its end."""
        self._send(self.limits, is_paused=True)
        try:
            yield
        finally:
            self.set_limits(self.limits)

    def traffic(self) -> Traffic:
        """The completed requests; only differences have a meaning."""
        fields = [int(field) for field in Path("/sys/block", self.device.name, "stat").read_text().split()]
        reads, _, read_sectors, _, writes, _, written_sectors = fields[:7]
        return Traffic(reads + writes, read_sectors * SECTOR_BYTES, written_sectors * SECTOR_BYTES)

    def sync(self) -> None:
        run("sync", "--file-system", self.directory)

    def evict(self) -> None:
        """Removes the files from the page cache, so that they are read from the volume."""
        self.sync()
        for path in self.directory.rglob("*"):
            try:
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            except FileNotFoundError, IsADirectoryError:
                continue  # a running server deletes files

    def lift_limits(self) -> None:
        """Permanently, and even if the model has failed. A process that waits for the volume cannot be killed."""
        assert self._model.stdin
        self._model.stdin.close()

    def remove(self) -> None:
        """The processes that use the volume must have exited."""
        self.lift_limits()
        self._stack.close()
