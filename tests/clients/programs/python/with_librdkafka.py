"""Runs librdkafka through confluent-kafka."""

from confluent_kafka import Consumer, KafkaException, Producer

import protocol


def produce():
    producer = Producer({"bootstrap.servers": protocol.BOOTSTRAP})

    def serve_reports():
        while True:
            producer.poll(1)

    protocol.in_background(serve_reports)
    for key, value in protocol.records():
        producer.produce(
            protocol.TOPIC, value, key, on_delivery=lambda error, _, v=value: protocol.report(v, error)
        )


def consume():
    consumer = Consumer({"bootstrap.servers": protocol.BOOTSTRAP, "group.id": protocol.GROUP})
    consumer.subscribe([protocol.TOPIC])
    running = protocol.input_is_open()
    try:
        while running():
            if (message := consumer.poll(0.5)) is None:
                continue
            if message.error():
                raise KafkaException(message.error())
            protocol.say("read", message.value().decode())
    finally:
        consumer.close()


produce() if protocol.ROLE == "produce" else consume()
