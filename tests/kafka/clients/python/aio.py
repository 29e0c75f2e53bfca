"""aiokafka."""

import asyncio
import sys

import common
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition


async def produce(address, topic):
    async with AIOKafkaProducer(
        bootstrap_servers=address, **common.LOGIN, enable_idempotence=True, compression_type="snappy"
    ) as producer:
        sent = [
            await producer.send(topic, value, key, partition, time_ms, headers)
            for partition, time_ms, key, value, headers in common.records()
        ]
        await asyncio.gather(*sent)


async def ways(address, topic):
    for way, settings in {
        "default": {},
        "acks=0": {"acks": 0},
        "acks=1": {"acks": 1},
        "acks=all": {"acks": "all"},
        "idempotent": {"enable_idempotence": True},
    }.items():
        async with AIOKafkaProducer(bootstrap_servers=address, **common.LOGIN, **settings) as producer:
            await producer.send_and_wait(topic, way.encode())
        print(way)


async def consume(address, topic):
    consumer = AIOKafkaConsumer(
        bootstrap_servers=address, **common.LOGIN, auto_offset_reset="none", enable_auto_commit=False
    )
    partitions = [TopicPartition(topic, partition) for partition in range(common.PARTITIONS)]
    consumer.assign(partitions)
    async with consumer:
        await consumer.seek_to_beginning()
        ends = await consumer.end_offsets(partitions)
        missing = sum(ends.values())
        while missing:
            one = await consumer.getone()
            missing -= 1
            common.show(one.partition, one.offset, one.timestamp, one.key, one.value, one.headers)


asyncio.run({"produce": produce, "ways": ways, "consume": consume}[sys.argv[1]](*sys.argv[2:]))
