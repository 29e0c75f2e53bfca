"""Nodes with gateways behind a load balancer, and the programs that use them."""
import contextlib
import subprocess
import sys
from pathlib import Path

from clients import run
from local_nodes import Node, free_base_port, wait_until

JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class Cluster(contextlib.ExitStack):
    def __init__(self, program, work, count=3):
        super().__init__()
        self.program, self.work = program, Path(work)
        base = free_base_port(26_500)  # apart from the conformance test, which may run at the same time
        self.nodes = [Node(number, base, work) for number in range(count)]
        self.routes = {"direct": ",".join(node.address for node in self.nodes)}

    def form(self):
        port = self.work / "balancer-port"
        (self.work / "targets").write_text("".join(f"127.0.0.1:{node.port + 2}\n" for node in self.nodes))
        self.spawn("balancer", sys.executable, Path(__file__).parent.parent / "balancer.py", port, self.work / "targets")
        wait_until(port.exists, "the balancer has not started")
        self.routes["gateway"] = f"127.0.0.1:{port.read_text().strip()}"
        for node in self.nodes:
            self.start(node)
        self.await_settled()

    def start(self, node):
        self.callback(self.kill_node, node)
        node.start(self.program, "--group-initial-delay-ms", "0", "--kafka-gateway-addr", f"127.0.0.1:{node.port + 2}",
                   "--kafka-gateway-advertise-addr", self.routes["gateway"], "--retention-interval-ms", "1000")

    def await_settled(self):
        command = [self.program, "cluster", "why", "--addr", self.routes["direct"]]
        wait_until(lambda: b"all is as it should be" in subprocess.run(command, capture_output=True, check=False).stdout,
                   "the cluster has not settled")

    @staticmethod
    def kill_node(node):
        if node.process:
            node.process.kill()
            node.process.wait()

    def spawn(self, name, *command):
        """The output goes to NAME.log."""
        with (self.work / f"{name}.log").open("ab") as log:
            process = subprocess.Popen([str(part) for part in command], stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def log(self, name):
        return (self.work / f"{name}.log").read_text(errors="replace")

    def cairn(self, *arguments, text=None):
        return run(self.program, *arguments, "--addr", self.routes["direct"], text=text)
