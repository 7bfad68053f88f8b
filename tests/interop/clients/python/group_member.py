"""Implements the group member for librdkafka (confluent-kafka). See "Group members" in ../README.md."""

import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition

BOOTSTRAP, GROUP, PROTOCOL, SUBSCRIPTION, *INSTANCE_ID = sys.argv[1:]
SETTINGS = {
    "consumer": {"group.protocol": "consumer"},
    "eager": {},
    "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
}
MAX_UNCOMMITTED = 10

uncommitted = []  # The messages that were printed after the last commit.


def report(kind, *details):
    print(kind, time.time_ns() // 1000, *details, flush=True)


def commit(consumer):
    offsets = {(message.topic(), message.partition()): message.offset() + 1 for message in uncommitted}
    uncommitted.clear()
    if not offsets:
        return
    try:
        results = consumer.commit(
            offsets=[TopicPartition(*place, offset) for place, offset in offsets.items()], asynchronous=False
        )
        errors = [result.error for result in results if result.error]
    except KafkaException as error:
        errors = [error]
    for error in errors:
        report("error", error)


def listener(kind):
    def on_change(consumer, partitions):
        if kind == "lost":
            uncommitted.clear()
        commit(consumer)
        for partition in partitions:
            report(kind, partition.topic, partition.partition)

    return on_change


def main():
    consumer = Consumer(
        {
            "bootstrap.servers": BOOTSTRAP,
            "group.id": GROUP,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            **SETTINGS[PROTOCOL],
            **({"group.instance.id": INSTANCE_ID[0]} if INSTANCE_ID else {}),
        }
    )
    consumer.subscribe(
        [SUBSCRIPTION],
        on_assign=listener("assigned"),
        on_revoke=listener("revoked"),
        on_lost=listener("lost"),
    )
    reading_input = threading.Thread(target=sys.stdin.read, daemon=True)
    reading_input.start()
    while reading_input.is_alive():
        # consume() is not used, because its result can contain records of a partition that was revoked during
        # the call.
        message = consumer.poll(0.05)
        if message is not None and message.error():
            report("error", message.error())
        elif message is not None:
            report("read", message.topic(), message.partition(), message.offset())
            uncommitted.append(message)
        if message is None or len(uncommitted) >= MAX_UNCOMMITTED:
            commit(consumer)
    commit(consumer)
    consumer.close()


main()
