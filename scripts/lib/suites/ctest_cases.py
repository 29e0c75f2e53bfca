"""Runs a `cases` step: a selection of the tests that CTest knows."""

import json
import os
import subprocess
import tempfile
from collections import defaultdict
from fnmatch import fnmatchcase
from pathlib import Path
from xml.etree import ElementTree

from stamps import Stamp, program_state
from suite_run import SuiteRun
from suite_table import Selection, Suite, select

SLOTS_PER_CORE = 5  # as in cmake/CairnTargets.cmake


def list_tests(build: Path) -> list[tuple[str, list[str]]]:
    """The name and command of each test, in the order of CTest's numbers."""
    listing = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=build))
    return [(test["name"], test.get("command", [""])) for test in listing["tests"]]


def run_ctest(run: SuiteRun, build: Path, numbers: list[int], environment: dict[str, str]) -> set[str]:
    """Returns the names of the tests that passed."""
    with tempfile.TemporaryDirectory() as scratch:
        report = Path(scratch) / "report.xml"
        under = ["tests/lib/under", environment["CAIRN_CONDITIONS"]] if "CAIRN_CONDITIONS" in environment else []
        _, output = run.execute(
            [
                *under,
                "ctest",
                "--test-dir",
                str(build),
                "--output-on-failure",
                "--output-junit",
                str(report),
                "--test-output-truncation",
                "head",
                "--parallel",
                str(len(os.sched_getaffinity(0)) * SLOTS_PER_CORE),
                "-I",
                ",".join(map(str, [0, 0, 0, *numbers])),
            ],
            environment,
        )
        cases = ElementTree.parse(report).findall("testcase") if report.exists() else []
    if len(cases) != len(numbers):
        run.fail(f"ctest reported {len(cases)} of {len(numbers)} tests", output)
    passed = set()
    for case in cases:
        name, skipped = case.attrib["name"], case.find("skipped")
        run.times.append((float(case.attrib["time"]), name))
        if case.attrib["status"] == "run":
            run.passed += 1
            passed.add(name)
        elif skipped is not None and skipped.attrib["message"].startswith("SKIP_"):  # not a missing program
            run.skip(name, case.findtext("system-out", ""))
        else:
            run.fail(name, case.findtext("system-out", ""))
    return passed


def run_cases(run: SuiteRun, selection: Selection, table: list[Suite], again: bool) -> None:
    build = Path("build") / selection.preset
    tests = list_tests(build)
    chosen = set(select(selection, [name for name, _ in tests], table))
    for pattern in selection.included:
        if not any(fnmatchcase(name, pattern) for name in chosen):
            run.fail(f"the pattern {pattern} selects no test of {build}")

    # Only the unit tests of src/ depend on nothing but their program and its data.
    units: dict[Path, set[str]] = defaultdict(set)
    for name, command in tests:
        layer = name.partition("/")[0]
        if name in chosen and Path(command[0]).name == f"{layer}_test" and Path("src", layer).is_dir():
            units[Path(command[0])].add(name)
    stamps = {}
    for program, names in units.items():
        stamp = Stamp(f"{run.name}.{program.name}", program_state(program), sorted(names), selection)
        if stamp.has_passed() and not again:
            run.unchanged += len(names)
            chosen -= names
        else:
            stamps[program] = stamp
    if chosen:
        passed = run_ctest(
            run, build, [number for number, (name, _) in enumerate(tests, 1) if name in chosen], selection.environment
        )
        for program, stamp in stamps.items():
            stamp.record(units[program] <= passed)
