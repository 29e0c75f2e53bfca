"""The production conditions of tests/README.md: their names, and the environment that switches them on."""

import hashlib
import os
import subprocess
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ALL = frozenset({"aged", "cloud", "busy", "secured"})


def parse(names: Iterable[str]) -> frozenset[str]:
    chosen = frozenset(filter(None, names))
    if unknown := chosen - ALL - {"all"}:
        raise SystemExit(f"unknown condition '{min(unknown)}'; expected {', '.join(sorted(ALL))} or all")
    return ALL if "all" in chosen else chosen


def requested() -> frozenset[str]:
    return parse(os.environ.get("CAIRN_CONDITIONS", "").split(","))


def build_library() -> Path:
    source = Path(__file__).with_suffix(".c")
    library = ROOT / f"build/conditions/{hashlib.sha256(source.read_bytes()).hexdigest()[:16]}.so"
    if any(separator in str(library) for separator in " :"):
        raise SystemExit(f"LD_PRELOAD cannot name {library}; use a clone without a space or a colon in its path")
    if not library.exists():
        library.parent.mkdir(parents=True, exist_ok=True)
        partial = library.with_suffix(f".{os.getpid()}")  # concurrent tests may build it, too
        subprocess.run(
            [
                "cc",
                "-shared",
                "-fPIC",
                "-O2",
                "-U_FORTIFY_SOURCE",
                "-Wall",
                "-Wextra",
                "-Werror",
                "-o",
                partial,
                source,
            ],
            check=True,
        )
        partial.replace(library)
    return library


def variables(chosen: frozenset[str]) -> dict[str, str]:
    result = {
        "CAIRN_CONDITIONS": ",".join(sorted(chosen)),
        "CAIRN_CONDITIONS_SEED": os.environ.get("CAIRN_CONDITIONS_SEED", "1"),
    }
    if chosen & {"cloud", "busy"}:
        result["LD_PRELOAD"] = " ".join(
            dict.fromkeys([*os.environ.get("LD_PRELOAD", "").split(), str(build_library())])
        )
    return result
