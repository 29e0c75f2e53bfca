"""Nodes with gateways behind a load balancer, and the programs that use them."""

import sys
from pathlib import Path

from clients import run
from harness import Cairn, wait_until

JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class Cluster(Cairn):
    def __init__(self, lab, count=3):
        port, targets = lab.directory / "balancer-port", lab.write("targets", "")
        lab.start("balancer", [sys.executable, str(Path(__file__).parent.parent / "balancer.py"), str(port), targets])
        gateway = "127.0.0.1:" + wait_until(
            lambda: port.exists() and port.read_text().strip(), "the balancer has started"
        )
        super().__init__(
            lab,
            "node",
            count,
            ("--kafka-gateway-advertise-addr", gateway, "--retention-interval-ms", "1000"),
            without=["secured"],  # these clients do not log in
            prepare=lambda node: node.flags.extend(["--kafka-gateway-addr", node.gateway_address]),
        )
        lab.write("targets", "".join(f"{node.gateway_address}\n" for node in self.nodes))
        self.routes = {"direct": self.address, "gateway": gateway}
        self.await_settled()

    def spawn(self, name, *command):
        return self.lab.start(name, [str(part) for part in command])

    def cairn(self, *arguments, text=None):
        return run(*self.command(*map(str, arguments)), text=text)
