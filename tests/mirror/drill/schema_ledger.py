"""The drill's schemas: an ID names one schema at all sites, and only a disaster loses any."""

from harness import Cairn
from schema_api import avro, line_with, register, succeed

TOPIC = "typed"


class Schemas:
    def __init__(self, site):
        # Apache Kafka has no registry to return to.
        self.used = isinstance(site, Cairn)
        self.named = {}  # every ID that a site has handed out, and its schema
        self.due = set()  # the IDs that the active site must have
        self.secured = set()  # those that must survive a disaster
        if self.used:
            site.run("topic", "create", TOPIC, "--config", "confluent.value.schema.validation=true")
        self.evolve(site)

    def evolve(self, site):
        if not self.used:
            return
        text = avro(len(self.named))
        number = register(site.ports[0], f"{TOPIC}-value", text)
        assert self.named.setdefault(number, text) == text, f"the ID {number} was handed out twice"
        self.due.add(number)
        site.run("produce", TOPIC, "--jsonl", stdin=line_with(number))

    def secure(self):
        self.secured = set(self.due)

    def move(self, site, after_disaster):
        if not self.used:
            return
        found = {one["id"]: one["schema"] for one in succeed(site.ports[0], "GET", "/schemas")}
        assert found.items() <= self.named.items(), f"an ID names another schema: {found}"
        lost = (self.secured if after_disaster else self.due) - set(found)
        assert not lost, f"lost schemas: {lost}"
        self.due = set(found)
        self.evolve(site)
