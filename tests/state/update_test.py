"""tests/state/update_test.py CAIRN [TEST...] — `cairn cluster update`, beyond the manual's commands."""

import json
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from harness import Node, free_ports
from init_cluster import WAIT, InitClusterTest

# As release 0.6 writes it.
CONFIG_OF_0_6 = """# Written by `cairn cluster init`. `cairn server --help` lists all settings.
node_name: "node-{n}"
data_dir: "/var/lib/cairn"
bind_addr: "127.0.0.{n}:8401"
rpc_port: 8400
advertise_addr: "127.0.0.{n}:8400"

# The cluster forms when all these nodes have met.
start_join_addrs: ["127.0.0.1:8401","127.0.0.2:8401","127.0.0.3:8401"]
bootstrap_expect: 3

# TLS for clients, mutual TLS between nodes, and encrypted gossip.
server_tls_cert_file: "/etc/cairn/node.pem"
server_tls_key_file: "/etc/cairn/node-key.pem"
server_tls_ca_file: "/etc/cairn/ca.pem"
peer_tls_cert_file: "/etc/cairn/node.pem"
peer_tls_key_file: "/etc/cairn/node-key.pem"
peer_tls_ca_file: "/etc/cairn/ca.pem"
peer_names: ["node-*"]
encrypt: "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="

# Clients log in with a password or a certificate. All but admin need ACL rules.
passwords: true
admin_password_file: "/etc/cairn/admin-password"
acl_rules: true
"""


class UpdateTest(InitClusterTest):
    def update(self, directory, *words, status=0):
        return self.cairn("cluster", "update", directory, *words, status=status)

    def restart(self, node):
        node.stop(signal.SIGTERM)
        node.start()
        self.cairn(*WAIT)

    def directory_of_0_6(self):
        self.cairn("cluster", "init", "127.0.0.1", "127.0.0.2", "127.0.0.3", "--name", "prod")
        prod = self.lab.directory / "prod"
        for n in (1, 2, 3):
            (prod / f"node-{n}/cairn.yaml").write_text(CONFIG_OF_0_6.format(n=n))
        return prod

    def test_a_directory_of_0_6_keeps_the_settings_of_its_operator(self):
        prod = self.directory_of_0_6()
        self.assertEqual(json.loads(self.update(prod, "--offline", "-o", "json"))["changed"], [])
        for n in (1, 2, 3):
            own = f"# Ours.\ndefault_retention_ms: 7d\nrack: zone-{n}\n"
            text = "\ufeff" + CONFIG_OF_0_6.format(n=n) + own
            (prod / f"node-{n}/cairn.yaml").write_bytes(text.replace("\n", "\r\n").encode())

        for _ in range(2):
            self.update(prod, "--add", "127.0.0.4", "--replace", "node-2=127.0.0.9:9400", "--offline")
        self.assertEqual(sorted(path.name for path in prod.glob("node-*")), [f"node-{n}" for n in (1, 2, 3, 4)])
        self.assertIn("# Ours.\ndefault_retention_ms: 7d\nrack: zone-2\n", (prod / "node-2/cairn.yaml").read_text())
        self.assertIn("default_retention_ms: 7d\n", (prod / "node-4/cairn.yaml").read_text())
        self.assertEqual([self.setting(prod, 4, name) for name in ("rack", "bootstrap_expect")], [None, None])
        for n in (1, 2, 3, 4):
            self.assertEqual(
                self.setting(prod, n, "start_join_addrs"),
                ["127.0.0.1:8401", "127.0.0.9:9401", "127.0.0.3:8401", "127.0.0.4:8401"],
            )
        self.assertIn("127.0.0.9:9400,127.0.0.3:8400,127.0.0.4:8400", self.cairn("profile", "list"))
        self.assertIn("overlaps", self.update(prod, "--add", "127.0.0.4:8401", "--offline", status=2))

    def test_an_added_node_does_not_take_the_name_of_a_deleted_one(self):
        prod = self.directory_of_0_6()
        shutil.rmtree(prod / "node-3")
        self.update(prod, "--add", "127.0.0.4", "--offline")
        self.assertEqual(sorted(path.name for path in prod.glob("node-*")), ["node-1", "node-2", "node-4"])

        shutil.rmtree(prod / "node-4")
        self.cairn("certs", "revoke", "node-4", "--dir", prod / "certs")
        self.update(prod, "--renew", "--offline")
        self.update(prod, "--add", "127.0.0.5", "--offline")
        self.assertEqual(self.setting(prod, 5, "node_name"), "node-5")

    def test_certificates_have_the_host_of_the_gateway(self):
        prod = self.directory_of_0_6()
        for n in (1, 2, 3):
            with (prod / f"node-{n}/cairn.yaml").open("a") as config:
                config.write("kafka_gateway_addr: 0.0.0.0:9092\nkafka_gateway_advertise_addr: kafka.example:9092\n")
        (prod / "certs/node-2.pem").unlink()
        (prod / "certs/node-2-key.pem").unlink()
        hosts = ("--host", "127.0.0.2", "--host", "::2", "--host", "other.example")
        self.cairn("certs", "issue", "node-2", "--node", "--dir", prod / "certs", *hosts)

        self.update(prod, "--add", "127.0.0.4", "--replace", "node-2=127.0.0.9", "--offline")
        self.assertEqual(json.loads(self.update(prod, "--offline", "-o", "json"))["changed"], [])

        def names_of(node):
            words = ("openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", prod / node / "node.pem")
            return subprocess.check_output(words, text=True).splitlines()[1].strip()

        self.assertEqual(names_of("node-1"), "IP Address:127.0.0.1, DNS:kafka.example")
        self.assertEqual(names_of("node-4"), "IP Address:127.0.0.4, DNS:kafka.example")
        self.assertEqual(
            names_of("node-2"), "IP Address:127.0.0.9, IP Address:0:0:0:0:0:0:0:2, DNS:other.example, DNS:kafka.example"
        )

    def test_a_certificate_from_elsewhere_is_kept(self):
        prod = self.directory_of_0_6()
        self.cairn("certs", "init", "--dir", "company")
        self.cairn("certs", "issue", "node-2", "--node", "--dir", "company")
        for source, target in (("ca.pem", "ca.pem"), ("node-2.pem", "node.pem"), ("node-2-key.pem", "node-key.pem")):
            shutil.copy(self.lab.directory / "company" / source, prod / "node-2" / target)

        self.assertEqual(json.loads(self.update(prod, "--offline", "-o", "json"))["changed"], [])
        for job in (("--renew",), ("--rotate-ca", "trust")):
            self.assertIn("node-2 has a certificate of your own", self.update(prod, *job, "--offline", status=1))

    def test_a_rotation_takes_its_steps_in_order_and_resumes(self):
        prod = self.directory_of_0_6()
        self.assertIn("--rotate-ca trust", self.update(prod, "--rotate-ca", "switch", "--offline", status=1))
        self.update(prod, "--rotate-ca", "trust", "--offline")
        self.assertIn("--rotate-ca switch", self.update(prod, "--rotate-ca", "finish", "--offline", status=1))

        # No node is running, so none can confirm that it trusts the new CA.
        said = self.update(prod, "--rotate-ca", "switch", "--deploy", "false", status=1)
        self.assertIn("nothing was rotated", said)
        self.assertEqual(said.count("ended with status 1"), 1)
        self.assertFalse((prod / "certs-previous").exists())

        self.update(prod, "--rotate-ca", "switch", "--offline")
        (prod / "certs").rename(prod / "certs-next")  # as after a crash between the two renames
        self.update(prod, "--rotate-ca", "finish", "--offline")
        self.assertEqual((prod / "node-3/ca.pem").read_text(), (prod / "certs/ca.pem").read_text())
        self.assertEqual((prod / "certs/ca.pem").read_text().count("BEGIN"), 1)

    def test_a_change_fails_until_it_is_deployed(self):
        prod, machine, deploy = self.start_on_machine()

        self.assertIn("cairn cluster update", self.cairn("certs", "renew", "node-1", "--dir", prod / "certs"))
        self.assertIn(f"copy node.pem to {machine}", self.update(prod, status=1))
        self.assertIn("timed out", self.update(prod, "--deploy", "true", "--timeout", "1", status=1))
        self.update(prod, *deploy)

        old = ("--password-file", self.lab.write("old", (prod / "admin-password").read_text()))
        self.assertIn("another admin-password", self.update(prod, "--rotate-admin-password", status=1))
        self.cairn("topic", "list", *old)
        self.update(prod, *deploy)
        self.cairn("topic", "list", *old, status=1)
        self.cairn("topic", "list")

    def start_on_machine(self, change=lambda text: text):
        """Returns the directory, the machine's copy of the node's files, and the flags that deploy to it."""
        prod = self.init("prod", 1)
        machine = self.lab.directory / "machine"
        config = prod / "node-1/cairn.yaml"
        config.write_text(config.read_text().replace(str(prod / "node-1"), str(machine)))
        shutil.copytree(prod / "node-1", machine)
        (machine / "cairn.yaml").write_text(change(config.read_text()))
        self.lab.start("node", [self.lab.cairn, "server", "--config-file", str(machine / "cairn.yaml")])
        self.cairn(*WAIT)
        script = f'test "$3" = copy && cp "$1"/* {machine}'
        return prod, machine, ("--deploy", "sh " + self.lab.write("deploy", script))

    def test_a_data_directory_that_only_the_machine_knows_is_not_replaced(self):
        prod, machine, deploy = self.start_on_machine(lambda text: text.replace('/data"', '/disk"') + "rack: a\n")
        before = (machine / "cairn.yaml").read_text()
        for job in ("--renew", "--rotate-admin-password"):
            self.assertIn(f"its records are in {machine}/disk", self.update(prod, job, *deploy, status=1))
        self.assertEqual((machine / "cairn.yaml").read_text(), before)

        config = prod / "node-1/cairn.yaml"
        config.write_text(config.read_text().replace('/data"', '/disk"'))
        self.assertIn("that its new cairn.yaml lacks: rack", self.update(prod, *deploy, status=1))
        self.assertEqual((machine / "cairn.yaml").read_text(), before)
        self.assertIn("copy cairn.yaml", self.update(prod, "--drop-settings", status=1))

        for line, cause in (
            (before.replace('/disk"', '/data"'), "would start without its records"),
            (before + "audit_log: /nonexistent/audit\n", "audit_log"),
            (before + "archive_url: bogus://x\n", "bogus"),
        ):
            (machine / "cairn.yaml").write_text(line)
            self.assertIn(cause, self.cairn("cluster", "may-stop", "node-1", status=1))

    def test_a_machine_that_is_down_does_not_keep_a_new_password_from_the_others(self):
        prod, _, deploy = self.start_on_machine()
        old = ("--password-file", self.lab.write("old", (prod / "admin-password").read_text()))
        shutil.copytree(prod / "node-1", prod / "node-2")
        address = self.setting(prod, 1, "advertise_addr")
        config = prod / "node-2/cairn.yaml"
        config.write_text(config.read_text().replace(address, f"127.0.0.1:{free_ports(2)}"))
        self.cairn("certs", "issue", "node-2", "--node", "--dir", prod / "certs")

        self.assertIn("node-2 at", self.update(prod, "--rotate-admin-password", *deploy, status=1))
        self.cairn("topic", "list", *old, status=1)
        self.cairn("topic", "list")

    def test_an_older_copy_of_the_directory_undoes_no_revocation(self):
        prod, (node,) = self.start_cluster("prod", 1)
        backup = self.lab.directory / "backup"
        for attempt in ("first", "second"):  # the name's earlier certificate is revoked, too
            self.cairn("certs", "issue", "thief", "--dir", prod / "certs")
            shutil.copytree(prod / "certs", self.lab.directory / attempt)
            if attempt == "first":
                for name in ("thief.pem", "thief-key.pem"):
                    (prod / "certs" / name).unlink()
        shutil.copytree(prod, backup, ignore=shutil.ignore_patterns("data"))
        self.cairn("certs", "revoke", "thief", "--dir", prod / "certs")
        self.update(prod, status=1)
        self.restart(node)
        self.update(prod)
        first = self.as_certificate(self.lab.directory / "first", "thief")
        self.assertNotEqual(self.attempt("topic", "list", "--timeout", "2", *first).returncode, 0)

        self.assertIn("it has revoked the certificate", self.update(backup, "--deploy", "true", status=1))

    def expect_no_deployment(self, directory: Path, saying: str) -> None:
        calls = self.lab.directory / "calls"
        deploy = ("--deploy", "sh " + self.lab.write("note", f'echo "$3" >>{calls}'), "--timeout", "1")
        self.assertIn(saying, self.update(directory, *deploy, status=1))
        self.assertFalse(calls.exists())

    def copy_with_a_node_that_is_down(self, prod: Path, name: str) -> Path:
        copy = self.lab.directory / name
        shutil.copytree(prod, copy)
        shutil.copytree(copy / "node-1", copy / "node-2")
        config = copy / "node-2/cairn.yaml"
        address = self.setting(prod, 1, "advertise_addr")
        config.write_text(config.read_text().replace(address, f"127.0.0.1:{free_ports(2)}"))
        self.cairn("certs", "issue", "node-2", "--node", "--dir", copy / "certs")
        return copy

    def test_a_copy_from_before_a_step_of_a_rotation_is_deployed_nowhere(self) -> None:
        prod, _, deploy = self.start_on_machine()
        before = self.copy_with_a_node_that_is_down(prod, "before")
        self.update(prod, "--rotate-ca", "trust", *deploy)
        trusting = self.copy_with_a_node_that_is_down(prod, "trusting")
        self.update(prod, "--rotate-ca", "switch", *deploy)
        switched = self.copy_with_a_node_that_is_down(prod, "switched")
        self.expect_no_deployment(trusting, "a later step of the CA rotation")

        self.update(prod, "--rotate-ca", "finish", *deploy)
        self.expect_no_deployment(before, "a CA that this directory does not have")
        for copy in (trusting, switched):
            self.expect_no_deployment(copy, "a later step of the CA rotation")

    def test_a_copy_with_an_old_password_is_deployed_nowhere(self) -> None:
        prod, _, deploy = self.start_on_machine()
        before = self.copy_with_a_node_that_is_down(prod, "before")
        self.update(prod, "--rotate-admin-password", *deploy)
        self.assertEqual(list(prod.glob("admin-password-*")), [])
        self.expect_no_deployment(before, "it is running, but it has another admin-password")

    def test_a_node_without_tls_is_not_taken_for_one_that_is_down(self) -> None:
        prod = self.init("prod", 1)
        Node(self.lab, "plain", port=self.setting(prod, 1, "rpc_port")).start_ready()
        self.expect_no_deployment(prod, "it is running, but it")

    def test_an_expired_certificate_is_renewed(self) -> None:
        prod, machine, _ = self.start_on_machine()
        node = self.lab.processes[-1]
        ca = ("-CA", prod / "certs/ca.pem", "-CAkey", prod / "certs/ca-key.pem")
        names = ("-subj", "/CN=node-1", "-addext", "subjectAltName=IP:127.0.0.1")
        request = subprocess.check_output(["openssl", "req", "-new", "-key", machine / "node-key.pem", *names])
        sign = ["openssl", "x509", "-req", *ca, "-days", "0", "-copy_extensions", "copy", "-out", machine / "node.pem"]
        subprocess.run(sign, input=request, check=True, capture_output=True)
        node.stop(signal.SIGTERM)
        node.start()
        node.await_output("(?s)listening on.*listening on")
        self.await_saying("expired", "topic", "list", "--timeout", "1")

        self.update(prod, "--renew", "--deploy", "sh " + self.lab.write("copy", f'cp "$1"/* {machine}'))
        self.cairn("topic", "list")

    def test_a_revocation_covers_both_authorities_of_a_rotation(self) -> None:
        prod = self.directory_of_0_6()
        certs, previous = prod / "certs", prod / "certs-previous"
        for name in ("shop", "moved", "filed", "kept"):
            self.cairn("certs", "issue", name, "--dir", certs)
        for file in ("moved.pem", "moved-key.pem"):
            (certs / file).unlink()
        for step in ("trust", "switch"):
            self.update(prod, "--rotate-ca", step, "--offline")

        self.cairn("certs", "revoke", "shop", "moved", shutil.copy(certs / "filed.pem", prod.parent), "--dir", certs)
        for file in ("shop.pem", "shop-key.pem"):
            (certs / file).unlink()
        self.cairn("certs", "issue", "shop", "--dir", certs)
        self.update(prod, "--offline")
        expected = {(previous / f"{name}.serials").read_text().strip() for name in ("shop", "moved", "filed")}
        self.assertEqual(set((previous / "revoked.txt").read_text().split()), expected)
        self.assertEqual(len((certs / "revoked.txt").read_text().split()), 2)
        self.assertIn("neither", self.cairn("certs", "revoke", "nobody", "--dir", certs, status=1))

    def test_a_revocation_covers_renewed_and_reissued_certificates_that_were_moved_away(self) -> None:
        prod = self.directory_of_0_6()
        certs = prod / "certs"
        self.cairn("certs", "issue", "shop", "--dir", certs)
        for step in ("trust", "switch"):
            self.update(prod, "--rotate-ca", step, "--offline")

        serials = set()
        for renews in (False, True):
            if renews:
                self.cairn("certs", "renew", "shop", "--dir", certs)
            said = subprocess.check_output(
                ["openssl", "x509", "-noout", "-serial", "-in", certs / "shop.pem"], text=True
            )
            serials.add(int(said.partition("=")[2], 16))
            for file in ("shop.pem", "shop-key.pem"):
                (certs / file).unlink()
            self.cairn("certs", "issue", "shop", "--dir", certs)
        self.cairn("certs", "revoke", "shop", "--dir", certs)
        self.assertLess(serials, {int(line, 16) for line in (certs / "revoked.txt").read_text().split()})

    def test_a_revocation_and_a_new_authority_withdraw_certificates(self):
        prod, (node,) = self.start_cluster("prod", 1)
        certs, old = prod / "certs", self.lab.directory / "old"
        for name in ("shop", "thief", "late"):
            self.cairn("certs", "issue", name, "--dir", certs)
        shutil.copytree(certs, old)

        def admitted(directory):
            names = [name for name in ("shop", "thief", "late") if (directory / f"{name}.pem").exists()]
            listing = ("topic", "list", "--timeout", "2")
            return [
                one for one in names if self.attempt(*listing, *self.as_certificate(directory, one)).returncode == 0
            ]

        self.assertIn("not in effect", self.cairn("certs", "revoke", "thief", "--dir", certs))
        self.assertIn("restart it", self.update(prod, status=1))
        self.restart(node)
        self.update(prod)
        self.assertEqual(admitted(old), ["shop", "late"])

        self.update(prod, "--rotate-ca", "trust")
        self.update(prod, "--rotate-ca", "switch")
        self.cairn("certs", "revoke", "late", "--dir", certs)
        self.update(prod)
        self.assertEqual((admitted(old), admitted(certs)), (["shop"], ["shop"]))
        self.update(prod, "--rotate-ca", "finish")
        self.assertEqual((admitted(old), admitted(certs)), ([], ["shop"]))

    def test_a_new_node_gets_the_key_of_the_cluster_and_a_rotation_removes_all_others(self):
        prod, _ = self.start_cluster("prod", 1)
        first, second = self.setting(prod, 1, "encrypt"), self.cairn("cluster", "keygen").strip()
        for verb, key in (("install", second), ("use", second)):
            self.cairn("cluster", "keys", verb, key)
        self.assertIn("finish the rotation", self.update(prod, status=1))

        address = f"127.0.0.1:{free_ports(2)}"
        self.assertIn(f"node-2 at {address}: start it", self.update(prod, "--add", address, status=1))
        self.assertEqual(self.setting(prod, 2, "encrypt"), second)
        self.start(prod, 2)
        self.update(prod, "--rotate-gossip-key")
        third = self.setting(prod, 2, "encrypt")
        self.assertNotIn(third, (first, second))
        self.assertEqual(json.loads(self.cairn("cluster", "keys", "list", "-o", "json"))["keys"], {third: 2})

        (prod / "node-2").rename(prod / "elsewhere")
        self.assertIn("this member has no files here", self.update(prod, "--rotate-ca", "switch", status=1))

    def test_a_gossip_member_that_is_no_node_gets_no_new_key(self):
        prod, _ = self.start_cluster("prod", 1)
        other, key = self.init("other", 1), self.setting(prod, 1, "encrypt")
        stranger = self.lab.start(
            "stranger",
            [
                *(self.lab.cairn, "server", "--config-file", str(other / "node-1/cairn.yaml")),
                *("--node-name", "node-9", "--encrypt", key, "--start-join-addrs", self.setting(prod, 1, "bind_addr")),
                *("--cluster-identity", self.setting(prod, 1, "cluster_identity")),
            ],
        )
        self.cairn("profile", "use", "prod")
        self.await_saying("node-9", "cluster", "members")
        self.assertIn("all would get the new key", self.update(prod, "--rotate-gossip-key", status=1))
        self.assertEqual(list(json.loads(self.cairn("cluster", "keys", "list", "-o", "json"))["keys"]), [key])

        stranger.stop(signal.SIGTERM)
        self.await_saying("every node uses the files", "cluster", "update", str(prod), "--rotate-gossip-key")
        self.assertNotEqual(self.setting(prod, 1, "encrypt"), key)

    def test_clients_use_both_sites_but_nodes_stay_in_theirs(self):
        west, (west_node,) = self.start_cluster("west", 1)
        east, _ = self.start_cluster("east", 1)
        sites = ("--from-profile", "east", "--profile", "west")
        self.cairn("topic", "create", "orders")
        self.cairn("mirror", "run", "--once", *sites)
        self.assertIn("different CAs", self.cairn("mirror", "verify", *sites))

        self.cairn("certs", "issue", "shop", "--dir", east / "certs")
        self.update(east, "--trust", west, "--offline")
        self.update(west, "--trust", east, status=1)
        self.cairn("profile", "use", "west")
        self.restart(west_node)
        self.update(west)
        self.assertNotIn("CAs", self.cairn("mirror", "verify", *sites))
        self.cairn(
            "topic", "list", "--tls-ca-file", east / "certs/ca.pem", *self.as_certificate(east / "certs", "shop")
        )

        # Even with the gossip key of west, and trust in its CA.
        config = (east / "node-1/cairn.yaml").read_text()
        port = free_ports(2)
        stranger = self.lab.start(
            "stranger",
            [
                *(self.lab.cairn, "server", "--config-file", self.lab.write("stranger.yaml", config)),
                *("--node-name", "node-9", "--data-dir", str(self.lab.directory / "stranger")),
                *("--rpc-port", str(port), "--bind-addr", f"127.0.0.1:{port + 1}"),
                *("--advertise-addr", f"127.0.0.1:{port}", "--encrypt", self.setting(west, 1, "encrypt")),
                *("--start-join-addrs", self.setting(west, 1, "bind_addr")),
                *("--peer-tls-ca-file", str(east / "certs/ca.pem")),
            ],
        )
        west_node.await_output(r'node-1\\?" is not accepted')
        stranger.await_output("not joined yet")
        self.assertIn("healthy, 1 node", self.cairn(*WAIT))


if __name__ == "__main__":
    unittest.main()
