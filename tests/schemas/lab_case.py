"""The base of this directory's tests. See ./run."""

import os
import tempfile
import unittest

from access import kafka_settings
from confluent_kafka import Producer
from harness import LIMIT_S, Lab

VALIDATED = ("--config", "confluent.value.schema.validation=true")


class LabCase(unittest.TestCase):
    """The servers of `lab` end with the class."""

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(
            Lab(os.environ["PROGRAM"], cls.enterClassContext(tempfile.TemporaryDirectory()))
        )


def send(address, topic, value, settings=None, **record):
    """Returns the name of the Kafka error, or None."""
    producer, errors = Producer({**kafka_settings(address, "producer"), "log_level": 0, **(settings or {})}), []
    producer.list_topics(topic, LIMIT_S)
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error), **record)
    assert producer.flush(LIMIT_S) == 0
    return errors[0].name() if errors[0] else None
