"""Copies a topic exactly once with confluent-kafka; ../README.md says how."""

import signal
import sys

from confluent_kafka import Consumer, Producer, TopicPartition

TIMEOUT_S = 30  # without it, a call can block after a node has failed; see docs/transactions.md

address, source, target = sys.argv[1:]
# Through a gateway, librdkafka needs this setting; see docs/transactions.md.
recovery = {} if "," in address else {"metadata.recovery.strategy": "none"}
producer = Producer({"bootstrap.servers": address, "transactional.id": target} | recovery)
producer.init_transactions(TIMEOUT_S)
consumer = Consumer(
    {
        "bootstrap.servers": address,
        "group.id": target,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "session.timeout.ms": 6000,
    }
)
consumer.subscribe([source])
while True:
    signal.alarm(TIMEOUT_S + 15)  # a watchdog, because send_offsets_to_transaction can ignore its timeout
    records = [record for record in consumer.consume(10, 0.1) if not record.error()]
    if not records:
        continue
    producer.begin_transaction()
    producer.produce(target, "aborted")
    producer.flush()
    producer.abort_transaction(TIMEOUT_S)
    producer.begin_transaction()
    for record in records:
        producer.produce(target, record.value(), record.value())
    offsets = {
        record.partition(): TopicPartition(source, record.partition(), record.offset() + 1) for record in records
    }
    producer.send_offsets_to_transaction(list(offsets.values()), consumer.consumer_group_metadata(), TIMEOUT_S)
    producer.commit_transaction(TIMEOUT_S)
