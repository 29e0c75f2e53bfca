"""tests/mirror/kafka_test.py CAIRN JARS_DIRECTORY [TEST...] — `cairn mirror` from three brokers of Apache Kafka.

It runs the commands of docs/ops/migration.md while an application is running, and tests what only Apache Kafka does.
"""

import base64
import json
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter
from pathlib import Path

from application import (
    COMPACTED,
    PLAIN,
    TRANSACTIONAL,
    Reader,
    Writer,
    create_topic,
    create_topics,
)
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from harness import (
    ENVIRONMENT,
    LIMIT_S,
    ROOT,
    Cairn,
    Kafka,
    Lab,
    read_records,
    wait_until,
)

lab: Lab
jars: str
MAX_PAUSE_S = 10
GUIDE = ROOT / "docs/ops/migration.md"


def secure_listener() -> tuple[str, ...]:
    """Creates kafka-ca.pem, and returns the broker settings for TLS, SASL and ACLs."""
    subprocess.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-subj",
            "/CN=kafka",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            "kafka-key.pem",
            "-out",
            "kafka-ca.pem",
        ],
        cwd=lab.directory,
        check=True,
        capture_output=True,
    )
    keystore = lab.write(
        "keystore.pem", "".join((lab.directory / name).read_text() for name in ("kafka-key.pem", "kafka-ca.pem"))
    )
    module = "org.apache.kafka.common.security"
    return (
        *(
            f"listener.name.secure.{setting}"
            for setting in (
                "ssl.keystore.type=PEM",
                f"ssl.keystore.location={keystore}",
                "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN,OAUTHBEARER",
                f"scram-sha-512.sasl.jaas.config={module}.scram.ScramLoginModule required;",
                f'plain.sasl.jaas.config={module}.plain.PlainLoginModule required user_root="root-secret";',
                (
                    f"oauthbearer.sasl.jaas.config={module}.oauthbearer.OAuthBearerLoginModule required "
                    'unsecuredLoginStringClaim_sub="root";'
                ),
                "plain.connections.max.reauth.ms=3000",
            )
        ),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:root",
        "log.cleaner.backoff.ms=500",
        "log.cleaner.dedupe.buffer.size=4000000",
        "unclean.leader.election.interval.ms=500",
    )


class KafkaTest(unittest.TestCase):
    kafka: Kafka
    cairn: Cairn
    admin: AdminClient

    @classmethod
    def setUpClass(cls) -> None:
        cls.kafka = Kafka(lab, jars, 3, secure_listener())
        cls.cairn = Cairn(lab, "cairn", 3)
        cls.admin = AdminClient({"bootstrap.servers": cls.kafka.address, "log_level": 2})
        for user in ("mirror", "shop"):
            credential = UserScramCredentialUpsertion(
                user, ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), f"{user}-secret".encode()
            )
            cls.admin.alter_user_scram_credentials([credential])[user].result()
        lab.write("mirror.password", "mirror-secret\n")

    def setUp(self) -> None:
        self.plain = {"bootstrap.servers": self.kafka.address, "log_level": 2}
        self.topic = "t-" + self.id().rsplit(".test_")[-1]
        self.once = ("mirror", "run", "--once", "--from", self.kafka.address, self.topic)

    def tearDown(self) -> None:
        self.cairn.attempt("topic", "delete", self.topic)

    def produce(self, count: int, value: str = "value", **settings: object) -> None:
        producer = Producer(self.plain | {"linger.ms": 200, "enable.idempotence": True} | settings)
        for number in range(count):
            producer.produce(
                self.topic, f"{value}-{number}" * 5, f"key-{number}", timestamp=int(time.time() * 1000) - 7 * number
            )
        self.assertEqual(producer.flush(LIMIT_S), 0)

    def assert_equal_records(self, topic: str) -> None:
        expected = read_records(self.kafka.address, topic)
        self.assertTrue(expected)
        self.assertEqual(read_records(self.cairn.address, topic), expected)

    def guide(self, step: str) -> list[str]:
        """The command that runs a step of the guide with its settings, and saves the output that the guide shows."""
        script = f'kafka-acls() {{ java -cp "{Path(jars).resolve()}/*" org.apache.kafka.tools.AclCommand "$@"; }}\n'
        script += f"PATH={Path(lab.cairn).parent}:$PATH\n"
        for mark in ("settings", step):
            block = subprocess.run(
                [ROOT / "tests/docs/blocks", f"mark=test {mark}", f"steps={lab.directory}", GUIDE],
                capture_output=True,
                text=True,
                check=True,
            ).stdout
            self.assertTrue(block, mark)
            script += block
        script = script.replace("kafka-1:9093,kafka-2:9093,kafka-3:9093", self.kafka.secure_address)
        script = script.replace("cairn-1:8400,cairn-2:8400,cairn-3:8400", self.cairn.address)
        script = script.replace("kafka-1:9093 --command-config admin.properties", self.kafka.address)
        return ["bash", "-euc", script]

    def follow(self, step: str) -> None:
        done = subprocess.run(
            self.guide(step), cwd=lab.directory, env=ENVIRONMENT, capture_output=True, text=True, check=False
        )
        print(f"--- {step}\n{done.stderr}{done.stdout}", end="", flush=True)
        unfinished = lab.directory / "running"  # the output of a block that has failed
        self.assertEqual(done.returncode, 0, unfinished.read_text() if unfinished.exists() else "")

    def test_the_guide_moves_a_running_application(self) -> None:
        create_topics(self.plain, 3)
        topics = [PLAIN, COMPACTED, TRANSACTIONAL]
        rights = [
            (ResourceType.TOPIC, "*", AclOperation.READ),
            (ResourceType.GROUP, "billing", AclOperation.READ),
            (ResourceType.TRANSACTIONAL_ID, "*", AclOperation.WRITE),
            (ResourceType.TOPIC, "*", AclOperation.WRITE),
        ]
        acls = [
            (kind, name, ResourcePatternType.LITERAL, "User:shop", "*", operation, AclPermissionType.ALLOW)
            for kind, name, operation in rights
        ]
        for created in self.admin.create_acls([AclBinding(*acl) for acl in acls]).values():
            created.result()
        self.follow("permissions")
        at_kafka = {
            "bootstrap.servers": self.kafka.secure_address,
            "security.protocol": "SASL_SSL",
            "sasl.mechanism": "SCRAM-SHA-512",
            "ssl.ca.location": str(lab.directory / "kafka-ca.pem"),
            "sasl.username": "shop",
            "sasl.password": "shop-secret",
        }
        at_cairn = {"bootstrap.servers": self.cairn.address}
        writers = [Writer(PLAIN, "gzip"), Writer(COMPACTED, "zstd"), Writer(TRANSACTIONAL, "snappy", transactions=True)]
        reader = Reader(topics)
        for worker in (*writers, reader):
            worker.start(at_kafka)

        def await_traffic() -> None:
            before = [len(reader.records[topic]) for topic in topics]
            wait_until(
                lambda: (
                    any(worker.error for worker in (*writers, reader))
                    or all(len(reader.records[topic]) > count + 300 for topic, count in zip(topics, before))
                ),
                "the group has read more of each topic",
            )
            self.assertEqual([worker.error for worker in (*writers, reader)], [None] * 4)

        await_traffic()
        wait_until(
            lambda: len(writers[1].acknowledged) > 1.2 * len(read_records(self.kafka.address, COMPACTED)),
            "Kafka has compacted",
        )
        self.follow("dry run")
        mirror = lab.start("mirror", self.guide("run"))
        for topic in topics:
            mirror.await_output(f"{topic}: created")
        await_traffic()
        self.follow("status")
        self.follow("check")
        reader.stop()
        self.follow("consumers")
        reader.start(at_cairn)
        await_traffic()

        for writer in writers:
            writer.stop()
        counts = [len(writer.acknowledged_at) for writer in writers]
        for deleted in self.admin.delete_acls([AclBindingFilter(*acls[-1])]).values():
            deleted.result()
        self.follow("promote")
        for writer in writers:
            writer.start(at_cairn)
        await_traffic()
        pause = max(
            writer.acknowledged_at[count] - writer.acknowledged_at[count - 1] for writer, count in zip(writers, counts)
        )
        print(f"the producers paused for {pause:.1f} s, including their restart")

        back = lab.start("back", self.guide("back"))
        await_traffic()
        for writer in writers:
            writer.stop()
        for writer in (writers[0], writers[2]):
            wait_until(
                lambda writer=writer: len(reader.records[writer.topic]) >= len(writer.acknowledged),
                f"the group has read {writer.topic}",
            )
        wait_until(lambda: reader.last_values(COMPACTED) == writers[1].last_values(), "the group has the last values")
        reader.stop()
        self.assertEqual(len(set(reader.places)), len(reader.places), "an offset was read twice")
        for writer in (writers[0], writers[2]):
            self.assertEqual(Counter(reader.records[writer.topic]), Counter(writer.acknowledged))
        print(f"{len(reader.places)} records were read once each")
        wait_until(
            lambda: len(read_records(self.kafka.address, PLAIN)) == len(writers[0].acknowledged), "the records are back"
        )
        self.assertTrue(mirror.is_running() and back.is_running())
        print(f"--- run\n{mirror.output()}--- back\n{back.output()}", end="")
        mirror.stop(signal.SIGTERM)
        back.stop()
        self.follow("rollback")
        self.assert_equal_records(PLAIN)
        self.assert_equal_records(TRANSACTIONAL)
        # The group resumes at Kafka where it stopped at cairn.
        returned = Reader([PLAIN])
        returned.start(at_kafka)
        self.topic = PLAIN
        self.produce(30, "after the rollback")
        wait_until(lambda: len(returned.places) >= 30, "the group has read the new records")
        returned.stop()
        self.assertEqual([value for _, value in returned.records[PLAIN] if not (value or b"").startswith(b"after")], [])
        subprocess.run([ROOT / "tests/docs/outputs", lab.directory, lab.directory, GUIDE], check=True)
        self.assertLess(pause, MAX_PAUSE_S)

    def test_append_times_and_a_log_start_inside_a_batch(self) -> None:
        create_topic(self.plain, NewTopic(self.topic, 1, 3, config={"message.timestamp.type": "LogAppendTime"}))
        for codec in ("gzip", "snappy", "lz4", "zstd", "none"):
            self.produce(100, **{"compression.type": codec})
        for deleted in self.admin.delete_records([TopicPartition(self.topic, 0, 42)]).values():
            deleted.result()
        self.assertIn("copied 458 records", self.cairn.run(*self.once))
        self.assert_equal_records(self.topic)
        self.cairn.run("mirror", "verify", self.topic)

    def test_an_open_transaction_holds_back_the_copy_and_the_promotion(self) -> None:
        create_topic(self.plain, NewTopic(self.topic, 1, 3))
        self.produce(3)
        producer = Producer(self.plain | {"transactional.id": self.topic})
        producer.init_transactions(LIMIT_S)
        for finish, records in ((producer.abort_transaction, 3), (producer.commit_transaction, 4)):
            producer.begin_transaction()
            producer.produce(self.topic, "in a transaction")
            producer.flush(LIMIT_S)
            self.cairn.run(*self.once)
            self.assertEqual(len(read_records(self.cairn.address, self.topic)), 3)
            self.cairn.fails(
                "mirror", "promote", self.topic, "--quiet-ms", "0", "--timeout", "2", saying="open transaction"
            )
            finish(LIMIT_S)
            wait_until(
                lambda records=records: self.cairn.run(*self.once) and self.cairn.ends(self.topic) == [2 * records - 1],
                "the marker is passed",
            )
            self.assertEqual(len(read_records(self.cairn.address, self.topic)), records)

    def test_logins_and_their_errors(self) -> None:
        create_topic(self.plain, NewTopic(self.topic, 3, 3))
        plain = ("mirror", "run", "--once", "--from", self.kafka.secure_address, self.topic)
        tls = ("--from-tls-ca-file", str(lab.directory / "kafka-ca.pem"))
        self.cairn.fails(*plain, saying="the broker requires TLS")
        self.cairn.fails(*plain, *tls, saying="use --from-user")
        self.cairn.fails(
            *plain,
            *tls,
            "--from-user",
            "mirror",
            "--from-password-file",
            lab.write("wrong", "wrong"),
            saying="SCRAM-SHA-512 login of user mirror was rejected",
        )
        shop = ("--from-user", "shop", "--from-password-file", lab.write("shop.password", "shop-secret"))
        self.cairn.fails(*plain, *tls, *shop, "--from-mechanism", "SCRAM-SHA-256", saying="it offers .*SCRAM-SHA-512")
        self.cairn.fails(*plain, *tls, *shop, saying="TOPIC_AUTHORIZATION_FAILED")
        self.cairn.fails(*plain, *tls, "--from-token-command", "echo nonsense", saying="the token was rejected")
        claims = ({"alg": "none"}, {"sub": "root", "iat": int(time.time()) - 10, "exp": int(time.time()) + 3600})
        token = "".join(
            base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in claims
        )
        self.produce(5)
        self.assertIn(
            "copied 5 records", self.cairn.run(*plain, *tls, "--from-token-file", lab.write("token", token + "\n"))
        )
        # The broker ends PLAIN sessions after three seconds.
        mirror = self.cairn.start_mirror(
            "run",
            "--from",
            self.kafka.secure_address,
            self.topic,
            *tls,
            "--from-mechanism",
            "PLAIN",
            "--from-user",
            "root",
            "--from-password-file",
            lab.write("root.password", "root-secret"),
        )
        for count in range(6, 12):
            self.produce(1, **{"linger.ms": 0})
            wait_until(lambda count=count: sum(self.cairn.ends(self.topic)) == count, "the record is copied")
            time.sleep(0.7)
        self.assertEqual(mirror.stop(signal.SIGTERM), 0)
        self.assertNotIn("retrying", mirror.output())

    def test_a_recreated_topic_is_not_followed(self) -> None:
        create_topic(self.plain, NewTopic(self.topic, 1, 3))
        self.produce(10)
        mirror = self.cairn.start_mirror("run", "--from", self.kafka.address, self.topic)
        wait_until(lambda: self.cairn.ends(self.topic) == [10], "the records are copied")
        self.admin.delete_topics([self.topic])[self.topic].result()
        create_topic(self.plain, NewTopic(self.topic, 1, 3))
        self.produce(30)
        mirror.await_output("deleted and created again")
        mirror.stop()
        self.assertEqual(self.cairn.ends(self.topic), [10])

    # It is named to run last, because it stops brokers.
    def test_unclean_election_stops_the_partition(self) -> None:
        create_topic(
            self.plain,
            NewTopic(self.topic, 1, replica_assignment=[[2, 3]], config={"unclean.leader.election.enable": "true"}),
        )
        mirror = self.cairn.start_mirror("run", "--from", self.kafka.address, self.topic)
        self.produce(6)
        self.kafka.brokers[2].stop()
        self.produce(4, "lost")
        wait_until(lambda: self.cairn.ends(self.topic) == [10], "the records are copied")
        self.kafka.brokers[1].stop()
        self.kafka.restart(2)
        self.produce(20, "after the election")
        mirror.await_output("diverged: the source was truncated to offset 6 after the mirror had read up to 10")
        mirror.stop()
        self.cairn.fails(*self.once, saying="the source differs from the mirror at offset 9")
        self.assertEqual(self.cairn.ends(self.topic), [10])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch, Lab(sys.argv.pop(1), scratch) as lab:
        jars = sys.argv.pop(1)
        unittest.main(verbosity=2, failfast=True)
