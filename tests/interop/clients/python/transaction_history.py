"""Writes committed and aborted transactions to partition 0 of a topic, or reads the committed records.

`transaction_history.py BOOTSTRAP TOPIC write LABEL` prints the offset and the value of each committed record.
`transaction_history.py BOOTSTRAP TOPIC read LAST_OFFSET` prints the same for the records that read_committed
returns.
"""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

bootstrap, topic, action, argument = sys.argv[1:]
TIMEOUT_S = 60
COMMON = {
    "bootstrap.servers": bootstrap,
    "reconnect.backoff.max.ms": 200,
    "topic.metadata.refresh.interval.ms": 1000,
}


def show(message):
    print(message.offset(), message.value().decode())


def write():
    producer = Producer({**COMMON, "transactional.id": "history"})
    producer.init_transactions(TIMEOUT_S)
    for number, commit in enumerate([False, True, False, True]):
        producer.begin_transaction()
        producer.produce(
            topic,
            f"<{argument} {number} {'committed' if commit else 'aborted'}>",
            partition=0,
            on_delivery=lambda _, message, shown=commit: shown and show(message),
        )
        producer.flush(TIMEOUT_S)
        (producer.commit_transaction if commit else producer.abort_transaction)(TIMEOUT_S)


def read():
    consumer = Consumer(
        {
            **COMMON,
            "group.id": "history",
            "enable.auto.commit": False,
            "check.crcs": True,
            "isolation.level": "read_committed",
            "auto.offset.reset": "error",
        }
    )
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    offset = -1
    while offset < int(argument):
        message = consumer.poll(TIMEOUT_S)
        if message is None or message.error():
            sys.exit(
                f"Reading failed after offset {offset}: {'timeout' if message is None else message.error()}"
            )
        show(message)
        offset = message.offset()


{"read": read, "write": write}[action]()
