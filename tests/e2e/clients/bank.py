"""Usage: bank.py CONFIG order COUNT | transfer | audit | forge

Moves money between accounts exactly once. The topic `orders` has the transfers, and the compacted topic
`balances` has the state. CONFIG holds librdkafka's settings as JSON, and each line of output is JSON too.
"""

import itertools
import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

CONFIG = json.loads(sys.argv[1]) | {"retry.backoff.ms": 20}
READER = CONFIG | {"group.id": "bank", "enable.auto.commit": False, "enable.partition.eof": True}
PARTITIONS = {"orders": 1, "balances": 3}
OPENING = dict.fromkeys(map(str, range(10)), 1000)


def _read(topic):
    consumer, ended = Consumer(READER), set()
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in range(PARTITIONS[topic])])
    while len(ended) < PARTITIONS[topic]:
        message = consumer.poll()
        if not message.error():
            yield message.key() and message.key().decode(), json.loads(message.value())
        elif message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        else:
            sys.exit(str(message.error()))


def _state():
    """Returns the balances, the orders, and the number of orders that have been carried out."""
    done = Consumer(READER).committed([TopicPartition("orders", 0)])[0].offset
    return OPENING | dict(_read("balances")), [value for _, value in _read("orders")], max(done, 0)


def _write(topic, records):
    producer = Producer(CONFIG | {"enable.idempotence": True})
    for key, value in records:
        producer.produce(
            topic, json.dumps(value), key, on_delivery=lambda error, _: error and sys.exit(str(error))
        )
    producer.flush()


def _transactional_producer():
    producer = Producer(CONFIG | {"transactional.id": "bank"})
    producer.init_transactions()
    return producer


def order(count):
    _write(
        "orders", ((None, {str(n % 10): -n, str((n + 1 + n % 7) % 10): n}) for n in range(1, int(count) + 1))
    )


def forge():
    _write("balances", [("0", 10**9)])


def transfer():
    producer, group = _transactional_producer(), Consumer(READER)
    balances, orders, done = _state()
    for position, changes in enumerate(orders[done:], done + 1):
        producer.begin_transaction()
        for account, amount in changes.items():
            balances[account] += amount
            producer.produce("balances", str(balances[account]), account)
            producer.flush()
            producer.poll(0.03)  # Most restore points then fall into a transaction.
        producer.send_offsets_to_transaction(
            [TopicPartition("orders", 0, position)], group.consumer_group_metadata()
        )
        producer.commit_transaction()
        print(position, flush=True)


def audit():
    _transactional_producer()  # This ends the last transaction of a killed process.
    balances, orders, done = _state()
    expected = dict(OPENING)
    for account, amount in itertools.chain.from_iterable(changes.items() for changes in orders[:done]):
        expected[account] += amount
    print(json.dumps({"done": done, "correct": balances == expected}))


globals()[sys.argv[2]](*sys.argv[3:])
