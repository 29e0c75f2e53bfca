"""credentials_test.py CAIRN [TEST]: no password or token leaves the machine without TLS, unless the user allows it.

Requires a network namespace of its own."""

import base64
import socket
import subprocess
import sys
import threading
import unittest

from harness import LIMIT_S, Cairn, Lab, Node, wait_until

CAIRN = sys.argv.pop(1)
REMOTE = "10.9.0.1"  # of this namespace, but not loopback
ALLOW = "--allow-plaintext-credentials"
PASSWORD = "correct-horse-battery"
BASIC = base64.b64encode(f"admin:{PASSWORD}".encode())
TOKEN = "aaaa.bbbbbbbbbbbb.cccc"


def setUpModule():
    if subprocess.run(["ip", "address", "add", f"{REMOTE}/32", "dev", "lo", "scope", "host"], check=False).returncode:
        print("no network of its own: skipped")
        sys.exit(77)
    unittest.addModuleCleanup(subprocess.run, ["ip", "address", "delete", f"{REMOTE}/32", "dev", "lo"], check=True)


class Relay:
    """Records what clients send to a port of a node."""

    def __init__(self, host, port):
        self.listener = socket.create_server((host, 0))
        self.address = f"{host}:{self.listener.getsockname()[1]}"
        self.sent = bytearray()
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def accept(self, port):
        while True:
            client = self.listener.accept()[0]
            try:
                node = socket.create_connection(("127.0.0.1", port))
            except OSError:
                client.close()
                continue
            for ends in (client, node, self.sent), (node, client, bytearray()):
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    @staticmethod
    def copy(source, target, record):
        with source:
            try:
                while data := source.recv(65536):
                    record += data
                    target.sendall(data)
                target.shutdown(socket.SHUT_WR)
            except OSError:
                pass  # the other side has closed the connection


class CredentialsTest(unittest.TestCase):
    """The node listens on loopback, and advertises a relay at another address."""

    def setUp(self):
        self.lab = self.enterContext(Lab(CAIRN))
        self.environment = self.lab.environment | {"XDG_CONFIG_HOME": str(self.lab.directory / "config")}
        self.password = self.lab.write("password", PASSWORD)
        self.login = ("--user", "admin", "--password-file", self.password)
        self.node = Node(self.lab, "node", "--passwords", "--admin-password-file", self.password)
        self.relay = Relay(REMOTE, self.node.port)
        self.node.flags += ["--advertise-addr", self.relay.address]
        self.node.start_ready()
        self.local = ("--addr", self.node.address, *self.login)
        self.remote = ("--addr", self.relay.address, *self.login)

    def cairn(self, *words, status=0, stdin="", **variables):
        done = subprocess.run(
            [self.lab.cairn, *words],
            env=self.environment | variables,
            input=stdin,
            capture_output=True,
            text=True,
            timeout=LIMIT_S,
            check=False,
        )
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def assert_refused(self, *words, status=2, **variables):
        said = self.cairn(*words, status=status, **variables)
        self.assertRegex(said, r"refusing to send .*without TLS.*allow-plaintext-credentials")
        for secret in BASIC, PASSWORD.encode(), TOKEN.encode():
            self.assertNotIn(secret, self.relay.sent)

    def test_commands_refuse_until_it_is_allowed(self):
        token = ("--addr", self.relay.address, "--token-file", self.lab.write("token", TOKEN))
        for command in ("topic", "list"), ("schema", "list"):
            self.assert_refused(*command, *self.remote)
            self.assert_refused(*command, *token)
            self.assert_refused(*command, *self.remote, CAIRN_ALLOW_PLAINTEXT_CREDENTIALS="false")

        self.cairn("schema", "list", *self.remote, ALLOW)
        self.assertIn(BASIC, self.relay.sent)
        self.cairn(ALLOW, "topic", "list", *self.remote)
        self.cairn("topic", "list", *self.remote, CAIRN_ALLOW_PLAINTEXT_CREDENTIALS="true")

    def test_a_profile_stores_the_permission(self):
        self.cairn("profile", "set", "trial", *self.remote, ALLOW)
        self.cairn("profile", "set", "trial", f"{ALLOW}=false")
        self.assert_refused("topic", "list", "--profile", "trial")

        self.cairn("profile", "set", "trial", ALLOW)
        self.cairn("topic", "list", "--profile", "trial")

    def test_an_advertised_address_gets_no_password(self):
        self.cairn("topic", "create", "orders", *self.local)
        self.cairn("produce", "orders", *self.local, stdin="one\n")
        self.assertEqual(self.cairn("consume", "orders", *self.local), "one\n")
        self.assertNotIn(BASIC, self.relay.sent)

        self.cairn("produce", "orders", *self.local, ALLOW, stdin="two\n")
        self.assertIn(BASIC, self.relay.sent)

    def test_a_source_gets_only_scram(self):
        login = ("--from-user", "admin", "--from-password-file", self.password)
        plain = (*login, "--from-mechanism", "PLAIN")
        remote = ("export", "--from", self.relay.address)
        self.assert_refused(*remote, *plain, status=1)
        self.assert_refused(*remote, *plain, ALLOW, status=1)
        self.assert_refused(*remote, "--from-token-file", self.lab.write("token", TOKEN), status=1)
        # Without gRPC, which would send the password, an export is incomplete.
        self.assert_refused(*remote, *login, status=1)
        self.assertIn(b"SCRAM-SHA-512", self.relay.sent)

        # The bootstrap address is loopback, but the address of the partition's leader is not.
        self.cairn("topic", "create", "orders", *self.local)
        standby = Cairn(self.lab, "standby")
        mirror = standby.start_mirror("run", "orders", "--from", self.node.address, *plain)
        mirror.await_output("refusing to send a password")
        mirror.stop()
        self.assertNotIn(PASSWORD.encode(), self.relay.sent)

        self.cairn(*remote, *plain, "--from-allow-plaintext-credentials")
        self.assertIn(PASSWORD.encode(), self.relay.sent)

    def test_another_registry_gets_no_credentials(self):
        url = f"http://{self.relay.address}"
        credentials = ("--schema-registry-credentials-file", self.lab.write("registry", f"admin:{PASSWORD}"))
        self.assert_refused("consume", "orders", *self.local, "--schema-registry-url", url, *credentials)
        self.assert_refused("schema", "import", url, *self.local, *credentials)
        server = Node(self.lab, "console", "--schema-registry-url", url, *credentials)
        self.assertFalse(server.try_start())
        self.assertIn("refusing to send credentials", server.output())

        server.flags.append(ALLOW)
        server.start_listening()
        self.cairn("schema", "import", url, *self.local, *credentials, ALLOW)
        self.assertIn(BASIC, self.relay.sent)

    def test_a_proxy_gets_no_request_for_loopback(self):
        credentials = ("--schema-registry-credentials-file", self.lab.write("registry", f"admin:{PASSWORD}"))
        proxy = {"http_proxy": f"http://{self.relay.address}", "no_proxy": "", "NO_PROXY": ""}
        self.cairn("schema", "import", f"http://{self.node.address}", *self.local, *credentials, **proxy)
        self.assertNotIn(BASIC, self.relay.sent)

    def test_a_proxy_gets_nothing_for_a_local_collector(self):
        collector = Relay("127.0.0.1", self.node.port)
        server = Node(self.lab, "exporter", "--otlp-endpoint", f"http://{collector.address}")
        server.environment = self.lab.environment | {
            "OTEL_EXPORTER_OTLP_METRICS_HEADERS": f"x-api-key={TOKEN}",
            "OTEL_METRIC_EXPORT_INTERVAL": "100",
            "http_proxy": f"http://{self.relay.address}",
            "no_proxy": "",
            "NO_PROXY": "",
        }
        server.start_listening()
        wait_until(lambda: TOKEN.encode() in collector.sent + self.relay.sent, "the metrics are exported")
        self.assertNotIn(TOKEN.encode(), self.relay.sent)

    def test_a_collector_gets_no_headers(self):
        server = Node(self.lab, "exporter", "--otlp-endpoint", f"http://{self.relay.address}")
        server.environment = self.lab.environment | {
            "OTEL_EXPORTER_OTLP_METRICS_HEADERS": f"x-api-key={TOKEN}",
            "OTEL_METRIC_EXPORT_INTERVAL": "100",
        }
        self.assertFalse(server.try_start())
        self.assertIn("refusing to send the OTLP header x-api-key", server.output())
        self.assertNotIn(TOKEN, server.output())

        server.flags.append(ALLOW)
        server.start_listening()
        wait_until(lambda: TOKEN.encode() in self.relay.sent, "the collector gets the header")


if __name__ == "__main__":
    unittest.main()
