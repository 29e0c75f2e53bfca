"""The names and Kafka clients that the drill and its application share."""

import time

from access import kafka_settings
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient

GROUP, INPUT, OUTPUT, CHANGELOG = "counter", "in", "out", "counter-counts-changelog"
TIMEOUT_S = 120
QUICK = {"log_level": 0, "retry.backoff.ms": 20, "reconnect.backoff.ms": 20}


def settings_for(address):
    return QUICK | kafka_settings(address, "operator")


def administer(address, call):
    admin = AdminClient(settings_for(address))
    return [future.result(TIMEOUT_S) for future in call(admin).values()]


def read_all(address, topic):
    """The committed records, up to the first open transaction."""
    consumer = Consumer(
        settings_for(address)
        | {
            "group.id": "unused",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 10,
            "auto.offset.reset": "earliest",
        }
    )
    left = set(consumer.list_topics(topic, TIMEOUT_S).topics[topic].partitions)
    assert left, f"{address} lacks {topic}"
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in left])
    records, deadline = [], time.monotonic() + TIMEOUT_S
    while left:
        assert time.monotonic() < deadline, f"cannot read {topic} at {address}"
        record = consumer.poll(0.1)
        if record is not None and not record.error():
            records.append(record)
        elif record is not None and record.error().code() == KafkaError._PARTITION_EOF:
            left.discard(record.partition())
    consumer.close()
    return records
