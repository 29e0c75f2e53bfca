"""Runs the steps that end with `&`, in the CPU time that the other steps leave unused."""

import os
from concurrent.futures import Future, ThreadPoolExecutor

from suite_run import SuiteRun


def become_idle() -> None:
    """On Linux this changes only the calling thread, and the processes that it starts."""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


class Background:
    """The steps run one after the other, and count as one more suite."""

    def __init__(self) -> None:
        self.run: SuiteRun | None = None
        self.worker = ThreadPoolExecutor(1, initializer=become_idle)
        self.steps: list[Future[None]] = []

    def add(self, command: str) -> None:
        if self.run is None:
            self.run = SuiteRun("background")
        self.steps.append(self.worker.submit(self.run.check, command))

    def wait(self) -> None:
        while self.steps:
            self.steps.pop(0).result()
        if self.run is not None:
            self.run.stop_clock()

    def cancel(self) -> None:
        self.worker.shutdown(wait=False, cancel_futures=True)
