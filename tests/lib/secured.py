"""The condition `secured`: TLS, passwords, and users whose ACL rules are read from docs/ops/permissions.md."""

import base64
import functools
import re
import subprocess
from pathlib import Path

from access import password_of
from conditions import ROOT

# The operations of each user, on all names. `operator` has every operation that needs no super user.
USERS = {
    "producer": ("Produce", "InitProducerId", "RegisterSchema", "Transact"),
    "consumer": ("Consume", "UseGroup", "UseTopicInGroup", "ReadSchemas"),
    "observer": ("DescribeCluster", "DescribeTopic", "DescribeGroup", "DescribeTransaction"),
    "owner": ("CreateTopic", "AlterTopic", "AlterConfigs", "DeleteTopic", "DeleteRecords"),
}
# The commands, gRPC methods and HTTP requests that each of them makes.
REQUESTS = {
    "producer": r"produce|schema register|POST /subjects/|\S+/(Produce|InitProducer|WriteRecords|EndTransaction)$",
    "consumer": r"consume|group reset|\S+/(Consume|CommitOffsets|Receive|Acknowledge)$",
    "observer": r"cluster (status|why)|(topic|group|transaction) (list|describe)|GET /(subjects|schemas)|"
    r"\S+/(FetchOffsets|DescribeTransaction)$",
    "admin": r"topic (alter|delete) _schemas",
    "owner": r"topic (?!create _schemas)",
}
RESOURCE_FLAGS = {
    "topic": "--topics",
    "group": "--groups",
    "transactional-id": "--transactions",
    "cluster": "--cluster",
}


def user_for(request: str) -> str:
    return next((user for user, pattern in REQUESTS.items() if re.match(pattern, request)), "operator")


@functools.cache
def manual() -> dict[str, list[tuple[str, str]]]:
    """For each operation, its resource types, with the first ACL operation that the manual names."""
    table: dict[str, list[tuple[str, str]]] = {}
    for line in (ROOT / "docs/ops/permissions.md").read_text(encoding="utf-8").splitlines():
        if row := re.match(r"\| (\w+) \| (?:each listed )?([\w-]+) \| [^|]+ \| `([\w-]+)`", line):
            table.setdefault(row[1], []).append((row[2], row[3]))
    return table


def allow_commands(user: str, operations: tuple[str, ...], names: str) -> list[list[str]]:
    needed = sorted({rule for operation in operations for rule in manual()[operation]})
    return [
        ["acl", "allow", user, ",".join(allowed), flag, *([] if resource == "cluster" else [names])]
        for resource, flag in RESOURCE_FLAGS.items()
        if (allowed := [operation for kind, operation in needed if kind == resource])
    ]


@functools.cache
def commands() -> dict[str, dict[str, list[str]]]:
    """For each command of the manual's table, its ACL operations by resource type."""
    section = (
        (ROOT / "docs/ops/permissions.md")
        .read_text(encoding="utf-8")
        .partition("\n## Commands")[2]
        .partition("\n## ")[0]
    )
    rows = [
        [re.findall("`([^`]+)`", cell) for cell in line.split("|")[1:-1]]
        for line in section.splitlines()
        if line.startswith("| `")
    ]
    return {
        command: dict(zip(("topic", "group", "cluster"), row[1:], strict=True)) for row in rows for command in row[0]
    }


def grants_for(user: str, command: str, names: str) -> list[list[str]]:
    return [
        ["acl", "allow", user, ",".join(allowed), RESOURCE_FLAGS[resource], *([] if resource == "cluster" else [names])]
        for resource, allowed in commands()[command].items()
        if allowed
    ]


def password_file(directory: Path, user: str) -> str:
    path = directory / f"{user}.password"
    if not path.exists():
        path.write_text(password_of(user))
    return str(path)


def tls_flags(program: str, directory: Path, side: str) -> list[str]:
    """For the side "server" or "peer". Creates the certificates in `directory` on first use."""
    if not directory.exists():
        for words in (["init"], ["issue", "node", "--node"]):
            subprocess.run([program, "certs", *words, "--dir", directory], check=True, stdout=subprocess.DEVNULL)
    names = {"cert": "node", "key": "node-key"} | ({"ca": "ca"} if side == "peer" else {})
    return [f"--{side}-tls-{kind}-file={directory}/{name}.pem" for kind, name in names.items()]


def node_flags(program: str, directory: Path) -> list[str]:
    return [
        *tls_flags(program, directory, "server"),
        *tls_flags(program, directory, "peer"),
        "--passwords",
        "--admin-password-file",
        password_file(directory, "admin"),
        "--acl-rules",
        "--encrypt",
        base64.b64encode(bytes(range(32))).decode(),
    ]
