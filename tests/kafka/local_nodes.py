"""Nodes of one cluster on fixed ports of this machine."""
import re
import socket
import subprocess
import sys
import time
import urllib.request

LIMIT_S = 300  # for each wait


def wait_until(condition, what):
    ends = time.monotonic() + LIMIT_S
    while not condition():
        if time.monotonic() > ends:
            sys.exit(f"FAILED: after {LIMIT_S} s {what}")
        time.sleep(0.1)


def free_base_port(lowest=24_000):
    """The first of 40 free ports below the range that the kernel hands out."""
    for base in range(lowest, 29_000, 50):
        try:
            for port in range(base, base + 40):
                socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        return base
    sys.exit("FAILED: no free ports")


class Node:
    def __init__(self, number, base_port, directory):
        self.name = f"node-{number}"
        self.directory = directory
        self.port = base_port + 10 * number
        self.first = base_port
        self.process = None

    @property
    def address(self):
        return f"127.0.0.1:{self.port}"

    def start(self, program, *flags):
        join = [] if self.port == self.first else ["--start-join-addrs", f"127.0.0.1:{self.first + 1}"]
        with open(f"{self.directory}/{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(
                [program, "server", "--data-dir", f"{self.directory}/{self.name}", "--rpc-port", str(self.port), "--node-name", self.name,
                 "--bind-addr", f"127.0.0.1:{self.port + 1}", *join, *flags], stdout=log, stderr=log)
        wait_until(lambda: self.process.poll() is not None or self.is_ready(), f"{self.name} is not ready")
        if self.process.poll() is not None:
            with open(log.name) as written:
                sys.exit(f"FAILED: {self.name} ended; see its log:\n{written.read()[-3000:]}")

    def is_ready(self):
        try:
            return urllib.request.urlopen(f"http://{self.address}/readyz", timeout=1).status == 200
        except OSError:
            return False

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def removed_records(self):
        return self.metric("cairn_compaction_removed_records_total")

    def metric(self, name):
        metrics = urllib.request.urlopen(f"http://{self.address}/metrics", timeout=5).read().decode()
        return sum(float(value) for value in re.findall(rf"^{name}\S* (\S+)", metrics, re.MULTILINE))
