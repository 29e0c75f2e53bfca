"""machines_test.py CAIRN [TEST]: clusters on ordinary machines, and commands that name nodes.

Requires root, nft, and a network namespace of its own."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import unittest

from harness import Cairn, Lab, Node, wait_until

CAIRN = sys.argv.pop(1)
SERVICE_ID = 8400


def shell(line):
    subprocess.run(line, shell=True, check=True)


class MachinesTest(unittest.TestCase):
    """The test's namespace is the router of machine N, which has the address 10.0.N.2."""

    def setUp(self):
        self.lab = self.enterContext(Lab(CAIRN))
        self.environment = self.lab.environment | {"XDG_CONFIG_HOME": str(self.lab.directory / "config")}
        shell("echo 1 >/proc/sys/net/ipv4/ip_forward")

    def with_hosts(self, name, hosts, *command):
        path = self.lab.write(f"hosts-{name}", "127.0.0.1 localhost\n" + hosts)
        return ["unshare", "--mount", "sh", "-c", f'mount --bind {path} /etc/hosts && exec "$@"', "_", *command]

    def cairn(self, *words, hosts=""):
        command = self.with_hosts("router", hosts, self.lab.cairn, *words)
        done = subprocess.run(
            command, env=self.environment, cwd=self.lab.directory, capture_output=True, text=True, check=False
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def start_machine(self, number, hosts=""):
        holder = self.lab.start("machine", ["unshare", "--net", "sh", "-c", "echo ready; exec sleep infinity"])
        holder.await_output("ready")
        enter = f"nsenter --target {holder.popen.pid} --net"
        link = f"veth{number}"
        shell(f"ip link add {link} type veth peer name eth0 netns {holder.popen.pid}")
        self.addCleanup(shell, f"ip link delete {link}")
        shell(f"ip address add 10.0.{number}.1/24 dev {link} && ip link set {link} up")
        shell(f"{enter} ip link set lo up && {enter} ip address add 10.0.{number}.2/24 dev eth0")
        shell(f"{enter} ip link set eth0 up && {enter} ip route add default via 10.0.{number}.1")

        # The files are meant for /etc/cairn and /var/lib/cairn.
        files = self.lab.directory / "prod" / f"node-{number}"
        config = (files / "cairn.yaml").read_text().replace("/etc/cairn", str(files))
        local = self.lab.write(f"node-{number}.yaml", config.replace("/var/lib/cairn", str(files / "data")))
        server = self.with_hosts(number, hosts, *enter.split(), self.lab.cairn, "server", "--config-file", local)
        return self.lab.start(f"node-{number}", server)

    def expect_gossip_at(self, addresses, hosts=""):
        self.cairn("cluster", "health", "--wait", "--nodes", "2", "--profile", "prod", hosts=hosts)
        listed = json.loads(self.cairn("cluster", "members", "--profile", "prod", "-o", "json", hosts=hosts))
        self.assertCountEqual([member["address"] for member in listed["members"]], addresses)

    def test_a_machine_maps_its_own_name_to_loopback(self):
        hosts = "10.0.1.2 first\n10.0.2.2 second\n"
        self.cairn("cluster", "init", "first", "second", "--name", "prod")
        for number in (1, 2):
            self.start_machine(number, hosts.replace(f"10.0.{number}.2", "127.0.1.1"))
        self.expect_gossip_at(["10.0.1.2:8401", "10.0.2.2:8401"], hosts)

    def test_the_addresses_are_behind_nat(self):
        translated = "map { 10.9.0.1 : 10.0.1.2, 10.9.0.2 : 10.0.2.2 }"
        back = "map { 10.0.1.2 : 10.9.0.1, 10.0.2.2 : 10.9.0.2 }"
        rules = f"""table ip machines {{
            chain inbound {{ type nat hook prerouting priority -100; dnat to ip daddr {translated}; }}
            chain own {{ type nat hook output priority -100; dnat to ip daddr {translated}; }}
            chain outbound {{ type nat hook postrouting priority 100; snat to ip saddr {back}; }}
        }}\n"""
        shell(f"nft -f {self.lab.write('rules', rules)}")
        self.addCleanup(shell, "nft delete table ip machines")

        self.cairn("cluster", "init", "10.9.0.1", "10.9.0.2", "--name", "prod")
        for number in (1, 2):
            self.start_machine(number)
        shell("ip route add 10.9.0.0/24 dev veth1")
        self.expect_gossip_at(["10.9.0.1:8401", "10.9.0.2:8401"])

    def test_a_node_warns_if_it_finds_only_a_loopback_address(self):
        flags = ("--data-dir", "data", "--bind-addr", "0.0.0.0:8401", "--advertise-addr", "first:8400", "--insecure")
        server = self.lab.start("node", self.with_hosts("node", "127.0.1.1 first\n", self.lab.cairn, "server", *flags))
        server.await_output("gossip advertises a loopback address")


class RootTest(unittest.TestCase):
    def test_the_commands_of_root_leave_the_directory_to_the_service(self):
        lab = self.enterContext(Lab(CAIRN))
        lab.directory.chmod(0o755)
        program = shutil.copy(lab.cairn, lab.directory / "cairn")
        as_service = ["setpriv", f"--reuid={SERVICE_ID}", f"--regid={SERVICE_ID}", "--clear-groups"]

        def prepare(node):
            node.data.mkdir()
            os.chown(node.data, SERVICE_ID, SERVICE_ID)
            node.program, node.prefix = program, as_service

        cluster = Cairn(lab, "a", 3, without=["secured", "aged"], prepare=prepare)
        cluster.run("topic", "create", "orders")
        cluster.run("produce", "orders", stdin="first\n")
        cluster.await_settled()
        for node in cluster.nodes:
            node.stop()
        survivor = cluster.nodes[0]

        def expect_owner():
            owners = {str(path): path.lstat().st_uid for path in survivor.data.rglob("*")}
            self.assertEqual({path: owner for path, owner in owners.items() if owner != SERVICE_ID}, {})

        for words in (("log", "verify"), ("cluster", "recover", "--lost", "a-1,a-2", "--data-dir")):
            subprocess.run([lab.cairn, *words, survivor.data], check=True, capture_output=True)
            expect_owner()

        survivor.prefix = ()
        survivor.start_ready()
        cluster.run_until_ok("topic", "create", "of-root")
        cluster.run("produce", "of-root", stdin="second\n")
        survivor.stop(signal.SIGTERM)
        expect_owner()

        survivor.prefix = as_service
        survivor.start_ready()
        self.assertEqual(cluster.run_until_ok("consume", "of-root"), "second\n")


class NamesTest(unittest.TestCase):
    """The nodes join in an order that makes each ID contradict the name."""

    def start(self):
        lab = self.enterContext(Lab(CAIRN))
        names = iter(["node-3", "node-4", "node-1"])
        cluster = Cairn(
            lab, "a", 3, without=["secured", "aged"], prepare=lambda node: setattr(node, "name", next(names))
        )
        cluster.await_settled()
        return lab, cluster

    def test_top_the_bundle_and_advice_have_names(self):
        lab, cluster = self.start()
        cluster.run_until_ok("top", "--once", "--interval", "100ms", saying=r"controller node-\d ")

        cluster.run_until_ok(
            "debug",
            "bundle",
            "--force",
            "--file",
            str(lab.directory / "bundle.tar.gz"),
            saying=r"\A.* files\nThe bundle",
        )
        with tarfile.open(lab.directory / "bundle.tar.gz") as bundle:
            manifest = json.load(bundle.extractfile("cairn-debug/manifest.json"))
            self.assertIn({"id": 3, "name": "node-1", "directory": "node-3"}, manifest["nodes"])
            self.assertEqual(bundle.getmember("cairn-debug/by-name/node-1").linkname, "../node-3")
            self.assertEqual(json.load(bundle.extractfile("cairn-debug/node-3/config.json"))["node_name"], "node-1")

        cluster.run_until_ok("cluster", "demote", "node-1")
        transfer = ("cluster", "transfer", "default", "0", "--to", "node-1")
        wait_until(
            lambda: "`cairn cluster resume node-1`" in cluster.attempt(*transfer).stderr, "the advice has the name"
        )

    def test_commands_accept_and_print_names(self):
        lab, cluster = self.start()
        self.assertIn("node 1 (node-3) may be stopped", cluster.run("cluster", "may-stop", "node-3"))
        self.assertIn("node 3 (node-1) may be stopped", cluster.run("cluster", "may-stop", "3"))
        cluster.fails("cluster", "may-stop", "4", saying="no node 4")
        self.assertIn(
            "led by node 2 (node-4)", cluster.run_until_ok("cluster", "transfer", "default", "0", "--to", "node-4")
        )
        for words in (("cluster", "status"), ("topic", "describe", "default")):
            cluster.run_until_ok(*words, saying=r"leader node-4  replicas node-4 node-\d node-\d")

        cluster.run("cluster", "balance", "pause")
        cluster.run("topic", "create", "orders")
        lost = [Node(lab, name) for name in ("node-2", "node-5")]
        for node, source in zip(lost, ("node-4", "node-1"), strict=True):
            node.joins = cluster.nodes[:1]
            node.start_ready()
            moved = cluster.run_until_ok("cluster", "move", "orders", "0", "--from", source, "--to", node.name)
            self.assertRegex(moved, rf"from node \d \({source}\) to node \d \({node.name}\)")
            cluster.await_settled()
        for node in lost:
            node.stop()

        accept = ("cluster", "accept-loss", "orders", "--dry-run")
        awaited = r"the log of node \d \(node-[25]\) and node \d \(node-[25]\) may reach"
        wait_until(lambda: re.search(awaited, cluster.attempt(*accept).stdout), "the plan names the lost nodes")
        cluster.fails(*accept, "--without", "node-9", saying="has no node 'node-9'")
        cluster.run_until_ok(*accept, "--without", "node-2,5", saying=r"from the log of node 1 \(node-3\)")


unittest.main()
