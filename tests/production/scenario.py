"""The events and the verdict of the suite `production`. See ./run."""

import argparse
import json
import random
import signal
import time
from collections import Counter
from pathlib import Path

import aged
import conditions
import growth
from applications import (
    CUSTOMERS,
    PARTITIONS,
    Billing,
    Mailer,
    Reader,
    Writer,
    is_undeliverable,
)
from harness import Cairn, Lab, wait_until

LIMIT_S = 300
WRITE, READ = ("Produce", "InitProducerId", "RegisterSchema"), ("Consume", "UseTopicInGroup", "ReadSchemas")
# The prefixes also match the topics' subjects.
PERMISSIONS = {
    "shop": {"orders*": WRITE},
    "tracker": {"clicks*": WRITE},
    "billing": {"orders*": READ, "invoices*,customers": WRITE, "billing": ("UseGroup", "Transact")},
    "dashboard": {"invoices*": READ, "dashboard": ("UseGroup",)},
    "auditor": {"orders*": READ, "auditor": ("UseGroup",)},
    "mailer": {"invoices*": READ, "mailer": ("UseGroup",)},
}
TIERED = ("local.retention.bytes=65536B", "confluent.value.schema.validation=true")
TOPICS = {
    "orders": TIERED,
    "invoices": TIERED,
    "clicks": ("retention.ms=5000ms",),
    "undeliverable": ("errors.deadletterqueue.group.enable=true",),
    "customers": ("cleanup.policy=compact", "segment.ms=10000", "min.cleanable.dirty.ratio=0.1"),
}


def expect_once(what, found, expected):
    found, expected = Counter(found), Counter(expected)
    missing, surplus = sorted(expected - found), sorted(found - expected)
    assert found == expected, (
        f"{what}: {len(missing)} missing, such as {missing[:5]}; {len(surplus)} repeated or unexpected, "
        f"such as {surplus[:5]}"
    )


class Scenario:
    def __init__(self, lab, options):
        self.options, self.dice = options, random.Random(options.seed)
        flags = (
            "--archive-url",
            f"file://{lab.directory}/archive",
            "--archive-delay-ms",
            "5000",
            "--tail-cache-bytes",
            "1MiB",
            "--archive-cache-bytes",
            "16MiB",
        )
        # Version 0.5 can abort when it starts on a busy machine, so a node becomes busy with its upgrade.
        self.cluster = cluster = Cairn(lab, "node", 5, flags, without=["busy"])
        for user, operations in PERMISSIONS.items():
            cluster.add_user(user, operations)
        for topic, settings in TOPICS.items():
            cluster.run(
                "topic",
                "create",
                topic,
                "--partitions",
                str(PARTITIONS),
                "--segment-bytes",
                "64KiB",
                *(f"--config={one}" for one in settings),
            )
        cluster.run(
            "group",
            "set",
            "mailer",
            "--lock",
            "15s",
            "--deliveries",
            "100",
            "--dead-letters",
            "undeliverable",
            "--config",
            "share.auto.offset.reset=earliest",
            "--config",
            "share.isolation.level=read_committed",
        )
        at = cluster.address
        self.writers = self.shop, self.tracker = Writer(at, "shop", "orders"), Writer(at, "tracker", "clicks")
        self.billing, self.auditor, self.mailer = (
            Billing(at, options.seed),
            Reader(at, "auditor", "orders", pause_s=0.05),
            Mailer(at),
        )
        self.readers = self.billing, Reader(at, "dashboard", "invoices"), self.auditor, self.mailer
        self.applications = self.writers + self.readers

    def wait(self, condition, what):
        def holds():
            assert not (faults := {one.name: one.faults[:3] for one in self.applications if one.faults}), faults
            assert not any(node.has_crashed() for node in self.cluster.nodes), "a node has crashed"
            return condition()

        wait_until(holds, what, LIMIT_S)

    def await_progress(self, records=40):
        """Each application finishes more records, and all but the slow one do so in every partition."""
        for one, before in [(one, len(one.ledger)) for one in self.applications]:

            def has_advanced(one=one, before=before):
                new = one.ledger[before:]
                return len(new) >= records and (
                    one is self.auditor or len({number % PARTITIONS for number in new}) == PARTITIONS
                )

            self.wait(has_advanced, f"{one.name} makes progress")

    def await_sent(self, records):
        end = self.shop.sent + records
        self.wait(lambda: self.shop.sent >= end, f"{records} more orders are sent")

    def shuffled_nodes(self):
        return self.dice.sample(self.cluster.nodes, len(self.cluster.nodes))

    def stored(self, topic):
        return [
            json.loads(line)
            for line in self.cluster.run(
                "consume", topic, "--linearizable", "--format", "json", "--timeout", "120"
            ).splitlines()
        ]

    def numbers(self, topic):
        return [int(record["key"]) for record in self.stored(topic)]

    def await_expiry(self):
        ends = self.cluster.ends("clicks")
        self.wait(
            lambda: all(
                row["log_start"] >= end
                for row, end in zip(self.cluster.json("topic", "describe", "clicks")["partitions"], ends, strict=True)
            ),
            "retention has removed the old clicks",
        )

    def start(self):
        for application in self.applications:
            application.start()

    def upgrade(self):
        lab = self.cluster.lab
        for node in self.shuffled_nodes():
            self.cluster.run_until_ok("cluster", "may-stop", node.name)
            assert node.stop(signal.SIGTERM) == 0, node.exit_report()
            node.program, node.environment = self.options.cairn, lab.environment
            node.flags += ["--retention-interval-ms", "1000"]
            node.start_ready()
            self.await_progress()
        lab.cairn = self.options.cairn

    def change_settings(self):
        """The snapshots keep the short retention."""
        self.await_expiry()
        aged.force_snapshot(self.cluster.nodes, self.cluster.as_user("operator").login)
        self.cluster.run("topic", "alter", "clicks", "--retention-ms", "-1")
        self.first_kept_click = self.tracker.sent + 1
        self.cluster.run("topic", "alter", "invoices", "--segment-bytes", "128KiB", "--config", "compression.type=zstd")
        self.cluster.run("group", "set", "mailer", "--lock", "10s", "--retry-delay", "100")
        self.cluster.run("quota", "set", "--user", "auditor", "--consume-rate", "2MB")
        self.shop.use_schema(1)

    def kill_nodes(self):
        for node in self.shuffled_nodes()[:3]:
            self.cluster.run_until_ok("cluster", "may-stop", node.name)
            node.stop()
            self.await_progress()
            node.start_ready()

    def restart_all(self):
        """Three nodes run without a controller for longer than the former retention."""
        self.cluster.await_settled()
        ids = self.cluster.node_ids()
        voters = [
            row["node"]
            for row in self.cluster.json("cluster", "status")["controller_members"]
            if row["role"] == "voter"
        ]
        late = [node for node in self.shuffled_nodes() if ids[node.name] in voters][:2]
        for node in self.shuffled_nodes():
            assert node.stop(signal.SIGTERM) == 0, node.exit_report()
        for node in self.shuffled_nodes():
            if node not in late:
                node.start_listening()
        self.await_sent(500)
        self.cluster.start_all()

    def replace_disk(self):
        self.cluster.replace(self.dice.choice(self.cluster.nodes))

    def shorten_retention(self):
        end = self.tracker.sent
        self.wait(lambda: set(self.tracker.ledger) >= set(range(end)), "the clicks are acknowledged")
        kept = range(self.first_kept_click, end)
        expect_once(
            "clicks since retention was lifted", (number for number in self.numbers("clicks") if number in kept), kept
        )
        self.cluster.run("topic", "alter", "clicks", "--retention-ms", "5000ms")
        self.await_expiry()

    def steady(self):
        def work():
            end = len(self.shop.ledger) + self.options.orders
            while len(self.shop.ledger) < end:
                self.await_progress()

        growth.report(f"{self.options.orders:,} orders", self.cluster, work)

    def judge(self):
        for writer in self.writers:
            writer.finish()
            expect_once(f"acknowledgements of {writer.name}", writer.ledger, range(writer.sent))
        orders = range(self.shop.sent)
        assert sum(node.metric("cairn_archive_read_bytes_total") for node in self.cluster.nodes) > 0, (
            "nothing was read from the archive"
        )
        self.auditor.pause_s = 0
        for reader in self.readers:
            self.wait(
                lambda reader=reader: set(reader.ledger) == set(orders), f"{reader.name} has all {len(orders)} orders"
            )
        self.wait(
            lambda: not any(row["lag"] for row in self.cluster.json("group", "describe", "mailer")["partitions"]),
            "the queue is empty",
        )
        for reader in self.readers:
            reader.finish()
            assert not reader.faults, reader.faults
        assert self.billing.aborted and self.mailer.confirmed, "no transaction was aborted, or no job was confirmed"
        expect_once("committed by billing", self.billing.ledger, orders)
        for topic in ("orders", "invoices"):
            expect_once(topic, self.numbers(topic), orders)
        expect_once(
            "dead letters", set(self.numbers("undeliverable")), filter(is_undeliverable, orders)
        )  # a failover may repeat one
        customers = self.stored("customers")
        assert len(customers) < len(orders), "nothing was compacted"
        expect_once(
            "last orders", {record["key"]: int(record["value"]) for record in customers}.values(), orders[-CUSTOMERS:]
        )
        aged.verify(self.cluster)
        self.cluster.run("archive", "flush")
        self.cluster.await_settled()
        print(
            f"{len(orders):,} orders were invoiced once and mailed; {self.billing.aborted} transactions were aborted "
            "on purpose."
        )

    def run(self):
        try:
            for event in (
                self.start,
                self.upgrade,
                self.change_settings,
                self.kill_nodes,
                self.restart_all,
                self.replace_disk,
                self.shorten_retention,
                self.steady,
            ):
                began = time.monotonic()
                self.shop.phase = self.tracker.phase = event.__name__
                event()
                self.await_progress()
                print(f"{event.__name__}: {time.monotonic() - began:.0f} s")
            self.judge()
        except AssertionError as error:
            error.add_note(f"cluster why: {self.cluster.attempt('cluster', 'why').stdout}")
            raise
        finally:
            print("\n| Phase | Longest wait of a producer (ms) |\n|---|--:|")
            for phase in list(self.shop.waits):
                print(f"| {phase} | {1000 * max(writer.waits[phase] for writer in self.writers):,.0f} |")
            print(
                "",
                *(f"{one.name}: {len(one.ledger):,} records; errors: {dict(one.errors)}" for one in self.applications),
                sep="\n",
            )
        growth.report_deleted_topics(self.cluster, self.options.topics)


def main():
    parser = argparse.ArgumentParser(prog="tests/production/run")
    parser.add_argument("earlier")
    parser.add_argument("cairn")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--orders", type=int, default=4000)
    parser.add_argument("--topics", type=int, default=1000)
    parser.add_argument("--keep", type=Path)
    options = parser.parse_args()
    if min(options.orders, options.topics) < 1:
        parser.error("--orders and --topics must be positive")
    if options.keep:
        options.keep.mkdir(parents=True)
    with Lab(options.earlier, options.keep, under=conditions.ALL) as lab:
        Scenario(lab, options).run()


if __name__ == "__main__":
    main()
