"""tests/state/files_test.py CAIRN [TEST...] — what a cluster of `cairn cluster init` says about its files, its access
and its formation. Needs openssl."""

import base64
import json
import shutil
import signal
import subprocess
import unittest

from harness import wait_until
from init_cluster import WAIT, InitClusterTest
from kafka_client import crc32c
from nodes import Node


class RestartTest(InitClusterTest):
    def test_files_that_a_start_rejects_fail_health_and_may_stop_at_once(self):
        prod, _ = self.start_cluster("prod", 3)
        self.cairn("certs", "issue", "kafka3", "--node", "--dir", prod / "certs")
        files, saved = prod / "node-3", self.lab.directory / "saved"
        shutil.copytree(files, saved, ignore=shutil.ignore_patterns("data"))
        config = (files / "cairn.yaml").read_text()
        other = {f"node{ending}": (prod / f"certs/kafka3{ending}").read_text() for ending in (".pem", "-key.pem")}
        login = base64.b64encode(b"admin:" + (prod / "admin-password").read_bytes().strip()).decode()

        for cause, texts in (
            ("none of its names matches", other),
            ("is not the key", {"node-key.pem": other["node-key.pem"]}),
            ('there is no key "retention"', {"cairn.yaml": config + "retention: 1d\n"}),
            ("missing.pem", {"cairn.yaml": config + f"peer_tls_crl_file: {files}/missing.pem\n"}),
        ):
            for name, text in texts.items():
                (files / name).write_text(text)
            self.assertIn(cause, self.cairn("cluster", "may-stop", "node-3", status=1))
            self.assertIn(cause, self.cairn("cluster", "health", "--ignore-duties", status=1))
            self.cairn("cluster", "may-stop", "node-2")
            wait_until(
                lambda cause=cause: cause in self.get(prod, 3, "/may-stop", [("Authorization", f"Basic {login}")])[1],
                "the node's endpoint names the cause",
            )
            shutil.copytree(saved, files, dirs_exist_ok=True)
            self.cairn(*WAIT)


class ExpiryTest(InitClusterTest):
    def sign_again(self, certs, name, start, end):
        """Gives a certificate of the directory another validity, such as from "-9 days" to "1 day"."""
        dates = [
            subprocess.check_output(["date", "-u", "-d", one, "+%Y%m%d%H%M%SZ"], text=True).strip()
            for one in (start, end)
        ]
        settings = (
            f"[ca]\ndefault_ca=own\n[own]\ndatabase={self.lab.write('index', '')}\nnew_certs_dir={self.lab.directory}\n"
            "rand_serial=yes\ndefault_md=sha256\ncopy_extensions=copy\npolicy=any\n[any]\ncommonName=supplied\n"
        )
        request = self.lab.directory / "request"
        for words in (
            [
                *("x509", "-x509toreq", "-copy_extensions", "copy", "-out", request),
                *("-in", f"{name}.pem", "-key", f"{name}-key.pem"),
            ],
            [
                *("ca", "-batch", "-notext", "-config", self.lab.write("openssl.cnf", settings), "-in", request),
                *(("-selfsign",) if name == "ca" else ("-cert", "ca.pem")),
                *("-keyfile", "ca-key.pem", "-startdate", dates[0], "-enddate", dates[1], "-out", f"{name}.pem"),
            ],
        ):
            subprocess.run(["openssl", *words], cwd=certs, check=True, capture_output=True)

    def warnings(self):
        return json.loads(self.cairn(*WAIT, "-o", "json"))["warnings"]

    def test_the_authority_is_a_warning_and_a_short_lived_certificate_is_none(self):
        prod, _ = self.start_cluster("prod", 1)
        self.sign_again(prod / "certs", "node-1", "-16 hours", "8 hours")
        self.cairn("cluster", "update", prod)
        self.assertEqual(self.warnings(), [])

        self.sign_again(prod / "certs", "ca", "-3000 days", "20 days")
        shutil.copy(prod / "certs/ca.pem", prod / "node-1")
        (warning,) = wait_until(self.warnings, "the CA is reported")
        self.assertIn('the certificate "prod CA" expires at', warning)

    def test_a_group_member_repeats_nothing_when_its_replaced_certificate_expires(self):
        prod, (node,) = self.start_cluster("prod", 1)
        certs = prod / "certs"
        self.cairn("certs", "issue", "shop", "--dir", certs)
        self.cairn("acl", "allow", "shop", "read", "--topics", "default", "--groups", "billing")
        self.sign_again(certs, "shop", "-1 hour", "12 seconds")
        words = ("consume", "default", "-f", "--group", "billing", *self.as_certificate(certs, "shop"))
        consumer, sent = self.lab.start("consumer", [self.lab.cairn, *map(str, words)]), []

        def pass_record():
            sent.append(f"record-{len(sent)}.")
            self.cairn("produce", "default", "-f", self.lab.write("record", sent[-1]))
            consumer.await_output(sent[-1])

        pass_record()
        self.sign_again(certs, "shop", "-1 hour", "1 day")
        wait_until(lambda: pass_record() or "has expired" in node.output(), "the node closes the old connection")
        pass_record()
        self.assertEqual([line for line in consumer.output().split() if line.startswith("record-")], sent)

    def test_an_expired_certificate_is_called_expired_and_can_be_renewed(self):
        prod = self.init("prod", 1)
        certs = prod / "certs"
        self.cairn("certs", "issue", "shop", "--dir", certs)
        for name in ("node-1", "shop"):
            self.sign_again(certs, name, "-9 days", "-1 day")
        self.cairn("cluster", "update", prod, "--offline")
        self.start(prod, 1).await_output("listening on")
        listing = ("topic", "list", "--timeout", "2")
        self.assertIn('"node-1" is not accepted: certificate has expired', self.cairn(*listing, status=1))

        self.cairn("cluster", "update", prod, "--renew", "--offline")
        self.cairn(*WAIT)
        self.assertIn("has expired", self.cairn(*listing, *self.as_certificate(certs, "shop"), status=1))


class WithdrawalTest(InitClusterTest):
    def test_a_command_says_when_access_remains(self):
        self.start_cluster("prod", 1)
        password = ("--new-password-file", self.login("shop")[-1])
        for words in (("set", "admin", *password), ("delete", "admin"), ("delete", "admin")):
            self.assertIn("admin_password_file", self.cairn("user", *words, status=1))
        self.assertIn("is a super user", self.cairn("acl", "deny", "admin", "all", "--topics", "*"))

        self.cairn("user", "set", "shop", *password)
        for topics in ("orders", "ord*", "wages"):
            self.cairn("acl", "allow", "shop", "read", "--topics", topics)
        removal = ("acl", "remove", "allow", "shop", "read", "--topics")
        self.assertIn("User:shop may still read orders", self.cairn(*removal, "orders"))
        self.assertNotIn("warning", self.cairn(*removal, "ord*"))

        for principal, topic, *host in (("shop", "in*", "--host", "10.2.0.0/16"), ("Group:staff", "notes")):
            self.cairn("acl", "allow", principal, "read", "--topics", topic, *host)
        self.cairn("acl", "allow", "shop", "read", "--topics", "invoices")
        self.assertIn("may still read invoices", self.cairn(*removal, "invoices"))
        for topic in ("invoices", "notes"):
            self.assertIn("another --host or --principal", self.cairn("acl", "check", "shop", topic, "read", status=3))
        self.assertNotIn("warning", self.cairn("acl", "check", "shop", "orders", "read", status=3))
        self.assertIn("a certificate or token with this name", self.cairn("user", "delete", "shop"))

    def test_the_full_name_of_a_certificate_counts_as_remaining_access(self):
        self.start_cluster("prod", 1)
        for principal in ("ci", "User:CN=ci,O=Example"):
            self.cairn("acl", "allow", principal, "read", "--topics", "builds")
        self.assertIn("may still read", self.cairn("acl", "remove", "allow", "ci", "read", "--topics", "builds"))
        self.assertIn("CN=ci,O=Example", self.cairn("acl", "check", "ci", "builds", "read", status=3))
        self.assertNotIn("warning", self.cairn("acl", "check", "cd", "builds", "read", status=3))

    def test_the_withdrawal_of_a_prefix_names_a_narrower_rule(self):
        self.start_cluster("prod", 1)
        self.cairn("acl", "allow", "ci", "read", "--topics", "shop-*,shop-secret")
        said = self.cairn("acl", "remove", "allow", "ci", "read", "--topics", "shop-*")
        self.assertIn("may still read shop-secret", said)
        for name in ("shop-*", "shop-orders,shop-secret", "topic:shop-secret"):
            self.assertIn("name one topic", self.cairn("acl", "check", "ci", name, "read", status=2))

    def test_a_node_without_the_rules_is_named(self):
        prod, nodes = self.start_cluster("prod", 3)
        config = prod / "node-3/cairn.yaml"
        lines = config.read_text().splitlines(keepends=True)
        config.write_text("".join(line for line in lines if not line.startswith(("acl_rules", "super_users"))))
        self.assertIn("the cluster requires authorization", self.cairn("cluster", "may-stop", "node-3", status=1))

        self.cairn("cluster", "set", "--lower-security", "authorization")
        self.cairn(*WAIT)
        nodes[2].stop(signal.SIGTERM)
        self.start(prod, 3)
        self.await_saying("node-3 by none", *WAIT)
        self.assertIn("node-3 by none", self.cairn("acl", "deny", "shop", "all", "--topics", "*", "--stage"))

    def test_a_withdrawal_names_a_node_that_misses_it(self):
        _, nodes = self.start_cluster("prod", 3)
        self.cairn("user", "set", "shop", "--new-password-file", self.login("shop")[-1])
        nodes[2].stop()
        self.await_saying("node-3 does not answer", "acl", "deny", "shop", "all", "--topics", "*")
        self.assertIn("node-3 does not answer", self.cairn("user", "delete", "shop"))

    def test_a_key_is_not_removed_from_a_stopped_node(self):
        _, nodes = self.start_cluster("prod", 3)
        key = self.cairn("cluster", "keygen").strip()
        wait_until(lambda: self.attempt("cluster", "keys", "install", key).returncode == 0, "all nodes gossip")
        nodes[2].stop(signal.SIGTERM)
        self.await_saying("do not gossip: node-3", "cluster", "keys", "remove", key)

    def test_explicit_credentials_replace_those_of_the_profile(self):
        prod, _ = self.start_cluster("prod", 1)
        self.cairn("certs", "issue", "shop", "--dir", prod / "certs")
        create = ("topic", "create", "ledger")
        self.assertIn("shop not permitted", self.cairn(*create, *self.as_certificate(prod / "certs", "shop"), status=1))
        self.assertIn("needs --password-file", self.cairn(*create, "--user", "shop", status=2))
        self.cairn(*create, "--token-file", self.lab.write("token", "a.b.c"), status=1)
        self.cairn(*create, "--user", "admin")
        self.cairn("acl", "list", "--user", "shop")  # a filter, not a login


class JoiningTest(InitClusterTest):
    def install_package(self, directory, number, *, records=""):
        """Leaves the data directory of a node that has run without cluster settings."""
        node = Node(self.lab, f"package-{number}")
        node.data = directory / f"node-{number}/data"
        node.start_ready()
        if records:
            self.cairn("produce", "default", "-f", self.lab.write("records", records), "--addr", node.address)
        node.stop(signal.SIGKILL if number == 1 else signal.SIGTERM)

    def test_packaged_nodes_wait_for_each_other(self):
        prod = self.init("prod", 3)
        for number in (1, 2, 3):
            self.install_package(prod, number)
        self.start(prod, 1).await_output("1 of 3 nodes have met")
        self.assertEqual(self.get(prod, 1, "/readyz")[0], 503)
        for number in (2, 3):
            self.start(prod, number)
        self.cairn(*WAIT, "--nodes", "3")
        self.assertEqual(sum("has_cofounders" in path.read_text() for path in prod.glob("*/data/cairn.json")), 1)

    def test_an_elected_founder_keeps_the_cluster_for_which_the_others_wait(self):
        prod = self.init("prod", 3)
        self.install_package(prod, 1)
        # As if it had stopped between its election and the first join.
        path = prod / "node-1/data/cairn.json"
        identity = json.loads(path.read_text().partition("\n")[0])
        content = json.dumps(identity | {"has_cofounders": True}) + "\n"
        path.write_text(2 * f"{content}crc32c {crc32c(content.encode()):08x}\n")

        self.start(prod, 1)
        self.await_saying("only 1 of the 3 nodes", "cluster", "health")
        self.assertIn(identity["cluster_id"], path.read_text())

    def test_a_packaged_node_with_a_record_keeps_it(self):
        prod = self.init("prod", 3)
        self.install_package(prod, 1, records="precious\n")
        self.start(prod, 1)
        self.await_saying("precious", "consume", "default")

    def test_a_node_with_an_old_gossip_key_says_so_and_can_be_corrected(self):
        prod = self.init("prod", 2)
        config = prod / "node-2/cairn.yaml"
        right = config.read_text().replace("bootstrap_expect: 2\n", "")
        first = prod / "node-1/cairn.yaml"
        first.write_text(first.read_text().replace("bootstrap_expect: 2", "bootstrap: true"))
        self.start(prod, 1)
        self.cairn(*WAIT)

        config.write_text(right.replace(self.setting(prod, 2, "encrypt"), self.cairn("cluster", "keygen").strip()))
        self.install_package(prod, 2)
        node = self.start(prod, 2)
        node.await_output("another gossip key")
        self.assertEqual(self.get(prod, 2, "/readyz")[0], 503)
        node.stop(signal.SIGTERM)
        config.write_text(right)
        node.start()
        self.cairn(*WAIT, "--nodes", "2")


if __name__ == "__main__":
    unittest.main()
