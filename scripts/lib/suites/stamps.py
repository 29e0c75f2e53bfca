"""Remembers what has passed, in build/passed, together with a digest of everything that the result depends on."""

import functools
import hashlib
import uuid
from collections.abc import Iterable
from pathlib import Path

from last_passes import TABLE

PACKAGES = Path("/var/lib/dpkg/status")


def digest(paths: Iterable[Path]) -> str:
    result = hashlib.sha256()
    for path in sorted(paths):
        if path.is_file():
            result.update(bytes(path) + hashlib.sha256(path.read_bytes()).digest())
    return result.hexdigest()


def program_state(program: Path) -> str:
    """A unit test program, the files that it may read, and the installed packages."""
    if not PACKAGES.exists():
        return str(uuid.uuid4())  # with unknown libraries, nothing counts as unchanged
    data = [
        path
        for top in ("src", "docs", "tests/process")
        for path in Path(top).rglob("*")
        if path.suffix not in (".cc", ".h")
    ]
    return digest([program, PACKAGES, *data])


@functools.cache
def tree_state() -> str:
    tops = [top for top in Path().iterdir() if top.name not in ("build", ".git", "compile_commands.json")]
    paths = (path for top in tops for path in (top, *top.rglob("*")))
    return digest(path for path in paths if "__pycache__" not in path.parts and path != TABLE)


class Stamp:
    def __init__(self, name: str, *state: object) -> None:
        self.path = Path("build/passed") / name
        self.state = hashlib.sha256(repr(state).encode()).hexdigest()

    def has_passed(self) -> bool:
        return self.path.exists() and self.path.read_text() == self.state

    def has_failed(self) -> bool:
        return self.path.exists() and self.path.read_text() == f"failed {self.state}"

    def record(self, passed: bool) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.write_text(self.state if passed else f"failed {self.state}")
