"""kafka-python."""

import sys

import common

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

what, address, topic = sys.argv[1:]
if what == "produce":
    producer = KafkaProducer(
        bootstrap_servers=address, **common.LOGIN, enable_idempotence=True, compression_type="gzip"
    )
    sent = [
        producer.send(topic, value, key, headers, partition, time_ms)
        for partition, time_ms, key, value, headers in common.records()
    ]
    for one in sent:
        one.get(60)
    producer.close()
elif what == "ways":
    for way, settings in {
        "default": {},
        "acks=0": {"acks": 0, "enable_idempotence": False},
        "acks=1": {"acks": 1, "enable_idempotence": False},
        "acks=all": {"acks": "all"},
        "idempotent": {"enable_idempotence": True},
    }.items():
        producer = KafkaProducer(bootstrap_servers=address, **common.LOGIN, **settings)
        producer.send(topic, way.encode()).get(60)
        producer.close()
        print(way)
else:
    consumer = KafkaConsumer(
        bootstrap_servers=address, **common.LOGIN, auto_offset_reset="none", enable_auto_commit=False
    )
    partitions = [TopicPartition(topic, partition) for partition in range(common.PARTITIONS)]
    consumer.assign(partitions)
    consumer.seek_to_beginning()
    ends = consumer.end_offsets(partitions)
    while any(consumer.position(partition) < ends[partition] for partition in partitions):
        for messages in consumer.poll(1000).values():
            for one in messages:
                common.show(one.partition, one.offset, one.timestamp, one.key, one.value, one.headers)
    consumer.close()
