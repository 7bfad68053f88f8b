"""Usage: librdkafka_client.py BOOTSTRAP

Calls one function of this file for each line of standard input, which is a JSON list of its name and its
arguments. It prints "ok" or the name of the Kafka error.
"""

import json
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

_SETTINGS = {"bootstrap.servers": sys.argv[1], "retry.backoff.ms": 10}
_producers = {}


def produce(topic, counts, first_timestamp=0, codec="none"):
    """Writes counts[N] records to partition N. Their timestamps are a second apart if the first is given."""
    producer = Producer({**_SETTINGS, "compression.type": codec})
    errors = []
    for partition, count in enumerate(counts):
        for n in range(count):
            producer.produce(
                topic,
                f"value-{n}" * 10,
                f"key-{n}",
                partition,
                lambda error, _: errors.append(error),
                timestamp=first_timestamp and first_timestamp + 1000 * n,
                headers={"codec": codec},
            )
    producer.flush()
    for error in filter(None, errors):
        raise KafkaException(error)


def commit(group, topic, offsets):
    consumer = Consumer({**_SETTINGS, "group.id": group})
    try:
        consumer.commit(
            offsets=[TopicPartition(topic, *entry) for entry in enumerate(offsets)], asynchronous=False
        )
    finally:
        consumer.close()


def join(group, topic, protocol):
    """Starts a member that never commits, and waits for its assignment."""
    consumer = Consumer(
        {**_SETTINGS, "group.id": group, "group.protocol": protocol, "enable.auto.commit": False}
    )
    consumer.subscribe([topic])
    while not consumer.assignment():
        consumer.poll(0.05)

    def poll():
        while True:
            consumer.poll(1)

    threading.Thread(target=poll, daemon=True).start()


def begin(transactional_id, topic, key=None):
    if transactional_id not in _producers:
        _producers[transactional_id] = Producer(
            {**_SETTINGS, "transactional.id": transactional_id, "transaction.timeout.ms": 900_000}
        )
        _producers[transactional_id].init_transactions()
    producer = _producers[transactional_id]
    producer.begin_transaction()
    producer.produce(topic, "undecided", key, 0)
    producer.flush()


def end(transactional_id, committed):
    producer = _producers[transactional_id]
    (producer.commit_transaction if committed else producer.abort_transaction)()


for line in sys.stdin:
    name, *arguments = json.loads(line)
    try:
        globals()[name](*arguments)
        print("ok", flush=True)
    except KafkaException as failure:
        print(failure.args[0].name(), flush=True)
