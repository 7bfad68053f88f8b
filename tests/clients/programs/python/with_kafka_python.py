"""Runs kafka-python."""

from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaError

import protocol


def produce():
    producer = KafkaProducer(bootstrap_servers=protocol.BOOTSTRAP)
    for key, value in protocol.records():
        try:
            future = producer.send(protocol.TOPIC, value, key)
            future.add_callback(lambda _, v=value: protocol.report(v, None))
            future.add_errback(protocol.report, value)
        except KafkaError as error:
            protocol.report(value, error)


def consume():
    consumer = KafkaConsumer(protocol.TOPIC, bootstrap_servers=protocol.BOOTSTRAP, group_id=protocol.GROUP)
    running = protocol.input_is_open()
    try:
        while running():
            for messages in consumer.poll(500).values():
                for message in messages:
                    protocol.say("read", message.value.decode())
    finally:
        consumer.close()


produce() if protocol.ROLE == "produce" else consume()
