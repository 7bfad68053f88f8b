"""Runs librdkafka group members that read at a limited rate. See "Readers" in ../README.md."""

import os
import sys
import threading

from confluent_kafka import Consumer

BOOTSTRAP, TOPIC, GROUP, MEMBERS, RATE = sys.argv[1:]
TICK_S = 0.1
AT_ONCE = max(int(int(RATE) * TICK_S), 1)

ending = threading.Event()


def read():
    # Prefetching is limited, so that the broker sees the slow read rate. The short refresh interval finds new
    # partitions within seconds.
    consumer = Consumer(
        {
            "bootstrap.servers": BOOTSTRAP,
            "group.id": GROUP,
            "auto.offset.reset": "earliest",
            "queued.min.messages": max(AT_ONCE, 100),
            "topic.metadata.refresh.interval.ms": 2000,
            "group.protocol": os.environ.get("GROUP_PROTOCOL", "classic"),
        }
    )
    consumer.subscribe([TOPIC])
    while not ending.wait(TICK_S):
        consumer.consume(AT_ONCE, 0)
    consumer.close()


members = [threading.Thread(target=read) for _ in range(int(MEMBERS))]
for member in members:
    member.start()
sys.stdin.read()
ending.set()
for member in members:
    member.join()
