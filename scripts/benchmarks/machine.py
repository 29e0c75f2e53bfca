"""Reads the counters of processes, limits their disk writes, and times the disk's syncs."""

import os
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

CGROUP_V1 = Path("/sys/fs/cgroup/blkio")
# Short enough to notice any stall that shows in a p99, and long enough to add little to the measured load.
SYNC_PAUSE_SECONDS = 0.02


def cpu_seconds(pids: list[int]) -> float:
    ticks = sum(
        int(field) for pid in pids for field in Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    )
    return ticks / os.sysconf("SC_CLK_TCK")


def children_seconds() -> float:
    """The CPU time of the child processes that have exited."""
    times = os.times()
    return times.children_user + times.children_system


def busy_seconds() -> float:
    """The CPU time of the whole machine."""
    user, nice, system, _, _, irq, soft_irq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + soft_irq) / os.sysconf("SC_CLK_TCK")


def resident_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


@contextmanager
def timed_syncs(directory: Path) -> Iterator[list[float]]:
    """Keeps syncing one page in `directory`. After the block, the list has the milliseconds of each sync.

    A stall of the disk, or of the whole machine, shows here as it does in a server that syncs."""
    milliseconds: list[float] = []
    stop = threading.Event()

    def sync_until_stopped(descriptor: int) -> None:
        due = time.monotonic()
        while not stop.wait(max(0, due - time.monotonic())):
            os.pwrite(descriptor, bytes(4096), 0)
            os.fdatasync(descriptor)
            ended = time.monotonic()
            milliseconds.append(1000 * (ended - due))
            due = ended + SYNC_PAUSE_SECONDS

    with tempfile.TemporaryFile(dir=directory) as file, ThreadPoolExecutor(1) as pool:
        syncing = pool.submit(sync_until_stopped, file.fileno())
        try:
            yield milliseconds
        finally:
            stop.set()
        syncing.result()


def device_of(directory: Path) -> Path:
    number = directory.stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve(strict=True)
    return device.parent if (device / "partition").exists() else device


class DiskLimit:
    """A cgroup for one server. `prefix` runs a command in it. Requires root."""

    def __init__(self, stack: ExitStack, name: int, device: Path, writes: int = 0) -> None:
        self.number = (device / "dev").read_text().strip()
        self.group = (CGROUP_V1 if CGROUP_V1.exists() else CGROUP_V1.parent) / f"cairn-bench-{os.getpid()}-{name}"
        self.group.mkdir()
        stack.callback(self.group.rmdir)
        self.prefix = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.group / "cgroup.procs")]
        self.set(writes)

    def set(self, writes: int) -> None:
        """Writes per second; 0: no limit."""
        if CGROUP_V1.exists():
            (self.group / "blkio.throttle.write_iops_device").write_text(f"{self.number} {writes}")
        else:
            (self.group / "io.max").write_text(f"{self.number} wiops={writes or 'max'}")
