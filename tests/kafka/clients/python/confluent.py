"""confluent-kafka, which is librdkafka."""

import sys

import common
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

what, address, topic = sys.argv[1:]
if what == "produce":
    failed = []
    producer = Producer(
        {"bootstrap.servers": address, **common.RDKAFKA_LOGIN, "enable.idempotence": True, "compression.type": "zstd"}
    )
    for partition, time_ms, key, value, headers in common.records():
        producer.produce(
            topic,
            value,
            key,
            partition,
            timestamp=time_ms,
            headers=headers,
            on_delivery=lambda error, _: error and failed.append(error),
        )
    left = producer.flush(60)
    if failed or left:
        sys.exit(f"{left} not sent, {failed[:3]}")
elif what == "ways":
    for way, settings in {
        "default": {},
        "acks=0": {"acks": 0},
        "acks=1": {"acks": 1},
        "acks=all": {"acks": "all"},
        "idempotent": {"enable.idempotence": True},
    }.items():
        producer = Producer({"bootstrap.servers": address, **common.RDKAFKA_LOGIN, **settings})
        producer.produce(topic, way)
        if producer.flush(60):
            sys.exit(f"{way}: not sent")
        print(way)
elif what == "follow":
    consumer = Consumer(
        {"bootstrap.servers": address, "group.id": "none", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    while True:
        message = consumer.poll(1)
        if message and not message.error():
            print(message.value().decode(), flush=True)
elif what == "send":
    failed = []
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True})
    for line in sys.stdin:
        producer.produce(topic, line.rstrip(), on_delivery=lambda error, _: error and failed.append(error))
        producer.poll(0)
    left = producer.flush(60)
    if failed or left:
        sys.exit(f"{left} not sent, {failed[:3]}")
elif what == "group":
    consumer = Consumer({"bootstrap.servers": address, "group.id": f"group-{topic}", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and not message.error():
            print(message.value().decode(), flush=True)
else:
    consumer = Consumer(
        {
            "bootstrap.servers": address,
            **common.RDKAFKA_LOGIN,
            "group.id": "none",
            "enable.auto.commit": False,
            "auto.offset.reset": "error",
            "enable.partition.eof": True,
        }
    )
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(common.PARTITIONS)])
    open_partitions = common.PARTITIONS
    while open_partitions:
        message = consumer.poll(60)
        if message is None:
            sys.exit("nothing came")
        if message.error():
            if message.error().code() != KafkaError._PARTITION_EOF:
                sys.exit(str(message.error()))
            open_partitions -= 1
            continue
        common.show(
            message.partition(),
            message.offset(),
            message.timestamp()[1],
            message.key(),
            message.value(),
            message.headers(),
        )
    consumer.close()
