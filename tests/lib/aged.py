"""The condition `aged`: gives a new cluster the history of one that has run for months."""

import contextlib
import signal
import ssl
import struct
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from kafka_client import KafkaClient, array, text
from processes import wait_until

if TYPE_CHECKING:
    from harness import Cairn
    from nodes import Node

CONNECTIONS = 60  # their changes share syncs
MAX_ROUNDS = 300  # a node writes a snapshot after 4,096 changes
RECORDS = [f"{number:01000}" for number in range(300)]
TRIMMED = 150


def connect(port: int, login: Sequence[str]) -> KafkaClient:
    """`login` has flags of the `cairn` command."""
    words = [part for word in login for part in word.split("=", 1)]
    flags = dict(zip(words[::2], words[1::2], strict=True))
    tls = ssl.create_default_context(cafile=flags["--tls-ca-file"]) if "--tls-ca-file" in flags else None
    if tls and "--tls-cert-file" in flags:
        tls.load_cert_chain(flags["--tls-cert-file"], flags["--tls-key-file"])
    password = Path(flags["--password-file"]).read_text().rstrip("\n") if "--password-file" in flags else ""
    return KafkaClient(port, flags.get("--user"), password, tls)


def force_snapshot(nodes: list[Node], login: Sequence[str] = ()) -> None:
    """Sets and removes quotas until each of the nodes has written a new metadata snapshot.
    The settings end as they began."""

    def versions() -> list[int]:
        return [
            path.stat().st_mtime_ns if path.exists() else 0
            for path in (node.data / "controller/metadata.snapshot" for node in nodes)
        ]

    def change(removes: bool) -> bool:
        for number, client in enumerate(clients):
            entity = array(text("client-id") + text(f"aged-{number}"))
            client.send(
                49, 0, array(entity + array(text("producer_byte_rate") + struct.pack(">d?", 1e9, removes))) + b"\0"
            )
        return {client.receive()[8:10] for client in clients} == {b"\0\0"}

    before = versions()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(connect(nodes[0].port, login))) for _ in range(CONNECTIONS)]
        for _ in range(MAX_ROUNDS):
            wait_until(lambda: change(removes=False), "quotas are set")
            wait_until(lambda: change(removes=True), "quotas are removed")
            if all(now != then for now, then in zip(versions(), before, strict=True)):
                return
    raise AssertionError("a node has written no metadata snapshot")


def topics_of(cluster: Cairn) -> tuple[str, str]:
    return f"aged-{cluster.name}-trimmed", f"aged-{cluster.name}-recreated"


def write_history(cluster: Cairn, nodes: list[Node]) -> None:
    """Afterwards, a node that acts on its snapshot loses records of both topics, which `verify` notices."""
    trimmed, recreated = topics_of(cluster)
    cluster.run(
        "topic",
        "create",
        trimmed,
        recreated,
        "--partitions",
        "1",
        "--segment-bytes",
        "64KiB",
        "--retention-ms",
        "1000ms",
    )
    cluster.run("produce", recreated, stdin="of the deleted topic\n")
    force_snapshot(nodes, cluster.as_user("operator").login)
    cluster.run("topic", "alter", trimmed, "--retention-ms", "-1")
    cluster.run("topic", "delete", recreated, "--yes")
    cluster.run("topic", "create", recreated, "--partitions", "1", "--segment-bytes", "64KiB")
    for topic in (trimmed, recreated):
        cluster.run("produce", topic, "--batch-bytes", "16KiB", stdin="\n".join(RECORDS))
    cluster.run("topic", "delete-records", trimmed, "--before", str(TRIMMED), "--yes")


def age(cluster: Cairn) -> None:
    write_history(cluster, cluster.nodes)
    if len(cluster.nodes) >= 3:  # a smaller cluster would lose its quorum
        cluster.replace(cluster.nodes[-1])
    for node in cluster.nodes:
        assert node.stop(signal.SIGTERM) == 0, node.output()[-3000:]
    cluster.start_all()
    verify(cluster)


def verify(cluster: Cairn) -> None:
    for topic, expected in zip(topics_of(cluster), (RECORDS[TRIMMED:], RECORDS), strict=True):
        found = cluster.run("consume", topic, "--linearizable").split()
        assert found == expected, (
            f"{topic} has {len(found)} records, which differ from the {len(expected)} that it must keep"
        )
