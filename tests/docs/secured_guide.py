"""secured_guide.py cairn|curl PROGRAM ARGUMENT... — runs one command of a page for `tests/docs/run --secured`.

The node gets TLS, passwords and ACL rules. Every other command runs as a user with exactly the permissions that
docs/ops/permissions.md states for it."""

import os
import re
import subprocess
import sys
from pathlib import Path

import access
import secured

ADDRESS = "127.0.0.1:8400"
SCRATCH = Path(os.environ["CAIRN_DOCS_SCRATCH"])
CAIRN, SECRETS = str(SCRATCH / "real-cairn"), SCRATCH / "secrets"
access.AUTHORITIES[8400] = SECRETS / "ca.pem"


def user_for(*given: str) -> str:
    """Creates the user on first use."""
    rows = [row for row in secured.commands() if row.split()[0] == given[0] and set(row.split()) <= set(given)]
    if not rows:
        sys.exit(f"docs/ops/permissions.md does not state the permissions of: cairn {' '.join(given)}")
    row = max(rows, key=len)
    user = re.sub(r"\W+", "-", row)
    if not (created := SECRETS / f"{user}.created").exists():
        for command in (
            ["user", "set", user, "--new-password-file", secured.password_file(SECRETS, user)],
            *secured.grants_for(user, row, "*"),
        ):
            subprocess.run(
                [CAIRN, *command, *access.login_flags(ADDRESS, "admin")],
                check=True,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
            )
        created.touch()
    return user


def producer_settings() -> dict[str, str]:
    return access.kafka_settings(ADDRESS, user_for("produce"))


def worker_settings() -> dict[str, str]:
    return access.kafka_settings(ADDRESS, user_for("consume", "--queue"))


def registry_settings() -> dict[str, str]:
    return access.registry_settings(ADDRESS, user_for("schema", "register"))


def main(name: str, program: str, *given: str) -> None:
    if name == "curl":
        user = user_for(
            *(("consume", "--queue") if any("/cairn.v1.Queues/" in word for word in given) else ("produce",))
        )
        arguments = [
            *(re.sub(f"^(http://)?{ADDRESS}", f"https://{ADDRESS}", word) for word in given),
            "--fail-with-body",
            "--cacert",
            str(SECRETS / "ca.pem"),
            "--user",
            f"{user}:{access.password_of(user)}",
        ]
    elif given[0] == "server":
        for created in SECRETS.glob("*.created"):  # a page may start a second cluster, which has no users yet
            created.unlink()
        arguments = [*given, *secured.node_flags(CAIRN, SECRETS)]
    else:
        arguments = [*given, *access.login_flags(ADDRESS, user_for(*given))]
    os.execv(program, [name, *arguments])


if __name__ == "__main__":
    main(*sys.argv[1:])
