"""Begins a transaction, waits until its records are delivered, and exits without ending it.

The usage is `open_transaction.py BOOTSTRAP TOPIC RECORDS`.
"""

import os
import sys

from confluent_kafka import Producer

bootstrap, topic, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
producer = Producer(
    {"bootstrap.servers": bootstrap, "transactional.id": "left open", "transaction.timeout.ms": 900000}
)
producer.init_transactions(60)
producer.begin_transaction()
for i in range(count):
    producer.produce(topic, f"open-{i}")
undelivered = producer.flush(60)
os._exit(1 if undelivered else 0)
