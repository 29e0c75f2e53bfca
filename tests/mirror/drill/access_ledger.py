"""The drill's ACL rules: one visitor at a time has a rule, and a planned switch never brings an earlier one back."""

import itertools
import re

from harness import Cairn

RULE = ("read", "--topics", "in")


class Visitors:
    def __init__(self, site):
        self.used = isinstance(site, Cairn)
        self.names = (f"visitor{number}" for number in itertools.count())
        self.current = None

    def at(self, site):
        return re.findall(r"visitor\d+", site.run("acl", "list"))

    def replace(self, site):
        if not self.used:
            return
        for name in self.at(site):
            site.run("acl", "remove", "allow", name, *RULE)
        self.current = next(self.names)
        site.run("acl", "allow", self.current, *RULE)

    def check(self, site):
        assert not self.used or self.at(site) == [self.current], f"only {self.current} may have a rule: {self.at(site)}"
