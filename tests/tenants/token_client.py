"""token_client.py ADDRESS TOPIC TOKEN_URL — as TokenClient.java, with librdkafka."""

import itertools
import sys
import time

from confluent_kafka import Consumer, Producer

address, topic, url = sys.argv[1:]
settings = {
    "bootstrap.servers": address,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "OAUTHBEARER",
    "sasl.oauthbearer.method": "oidc",
    "sasl.oauthbearer.token.endpoint.url": url,
    "sasl.oauthbearer.client.id": "shop",
    "sasl.oauthbearer.client.secret": "secret",
}
producer = Producer({**settings, "enable.idempotence": True})
consumer = Consumer({**settings, "group.id": topic, "auto.offset.reset": "earliest"})
consumer.subscribe([topic], on_assign=lambda *_: print("assigned", flush=True))
for number in itertools.count():
    producer.produce(topic, str(number), on_delivery=lambda error, _: error and sys.exit(str(error)))
    producer.flush()
    for message in consumer.consume(1000, 0.1):
        if message.error():
            sys.exit(str(message.error()))
        print("read", message.value().decode(), flush=True)
    time.sleep(0.1)
