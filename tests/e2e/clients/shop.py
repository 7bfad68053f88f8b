#!/usr/bin/env python3
"""Runs a producer and a consumer group for a whole scenario. The usage is `shop.py BOOTSTRAP GROUP`.

The consumer has librdkafka's default settings, which include auto.offset.reset=latest and a metadata refresh
every five minutes. The producer is idempotent and refreshes its metadata every second, so it finds new
partitions long before the consumer does.

A line on standard input is a JSON object that maps topics to their new load, in records per second. A list
gives the rate of each partition, and a number lets the producer choose the partitions. The line `join` adds a
second consumer to the group. The rebalance makes the consumers refresh their metadata.

Five times a second, the program prints a JSON object with its counts for each topic.
"""

import collections
import json
import sys
import threading
import time

from confluent_kafka import Consumer, Producer

BOOTSTRAP, GROUP = sys.argv[1:]
TOPICS = ["orders", "clicks"]
PADDING = b"x" * 4000
REPORT_INTERVAL_S = 0.2

load = {}
ending = threading.Event()
sent, acknowledged = collections.Counter(), collections.Counter()
read = {topic: set() for topic in TOPICS}
committed = {topic: {} for topic in TOPICS}
errors = []


def listen():
    global load
    for line in sys.stdin:
        if line.strip() == "join":
            threading.Thread(target=consume).start()
        else:
            load = json.loads(line)
    ending.set()


def consume():
    def on_commit(error, partitions):
        for partition in [] if error else partitions:
            if partition.offset >= 0 and not partition.error:
                committed[partition.topic][partition.partition] = partition.offset

    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": GROUP, "on_commit": on_commit})
    consumer.subscribe(TOPICS)
    while not ending.is_set():
        for message in consumer.consume(1000, 0.1):
            if not message.error():
                read[message.topic()].add(message.value().split(b" ")[0])
    consumer.close()


def on_delivery(error, message):
    if error:
        errors.append(str(error))
    else:
        acknowledged[message.topic()] += 1


def report():
    print(
        json.dumps(
            {
                "time": time.monotonic(),
                "errors": errors[:5],
                "topics": {
                    topic: {
                        "sent": sent[topic],
                        "acknowledged": acknowledged[topic],
                        "read": len(read[topic]),
                        "committed": sum(list(committed[topic].values())),
                    }
                    for topic in TOPICS
                },
            }
        ),
        flush=True,
    )


def produce():
    producer = Producer(
        {
            "bootstrap.servers": BOOTSTRAP,
            "enable.idempotence": True,
            "topic.metadata.refresh.interval.ms": 1000,
        }
    )
    owed = collections.Counter()  # The number of records that are due, by topic and partition.
    last = reported = time.monotonic()
    while not ending.is_set():
        producer.poll(0.02)
        now = time.monotonic()
        for topic, rates in load.items():
            for partition, rate in enumerate(rates) if isinstance(rates, list) else [(-1, rates)]:
                owed[topic, partition] += rate * (now - last)
                while owed[topic, partition] >= 1:
                    owed[topic, partition] -= 1
                    sent[topic] += 1
                    producer.produce(
                        topic, b"%d " % sent[topic] + PADDING, partition=partition, on_delivery=on_delivery
                    )
        last = now
        if now - reported >= REPORT_INTERVAL_S:
            reported = now
            report()


threading.Thread(target=listen, daemon=True).start()
threading.Thread(target=consume).start()
produce()
