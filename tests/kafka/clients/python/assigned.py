"""Members of a group whose coordinator assigns the partitions: confluent-kafka with group.protocol=consumer."""

import sys

import common
from confluent_kafka import Consumer

address, topic = sys.argv[1:]
read = {}


def member():
    one = Consumer(
        {
            "bootstrap.servers": address,
            "group.id": "assigned",
            "group.protocol": "consumer",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
    )
    one.subscribe([topic])
    return one


def poll(members):
    """Reads a little with each; whoever has read commits, so that nobody reads it again."""
    for one in members:
        message = one.poll(0.1)
        if message is None:
            continue
        if message.error():
            sys.exit(str(message.error()))
        place = message.partition(), message.offset()
        if place in read:
            sys.exit(f"{place} was read twice")
        read[place] = message.value()
        one.commit(message, asynchronous=False)


def owned(one):
    return len(one.assignment())


first = member()
while owned(first) < common.PARTITIONS:
    poll([first])
second = member()
while sorted((owned(first), owned(second))) != [common.PARTITIONS // 2, common.PARTITIONS - common.PARTITIONS // 2]:
    poll([first, second])
first.close()
while owned(second) < common.PARTITIONS:
    poll([second])
while len(read) < 1000:
    poll([second])
second.close()
