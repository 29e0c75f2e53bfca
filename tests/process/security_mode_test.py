"""security_mode_test.py CAIRN: no node serves with less security than its cluster, and only nodes join.
Needs openssl."""

import json
import shutil
import signal
import subprocess
import sys
import unittest

import secured
from harness import Lab, Node, wait_until

CAIRN = sys.argv.pop(1)
MODEL = (
    "[request_definition]\nr = sub, obj, act\n[policy_definition]\np = sub, obj, act\n"
    "[policy_effect]\ne = some(where (p.eft == allow))\n[matchers]\nm = r.act == p.act\n"
)


class ModeCase(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(CAIRN))
        self.certs = self.lab.directory / "certs"
        self.password = self.lab.write("password", "a long password")
        self.settings = {
            "tls": secured.tls_flags(CAIRN, self.certs, "server"),
            "peer_tls": secured.tls_flags(CAIRN, self.certs, "peer"),
            "logins": ["--passwords", "--admin-password-file", self.password],
            "authorization": ["--acl-rules"],
        }

    def flags(self, *without):
        return [flag for name, flags in self.settings.items() if name not in without for flag in flags]

    def node(self, name, flags, joins=()):
        node = Node(self.lab, name, *flags)
        node.joins = joins
        return node

    def cairn(self, node, *words, stdin=""):
        """As the administrator."""
        login = ["--user", "admin", "--password-file", self.password] if "--passwords" in node.flags else []
        tls = ["--tls-ca-file", self.certs / "ca.pem"] if self.settings["tls"][0] in node.flags else []
        command = [CAIRN, *words, "--addr", node.address, *login, *tls]
        return subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)

    def succeed(self, node, *words):
        return wait_until(lambda: (done := self.cairn(node, *words)).returncode == 0 and [done.stdout], f"{words}")[0]

    def start(self, count, flags):
        nodes = []
        for name in "abc"[:count]:
            nodes.append(self.node(name, flags, nodes[:1]))
            nodes[-1].start_listening()
            self.succeed(nodes[0], "cluster", "health", "--nodes", str(len(nodes)))
        return nodes

    def restart(self, node, flags):
        node.stop(signal.SIGTERM)
        node.flags = flags
        node.start_listening()
        self.succeed(node, "cluster", "health")

    def mode(self, node):
        settings = json.loads(self.succeed(node, "cluster", "set", "-o", "json"))
        return {name for name in self.settings if settings.get(f"requires_{name}")}

    def members(self, node):
        return [row["name"] for row in json.loads(self.succeed(node, "cluster", "status", "-o", "json"))["nodes"]]

    def await_log(self, node, text):
        wait_until(lambda: text.encode() in node.log.read_bytes()[node.log_start :], f"{node.name} logs {text}")

    def assert_refused(self, node, saying):
        node.start()
        wait_until(lambda: not node.is_running(), f"{node.name} exits")
        self.assertEqual(node.popen.returncode, 2, node.exit_report())
        self.assertRegex(node.log.read_bytes()[node.log_start :].decode(), saying)


class StoredModeTest(ModeCase):
    def test_a_node_with_less_neither_joins_nor_restarts_nor_replaces_one(self):
        first, _, last = self.start(3, self.flags())
        self.assertEqual(self.mode(first), set(self.settings))
        last.stop(signal.SIGTERM)
        for name in self.settings:
            # Without a peer certificate, a new node cannot even ask.
            as_new = "peer_tls_cert_file" if name == "peer_tls" else f"requires {name},"
            with self.subTest(name):
                last.flags = self.flags(name)
                self.assert_refused(last, f"requires {name},")
                self.assert_refused(self.node(f"new-{name}", self.flags(name), [first]), as_new)
                replacement = Node(self.lab, last.name, *self.flags(name), data=self.lab.directory / f"empty-{name}")
                replacement.joins = [first]
                self.assert_refused(replacement, as_new)
        self.restart(last, self.flags())
        self.assertEqual(self.members(first), ["a", "b", "c"])

    def test_a_node_keeps_its_source_of_permissions_and_its_revocation_lists(self):
        for words in (["issue", "former"], ["revoke", "former"]):
            subprocess.run([CAIRN, "certs", *words, "--dir", self.certs], check=True, capture_output=True)
        self.settings["tls"].append(f"--server-tls-ca-file={self.certs}/ca.pem")
        policy = self.lab.write("policy", "p, admin, *, cluster\n")
        self.settings |= {
            "authorization": ["--acl-model-file", self.lab.write("model", MODEL), "--acl-policy-file", policy],
            "acl_from_cluster": ["--acl-from-cluster"],
            "crl": [f"--server-tls-crl-file={self.certs}/ca-crl.pem"],
            "peer_crl": [f"--peer-tls-crl-file={self.certs}/ca-crl.pem"],
        }
        node = self.node("a", self.flags())
        node.start_listening()
        self.assertEqual(self.mode(node), set(self.settings))
        node.stop()

        for name in ("acl_from_cluster", "crl", "peer_crl"):
            node.flags = self.flags(name)
            self.assert_refused(node, f"requires {name},")
        node.flags = [*self.flags("authorization", "acl_from_cluster"), "--acl-rules"]
        self.assert_refused(node, "requires acl_policy,")

    def test_a_single_node_needs_an_option_to_run_without_its_logins(self):
        (node,) = self.start(1, self.flags("tls", "peer_tls"))
        node.stop()
        node.flags = []
        self.assert_refused(node, "requires logins,authorization.*--ignore-security-mode")

        node.flags = ["--ignore-security-mode"]
        node.start_listening()
        self.succeed(node, "user", "set", "admin", "--new-password-file", self.password)
        health = self.cairn(node, "cluster", "health")
        self.assertEqual((health.returncode, "the cluster requires" in health.stdout), (1, True), health)
        self.restart(node, ["--passwords", "--acl-rules"])
        self.assertEqual(self.mode(node), {"logins", "authorization"})

    def test_rolling_restarts_raise_it_and_an_audited_command_lowers_it(self):
        audit = self.lab.directory / "audit"
        less = self.flags("authorization")
        nodes = self.start(3, less)
        deny = ("acl", "deny", "shop", "read", "--topics", "payments")
        for node in nodes:
            for one in nodes:
                self.assertIn("does not use ACL rules", self.cairn(one, *deny).stderr)
            self.assertNotIn("authorization", self.mode(node))
            self.succeed(node, *deny, "--stage")
            self.restart(node, [*self.flags(), "--audit-log", f"{audit}-{node.name}"])
        wait_until(lambda: "authorization" in self.mode(nodes[0]), "the mode rises")
        self.succeed(nodes[0], *deny)

        self.succeed(nodes[0], "cluster", "set", "--lower-security", "authorization")
        wait_until(
            lambda: any("lower security: authorization" in one.read_text() for one in audit.parent.glob("audit-*")),
            "it is audited",
        )
        self.restart(nodes[0], nodes[0].flags)
        wait_until(lambda: "authorization" in self.mode(nodes[0]), "the unused lowering ends")

        self.succeed(nodes[0], "cluster", "set", "--lower-security", "authorization")
        for node in nodes:
            self.restart(node, less)
        self.assertEqual(self.mode(nodes[0]), {"tls", "peer_tls", "logins"})

    def test_a_node_that_has_missed_the_rise_ends_when_it_returns(self):
        nodes = self.start(3, self.flags("authorization"))
        self.succeed(nodes[0], "cluster", "set", "--grace-ms", "3s")
        for node in nodes[:2]:
            self.restart(node, self.flags())
        nodes[2].stop()
        wait_until(lambda: "authorization" in self.mode(nodes[0]), "the mode rises without the dead node")
        self.assert_refused(nodes[2], "requires authorization")

    def test_new_nodes_with_different_settings_form_no_cluster(self):
        nodes = [self.node(name, [*self.flags(), "--bootstrap-expect", "2"]) for name in "ab"]
        nodes[1].flags.remove("--acl-rules")
        for node in nodes:
            node.joins = nodes
            node.start_listening()
        for node in nodes:
            self.await_log(node, "does not count, because its security is")
        self.restart(nodes[1], nodes[0].flags)
        self.assertEqual(self.mode(nodes[0]), set(self.settings))

    def test_restrictions_that_nothing_enforces_are_stored_only_on_request(self):
        (node,) = self.start(1, [])
        rule = {"principal": "User:shop", "deny": "read", "resource": "topic", "name": "payments"}
        state = json.dumps({"topics": {"payments": {}}, "acls": [rule]})
        self.assertIn("--stage", self.cairn(node, "apply", "-", stdin=state).stderr)
        self.assertNotIn("payments", self.succeed(node, "topic", "list"))
        self.assertEqual(self.cairn(node, "apply", "-", "--stage", stdin=state).returncode, 0)

        model = self.lab.write("model", MODEL)
        words = ("acl", "set", "--model", model, "--policy", self.lab.write("policy", "p, ops, *, cluster\n"))
        self.assertIn("--stage", self.cairn(node, *words).stderr)
        self.succeed(node, *words, "--stage")


class AdmissionTest(ModeCase):
    def test_a_cluster_with_logins_admits_no_node_without_a_certificate(self):
        flags = self.flags("tls", "peer_tls")
        nodes = self.start(2, [])
        for node in nodes:
            node.stop(signal.SIGTERM)
            node.flags = flags
            node.start_listening()
        self.succeed(nodes[0], "cluster", "health", "--nodes", "2")

        self.assert_refused(self.node("c", flags, nodes), "peer_tls_cert_file")
        stranger = self.node("d", [*flags, "--bootstrap"], nodes)
        stranger.start()
        self.await_log(stranger, "admits no new node")
        self.assertEqual(self.members(nodes[0]), ["a", "b"])

    def test_a_foreign_authority_for_clients_and_nodes_requires_their_names(self):
        shutil.rmtree(self.certs)
        for words in (["init", "--name", "Example Corp"], ["issue", "node", "--node"]):
            subprocess.run([CAIRN, "certs", *words, "--dir", self.certs], check=True, stdout=subprocess.DEVNULL)
        named = [*self.flags(), "--peer-names", "node"]
        for extra in ([], [f"--server-tls-ca-file={self.certs}/ca.pem"]):
            self.assert_refused(self.node(f"new-{len(extra)}", self.flags() + extra), "Example Corp.*peer_names")

        (first,) = self.start(1, named)
        self.restart(first, self.flags())
        second = self.node("b", named, [first])
        second.start()
        self.await_log(second, "admits no new node")
        self.restart(first, named)
        self.succeed(first, "cluster", "health", "--nodes", "2")

    def test_so_does_an_authority_for_nodes_below_that_of_the_clients(self):
        def issue(name, *options):
            words = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj"]
            files = ["-out", f"{name}.pem", "-keyout", f"{name}-key.pem"]
            subprocess.run(["openssl", *words, f"/CN={name}", *files, *options], cwd=own, check=True)

        (own := self.lab.directory / "company").mkdir()
        issue("root")
        issue("ca", "-CA", "root.pem", "-CAkey", "root-key.pem")
        subprocess.run([CAIRN, "certs", "issue", "node", "--node", "--dir", own], check=True)
        self.settings["peer_tls"] = secured.tls_flags(CAIRN, own, "peer")
        self.assert_refused(self.node("a", [*self.flags(), f"--server-tls-ca-file={own}/root.pem"]), "peer_names")

    def test_a_foreign_authority_for_nodes_alone_requires_nothing(self):
        own = self.lab.directory / "nodes"
        for words in (["init", "--name", "Example Corp nodes"], ["issue", "node", "--node"]):
            subprocess.run([CAIRN, "certs", *words, "--dir", own], check=True, stdout=subprocess.DEVNULL)
        self.settings["peer_tls"] = secured.tls_flags(CAIRN, own, "peer")
        self.assertEqual(self.members(self.start(2, self.flags())[0]), ["a", "b"])


if __name__ == "__main__":
    unittest.main()
