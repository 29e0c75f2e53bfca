"""health_check_test.py CAIRN: the health check of packaging/Containerfile succeeds only for a ready node."""

import json
import re
import subprocess
import sys
import unittest

from harness import ROOT, Lab, Node, wait_until

CAIRN = sys.argv.pop(1)
CONTAINERFILE = (ROOT / "packaging/Containerfile").read_text()
HEALTH_CHECK = json.loads(re.search(r"^HEALTHCHECK .*? CMD (.*)$", CONTAINERFILE, re.MULTILINE)[1])


class HealthCheckTest(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(CAIRN))
        certs = self.lab.directory / "certs"
        for words in ["init"], ["issue", "node", "--node", "--host", "node.test"]:
            subprocess.run([CAIRN, "certs", *words, "--dir", certs], capture_output=True, check=True)
        self.tls = (f"--server-tls-cert-file={certs}/node.pem", f"--server-tls-key-file={certs}/node-key.pem")
        self.mutual_tls = (*self.tls, f"--server-tls-ca-file={certs}/ca.pem")

    def probe(self, node):
        environment = self.lab.environment | {"CAIRN_RPC_PORT": str(node.port)}
        return subprocess.run(HEALTH_CHECK, env=environment, capture_output=True, text=True, check=False)

    def check(self, *flags):
        waiting = Node(self.lab, "waiting", *flags, "--bootstrap-expect", "3")
        waiting.start_listening()
        unready = self.probe(waiting)
        self.assertEqual(unready.returncode, 1)
        self.assertIn("503", unready.stderr)
        waiting.stop()

        node = Node(self.lab, "ready", *flags)
        node.start_listening()
        wait_until(lambda: self.probe(node).returncode == 0, "a ready node is healthy")
        node.stop()
        self.assertEqual(self.probe(node).returncode, 1)

    def test_without_tls(self):
        self.check()

    def test_with_tls(self):
        self.check(*self.tls)

    def test_with_passwords_or_certificates(self):
        self.check(*self.mutual_tls, "--passwords", "--acl-rules")

    def test_with_certificates_alone(self):
        self.check(*self.mutual_tls, "--health-without-certificate")


if __name__ == "__main__":
    unittest.main()
