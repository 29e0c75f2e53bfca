"""Five clients copy a topic exactly once, directly and through gateways, while each node is killed in turn."""

import sys
from collections import Counter
from pathlib import Path

from clients import run
from harness import Lab, wait_until

from cluster import JAVA, Cluster

RECORDS_PER_ROUND = 200


class Copier:
    """Restarts its program after an error, as a service manager would."""

    def __init__(self, cluster, client, command, route):
        self.cluster, self.topic, self.starts, self.process = cluster, f"{client}-{route}", 0, None
        self.command = [*command, cluster.routes[route], "input", self.topic]
        cluster.cairn("topic", "create", self.topic, "--partitions", 2)

    def keep_running(self):
        if self.process is None or not self.process.is_running():
            self.starts += 1
            self.process = self.cluster.spawn(self.topic, *self.command)

    def copied(self):
        return self.cluster.cairn("consume", self.topic).split()


def await_copies(copiers, count):
    for copier in copiers:

        def has_copied(copier=copier):
            for each in copiers:
                each.keep_running()
            return len(set(copier.copied())) >= count

        try:
            wait_until(has_copied, f"{copier.topic} has copied {count} records", 300)
        except AssertionError:
            print(copier.process.output()[-3000:])
            raise


def check_tool(cluster):
    def tool(*arguments):
        return run(
            *JAVA,
            "org.apache.kafka.tools.TransactionsCommand",
            "--bootstrap-server",
            cluster.routes["direct"],
            *arguments,
        )

    assert "sarama-gateway" in tool("list")
    assert "Complete" in tool("describe", "--transactional-id", "java-direct")
    assert len(tool("describe-producers", "--topic", "java-direct", "--partition", 0).splitlines()) > 1
    assert "java-direct" not in tool("find-hanging", "--topic", "java-direct")


def main(cairn, installed, work):
    programs = {
        "java": [*JAVA, "Copy"],
        "franz-go": [f"{installed}/go/copy", "franz-go"],
        "sarama": [f"{installed}/go/copy", "sarama"],
        "confluent": [f"{installed}/python3/bin/python", Path(__file__).parent.parent / "clients/python/copy_topic.py"],
        "kafkajs": ["node", f"{installed}/npm/copy.js"],
    }
    with Lab(cairn, work) as lab:
        cluster = Cluster(lab)
        cluster.cairn("topic", "create", "input", "--partitions", 2)
        copiers = [
            Copier(cluster, client, command, route) for client, command in programs.items() for route in cluster.routes
        ]
        written = []
        for victim in [None, *cluster.nodes]:
            values = [f"value-{len(written) + i}" for i in range(RECORDS_PER_ROUND)]
            cluster.cairn(
                "produce", "input", "--key-separator", ":", text="".join(f"{value}:{value}\n" for value in values)
            )
            written += values
            if victim:  # the copiers are at work now
                victim.stop()
            await_copies(copiers, len(written))
            if victim:
                victim.start_ready()
            assert victim or all(copier.starts == 1 for copier in copiers), "a client has failed in a healthy cluster"
        for copier in copiers:
            by_kcat = run(
                "kcat",
                "-C",
                "-q",
                "-e",
                "-b",
                cluster.routes["gateway"],
                "-t",
                copier.topic,
                "-X",
                "fetch.wait.max.ms=20",
            ).split()
            for reader, found in (("cairn", copier.copied()), ("kcat", by_kcat)):
                assert sorted(found) == sorted(written), (
                    f"{reader} reads {Counter(found) - Counter(written)} too often in {copier.topic}"
                )
            aborted = len(cluster.cairn("consume", copier.topic, "--isolation", "uncommitted").split()) - len(written)
            assert aborted > 0, f"{copier.topic} has aborted nothing"
            print(f"{copier.topic}: {len(written)} records once, {aborted} aborted, {copier.starts - 1} restarts")
        check_tool(cluster)


if __name__ == "__main__":
    main(*sys.argv[1:])
