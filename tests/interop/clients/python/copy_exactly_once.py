"""Runs a read-process-write loop with librdkafka's default settings and its documented error handling.

For each input record, it writes the partition as the key and the offset as the value. After a transaction, it
prints "aborted", or "committed PARTITION" for each partition. It exits after a fatal error.
"""

import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

BOOTSTRAP, SOURCE, TARGET, PROTOCOL = sys.argv[1:]


def retry(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def copy(messages, consumer, producer):
    producer.begin_transaction()
    for message in messages:
        producer.produce(TARGET, str(message.offset()), str(message.partition()), message.partition())
    ends = {message.partition(): message.offset() + 1 for message in messages}
    retry(
        producer.send_offsets_to_transaction,
        [TopicPartition(SOURCE, *end) for end in ends.items()],
        consumer.consumer_group_metadata(),
    )
    retry(producer.commit_transaction)


def main():
    consumer = Consumer(
        {
            "bootstrap.servers": BOOTSTRAP,
            "group.id": TARGET,
            "group.protocol": PROTOCOL,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
    )
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": TARGET})
    retry(producer.init_transactions)
    messages = []  # The records that were read and are not committed yet.
    consumer.subscribe([SOURCE], on_revoke=lambda *_: messages.clear())
    while True:
        while (message := consumer.poll(0 if messages else 1)) is not None:
            if not message.error():
                messages.append(message)
        if not messages:
            continue
        try:
            copy(messages, consumer, producer)
            for partition in {message.partition() for message in messages}:
                print("committed", partition, flush=True)
            messages.clear()
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            retry(producer.abort_transaction)
            print("aborted", error, flush=True)


main()
