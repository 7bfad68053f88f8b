"""Usage: ledger_client.py BOOTSTRAP FUNCTION [ARGUMENT...]

Calls one function of this file, which uses librdkafka. The value of a record is a number, padded with blanks.
Each argument and each line of output is JSON.
"""

import itertools
import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

_SETTINGS = {"bootstrap.servers": sys.argv[1], "retry.backoff.ms": 10}
_CONSUMER = _SETTINGS | {
    "enable.auto.commit": False,
    "auto.offset.reset": "earliest",
    "check.crcs": True,
    "fetch.wait.max.ms": 50,
}


def _partitions(client, topic, *offset):
    return [
        TopicPartition(topic, index, *offset) for index in client.list_topics(topic).topics[topic].partitions
    ]


def _print(message):
    print(
        json.dumps(
            [
                message.partition(),
                message.offset(),
                int(message.key()),
                message.value() and int(message.value()),
                message.timestamp()[1],
            ]
        )
    )


def produce(topic, first, end, keys, size, timestamp):
    """Writes the numbers from `first` up to `end`, with `keys` keys. The size 0 writes tombstones."""
    producer, errors = Producer(_SETTINGS | {"enable.idempotence": True, "batch.size": 32768}), []
    count = len(_partitions(producer, topic))
    for number in range(first, end):
        key, value = number % keys, str(number).ljust(size) if size else None
        producer.produce(
            topic, value, str(key), key % count, lambda error, _: errors.append(error), timestamp=timestamp
        )
    producer.flush()
    for error in filter(None, errors):
        sys.exit(str(error))


def read(topic):
    """Prints the committed records of all partitions."""
    consumer = Consumer(_CONSUMER | {"group.id": "unused", "enable.partition.eof": True})
    partitions, ended = _partitions(consumer, topic, OFFSET_BEGINNING), set()
    if not partitions:
        sys.exit(f"The topic {topic} is not available.")
    consumer.assign(partitions)
    while len(ended) < len(partitions):
        message = consumer.poll()
        if not message.error():
            _print(message)
        elif message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        else:
            sys.exit(str(message.error()))


def follow(topic, group):
    """Commits and prints each record as a member of `group`, and never ends."""
    sys.stdout.reconfigure(line_buffering=True)
    consumer = Consumer(_CONSUMER | {"group.id": group, "topic.metadata.refresh.interval.ms": 500})
    consumer.subscribe([topic], on_revoke=lambda *_: print('"revoked"'))
    while True:
        if not (message := consumer.poll()).error():
            consumer.commit(message, asynchronous=False)
            _print(message)


def obey(settings):
    """Runs one producer. Each line of input is a method, or a topic and a number, and is then echoed."""
    producer = Producer(_SETTINGS | {"topic.metadata.refresh.interval.ms": 500} | settings)
    for line in sys.stdin:
        match line.split():
            case [method]:
                getattr(producer, method)()
            case [topic, number]:
                producer.produce(
                    topic, number, number, on_delivery=lambda error, _: error and sys.exit(str(error))
                )
        print(json.dumps(line.strip()), flush=True)


def transfer(total, per_transaction):
    """Copies the `total` records of "orders" to "debits" and "credits" exactly once, and prints its progress.

    Every fourth transaction is first aborted and then repeated.
    """
    producer = Producer(_SETTINGS | {"transactional.id": "bank"})
    producer.init_transactions()
    consumer = Consumer(_CONSUMER | {"group.id": "bank"})
    partitions = consumer.committed(_partitions(consumer, "orders"))
    done = sum(max(0, partition.offset) for partition in partitions)
    consumer.assign(partitions)
    for turn in itertools.takewhile(lambda _: done < total, itertools.count()):
        orders = [
            order for order in consumer.consume(min(per_transaction, total - done)) if not order.error()
        ]
        for end in [producer.abort_transaction] * (turn % 4 == 3) + [producer.commit_transaction]:
            producer.begin_transaction()
            for topic in ("debits", "credits"):
                for order in orders:
                    producer.produce(topic, order.value(), order.key())
                producer.flush()
                producer.poll(0.01)  # A half-written transaction becomes likely at any restore point.
            producer.send_offsets_to_transaction(
                consumer.position(partitions), consumer.consumer_group_metadata()
            )
            end()
        done += len(orders)
        print(done, flush=True)


globals()[sys.argv[2]](*map(json.loads, sys.argv[3:]))
