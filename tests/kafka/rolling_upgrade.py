"""rolling_upgrade.py OLD NEW DIRECTORY - see tests/kafka/rolling_upgrade_test."""

import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from harness import Cairn, Lab, Node, wait_until

NODES = 3
PARTITIONS = 3
KEYS = 300
TOPIC = "table"
SETTINGS = {
    "cleanup.policy": "compact",
    "segment.ms": "1000",
    "min.cleanable.dirty.ratio": "0.01",
    "delete.retention.ms": "1000",
}


class Writer(threading.Thread):
    """Writes and deletes keys, and knows of each the last value that was acknowledged."""

    def __init__(self, servers):
        super().__init__(daemon=True)  # ends with the program when that fails
        self.producer = Producer(
            {"bootstrap.servers": servers, "enable.idempotence": True, "linger.ms": 5, "log_level": 2}
        )
        self.table = {}
        self.written = 0
        self.errors = []
        self.ends = threading.Event()

    def acknowledged(self, key, value, error):
        if error is not None:
            self.errors.append(str(error))
        elif value is None:
            self.table.pop(key, None)
        else:
            self.table[key] = value

    def run(self):
        dice = random.Random(1)
        while not self.ends.is_set():
            for _ in range(20):
                self.written += 1
                key = f"key-{dice.randrange(KEYS)}"
                value = None if dice.random() < 0.1 else f"{self.written} {'x' * 80}"
                self.producer.produce(
                    TOPIC,
                    key=key,
                    value=value,
                    on_delivery=lambda error, _, key=key, value=value: self.acknowledged(key, value, error),
                )
            self.producer.poll(0)
            time.sleep(0.01)
        self.producer.flush()


def read(servers):
    """The table as a reader from the beginning finds it, and how many records that took."""
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": "reader", "auto.offset.reset": "error", "log_level": 2}
    )
    ends = {p: consumer.get_watermark_offsets(TopicPartition(TOPIC, p), timeout=30)[1] for p in range(PARTITIONS)}
    consumer.assign([TopicPartition(TOPIC, p, 0) for p in range(PARTITIONS)])
    table, records = {}, 0
    while ends:
        message = consumer.poll(30)
        if message is None or message.error():
            sys.exit(f"FAILED: a reader stands still: {message and message.error()}")
        records += 1
        table.pop(message.key().decode(), None)
        if message.value() is not None:
            table[message.key().decode()] = message.value().decode()
        if message.offset() + 1 >= ends.get(message.partition(), sys.maxsize):
            del ends[message.partition()]
    consumer.close()
    return table, records


def check_transactions(old, servers, directory):
    """The earlier program reads, backs up and restores only the committed records."""

    def run_old(*arguments):
        return subprocess.run(
            [old, *arguments, "--addr", servers], capture_output=True, text=True, check=True
        ).stdout.split()

    run_old("topic", "create", "payments")
    producer = Producer({"bootstrap.servers": servers, "transactional.id": "payments", "log_level": 2})
    producer.init_transactions(60)
    for value in ("first", "aborted", "second", "aborted"):
        producer.begin_transaction()
        producer.produce("payments", value)
        producer.flush()
        (producer.abort_transaction if value == "aborted" else producer.commit_transaction)(60)
    run_old("backup", f"{directory}/backup", "payments")
    run_old("restore", "--copy", "--from", f"{directory}/backup", "--topic", "payments", "--as", "restored")
    for topic in ("payments", "restored"):
        if (found := run_old("consume", topic)) != ["first", "second"]:
            sys.exit(f"FAILED: the earlier program reads {found} in {topic}")
    print("the earlier program reads, backs up and restores the committed transactions")


def restart(node, program):
    node.stop(signal.SIGTERM)
    node.program = program
    node.start_ready()


def check_rollback(old, new, node):
    """An upgraded node alone serves its records with the earlier program again.
    After a kill, a program before 0.5 rejects the journal."""
    node.program = old
    node.start_ready()
    subprocess.run(
        [old, "produce", "default", "--addr", node.address], input=b"earlier\n", capture_output=True, check=True
    )
    restart(node, new)
    subprocess.run(
        [new, "produce", "default", "--addr", node.address], input=b"journaled\n", capture_output=True, check=True
    )
    node.stop()
    node.program = old
    if is_before_0_5(old):
        if node.try_start() or "Use the version of cairn that wrote it" not in node.output():
            sys.exit(f"FAILED: the earlier program does not reject the journal: {node.output()[-3000:]}")
        restart(node, new)
    restart(node, old)
    if subprocess.check_output([old, "consume", "default", "--addr", node.address]) != b"earlier\njournaled\n":
        sys.exit("FAILED: the earlier program lacks a record")
    node.stop()
    print("the earlier program serves the directory after a rollback")


def check_late_rollback(old, node, snapshot):
    wait_until(lambda: "level-9" in (node.data / "cairn.json").read_text(), "the upgrade is final", 300)
    node.stop(signal.SIGTERM)
    node.program = old
    if node.try_start() or "Use the version of cairn that wrote it" not in node.output():
        sys.exit(f"FAILED: the earlier program does not reject the directory: {node.output()[-3000:]}")
    shutil.rmtree(node.data)
    snapshot.rename(node.data)
    node.start()
    node.await_output("runs an older release than the cluster now needs")


def is_before_0_5(program):
    return bool(re.search(r"\b0\.[1-4]\.", subprocess.check_output([program, "--version"], text=True)))


def check_file(new, nodes):
    for node in nodes:
        read = subprocess.check_output(
            [new, "consume", "file", "--format", "raw", "--linearizable", "--addr", node.address]
        )
        if read != Path(new).read_bytes():
            sys.exit(f"FAILED: the file differs at {node.name}")
    print(f"all nodes serve the file of {len(read)} bytes")


def check_confirmations(node):
    """The upgraded node compacts, whichever version the controller runs."""
    wait_until(lambda: node.metric("cairn_compaction_passes_total") > 0, f"{node.name} compacts")


def check_idle(nodes):
    """Idle partitions keep their leaders while nodes of both versions exchange heartbeats."""

    def stays_stable():
        def disturbances():
            return [
                node.metric(name)
                for node in nodes
                for name in ("cairn_raft_leader_changes_total", "cairn_peer_disconnects_total")
            ]

        before, messages = disturbances(), nodes[-1].metric("cairn_peer_messages_received_total")
        wait_until(
            lambda: nodes[-1].metric("cairn_peer_messages_received_total") > messages + 3000,
            "the last node gets messages",
            300,
        )
        return disturbances() == before

    wait_until(stays_stable, "leaders are stable", 300)


def check_queue(new, node, all_have_queues):
    """A program before 0.5 cannot read the records of queues, so none may be written while one runs."""
    done = subprocess.run(
        [new, "consume", TOPIC, "--queue", "workers", "--count", "1", "--addr", node.address],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    if (done.returncode == 0) != all_have_queues:
        sys.exit(f"FAILED: a worker exits with {done.returncode} after the upgrade of {node.name}: {done.stderr}")
    print(done.stderr.strip() or "a worker gets a job")


def main(old, new, directory):
    with Lab(old, directory) as lab:
        check_rollback(old, new, Node(lab, "alone"))
        cluster = Cairn(lab, "node", NODES, without=["secured"])  # these clients do not log in
        nodes, servers = cluster.nodes, cluster.address
        admin = AdminClient({"bootstrap.servers": servers, "log_level": 2})
        admin.create_topics([NewTopic(TOPIC, PARTITIONS, NODES, config=SETTINGS)])[TOPIC].result()
        admin.create_topics([NewTopic("idle", 12, NODES)])["idle"].result()
        cluster.run("topic", "create", "file")
        cluster.run("produce", "file", "--raw", "65536", "--file", new)
        nodes[0].stop(signal.SIGTERM)
        snapshot = shutil.copytree(nodes[0].data, lab.directory / "snapshot")
        nodes[0].start_ready()
        writer = Writer(servers)
        writer.start()
        wait_until(lambda: len(writer.table) > KEYS / 2, "half of the keys are written")
        for node in nodes:
            restart(node, new)
            print(f"{node.name} runs the new program after {writer.written} records", flush=True)
            check_idle(nodes)
            check_queue(new, node, node is nodes[-1] or not is_before_0_5(old))
            check_confirmations(node)
            check_file(new, nodes)
        wait_until(
            lambda: min(node.metric("cairn_compaction_removed_records_total") for node in nodes) >= writer.written / 2,
            "each node has removed half of the records",
            300,
        )
        writer.ends.set()
        writer.join()
        table, records = read(servers)
        wrong = [key for key in table.keys() | writer.table.keys() if table.get(key) != writer.table.get(key)]
        print(
            f"{writer.written} records written, {len(writer.errors)} refused, {records} left for {len(table)} keys, "
            f"{len(wrong)} of them wrong"
        )
        if wrong or writer.errors:
            sys.exit(f"FAILED: {sorted(wrong)[:5]} {writer.errors[:3]}")
        check_transactions(old, servers, directory)
        check_late_rollback(old, nodes[0], snapshot)


main(*map(os.path.abspath, sys.argv[1:]))
