"""tests/state/kafka_test.py CAIRN JARS_DIRECTORY — the state of an Apache Kafka cluster,
which Kafka's own tools set up."""

import subprocess
import sys
import unittest

from harness import Cairn, Kafka
from sites import SitesTest, apply, without_ids

JARS = sys.argv.pop(1)
EXPECTED = """format: 2
partial: [topics, quotas, offsets]
topics:
  clicks:
    partitions: 1
    replication_factor: 1
    configs:
      delete.retention.ms: "60000ms"
      retention.bytes: -1
      retention.ms: 172800000
  orders:
    partitions: 2
    replication_factor: 1
    configs:
      delete.retention.ms: "60000ms"
      retention.bytes: -1
      retention.ms: 86400000
users:
  shop: {}
acls:
  - {principal: "User:shop", allow: read, resource: topic, prefix: ord}
  - {principal: "User:spy", deny: read, resource: topic, prefix: ord, host: "127.0.0.9"}
quotas:
  - {user: "", client_id: batch, producer_byte_rate: 1000000, request_percentage: 12.5}
groups:
  billing:
    consumer.session.timeout.ms: 50000
    share.auto.offset.reset: earliest
offsets:
  billing:
    orders:
      0: 0
      1: 0
"""


class KafkaTest(SitesTest):
    def test_the_state_of_kafka_reaches_cairn(self):
        kafka = Kafka(
            self.lab,
            JARS,
            settings=(
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users=User:ANONYMOUS",
                "log.retention.hours=48",
                "log.cleaner.delete.retention.ms=60000",
            ),
        )
        tools, configs = "org.apache.kafka.tools", "org.apache.kafka.tools.ConfigCommand --alter --add-config"
        for command in (
            f"{tools}.TopicCommand --create --topic clicks --partitions 1",
            (
                f"{tools}.TopicCommand --create --topic orders --partitions 2 --config retention.ms=86400000 --config "
                "min.insync.replicas=3"
            ),
            (
                f"{tools}.AclCommand --add --allow-principal User:shop --deny-principal User:spy --deny-host 127.0.0.9 "
                "--operation Read --topic ord --resource-pattern-type prefixed"
            ),
            f"{configs} SCRAM-SHA-512=[password=secret] --user shop",
            f"{configs} producer_byte_rate=1000000,request_percentage=12.5 --user-defaults --client batch",
            f"{configs} connection_creation_rate=10 --ip 127.0.0.9",
            f"{configs} consumer.session.timeout.ms=50000,share.auto.offset.reset=earliest --group billing",
            (
                f"{tools}.consumer.group.ConsumerGroupCommand --group billing --topic orders --reset-offsets "
                "--to-earliest --execute"
            ),
        ):
            subprocess.run(
                ["java", "-cp", f"{JARS}/*", *command.split(), "--bootstrap-server", kafka.address], check=True
            )
        cairn = Cairn(self.lab, "cairn")
        source = ("--from", kafka.address)
        done = cairn.attempt("export", *source)
        self.assertEqual((done.returncode, without_ids(done.stdout)), (1, EXPECTED), done.stderr)
        self.assertIn("topic_ids:\n  orders: ", done.stdout)
        self.assertRegex(done.stderr, "(?s)min.insync.replicas of topic orders.*quota of ip 127.0.0.9")
        cairn.fails("export", *source, "--password-verifiers", saying="does not reveal")
        standby = Cairn(self.lab, "standby")
        standby.run("mirror", "run", "--once", *source, "--access")
        standby.fails("mirror", "verify", saying="user shop: is missing")
        standby.run("user", "set", "shop", "--new-password-file", self.login("shop")[-1])
        standby.run("mirror", "verify")
        apply(cairn, EXPECTED)
        self.assertEqual(without_ids(cairn.run("export")).partition("acls:")[2], EXPECTED.partition("acls:")[2])


if __name__ == "__main__":
    unittest.main()
