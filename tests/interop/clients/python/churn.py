"""Creates short-lived topics, producers and groups, one round after another, until its input ends (librdkafka).

    churn.py BOOTSTRAP

A round creates a topic, writes compressed records with keys to it, reads them in a new group, and deletes the group
and the topic. It prints "round NUMBER" if it succeeded, and "failed NUMBER REASON" if a fault interrupted it.
Whatever an interrupted round leaves behind is deleted by a later one, so the cluster's state does not grow.
"""

import itertools
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

SETTINGS = {"bootstrap.servers": sys.argv[1], "socket.timeout.ms": 10_000, "log_level": 0}
PREFIX = "churn-"
RECORDS = 5000
TIMEOUT_S = 20

ending = threading.Event()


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
    producer = Producer({**SETTINGS, "enable.idempotence": True, "compression.type": codec, "message.timeout.ms": TIMEOUT_S * 1000})
    for number in range(RECORDS):
        producer.produce(topic, key=str(number % 100), value=f"{number:0500}")
    producer.flush()


def consume(topic):
    consumer = Consumer({**SETTINGS, "group.id": topic, "auto.offset.reset": "earliest", "session.timeout.ms": 6000})
    try:
        consumer.subscribe([topic])
        if not any(message.error() is None for message in consumer.consume(100, TIMEOUT_S)):
            raise KafkaException("No record arrived.")
    finally:
        consumer.close()


def main():
    threading.Thread(target=lambda: (sys.stdin.read(), ending.set()), daemon=True).start()
    admin = AdminClient(SETTINGS)
    for number, codec in enumerate(itertools.cycle(["none", "gzip", "snappy", "lz4", "zstd"])):
        if ending.wait(1):
            return
        topic = f"{PREFIX}{number}"
        try:
            delete_leftovers(admin)
            config = {"cleanup.policy": "compact" if number % 2 else "delete", "segment.ms": "1000"}
            wait_for_all(admin.create_topics([NewTopic(topic, 6, config=config)], request_timeout=TIMEOUT_S))
            produce(topic, codec)
            consume(topic)
            print("round", number, flush=True)
        except KafkaException as error:
            print("failed", number, error, flush=True)


main()
