"""Runs a librdkafka consumer with default settings. See "Default consumer" in ../README.md."""

import os
import select
import sys

from confluent_kafka import OFFSET_END, Consumer, KafkaError, TopicPartition

from committed_offsets import assign_at_committed_offsets

BOOTSTRAP, TOPIC, GROUP, MODE = sys.argv[1:]

# The end-of-partition events only report the position. They do not change what is read or committed.
consumer = Consumer(
    {
        "bootstrap.servers": BOOTSTRAP,
        "group.id": GROUP,
        "enable.partition.eof": True,
        "group.protocol": os.environ.get("GROUP_PROTOCOL", "classic"),
    }
)
if MODE == "assign":
    assign_at_committed_offsets(
        consumer,
        [TopicPartition(TOPIC, p) for p in consumer.list_topics(TOPIC, 30).topics[TOPIC].partitions],
        OFFSET_END,
    )
else:
    consumer.subscribe([TOPIC])
while not select.select([sys.stdin], [], [], 0)[0]:
    for message in consumer.consume(1000, 0.2):
        if not message.error():
            print(message.value().split()[0].decode())
        elif message.error().code() == KafkaError._PARTITION_EOF:
            print(f"end of partition {message.partition()}")
    sys.stdout.flush()
consumer.close()
