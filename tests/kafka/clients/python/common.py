"""What the programs in Python share; ../README.md says what they do."""

import os

COUNT = 1000
PARTITIONS = 3

_LOGIN = os.environ.get("KAFKA_LOGIN", "").split(" ")
# Settings of a login, as aiokafka and kafka-python call them, and as librdkafka does.
LOGIN = (
    dict(
        zip(("sasl_mechanism", "sasl_plain_username", "sasl_plain_password"), _LOGIN),
        security_protocol="SASL_PLAINTEXT",
    )
    if len(_LOGIN) == 3
    else {}
)
RDKAFKA_LOGIN = (
    {
        "security.protocol": "sasl_plaintext",
        "sasl.mechanisms": _LOGIN[0],
        "sasl.username": _LOGIN[1],
        "sasl.password": _LOGIN[2],
    }
    if len(_LOGIN) == 3
    else {}
)


def records():
    """Partition, time, key, value and headers of each record to send."""
    for i in range(COUNT):
        value = None if i % 10 == 9 else f"value {i}".encode()
        yield i % PARTITIONS, 1_700_000_000_000 + i, f"key-{i}".encode(), value, [("number", str(i).encode())]


def show(partition, offset, time_ms, key, value, headers):
    text = "\\N" if value is None else value.decode()
    print(partition, offset, time_ms, key.decode(), text, dict(headers)["number"].decode(), sep="\t")
