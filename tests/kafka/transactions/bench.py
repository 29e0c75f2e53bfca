"""Runs TransactionLoad.java against cairn and Apache Kafka, on one node and on three, and prints the figures side by side."""
import sys
import tempfile
from pathlib import Path

from clients import run
from local_nodes import wait_until

from cluster import Cluster


def load(address, count):
    return dict(line.split("\t") for line in run("java", "TransactionLoad", address, count).splitlines())


def of_cairn(cairn, work, count):
    with Cluster(cairn, work, count) as cluster:
        cluster.form()
        return load(cluster.routes["direct"], count)


def of_kafka(installed, work, count):
    with Cluster(None, work, count) as cluster:
        voters = ",".join(f"{number}@127.0.0.1:{node.port + 1}" for number, node in enumerate(cluster.nodes, 1))
        for number, node in enumerate(cluster.nodes, 1):
            cluster.spawn(node.name, Path(__file__).parent.parent / "apache_kafka", f"{installed}/mvn", f"{work}/{node.name}", node.port,
                          f"node.id={number}", f"controller.quorum.voters={voters}", f"transaction.state.log.replication.factor={count}",
                          f"transaction.state.log.min.isr={count // 2 + 1}", "log.cleaner.backoff.ms=1000")
        wait_until(lambda: all("ready" in cluster.log(node.name) for node in cluster.nodes), "Kafka has not started")
        return load(cluster.routes["direct"], count)


def main(cairn, installed, work):
    print("| Nodes | Figure | cairn | Apache Kafka | Ratio |\n|---|---|---|---|---|")
    for count in (1, 3):
        with tempfile.TemporaryDirectory(dir=work) as data:
            ours = of_cairn(cairn, data, count)
        with tempfile.TemporaryDirectory(dir=work) as data:
            theirs = of_kafka(installed, data, count)
        for name, value in ours.items():
            print(f"| {count} | {name} | {value} | {theirs[name]} | {float(value) / float(theirs[name]):.2f} |", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
