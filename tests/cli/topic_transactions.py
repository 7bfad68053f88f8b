"""Writes committed, aborted and open transactions with librdkafka.

The arguments are the bootstrap servers and a topic. The last transaction is committed after a line of input.
"""

import sys

from confluent_kafka import Producer

bootstrap, topic = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic})
producer.init_transactions()
for value in ("first", "aborted", "second", "open"):
    producer.begin_transaction()
    producer.produce(topic, value)
    producer.flush()
    if value == "open":
        input("ready\n")
    if value == "aborted":
        producer.abort_transaction()
    else:
        producer.commit_transaction()
