"""Usage: numbered_client.py BOOTSTRAP TOPIC FUNCTION [NUMBER...]

Calls one function of this file, which writes or reads partition 0 with librdkafka. The key of a record is its
number, from which its value of 1,000 bytes follows.
"""

import hashlib
import sys

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

_SETTINGS = {"bootstrap.servers": sys.argv[1], "retry.backoff.ms": 10}
_TOPIC = sys.argv[2]


def _value(number):
    return hashlib.shake_128(str(number).encode()).digest(1000)


def _producer(settings):
    producer = Producer({**_SETTINGS, "batch.num.messages": 16, **settings})
    producer.list_topics(_TOPIC)  # Otherwise librdkafka can wait a second before it looks up the topic.
    return producer


def _send(producer, numbers, origin_ms=None):
    errors = []
    for number in numbers:
        timestamp = origin_ms + number if origin_ms else 0
        producer.produce(
            _TOPIC, _value(number), str(number), 0, lambda error, _: errors.append(error), timestamp=timestamp
        )
    producer.flush()
    for error in filter(None, errors):
        sys.exit(str(error))


def produce(first, end, origin_ms):
    """Writes the numbers from `first` up to `end`. The timestamp of each is `origin_ms` plus the number."""
    _send(_producer({"enable.idempotence": True}), range(first, end), origin_ms)


def transact(end):
    """Commits the even numbers below `end` and aborts the odd ones, in overlapping transactions."""
    even, odd = (_producer({"transactional.id": f"{_TOPIC}-{name}"}) for name in ("even", "odd"))
    for producer in (even, odd):
        producer.init_transactions()
    odd.begin_transaction()
    for first in range(0, end, 100):
        even.begin_transaction()
        _send(even, range(first, first + 100, 2))
        _send(odd, range(first + 1, first + 100, 2))
        even.commit_transaction()
    odd.abort_transaction()


def consume(offset, read_committed):
    """Prints the numbers up to the end of the partition. Fails on a wrong value and on any reported error."""
    consumer = Consumer(
        {
            **_SETTINGS,
            "group.id": "unused",
            "enable.auto.commit": False,
            "auto.offset.reset": "error",
            "enable.partition.eof": True,
            "check.crcs": True,
            "fetch.wait.max.ms": 50,
            "isolation.level": "read_committed" if read_committed else "read_uncommitted",
        }
    )
    consumer.list_topics(_TOPIC)
    consumer.assign([TopicPartition(_TOPIC, 0, offset)])
    while not (message := consumer.poll()).error():
        number = int(message.key())
        if message.value() != _value(number):
            sys.exit(f"The record at offset {message.offset()} has a wrong value.")
        print(number)
    if message.error().code() != KafkaError._PARTITION_EOF:
        sys.exit(str(message.error()))


globals()[sys.argv[3]](*map(int, sys.argv[4:]))
