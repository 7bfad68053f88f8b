"""Prints each record and commits its offset without waiting for the result.

The program does not retry a failed commit, because the retry could overwrite a newer offset. The next commit
for the same partition includes the record.
"""

import signal
import sys
import threading

from confluent_kafka import Consumer

bootstrap = sys.argv[1] if len(sys.argv) > 1 else "localhost:9092"
topic = sys.argv[2] if len(sys.argv) > 2 else "orders"


def report(error, partitions):
    if error:
        print(f"Could not commit {partitions}: {error}", file=sys.stderr)


# Ctrl-C ends the loop after the current records, so that the consumer leaves its group cleanly.
stopping = threading.Event()
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: stopping.set())

consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "group.id": "python-async-commit",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "on_commit": report,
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
    consumer.commit(record, asynchronous=True)
consumer.close()
