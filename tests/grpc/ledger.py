"""Seeded plans of gRPC calls, and the comparison of their results with what a topic holds. See clients/README.md."""

import hashlib
import random
import subprocess
from collections import Counter, defaultdict
from dataclasses import astuple, dataclass

from access import kcat_command
from harness import LIMIT_S

PARTITIONS = 3
PATIENT_MS = 600_000
OK, CANCELLED, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, FAILED_PRECONDITION, UNAVAILABLE = 0, 1, 4, 8, 9, 14


@dataclass
class Call:
    kind: str
    id: str
    topic: str
    partition: int
    count: int
    bytes: int
    bad: int = -1
    pause_ms: int = 0
    cancel_ms: int = -1
    deadline_ms: int = PATIENT_MS

    def line(self):
        return " ".join(map(str, astuple(self)))


@dataclass
class Result:
    seen: int
    digest: str
    code: int
    details: bytes
    message: str

    def value(self, name):
        """Of the status's ErrorInfo, or None. An entry of a protobuf map has its value right after its key."""
        _, found, rest = self.details.partition(name.encode() + b"\x12")
        return rest[1 : 1 + rest[0]].decode() if found else None

    @property
    def is_definite(self):
        return bool(self.details) and self.value("outcome") != "unknown"


def make_plan(seed, client, topic, calls):
    dice = random.Random(f"{seed} {client} {topic}")
    plan = {}
    for number in range(calls):
        kind = dice.choices(("write", "read", "unary"), (6, 2, 2))[0]
        count, size = dice.choices(((2_000, 100), (50, 2_000), (10, 100_000), (2, 900_000)), (8, 8, 2, 1))[0]
        call = Call(kind, f"{client}-{number}", topic, dice.randrange(PARTITIONS), count, size)
        if kind == "unary":
            call.count = min(count, 20)
        if kind != "read" and dice.random() < 0.2:
            call.bad = dice.randrange(call.count)
        if dice.random() < 0.2:
            call.pause_ms = dice.randrange(3_000)
        if dice.random() < 0.2:
            call.cancel_ms = dice.choice((0, dice.randrange(300)))
        elif dice.random() < 0.1:
            call.deadline_ms = dice.randrange(1, 300)
        plan[call.id] = call
    return plan


def parse_results(output):
    results = {}
    for line in output.splitlines():
        if line.startswith("call "):
            _, call_id, seen, digest, code, details, message = line.split(" ", 6)
            results[call_id] = Result(int(seen), digest, int(code), bytes.fromhex(details[1:]), message)
    return results


def digest_of(lines):
    return hashlib.sha256("".join(lines).encode()).hexdigest()


class Stored:
    """The records of a topic, as a Kafka client reads them."""

    def __init__(self, address, topic):
        read = [*kcat_command(address, "consumer"), "-C", "-t", topic, "-e", "-q", "-f", r"%p %o %k %S\n"]
        self.by_partition, self.by_call = defaultdict(list), defaultdict(list)
        for row in subprocess.check_output(read, text=True, timeout=5 * LIMIT_S).splitlines(keepends=True):
            partition, line = row.split(" ", 1)
            self.by_partition[int(partition)].append(line)
            self.by_call[line.split(" ")[1].split(":")[0]].append(line)

    def fault_of(self, call, result):
        """What is wrong with the records, or None."""
        lines = self.by_partition[call.partition] if call.kind == "read" else self.by_call[call.id]
        if digest_of(lines[: result.seen]) != result.digest:
            return "its responses differ from the topic"
        if call.kind == "read":
            return None

        indexes = [int(line.split(" ")[1].split(":")[1]) for line in lines]
        if indexes != list(range(len(indexes))):
            return "its records have a gap, a duplicate or the wrong order"
        if 0 <= call.bad < len(indexes):
            return "a rejected record, or a later one, is stored"
        if result.code == OK and result.seen != call.count:
            return "it succeeded without all responses"
        answered = int(result.value("answered_requests") or result.seen)
        if not result.seen <= answered <= len(indexes):
            return f"its status counts {answered} answers, but {len(indexes)} records are stored"
        if result.is_definite and len(indexes) != answered:
            return f"its error is definite after {answered} answers, but {len(indexes)} records are stored"
        return None


def is_planned(call, result):
    """Whether a cluster without faults may end the call in this way."""
    return {
        OK: True,
        CANCELLED: call.cancel_ms >= 0 or call.deadline_ms != PATIENT_MS,
        DEADLINE_EXCEEDED: call.deadline_ms != PATIENT_MS,
        FAILED_PRECONDITION: call.bad >= 0 and b"UNEXPECTED_OFFSET" in result.details,
        # A reader that takes nothing for ten seconds may lose its stream to others that wait for its memory.
        RESOURCE_EXHAUSTED: {"unary": b"OVERLOADED" in result.details, "read": not result.details}.get(
            call.kind, False
        ),
    }.get(result.code, False)


def judge(stored, plan, results, *, has_faults):
    """Fails at any wrong result. Returns the number of calls by status code."""
    faults = []
    for call_id, result in results.items():
        call = plan[call_id]
        fault = stored.fault_of(call, result)
        if not fault and not is_planned(call, result):
            # The leader may have changed while every node was running.
            is_excused = result.code == UNAVAILABLE and (has_faults or result.details)
            fault = None if is_excused else "it failed"
        if fault:
            faults.append(f"{call.line()}: {fault}: {result.seen} seen, status {result.code} {result.message}")
    assert not faults, f"{len(faults)} of {len(results)} calls are wrong:\n" + "\n".join(faults[:20])
    return Counter(result.code for result in results.values())
