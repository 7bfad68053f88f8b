"""Creates short-lived topics, producers and groups with librdkafka, round after round, until its input ends.

  churn.py BOOTSTRAP

A round deletes the topics and groups of earlier rounds, creates a topic, writes compressed records with keys
to it, and reads them in a new group. It prints "round NUMBER" if it succeeded, and "failed NUMBER REASON" if
a fault interrupted it.
"""

import itertools
import multiprocessing
import select
import sys

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

SETTINGS = {"bootstrap.servers": sys.argv[1], "socket.timeout.ms": 10_000, "log_level": 0}
PREFIX = "churn-"
RECORDS = 5000
TIMEOUT_S = 20


def wait_for_all(futures):
    for future in futures.values():
        future.result()


def delete_leftovers(admin):
    if topics := [name for name in admin.list_topics(timeout=TIMEOUT_S).topics if name.startswith(PREFIX)]:
        wait_for_all(admin.delete_topics(topics, request_timeout=TIMEOUT_S))
    listed = admin.list_consumer_groups(request_timeout=TIMEOUT_S).result().valid
    if groups := [group.group_id for group in listed if group.group_id.startswith(PREFIX)]:
        wait_for_all(admin.delete_consumer_groups(groups, request_timeout=TIMEOUT_S))


def produce(topic, codec):
    producer = Producer(
        {
            **SETTINGS,
            "enable.idempotence": True,
            "compression.type": codec,
            "message.timeout.ms": TIMEOUT_S * 1000,
        }
    )
    for number in range(RECORDS):
        producer.produce(topic, key=str(number % 100), value=f"{number:0500}")
    producer.flush()


def consume(topic):
    consumer = Consumer(
        {**SETTINGS, "group.id": topic, "auto.offset.reset": "earliest", "session.timeout.ms": 6000}
    )
    try:
        consumer.subscribe([topic])
        if not any(message.error() is None for message in consumer.consume(100, TIMEOUT_S)):
            raise KafkaException("No record arrived.")
    finally:
        consumer.close()


def run_round(number, codec):
    topic = f"{PREFIX}{number}"
    admin = AdminClient(SETTINGS)
    try:
        delete_leftovers(admin)
        config = {"cleanup.policy": "compact" if number % 2 else "delete", "segment.ms": "1000"}
        wait_for_all(admin.create_topics([NewTopic(topic, 6, config=config)], request_timeout=TIMEOUT_S))
        produce(topic, codec)
        consume(topic)
        print("round", number, flush=True)
    except KafkaException as error:
        print("failed", number, error, flush=True)


def main():
    for number, codec in enumerate(itertools.cycle(["none", "gzip", "snappy", "lz4", "zstd"])):
        if select.select([sys.stdin], [], [], 1)[0]:
            return
        # Each round has its own process, because an assertion in librdkafka's admin client can fail while
        # brokers are unreachable.
        process = multiprocessing.get_context("fork").Process(target=run_round, args=(number, codec))
        process.start()
        process.join()
        if process.exitcode != 0:
            print("failed", number, "The client exited with code", process.exitcode, flush=True)


main()
