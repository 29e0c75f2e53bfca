"""The base of the tests in this directory: each test has its own nodes. Their first argument is the cairn binary."""

import copy
import sys
import tempfile
import unittest

from harness import Cairn, Lab
from secured import grants_for

CAIRN = sys.argv.pop(1)


class SitesTest(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(CAIRN, self.enterContext(tempfile.TemporaryDirectory())))
        self.lab.environment["XDG_CONFIG_HOME"] = str(self.lab.directory / "config")

    def login(self, user: str) -> tuple[str, ...]:
        return ("--user", user, "--password-file", self.lab.write(user, f"password-of-{user}\n"))

    def secure(self, name: str, *flags: str, without: tuple[str, ...] = ()) -> Cairn:
        login = self.login("admin")
        return Cairn(
            self.lab,
            name,
            flags=("--passwords", "--acl-rules", "--admin-password-file", login[-1], *flags),
            login=login,
            without=without,
        )

    def as_user(self, site: Cairn, user: str) -> Cairn:
        view = copy.copy(site)
        view.login = self.login(user)
        return view

    def add_user(self, site: Cairn, user: str, *rule: str) -> Cairn:
        site.run("user", "set", user, "--new-password-file", self.login(user)[-1])
        site.run("acl", "allow", user, *rule)
        return self.as_user(site, user)

    def add_user_for(self, site: Cairn, user: str, command: str, names: str) -> Cairn:
        """With exactly the permissions that the manual states for the command."""
        for words in grants_for(user, command, names):
            self.add_user(site, *words[2:])
        return self.as_user(site, user)

    def add_shop(self, site: Cairn) -> None:
        """A team with a user, ACLs, quotas, a topic, and a configured group that has read 6 of its 10 records."""
        self.add_user(site, "shop", "all", "--topics", "shop-*", "--groups", "shop-*")
        apply(
            site,
            "quotas: [{user: shop, producer_byte_rate: 1000000}, {topic_prefix: shop-, partitions: 50}]\n"
            "groups: {shop-billing: {consumer.session.timeout.ms: 20000}}",
        )
        fill(site, "shop-orders")
        site.run("consume", "shop-orders", "--group", "shop-billing", "-n", "6")


def apply(site: Cairn, text: str, *flags: str) -> str:
    return site.run("apply", "-", *flags, stdin=text)


def without_ids(document: str) -> str:
    """An export without its topic IDs, which differ between clusters."""
    return document.partition("topic_ids:\n")[0]


def delete_topics(site: Cairn) -> None:
    """An aged cluster starts with topics, which a test of the whole state does not expect."""
    apply(site, "topics: {}", "--delete-topics")


def fill(site: Cairn, topic: str) -> None:
    """Appends ten records, and creates the topic if necessary."""
    apply(site, f"topics: {{{topic}: {{partitions: 1}}}}")
    site.run("produce", topic, stdin="record\n" * 10)


def commit(site: Cairn, group: str, topic: str, offset: int) -> None:
    site.call_until_ok(
        "cairn.v1.Groups/CommitOffsets", {"group": group, "offsets": [{"topic": topic, "offset": offset}]}
    )


def offsets(site: Cairn, group: str) -> dict[str, int]:
    rows = site.call_until_ok("cairn.v1.Groups/FetchOffsets", {"group": group}).get("offsets", [])
    return {row["topic"]: int(row["offset"]) for row in rows}
