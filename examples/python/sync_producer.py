"""Sends three records, and waits for the broker to acknowledge each one before it sends the next."""

import sys

from confluent_kafka import KafkaException, Producer

bootstrap = sys.argv[1] if len(sys.argv) > 1 else "localhost:9092"
topic = sys.argv[2] if len(sys.argv) > 2 else "orders"


def send_and_wait(producer, key, value):
    """Returns the stored record, or raises KafkaException. The client has no blocking call of its own."""
    results = []
    producer.produce(topic, key=key, value=value, on_delivery=lambda *result: results.append(result))
    producer.flush()
    error, record = results[0]
    if error:
        raise KafkaException(error)
    return record


producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
for i in range(1, 4):
    record = send_and_wait(producer, "alice", f"order {i}")
    print(f"Sent {record.value().decode()} to partition {record.partition()} at offset {record.offset()}")
