"""Flink is killed between a checkpoint and its commit, and then a node. Restored, Flink writes each record once."""

import sys

from clients import run
from harness import Lab, wait_until

from cluster import JAVA, Cluster

RECORDS = 8_000


def check_route(cluster, route):
    topic, checkpoints = f"flink-{route}", cluster.lab.directory / f"checkpoints-{route}"
    cluster.cairn("topic", "create", topic, "--partitions", 3)
    command = [*JAVA, "FlinkJob", cluster.routes[route], topic, RECORDS, checkpoints]
    job = cluster.spawn(topic, *command)

    def completed():
        assert job.is_running(), job.output()
        numbers = [line for line in job.output().splitlines() if line.isdigit()]
        return numbers and list(checkpoints.glob(f"*/chk-{numbers[0]}/_metadata"))

    wait_until(completed, "Flink has stalled after a checkpoint", 300)
    [checkpoint] = completed()
    job.stop()
    before = cluster.cairn("consume", topic).split()
    assert "Ongoing" in cluster.cairn("transaction", "list", "--open")
    cluster.nodes[1].stop()
    cluster.nodes[1].start_ready()
    run(*command, checkpoint)
    assert sorted(map(int, cluster.cairn("consume", topic).split())) == list(range(RECORDS))
    print(f"{topic}: {len(before)} records were committed at the kill; all {RECORDS} are there once")


def main(cairn, _installed, work):
    with Lab(cairn, work) as lab:
        cluster = Cluster(lab)
        for route in cluster.routes:
            check_route(cluster, route)


if __name__ == "__main__":
    main(*sys.argv[1:])
