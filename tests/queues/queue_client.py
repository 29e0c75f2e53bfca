"""A queue as its users see it: over plain HTTP, in `cairn group` and in the metrics."""

import base64
import re
from typing import Any

from access import kafka_settings, open_http
from confluent_kafka import Producer
from harness import LIMIT_S, Cairn, wait_until

Job = dict[str, Any]


def value_of(job: Job) -> str:
    return base64.b64decode(job["value"]).decode()


def acknowledgement(job: Job, action: str, **more: object) -> Job:
    return {name: job[name] for name in ("topic", "partition", "offset")} | {"action": action, **more}


def get(port: int, path: str) -> str:
    with open_http(port, path, "observer") as response:
        return str(response.read().decode())


class Queue:
    """The group and its topic have the same name."""

    def __init__(self, cluster: Cairn, name: str) -> None:
        self.cluster, self.name = cluster, name

    def producer(self, **settings: object) -> Producer:
        producer = Producer(
            kafka_settings(self.cluster.address, "producer")
            | {"log_level": 0, "retry.backoff.ms": 20}
            | {name.replace("_", "."): value for name, value in settings.items()}
        )
        producer.list_topics(self.name, LIMIT_S)
        return producer

    def send(self, *values: object) -> None:
        self.cluster.run("produce", self.name, stdin="".join(f"{value}\n" for value in values))

    def set(self, *flags: str) -> None:
        self.cluster.run("group", "set", self.name, *flags)

    def receive(self, count: int = 100, worker: str = "w") -> list[Job]:
        request = {"group": self.name, "topics": [self.name], "worker": worker, "maxRecords": count}
        return list(self.cluster.call_until_ok("cairn.v1.Queues/Receive", request)["jobs"])

    def take(self, count: int, worker: str = "w") -> list[Job]:
        jobs: list[Job] = []

        def has_all() -> bool:
            jobs.extend(self.receive(count - len(jobs), worker))
            return len(jobs) == count

        wait_until(has_all, f"{count} jobs have come")
        return jobs

    def acknowledge(self, jobs: list[Job], action: str = "ACCEPT", worker: str = "w", **more: object) -> list[str]:
        """Returns the reasons of those that were refused."""
        request = {
            "group": self.name,
            "worker": worker,
            "acknowledgements": [acknowledgement(job, action, **more) for job in jobs],
        }
        return [one["reason"] for one in self.cluster.call_until_ok("cairn.v1.Queues/Acknowledge", request)["refused"]]

    def describe(self) -> Any:
        return self.cluster.json("group", "describe", self.name)

    def total(self, field: str) -> int:
        return sum(row[field] for row in self.describe()["partitions"])

    def metric(self, name: str, labels: str = "", node: int = 0) -> float | None:
        found = re.search(
            rf'^{name}{{group="{self.name}"[^}}]*{labels}[^}}]*}} (\S+)',
            get(self.cluster.ports[node], "/metrics"),
            re.MULTILINE,
        )
        return float(found[1]) if found else None

    def coordinator(self) -> int:
        """The index of its node. All nodes must run."""
        found: list[int] = []

        def is_known() -> bool:
            found[:] = [
                node
                for node in range(len(self.cluster.ports))
                if self.metric("cairn_group_members", node=node) is not None
            ]
            return len(found) == 1

        wait_until(is_known, "one node coordinates the queue")
        return found[0]
