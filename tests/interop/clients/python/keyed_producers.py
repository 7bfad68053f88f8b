"""Runs many idempotent producers of keyed records, and reports their latencies (librdkafka).

  keyed_producers.py BOOTSTRAP PRODUCERS RECORDS_PER_S TOPIC...

Each producer sends RECORDS_PER_S records of 4 KiB, and writes to the topics in turn. Every second the program
prints {"ms": [...], "errors": [...]} with the results of that second. The end of the input stops it.
"""

import json
import queue
import random
import sys
import threading
import time

from confluent_kafka import Producer

BOOTSTRAP, PRODUCERS, RECORDS_PER_S, *TOPICS = sys.argv[1:]
KEYS = 2000
VALUE = random.Random(1).randbytes(4096)

results = queue.SimpleQueue()
ending = threading.Event()


def delivered(error, message):
    results.put(("errors", str(error)) if error else ("ms", round(message.latency() * 1000, 2)))


def produce(number):
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
    keys = random.Random(number)
    interval_s = 1 / float(RECORDS_PER_S)
    due = time.monotonic() + keys.random() * interval_s
    sent = 0
    while not ending.is_set():
        # A poll that waits returns with each acknowledgement, so the latency includes no polling interval.
        while (wait_s := due - time.monotonic()) > 0:
            producer.poll(max(wait_s, 0.001))
        producer.produce(
            TOPICS[sent % len(TOPICS)], VALUE, f"key-{keys.randrange(KEYS)}", on_delivery=delivered
        )
        sent += 1
        # A late producer keeps half of the interval, because it would not poll during a burst.
        due = max(due + interval_s, time.monotonic() + interval_s / 2)


def await_end_of_input():
    sys.stdin.read()
    ending.set()


def main():
    threading.Thread(target=await_end_of_input, daemon=True).start()
    for number in range(int(PRODUCERS)):
        threading.Thread(target=produce, args=(number,)).start()
    while not ending.wait(1):
        report = {"ms": [], "errors": []}
        for _ in range(results.qsize()):
            kind, value = results.get()
            report[kind].append(value)
        print(json.dumps(report), flush=True)


main()
