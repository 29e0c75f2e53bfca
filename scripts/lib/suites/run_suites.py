"""Interprets tests/suites for scripts/test, which has the help text. Runs in the root of the tree."""

import argparse
import difflib
import os
import shutil
import subprocess
import sys
import textwrap
import time
from pathlib import Path

from background import Background
from ctest_cases import run_cases
from last_passes import (
    TABLE,
    TIME_FORMAT,
    Pass,
    clean_commit,
    oldest_first,
    read_passes,
    record_pass,
    tree_equals,
)
from stamps import Stamp, tree_state
from suite_run import SuiteRun
from suite_table import TIERS, Suite, parse_selection, read_table

RELEASE_BINARY = "build/release/bin/cairn"
SLOW_SECONDS = 60  # slower tests are named in the summary


def positive_number(text: str) -> str:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"expected a positive number, not '{text}'")
    return str(int(text))


def files_changed_since(commit: str) -> list[Path]:
    """A moved file counts at both places."""
    names = b""
    for words in (
        ["diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--"],
        ["ls-files", "-z", "--others", "--exclude-standard"],
    ):
        done = subprocess.run(["git", *words], capture_output=True, check=False)
        if done.returncode != 0:
            raise argparse.ArgumentTypeError(f"expected a commit of this repository, not '{commit}'")
        names += done.stdout
    return [Path(os.fsdecode(name)) for name in names.split(b"\0") if name]


def parse_options(table: list[Suite]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/test", usage="%(prog)s [OPTION...] [SUITE...]; see --help and --list", allow_abbrev=False
    )
    for tier in TIERS:
        parser.add_argument(f"--{tier}", dest="tiers", action="append_const", const=tier)
    parser.add_argument("--since", dest="changed", type=files_changed_since)
    parser.add_argument("--stale", action="store_true")
    parser.add_argument("--minutes", type=positive_number)
    parser.add_argument("--dry-run", action="store_true")
    parser.add_argument("--again", action="store_true")
    parser.add_argument("--fuzz-seconds", type=positive_number)
    parser.add_argument("--sim-seeds", type=positive_number)
    parser.add_argument("suites", nargs="*", type=str.lower)
    options = parser.parse_intermixed_args()
    if options.minutes and not options.stale:
        parser.error("--minutes requires --stale")
    if options.stale and (
        options.suites or options.tiers or options.changed is not None or options.fuzz_seconds or options.sim_seeds
    ):
        parser.error(
            "--stale chooses its suites and runs them in full; it accepts only --minutes, --again and --dry-run"
        )
    if options.stale and not options.dry_run and clean_commit() is None:
        parser.error("--stale records its passes by commit, so it requires a clean git tree; see git status")
    names = [suite.name for suite in table]
    for name in options.suites:
        if name not in names:
            similar = difflib.get_close_matches(name, names, 1)
            parser.error(f"unknown suite '{name}'" + (f"; did you mean '{similar[0]}'?" if similar else ""))
    return options


def stamp_of(name: str, options: argparse.Namespace) -> Stamp:
    return Stamp(name, tree_state(), options.fuzz_seconds, options.sim_seeds)


def stale_names(table: list[Suite], options: argparse.Namespace) -> list[str]:
    passes = read_passes()
    names = oldest_first((suite.name for suite in table if suite.tier == "long"), passes)
    failed = {name for name in names if stamp_of(name, options).has_failed()}
    if not options.again:
        current = {commit for commit in {row.commit for row in passes.values()} if tree_equals(commit)}
        names = [name for name in names if name in failed or name not in passes or passes[name].commit not in current]
    # Otherwise a failing suite would stay the oldest, and use up the time of each resumed run.
    return sorted(names, key=lambda name: name in failed)


def choose(table: list[Suite], options: argparse.Namespace) -> list[Suite]:
    if options.stale:
        names = stale_names(table, options)
    elif options.changed is None:
        names = options.suites or [suite.name for suite in table if suite.tier in (options.tiers or ["quick"])]
    else:
        whole_tiers = set(options.tiers or []) - {"long"}
        names = options.suites + [
            suite.name for suite in table if suite.tier in whole_tiers or any(map(suite.covers, options.changed))
        ]
    by_name = {suite.name: suite for suite in table}
    return [by_name[name] for name in dict.fromkeys(names + (["fuzz"] if options.fuzz_seconds else []))]


def meet_requirements(suite: Suite, run: SuiteRun) -> bool:
    known = {line.partition(" ")[0] for line in Path("scripts/packages").read_text(encoding="utf-8").splitlines()}
    groups = [one for one in suite.requirements if one in known]
    missing = [
        one
        for one in suite.requirements
        if one not in known and not (os.geteuid() == 0 if one == "root" else shutil.which(one))
    ]
    if missing:
        run.skipped.append(f"requires {', '.join(missing)}")
        return False
    if not run.prepare(f"scripts/install-dependencies --groups={','.join(groups)}"):
        return False
    return not any(RELEASE_BINARY in step for step in suite.steps) or run.prepare("scripts/build release cairn")


def run_steps(suite: Suite, run: SuiteRun, table: list[Suite], again: bool, background: Background) -> None:
    if not meet_requirements(suite, run):
        return
    for step in suite.steps:
        print(f"   {textwrap.shorten(step, 118, placeholder=' ...')}", flush=True)
        if selection := parse_selection(step):
            run_cases(run, selection, table, again)
        elif step.endswith(" &"):
            background.add(step.removesuffix(" &"))
        elif step == "wait":
            background.wait()
        elif not step.startswith("scripts/build "):
            run.check(step)
        elif not run.prepare(step):
            return
        elif step is suite.steps[-1]:  # the build is the check
            run.passed += 1


def is_resized(suite: Suite) -> bool:
    """True if --sim-seeds or --fuzz-seconds replaces the amount of work that the table gives the suite."""
    return any(
        os.environ[variable] and variable in step for variable in ("SIM_SEEDS", "FUZZ_SECONDS") for step in suite.steps
    )


def record(suite: Suite, run: SuiteRun, commit: str | None) -> str:
    """Records a pass that began on `commit`, or on a tree that was not clean. Returns a message for the user."""
    if commit is None:
        return "not recorded: this is not a clean git tree"
    if not tree_equals(commit):
        return "not recorded: the tree changed during the run"
    if is_resized(suite):
        return "not recorded: an option changed the suite's size"
    record_pass(suite.name, Pass(ended=time.strftime(TIME_FORMAT, time.gmtime()), commit=commit, seconds=run.seconds()))
    return f"recorded in {TABLE}; commit it"


def run_suite(suite: Suite, table: list[Suite], options: argparse.Namespace, background: Background) -> SuiteRun:
    run = SuiteRun(suite.name)
    if suite.tier != "long":
        run_steps(suite, run, table, options.again, background)
        return run
    stamp = stamp_of(suite.name, options)
    must_run = options.again or options.suites or options.stale
    if stamp.has_passed() and not must_run:
        run.unchanged += 1
        return run

    commit = clean_commit()
    run_steps(suite, run, table, again=True, background=background)
    has_passed = not run.failed and not run.skipped
    stamp.record(has_passed)
    if has_passed:
        print(f"   {record(suite, run, commit)}", flush=True)
    return run


def expected_seconds(suite: Suite) -> int:
    """Judges by the last pass. A suite without one may start while any time is left, or it would never get one."""
    last = read_passes().get(suite.name)
    return last.seconds if last else 0


def expected_to_fit(chosen: list[Suite], seconds_left: int) -> list[Suite]:
    fitting = []
    for suite in chosen:
        if (seconds := expected_seconds(suite)) < seconds_left:
            fitting.append(suite)
            seconds_left -= seconds
    return fitting


def print_oldest_pass(table: list[Suite]) -> None:
    passes = read_passes()
    names = oldest_first((suite.name for suite in table if suite.tier == "long"), passes)
    if missing := [name for name in names if name not in passes]:
        print(f"{len(missing)} of {len(names)} long suites have no recorded pass (scripts/test --stale)")
    elif names:
        print(
            f"The oldest pass of a long suite is that of {names[0]}, at {passes[names[0]].ended} (scripts/test --stale)"
        )


def print_left_out(table: list[Suite], chosen: list[Suite]) -> None:
    for tier in TIERS:
        if names := [suite.name for suite in table if suite.tier == tier and suite not in chosen]:
            print(
                textwrap.fill(
                    f"Left out (scripts/test --{tier}): {', '.join(names)}",
                    120,
                    subsequent_indent="  ",
                    break_on_hyphens=False,
                )
            )


def run_suites(chosen: list[Suite], table: list[Suite], options: argparse.Namespace) -> list[tuple[SuiteRun, bool]]:
    """Returns each run, and whether a skip in it is a failure."""
    runs = []
    background = Background()
    deadline = time.monotonic() + 60 * int(options.minutes) if options.minutes else None
    try:
        for number, suite in enumerate(chosen, 1):
            if deadline is not None and expected_seconds(suite) >= deadline - time.monotonic():
                print(f"== {suite.name} ({number} of {len(chosen)}) does not fit in the remaining time", flush=True)
                continue
            print(f"== {suite.name} ({number} of {len(chosen)})", flush=True)
            run = run_suite(suite, table, options, background)
            run.stop_clock()
            print(f"   {run.summary()}", flush=True)
            runs.append((run, suite.tier != "quick" or bool(os.environ.get("CI"))))
        background.wait()
    finally:
        background.cancel()
    return runs + ([(background.run, True)] if background.run else [])


def main() -> int:
    table = read_table(Path("tests/suites"))
    options = parse_options(table)
    # RapidCheck would choose a new seed in each run. The suite `properties` tries new ones.
    os.environ.setdefault("RC_PARAMS", "seed=377295005971350834")
    os.environ.setdefault(
        "MAVEN_OPTS", "-XX:TieredStopAtLevel=1"
    )  # Maven ends before the optimising JIT compiler pays off
    os.environ.update(
        AWS_EC2_METADATA_DISABLED="true",  # no test may use the role of the machine that runs it
        CAIRN_DEBUG_CHECKS="1",
        ASAN_OPTIONS="detect_stack_use_after_return=1",
        UBSAN_OPTIONS="print_stacktrace=1",
        TSAN_OPTIONS=f"second_deadlock_stack=1 suppressions='{Path.cwd()}/scripts/tsan-suppressions'",
        FUZZ_SECONDS=options.fuzz_seconds or "",
        SIM_SEEDS=options.sim_seeds or "",
    )
    chosen = choose(table, options)
    if options.dry_run:
        if options.minutes:
            chosen = expected_to_fit(chosen, 60 * int(options.minutes))
        print("Selected:", " ".join(suite.name for suite in chosen) or "no suite")
        return 0
    began = time.monotonic()
    passed = failed = 0
    summary = []
    runs = run_suites(chosen, table, options)
    for run, skip_fails in runs:
        passed += run.passed + run.unchanged
        failed += len(run.failed) + (len(run.skipped) if skip_fails else 0)
        summary.append(run.summary())
        summary += [f"    failed: {what} (see {run.log})" for what in run.failed]
        summary += [f"    skipped: {what}" for what in run.skipped]
        summary += [
            f"    slow: {name}, {seconds:.0f} s"
            for seconds, name in sorted(run.times, reverse=True)
            if seconds > SLOW_SECONDS
        ]
    print("", *summary, f"{'total':20} {time.monotonic() - began:5.0f} s", "", sep="\n")
    started = {run.name for run, _ in runs}
    if postponed := [suite.name for suite in chosen if suite.name not in started]:
        print(f"Still stale, for lack of time: {', '.join(postponed)}")
    print_oldest_pass(table)
    if not options.suites and not options.stale:
        print_left_out(table, chosen)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
