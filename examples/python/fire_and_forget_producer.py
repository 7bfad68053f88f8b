"""Sends three records without checking the results. If a record is lost, the program does not notice."""

import sys

from confluent_kafka import Producer

bootstrap = sys.argv[1] if len(sys.argv) > 1 else "localhost:9092"
topic = sys.argv[2] if len(sys.argv) > 2 else "orders"

producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
for i in range(1, 4):
    producer.produce(topic, key="alice", value=f"order {i}")

# Without this call, the program would exit while the records are still in the producer's buffer.
producer.flush()
