"""Writes to each partition at a separate rate, reads some partitions, and counts the bytes (librdkafka).

  skewed_load.py BOOTSTRAP TOPIC RATES READERS

RATES is a JSON list with the bytes per second for each partition. READERS is a JSON list with one list of
partitions for each consumer. A line on standard input replaces RATES, and the end of the input stops the
program. Every second it prints {"in": [...], "out": [...]} with the bytes acknowledged and consumed so far,
by partition.
"""

import json
import sys
import threading
import time

from confluent_kafka import OFFSET_END, Consumer, Producer, TopicPartition

BOOTSTRAP, TOPIC = sys.argv[1:3]
RECORD = b"x" * 4000
TICK_S = 0.2

rates = json.loads(sys.argv[3])
counts = {"in": [0] * len(rates), "out": [0] * len(rates)}
ending = threading.Event()


def follow_input():
    for line in sys.stdin:
        rates[:] = json.loads(line)
    ending.set()


def acknowledged(error, message):
    if error is None:
        counts["in"][message.partition()] += len(message)


def consumer_of(partitions):
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, partition, OFFSET_END) for partition in partitions])
    return consumer


def main():
    threading.Thread(target=follow_input, daemon=True).start()
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
    consumers = [consumer_of(partitions) for partitions in json.loads(sys.argv[4])]
    owed = [0.0] * len(rates)
    last = printed = time.monotonic()
    while not ending.wait(TICK_S):
        now = time.monotonic()
        for partition, rate in enumerate(rates):
            records, owed[partition] = divmod(owed[partition] + rate * (now - last), len(RECORD))
            for _ in range(int(records)):
                producer.produce(TOPIC, RECORD, partition=partition, on_delivery=acknowledged)
        last = now
        producer.poll(0)
        for consumer in consumers:
            for message in consumer.consume(10000, 0):
                if message.error() is None:
                    counts["out"][message.partition()] += len(message)
        if now - printed >= 1:
            printed += 1
            print(json.dumps(counts), flush=True)
    for consumer in consumers:
        consumer.close()


main()
