"""worker.py ADDRESS NAME: a librdkafka worker, as clients_test.py describes it."""

import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

consumer = ShareConsumer(
    {"bootstrap.servers": sys.argv[1], "group.id": sys.argv[2], "share.acknowledgement.mode": "explicit"}
)
consumer.subscribe([sys.argv[2]])
while True:
    finishing = []
    for message in consumer.poll(0.5):
        if message.error():
            sys.exit(str(message.error()))
        job = message.value().decode()
        if job.startswith("flaky") and message.delivery_count() == 1:
            consumer.acknowledge(message, AcknowledgeType.RELEASE)
            continue
        print("finishing", job, flush=True)
        consumer.acknowledge(message, AcknowledgeType.REJECT if job.startswith("bad") else AcknowledgeType.ACCEPT)
        finishing.append(job)
    if finishing and all(error is None for error in consumer.commit_sync(30).values()):
        print("".join(f"finished {job}\n" for job in finishing), end="", flush=True)
