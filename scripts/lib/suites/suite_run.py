"""The log, the progress messages and the results of one suite."""

import os
import re
import subprocess
import time
from pathlib import Path

PROGRESS_SECONDS = 30
SHOWN_LINES = 80  # of the output of a failure
SKIP_STATUS = 77
# GoogleTest, unittest and Node's test runner exit with 0 after a skip.
SKIP_REPORT = re.compile(r"\[  SKIPPED \]|^OK \(.*skipped=|^# skipped [1-9]", re.MULTILINE)


class SuiteRun:
    def __init__(self, name: str) -> None:
        self.name = name
        self.log = Path(f"build/logs/{name}.log")
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.log.unlink(missing_ok=True)  # a failed run may have another name for this file
        self.log.write_text("")
        self.began = time.monotonic()
        self.ended: float | None = None
        self.passed = 0
        self.unchanged = 0  # passed before, and did not run
        self.failed: list[str] = []
        self.skipped: list[str] = []
        self.times: list[tuple[float, str]] = []

    def seconds(self) -> int:
        return round((self.ended or time.monotonic()) - self.began)

    def stop_clock(self) -> None:
        self.ended = time.monotonic()

    def execute(self, command: list[str], environment: dict[str, str] | None = None) -> tuple[int, str]:
        """Returns the exit status and the output. Prints the latest line of the output at intervals."""
        output = ""
        with self.log.open("ab") as writer, self.log.open(errors="replace") as reader:
            reader.seek(0, os.SEEK_END)
            with subprocess.Popen(
                command, stdout=writer, stderr=writer, stdin=subprocess.DEVNULL, env=os.environ | (environment or {})
            ) as process:
                while True:
                    try:
                        return process.wait(PROGRESS_SECONDS), output + reader.read()
                    except subprocess.TimeoutExpired:
                        output += reader.read()
                        lines = [
                            line for line in output[-4000:].splitlines() if not re.match(r"\s*(Start +\d+:|$)", line)
                        ]
                        print(
                            f"   {self.name} {time.monotonic() - self.began:4.0f} s  "
                            f"{' '.join(''.join(lines[-1:]).split())[:100]}",
                            flush=True,
                        )

    def fail(self, what: str, output: str = "") -> None:
        if not self.failed:
            self.keep_log()
        self.failed.append(what)
        print(f"FAILED: {what}", *output.splitlines()[-SHOWN_LINES:], sep="\n", flush=True)

    def keep_log(self) -> None:
        """Gives the log a second name, which no later run replaces."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        kept = self.log.parent / "failed" / f"{self.name}-{now}-{os.getpid()}.log"
        kept.parent.mkdir(exist_ok=True)
        kept.hardlink_to(self.log)
        self.log = kept

    def skip(self, what: str, output: str) -> None:
        reasons = (
            re.findall(r": Skipped\n(.+)", output)
            or re.findall(r".*skipped.*", output)
            or output.strip().splitlines()[-1:]
        )
        self.skipped.append(f"{what}: {'; '.join(dict.fromkeys(reasons))}")

    def prepare(self, command: str) -> bool:
        """Runs a command that the later steps depend on."""
        status, output = self.execute(["bash", "-c", command])
        if status != 0:
            self.fail(command, output)
        return status == 0

    def check(self, command: str) -> None:
        """Runs a command that counts as one test."""
        status, output = self.execute(["bash", "-euo", "pipefail", "-c", command])
        if status not in (0, SKIP_STATUS):
            self.fail(command, output)
        elif status == SKIP_STATUS or SKIP_REPORT.search(output):
            self.skip(command, output)
        else:
            self.passed += 1

    def summary(self) -> str:
        counts = {
            "passed": self.passed,
            "passed before": self.unchanged,
            "FAILED": len(self.failed),
            "SKIPPED": len(self.skipped),
        }
        return f"{self.name:20} {self.seconds():5} s  " + ", ".join(
            f"{count} {word}" for word, count in counts.items() if count
        )
