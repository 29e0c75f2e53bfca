"""Flink is killed between a checkpoint and its commit, and then a node. Restored, Flink writes each record once."""
import sys

from clients import run
from local_nodes import wait_until

from cluster import JAVA, Cluster

RECORDS = 8_000


def check_route(cluster, route):
    topic, checkpoints = f"flink-{route}", cluster.work / f"checkpoints-{route}"
    cluster.cairn("topic", "create", topic, "--partitions", 3)
    command = [*JAVA, "FlinkJob", cluster.routes[route], topic, RECORDS, checkpoints]
    job = cluster.spawn(topic, *command)

    def completed():
        assert job.poll() is None, cluster.log(topic)
        numbers = [line for line in cluster.log(topic).splitlines() if line.isdigit()]
        return numbers and list(checkpoints.glob(f"*/chk-{numbers[0]}/_metadata"))
    wait_until(completed, "Flink has not stalled after a checkpoint")
    [checkpoint] = completed()
    job.kill()
    job.wait()
    before = cluster.cairn("consume", topic).split()
    assert "Ongoing" in cluster.cairn("transaction", "list", "--open")
    cluster.kill_node(cluster.nodes[1])
    cluster.start(cluster.nodes[1])
    run(*command, checkpoint)
    assert sorted(map(int, cluster.cairn("consume", topic).split())) == list(range(RECORDS))
    print(f"{topic}: {len(before)} records were committed at the kill; all {RECORDS} are there once")


def main(cairn, _installed, work):
    with Cluster(cairn, work) as cluster:
        cluster.form()
        for route in cluster.routes:
            check_route(cluster, route)


if __name__ == "__main__":
    main(*sys.argv[1:])
