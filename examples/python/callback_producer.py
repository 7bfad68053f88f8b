"""Sends three records without waiting, and receives the result for each one in a callback."""

import sys

from confluent_kafka import Producer

bootstrap = sys.argv[1] if len(sys.argv) > 1 else "localhost:9092"
topic = sys.argv[2] if len(sys.argv) > 2 else "orders"


def report(error, record):
    value = record.value().decode()
    if error:
        print(f"Could not send {value}: {error}", file=sys.stderr)
    else:
        print(f"Sent {value} to partition {record.partition()} at offset {record.offset()}")


producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
for i in range(1, 4):
    producer.produce(topic, key="alice", value=f"order {i}", on_delivery=report)
    producer.poll(0)  # Callbacks run only inside poll() and flush().
producer.flush()
