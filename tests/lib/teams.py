"""A cluster with passwords, ACL rules and two teams."""

import base64
import copy
import json
import re
import subprocess
import urllib.error
import urllib.request

from access import password_of
from harness import HTTP, LIMIT_S, Cairn, wait_until

TEAMS = ("shop", "bulk")


class Teams:
    """`admin`, `shop` and `bulk` run the `cairn` command as these users. A team may do everything under its prefix."""

    def __init__(self, lab, name, nodes=1, flags=()):
        self.lab = lab
        flags = ("--passwords", "--admin-password-file", self.password_file("admin"), "--acl-rules", *flags)
        self.admin = Cairn(lab, name, nodes, flags, self.login_of("admin"))
        self.shop, self.bulk = (self.add(team) for team in TEAMS)

    def password_file(self, user):
        return self.lab.write(f"{user}.password", password_of(user))

    def login_of(self, user):
        return ("--user", user, "--password-file", self.password_file(user))

    def add(self, team):
        self.admin.run("user", "set", team, "--new-password-file", self.password_file(team))
        prefix = f"{team}-*"
        self.manage("acl", "allow", team, "all", "--topics", prefix, "--groups", prefix, "--transactions", prefix)
        member = copy.copy(self.admin)
        member.login = self.login_of(team)
        for port in self.admin.ports:
            wait_until(
                lambda port=port: self.at(member, port).attempt("topic", "create", f"{team}-on-{port}").returncode == 0,
                f"the node at {port} knows {team}",
            )
        return member

    @staticmethod
    def at(member, port):
        """The same user, with only one node's address."""
        one = copy.copy(member)
        one.address = f"127.0.0.1:{port}"
        return one

    def manage(self, *words):
        """Runs a command as admin."""
        # The cluster enables the feature shortly after its last node has joined.
        done = []
        wait_until(
            lambda: done.append(self.admin.attempt(*words)) or "too old" not in done[-1].stderr,
            "all nodes have the feature",
        )
        assert done[-1].returncode == 0, done[-1].stderr
        return done[-1].stdout

    def kcat_command(self, user, *words):
        settings = (
            "security.protocol=SASL_PLAINTEXT",
            "sasl.mechanism=PLAIN",
            f"sasl.username={user}",
            f"sasl.password={password_of(user)}",
        )
        return ["kcat", "-b", self.admin.address, *(word for setting in settings for word in ("-X", setting)), *words]

    def kcat(self, user, *words, stdin=""):
        return subprocess.run(
            self.kcat_command(user, *words), input=stdin, capture_output=True, text=True, timeout=LIMIT_S, check=False
        )

    def http(self, user, path, request=None, port=None):
        """The status and the body. With `request`, it calls a gRPC method over plain HTTP."""
        headers = {
            "authorization": "Basic " + base64.b64encode(f"{user}:{password_of(user)}".encode()).decode(),
            "content-type": "application/json",
        }
        body = None if request is None else json.dumps(request).encode()
        try:
            response = HTTP.open(
                urllib.request.Request(f"http://127.0.0.1:{port or self.admin.ports[0]}/{path}", body, headers),
                timeout=LIMIT_S,
            )
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.read().decode()

    def metric(self, sample):
        """The sum over all nodes."""
        pages = (self.http("admin", "metrics", port=port)[1] for port in self.admin.ports)
        return sum(
            float(value) for page in pages for value in re.findall(rf"^{re.escape(sample)} (\S+)$", page, re.MULTILINE)
        )
