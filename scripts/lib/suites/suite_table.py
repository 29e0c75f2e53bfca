"""Reads tests/suites, whose header describes the format."""

import re
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from string import Template

TIERS = ("quick", "ci", "long")


@dataclass
class Selection:
    """A step of the form `[NAME=VALUE...] cases PRESET PATTERN...`."""

    environment: dict[str, str]
    preset: str
    included: list[str]
    excluded: list[str]


@dataclass
class Suite:
    name: str
    tier: str
    requirements: list[str]
    steps: list[str] = field(default_factory=list)
    covered: list[Path] = field(default_factory=list)

    def covers(self, file: Path) -> bool:
        return any(file.is_relative_to(path) for path in self.covered)


def expand_lists(words: list[str]) -> list[str]:
    """A word may contain one list, as in `src/{log,env}` or `process/{Kill,Stop}Test.*`."""
    expanded = []
    for word in words:
        prefix, _, rest = word.partition("{")
        items, _, suffix = rest.partition("}")
        expanded += [prefix + item + suffix for item in items.split(",")]
    return expanded


def parse_selection(step: str) -> Selection | None:
    """None if the step is a shell command."""
    match = re.fullmatch(r"((?:\w+=\S+ +)*)cases +(\w+) +(.+)", step)
    if not match:
        return None
    patterns = expand_lists(match[3].split())
    return Selection(
        dict(re.findall(r"(\w+)=(\S+)", match[1])),
        match[2],
        [one for one in patterns if not one.startswith("-")],
        [one[1:] for one in patterns if one.startswith("-")],
    )


def read_table(path: Path) -> list[Suite]:
    suites: list[Suite] = []
    variables: dict[str, str] = {}
    for raw in path.read_text(encoding="utf-8").replace("\\\n", " ").splitlines():
        line = " ".join(Template(raw).safe_substitute(variables).split())
        if not line or line.startswith("#"):
            continue
        if raw[0].isspace() and suites and line.startswith("covers "):
            suites[-1].covered += map(Path, expand_lists(line.split()[1:]))
        elif raw[0].isspace() and suites:
            suites[-1].steps.append(line)
        elif assignment := re.fullmatch(r"(\w+)=(.*)", line):
            variables[assignment[1]] = assignment[2]
        else:
            row = line.split(maxsplit=3)
            if len(row) < 4 or row[1] not in TIERS or any(suite.name == row[0] for suite in suites):
                raise SystemExit(f"{path}: expected a unique name, a tier, requirements and a command: {line}")
            suites.append(Suite(row[0], row[1], [] if row[2] == "-" else row[2].split(","), [row[3]]))
    for suite in suites:
        if suite.tier == "long" and any(step.endswith(" &") for step in suite.steps):
            raise SystemExit(
                f"{path}: the recorded result of the long suite {suite.name} would not include its background step"
            )
    return suites


def competes(selection: Selection) -> bool:
    """Whether the step shares the tests with the other steps, instead of running them again under other conditions."""
    return selection.preset == "test" and not selection.environment


def selections(suites: list[Suite]) -> list[Selection]:
    return [selection for suite in suites for step in suite.steps if (selection := parse_selection(step))]


def match_length(selection: Selection, test: str) -> int:
    """The length of the longest pattern that selects `test`, or 0."""
    if any(fnmatchcase(test, pattern) for pattern in selection.excluded):
        return 0
    return max((len(pattern) for pattern in selection.included if fnmatchcase(test, pattern)), default=0)


def select(selection: Selection, tests: list[str], table: list[Suite]) -> list[str]:
    rivals = [other for other in selections(table) if competes(other) and competes(selection)]
    return [
        test
        for test in tests
        if (length := match_length(selection, test)) and all(match_length(rival, test) <= length for rival in rivals)
    ]
