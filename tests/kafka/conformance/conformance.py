"""conformance.py CAIRN INSTALLED_CLIENTS SEED - crosses writers, codecs, what happens to the data, routes, client
speeds and readers.

Each row of the table is a topic with three replicas on four nodes. Every reader reads every topic. A new feature adds
a value to a column, or a column.
"""

import contextlib
import json
import re
import signal
import sys
import tarfile
import tempfile
import time
from pathlib import Path

from clients import CAIRN_CODECS, Clients, run
from harness import Cairn, Lab, Node, wait_until
from paced_link import SPEEDS, PacedLink
from pairs import covering_rows

COLUMNS = {
    "writer": ["java", "librdkafka", "franz-go", "cairn"],
    "codec": ["none", "gzip", "snappy", "lz4", "zstd"],
    "batch_bytes": [4_000, 500_000],
    "timestamps": ["CreateTime", "LogAppendTime"],
    "event": [
        "nothing",
        "compaction",
        "delete_records",
        "archive_only",
        "restore_from_archive",
        "restore_from_backup",
        "repair",
        "new_replica",
    ],
    "route": ["direct", "gateway", "no_replica"],
    "transactions": [False, True],
    "speed": list(SPEEDS),
}
READERS = ["java", "librdkafka", "franz-go", "cairn"]
RECORDS = 2000
DELETED = 777  # within a batch
# The last 100 records replace the first 100, so compaction rewrites a large batch.
WRITTEN = [
    (f"key-{i % (RECORDS - 100)}", f"value {i} " + " ".join(str(i * n * 7919) for n in range(1, 15)))
    for i in range(RECORDS)
]


class Run:
    def __init__(self, lab, clients):
        self.program, self.clients, self.work = lab.cairn, clients, lab.directory
        flags = (
            "--archive-url",
            f"file://{self.work}/archive",
            "--archive-delay-ms",
            "200",
            "--retention-interval-ms",
            "300",
        )
        self.cluster = Cairn(
            lab,
            "node",
            4,
            flags,
            without=["secured"],  # the Java and Go clients do not log in
            prepare=lambda node: node.flags.extend(["--kafka-gateway-addr", node.gateway_address]),
        )
        self.cluster.await_settled()
        self.nodes, ids = self.cluster.nodes, self.cluster.node_ids()
        self.ids = {ids[node.name]: node for node in self.nodes}
        self.began_ms = int(time.time() * 1000)

    def cairn(self, *arguments, text=None):
        return run(self.program, *arguments, "--addr", self.nodes[0].address, text=text)

    def partition(self, topic):
        described = json.loads(self.cairn("topic", "describe", topic, "--output", "json"))
        return described["partitions"][0]

    def files(self, topic, node="*"):
        return sorted(self.work.glob(f"{node}/topics/{topic}~*/0/*.store"))

    def address(self, row, client):
        """The gateway is for Kafka clients; every node forwards for cairn's."""
        partition = self.partition(row["topic"])
        if row["route"] == "direct":
            return self.ids.get(partition["leader"], self.nodes[0]).address
        others = [number for number in self.ids if number != partition["leader"]]
        wanted = [number for number in others if (number in partition["replicas"]) == (row["route"] == "gateway")]
        node = self.ids[(wanted or others)[0]]
        return node.address if client == "cairn" else node.gateway_address

    def work_at_speed(self, client, rows, job):
        """`job` gets a row and the address of its link."""
        ports = [node.port + step for node in self.nodes for step in (0, 2)]
        with contextlib.ExitStack() as links:
            jobs = []
            for row in rows:
                port = int(self.address(row, client).split(":")[1])
                if row["speed"] != "full":
                    port = links.enter_context(contextlib.closing(PacedLink(row["speed"], ports))).ports[port]
                jobs.append(job(row, f"127.0.0.1:{port}"))
            self.clients.work(client, jobs)

    def write(self, rows):
        (self.work / "input").write_text("".join(f"{key}\t{value}\n" for key, value in WRITTEN))
        jobs = []
        for row in rows:
            settings = {"message.timestamp.type": row["timestamps"]}
            if row["writer"] == "cairn" and row["codec"] not in CAIRN_CODECS:
                settings["compression.type"] = row["codec"]
            if row["event"] == "compaction":
                settings |= {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"}
            if row["event"] in ("compaction", "archive_only", "repair"):
                settings["segment.ms"] = "1000"
            jobs.append(
                [
                    "create",
                    self.nodes[0].address,
                    row["topic"],
                    2 if row["event"] == "new_replica" else 3,
                    *(f"{name}={value}" for name, value in settings.items()),
                ]
            )
        self.clients.work("java", jobs)
        self.cluster.await_settled()
        # The aborted records have the keys of the committed ones.
        aborts = [
            ["abort", self.address(row, "java"), row["topic"], self.work / "input"]
            for row in rows
            if row["transactions"]
        ]
        self.clients.work("java", aborts)
        for writer in COLUMNS["writer"]:
            self.work_at_speed(
                writer,
                [row for row in rows if row["writer"] == writer],
                lambda row, address: [
                    "write",
                    address,
                    row["topic"],
                    self.work / "input",
                    row["codec"],
                    row["batch_bytes"],
                    row["topic"] if row["transactions"] else "-",
                ],
            )
        self.clients.work("java", aborts)
        for row in rows:
            row["end"] = row["log_end"] = self.end_of(row["topic"])

    def end_of(self, topic):
        """As its leader has it."""
        return int(run("kcat", "-Q", "-b", self.nodes[0].address, "-t", f"{topic}:0:-1").split()[-1])

    def read(self, reader, rows):
        self.work_at_speed(
            reader,
            rows,
            lambda row, address: ["read", address, row["topic"], self.work / f"{row['topic']}.read", row["end"]],
        )
        return [
            [line.split("\t") for line in (self.work / f"{row['topic']}.read").read_text().splitlines()] for row in rows
        ]

    # ---- events: each gets its rows, and sets which records are left if some are removed ----

    def nothing(self, rows):
        pass

    def compaction(self, rows):
        for row in rows:
            row["left"] = range(100, RECORDS)
            wait_until(
                lambda row=row: self.cairn("consume", row["topic"]).count("\n") == RECORDS - 100, f"{row} is compacted"
            )

    def delete_records(self, rows):
        for row in rows:
            row["left"] = range(DELETED, RECORDS)
            self.cairn("topic", "delete-records", row["topic"], "--before", row["deleted_before"])

    def archive_only(self, rows):
        for row in rows:
            self.cairn("topic", "alter", row["topic"], "--local-retention-ms", "1ms")
        for row in rows:
            wait_until(
                lambda row=row: all(int(file.stem) == row["log_end"] for file in self.files(row["topic"])),
                f"{row} has left the disks",
            )

    def restore(self, rows, source, *flags):
        for row in rows:
            self.cairn("restore", *flags, "--from", source, "--topic", row["topic"], "--as", row["topic"] + "-restored")
            row["topic"] += "-restored"

    def restore_from_archive(self, rows):
        self.cairn("archive", "flush")
        self.restore(rows, self.work / "archive")

    def restore_from_backup(self, rows):
        self.cairn("backup", self.work / "backup", *(row["topic"] for row in rows))
        self.restore(rows, self.work / "backup", "--copy")

    def repair(self, rows):
        """Corrupts the first entry on one node, which then leads, so that readers get its repaired log."""
        for number in sorted(self.ids, reverse=True)[:2]:
            node = self.ids[number]
            ours = [row for row in rows if "leader" not in row and number in self.partition(row["topic"])["replicas"]]
            self.cluster.await_settled()
            node.stop(signal.SIGTERM)
            for row in ours:
                with self.files(row["topic"], node.name)[0].open("r+b") as file:
                    file.seek(1024 + 30)
                    byte = file.read(1)[0]
                    file.seek(1024 + 30)
                    file.write(bytes([byte ^ 0xFF]))
                row["leader"] = number
            node.start_ready()
            log = self.work / f"{node.name}.log"
            wait_until(
                lambda log=log, ours=ours: log.read_text().count("damaged log repaired") >= len(ours),
                f"{node.name} is repaired",
            )

    def new_replica(self, rows):
        for row in rows:
            before = self.partition(row["topic"])["replicas"]
            self.cairn("topic", "alter", row["topic"], "--replication-factor", 3)
            wait_until(lambda row=row: len(self.partition(row["topic"])["replicas"]) == 3, f"{row} has a new replica")
            [row["leader"]] = set(self.partition(row["topic"])["replicas"]) - set(before)

    def cross(self, rows):
        self.write(rows)
        # By the number of the record. Compaction may have removed the first ones already.
        first_reads = [{int(record[3].split()[1]): record for record in read} for read in self.read("java", rows)]
        for row, first in zip(rows, first_reads):
            row["end"], row["deleted_before"] = int(first[RECORDS - 1][0]) + 1, int(first[DELETED][0])
            if not row["transactions"] and any(int(record[0]) != i for i, record in first.items()):
                return [f"java read other offsets from {row}"]
        for event in COLUMNS["event"]:
            getattr(self, event)([row for row in rows if row["event"] == event])
        self.cluster.await_settled()
        failures = []
        for reader in READERS:
            for row in rows:
                if "leader" in row:
                    self.cairn("cluster", "transfer", row["topic"], 0, "--to", row["leader"])
            for row, first, found in zip(rows, first_reads, self.read(reader, rows)):
                expected = [
                    [*first[i][:2], *WRITTEN[i], *[row["timestamps"]] * (reader == "java")]
                    for i in row.get("left", range(RECORDS))
                ]
                if found != expected or min(int(record[1]) for record in first.values()) < self.began_ms:
                    wrong = next((pair for pair in zip(found, expected) if pair[0] != pair[1]), None)
                    failures.append(
                        f"{reader} read {len(found)} of {len(expected)} records of {row}; found and expected: {wrong}"
                    )
        return failures


def linked_lz4_of_release(cairn, clients, work):
    """Release 0.3 stored LZ4 frames with linked blocks:
    in `disk`, in the archive only for `archived`, and in a backup."""
    with tarfile.open(Path(__file__).with_name("linked-lz4-0f2ad7f.tar.xz")) as sample:
        sample.extractall(work)
    with Lab(cairn, work) as lab:
        node = Node(lab, "node-0", "--archive-url", f"file://{work}/archive")
        node.start_ready()
        run(
            cairn,
            "restore",
            "--copy",
            "--from",
            work / "backup",
            "--topic",
            "disk",
            "--as",
            "restored",
            "--addr",
            node.address,
        )
        topics = ["disk", "archived", "restored"]
        clients.work("java", [["read", node.address, topic, work / topic, RECORDS] for topic in topics])
    expected = [f"line {i} of a batch that is larger than one block of an LZ4 frame" for i in range(RECORDS)]
    return [
        f"Java read other records from `{topic}` of release 0.3"
        for topic in topics
        if [line.split("\t")[3] for line in (work / topic).read_text().splitlines()] != expected
    ]


def main(cairn, installed, seed):
    clients = Clients(cairn, installed)
    rows = [row | {"topic": f"row-{number}"} for number, row in enumerate(covering_rows(COLUMNS, int(seed)))]
    with tempfile.TemporaryDirectory() as work:
        failures = linked_lz4_of_release(cairn, clients, Path(work))
    with Lab(cairn) as lab:
        try:
            failures += Run(lab, clients).cross(rows)
        except AssertionError, SystemExit:
            for log in lab.directory.glob("*.log"):
                print(log.name, *re.findall(r".*(?i:warn|error).*", log.read_text())[-5:], sep="\n")
            raise
    print(*failures, f"seed {seed}: {len(rows)} rows, {len(READERS)} readers, {len(failures)} failures", sep="\n")
    sys.exit(bool(failures))


if __name__ == "__main__":
    main(*sys.argv[1:])
