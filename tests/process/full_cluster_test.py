"""full_cluster_test.py CAIRN FILE_SYSTEM [PARTITIONS]: a secured cluster with active groups fills its volumes and
restarts.

Expiry and each remedy of the runbook free it. Requires root, and a mount namespace of its own."""

import os
import random
import resource
import signal
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

from access import kcat_command
from harness import Cairn, Lab, Node, wait_until
from kafka_client import KafkaClient, array, text

CAIRN, FILE_SYSTEM = sys.argv[1:3]
PARTITIONS = int(sys.argv[3]) if len(sys.argv) > 3 else 3000
VOLUME_MB = 360
GROWTH_MB = 100
ROOM_BYTES = 60 << 20
LIMIT_S = 300


def shell(*words):
    return subprocess.run([str(word) for word in words], check=True, capture_output=True, text=True).stdout.strip()


class Volume:
    def __init__(self, image: Path, directory: Path):
        self.image, self.directory = image, directory
        # Growing a mounted ext4 requires CAP_SYS_RESOURCE, which containers lack. Files hold its later space instead.
        self.placeholders = [directory / f"placeholder-{number}" for number in range(2 if FILE_SYSTEM == "ext4" else 0)]
        shell("truncate", "-s", f"{VOLUME_MB + GROWTH_MB * len(self.placeholders)}M", image)
        options = ["-m0", "-b4096", "-N", "40000"] if FILE_SYSTEM == "ext4" else ["-i", "maxpct=0"]
        shell(f"mkfs.{FILE_SYSTEM}", "-q", *options, image)
        directory.mkdir()
        shell("mount", "-o", "loop", image, directory)

    def hold_back_growth(self):
        for path in self.placeholders:
            shell("fallocate", "-l", f"{GROWTH_MB}M", path)

    def free_bytes(self):
        disk = os.statvfs(self.directory)
        return disk.f_bavail * disk.f_frsize

    def enlarge(self):
        if FILE_SYSTEM == "ext4":
            self.placeholders.pop().unlink()
            return
        shell("truncate", "-s", f"+{GROWTH_MB}M", self.image)
        shell("losetup", "-c", shell("findmnt", "-no", "SOURCE", self.directory))
        shell("xfs_growfs", self.directory)


class Group(threading.Thread):
    """Commits the offsets of all partitions as fast as the cluster takes them."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.commits, self.committed_at = cluster, 0, time.monotonic()

    def commit_through(self, port):
        client = KafkaClient(port, "consumer")
        client.socket.settimeout(10)
        try:
            client.ask(10, 0, text("readers"))
            while True:
                offsets = array(
                    *(struct.pack(">iq", partition, self.commits) + text("") for partition in range(PARTITIONS))
                )
                request = text("readers") + struct.pack(">ihq", -1, 0, -1) + array(text("events") + offsets)
                if client.ask(8, 2, request)[-2:] != b"\0\0":
                    return
                self.commits, self.committed_at = self.commits + 1, time.monotonic()
                time.sleep(0.2)
        finally:
            client.close()

    def run(self):
        while True:
            try:
                self.commit_through(random.choice(self.cluster.ports))
            except OSError, AssertionError:
                pass  # the node is restarting
            time.sleep(0.2)


class Drill:
    def __init__(self, lab):
        self.lab, self.volumes = lab, []
        self.images = lab.directory / "images"
        self.images.mkdir()
        shell("mount", "-t", "tmpfs", "none", self.images)
        self.cluster = Cairn(lab, "node", 3, ("--journal-bytes", "1"), prepare=self.give_volume)
        self.cluster.run("cluster", "balance", "pause")
        for volume in self.volumes:
            volume.hold_back_growth()
        self.cluster.run("topic", "create", "events", "--partitions", str(PARTITIONS), "--timeout", str(LIMIT_S))
        self.cluster.run("topic", "create", "bulk", "--partitions", "2", "--segment-bytes", "8000000")
        self.cluster.await_settled()
        self.group = Group(self.cluster)
        self.group.start()
        wait_until(lambda: self.group.commits, "the group commits")

    def give_volume(self, node):
        self.volumes.append(Volume(self.images / node.name, node.data))

    def unmount(self):
        self.lab.stop_all()
        shell("umount", "-l", *(volume.directory for volume in self.volumes), self.images)

    def free_mb(self):
        return [round(volume.free_bytes() / 1e6, 1) for volume in self.volumes]

    def full_nodes(self):
        return self.cluster.attempt("cluster", "why").stdout.count("its disk is full")

    def fill(self, topic):
        """Until a majority is full, and the group has used its part of the reserve."""
        records = self.lab.directory / "records"
        if not records.exists():
            value = os.urandom(5000).hex()
            records.write_text("".join(f"{number}:{value}\n" for number in range(VOLUME_MB * 130)))
        words = [
            "-P",
            "-b",
            self.cluster.address,
            "-t",
            topic,
            "-K",
            ":",
            "-l",
            str(records),
            "-X",
            "queue.buffering.max.kbytes=8000",
        ]
        producer = self.lab.start("producer", [*kcat_command(self.cluster.address, "producer"), *words])
        wait_until(
            lambda: self.full_nodes() >= 2 and time.monotonic() - self.group.committed_at > 5,
            "the volumes are full",
            LIMIT_S,
        )
        producer.stop()

    def restart(self, how):
        for node in self.cluster.nodes:
            os.killpg(node.popen.pid, how)
        for node in self.cluster.nodes:
            assert node.popen.wait() in (0, -signal.SIGKILL), node.exit_report()
        for node in self.cluster.nodes:
            node.start_listening()
        # This needs a login, and so a controller.
        self.cluster.run_until_ok("topic", "list", limit_s=LIMIT_S)

    def fill_and_restart(self, topic, how):
        self.fill(topic)
        self.restart(how)
        # A restart gives the journal's space back.
        self.fill(topic)

    def expect_recovery(self, remedy):
        began, before = time.monotonic(), self.free_mb()
        try:
            wait_until(
                lambda: all(volume.free_bytes() > ROOM_BYTES for volume in self.volumes),
                f"{remedy} frees space",
                LIMIT_S,
            )
            freed_s = time.monotonic() - began
            commits = self.group.commits
            self.cluster.await_settled()
            self.cluster.run("produce", "default", stdin="a record\n")
            wait_until(lambda: self.group.commits > commits, "the group commits again")
        except AssertionError as error:
            error.add_note(f"MB free: {self.free_mb()}\n{self.cluster.attempt('cluster', 'why').stdout}")
            raise
        print(f"{FILE_SYSTEM}, {remedy}: {before} MB free, then room after {freed_s:.0f} s", flush=True)

    def alter(self, topic, *words):
        self.cluster.run_until_ok("topic", "alter", topic, *words, limit_s=LIMIT_S)

    def delete_records(self, topic):
        self.cluster.run_until_ok(
            "topic", "delete-records", topic, "--before", "end", "--yes", "--timeout", "60", limit_s=LIMIT_S
        )

    def move_a_replica(self):
        """Frees the last full node. A majority of the replicas must have space to commit the move."""
        first = self.cluster.nodes[0]
        for volume in self.volumes[1:]:
            volume.enlarge()
        spare = Node(self.lab, "spare", *first.flags)
        spare.joins, spare.environment = [first], first.environment
        spare.start_listening()
        wait_until(lambda: spare.name in self.cluster.node_ids(), "the spare node joins", LIMIT_S)
        self.cluster.run_until_ok(
            "cluster", "move", "bulk", "0", "--from", first.name, "--to", spare.name, limit_s=LIMIT_S
        )
        wait_until(lambda: self.volumes[0].free_bytes() > ROOM_BYTES, "the move frees space", LIMIT_S)
        print(f"{FILE_SYSTEM}, a move: {self.free_mb()} MB free", flush=True)

    def run(self):
        began = time.monotonic()
        self.fill_and_restart("events", signal.SIGTERM)
        # No record has expired yet.
        self.alter("events", "--retention-ms", f"{time.monotonic() - began:.0f}s")
        self.expect_recovery("expiry")
        self.alter("events", "--retention-ms", "-1")

        self.fill_and_restart("events", signal.SIGKILL)
        self.alter("events", "--retention-ms", "1s")
        self.expect_recovery("a shorter retention")
        self.alter("events", "--retention-ms", "-1")

        self.fill_and_restart("events", signal.SIGTERM)
        self.delete_records("events")
        self.expect_recovery("delete-records")

        self.fill_and_restart("bulk", signal.SIGKILL)
        self.alter("bulk", "--retention-bytes", "10000000")
        self.expect_recovery("a lower size limit")
        self.alter("bulk", "--retention-bytes", "-1")

        self.fill_and_restart("bulk", signal.SIGTERM)
        for volume in self.volumes:
            volume.enlarge()
        self.expect_recovery("a larger volume")

        self.fill_and_restart("bulk", signal.SIGTERM)
        self.cluster.run_until_ok("topic", "delete", "bulk", "--yes", limit_s=LIMIT_S)
        self.expect_recovery("topic delete")

        self.cluster.run("topic", "create", "bulk", "--partitions", "2")
        self.fill_and_restart("bulk", signal.SIGTERM)
        self.move_a_replica()


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Lab(CAIRN, under=["secured"]) as lab:
        drill = Drill(lab)
        try:
            drill.run()
        finally:
            drill.unmount()


main()
