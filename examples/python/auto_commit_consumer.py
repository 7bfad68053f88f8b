"""Prints records and lets the client commit their offsets once a second.

After a crash, the group reads the records since the last commit again.
"""

import signal
import sys
import threading

from confluent_kafka import Consumer

bootstrap = sys.argv[1] if len(sys.argv) > 1 else "localhost:9092"
topic = sys.argv[2] if len(sys.argv) > 2 else "orders"

# Ctrl-C ends the loop after the current records, so that the consumer leaves its group cleanly.
stopping = threading.Event()
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: stopping.set())

consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "group.id": "python-auto-commit",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": True,
        "auto.commit.interval.ms": 1000,
        # By default, this client may commit a record as soon as poll() returns it, and a crash could then
        # skip it.
        "enable.auto.offset.store": False,
    }
)
consumer.subscribe([topic])
while not stopping.is_set():
    record = consumer.poll(0.5)
    if record is None:
        continue
    if record.error():
        print(f"Could not read: {record.error()}", file=sys.stderr)
        continue
    value = (record.value() or b"").decode()
    print(f"Received {value} from partition {record.partition()} at offset {record.offset()}", flush=True)
    consumer.store_offsets(record)  # The next automatic commit includes this record.
consumer.close()
