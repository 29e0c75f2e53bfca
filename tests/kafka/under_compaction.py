"""under_compaction.py CAIRN DIRECTORY COMMAND... - see scripts/under-compaction."""
import random
import subprocess
import sys
import time

from confluent_kafka import KafkaException
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
)
from local_nodes import Node

NODES = 3
KILL_EVERY_S = 8
FLAGS = ("--retention-interval-ms", "200")  # which closes files, too
EAGER = {"segment.ms": "1000", "min.cleanable.dirty.ratio": "0", "min.compaction.lag.ms": "0"}


def hurry_new_topics(admin, seen):
    """Has the compacted topics that are not in `seen` compacted every second."""
    for name in admin.list_topics(timeout=5).topics.keys() - seen.keys():
        topic = ConfigResource("topic", name)
        compacted = "compact" in admin.describe_configs([topic], request_timeout=5)[topic].result()["cleanup.policy"].value
        if compacted and not name.startswith("__"):
            for key, value in EAGER.items():
                topic.add_incremental_config(ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET))
            admin.incremental_alter_configs([topic], request_timeout=5)[topic].result()
        seen[name] = compacted


def main(cairn, directory, *command):
    base_port = random.randrange(20000, 30000, 100)
    nodes = [Node(number, base_port, directory) for number in range(NODES)]
    servers = ",".join(node.address for node in nodes)
    seen, kills, passes, removed = {}, 0, 0, 0
    try:
        for node in nodes:
            node.start(cairn, *FLAGS)
        admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
        program = subprocess.Popen([*command, servers])
        killed = time.monotonic()
        while program.poll() is None:
            try:
                hurry_new_topics(admin, seen)
            except KafkaException:
                pass  # a node was killed, or the topic deleted: the next round asks again
            if any(seen.values()) and time.monotonic() > killed + KILL_EVERY_S:
                node = nodes[kills % NODES]
                passes += node.metric("cairn_compaction_passes_total")
                removed += node.removed_records()
                node.process.kill()
                node.process.wait()
                node.start(cairn, *FLAGS)
                kills, killed = kills + 1, time.monotonic()
            time.sleep(0.2)
        passes += sum(node.metric("cairn_compaction_passes_total") for node in nodes)
        removed += sum(node.removed_records() for node in nodes)
    finally:
        for node in nodes:
            if node.process is not None and node.process.poll() is None:
                node.stop()
    print(f"exit code {program.returncode}; {sum(seen.values())} compacted topics, {passes:.0f} passes, {removed:.0f} records removed, {kills} nodes killed")
    sys.exit(program.returncode != 0 or passes == 0 or kills == 0)


main(*sys.argv[1:])
