"""Produces one record over SASL with confluent-kafka or kafka-python, and prints the values in the partition.

Usage: sasl_round_trip.py LIBRARY BOOTSTRAP MECHANISM USER PASSWORD TOPIC PARTITION VALUE
"""

import sys

TIMEOUT_S = 90


def with_confluent(bootstrap, mechanism, user, password, topic, partition, value):
    import confluent_kafka as kafka

    settings = {
        "bootstrap.servers": bootstrap,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": mechanism,
        "sasl.username": user,
        "sasl.password": password,
    }
    producer = kafka.Producer({**settings, "enable.idempotence": True})
    producer.produce(topic, value.encode(), partition=partition)
    producer.flush(TIMEOUT_S)
    consumer = kafka.Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([kafka.TopicPartition(topic, partition, 0)])
    while (record := consumer.poll(TIMEOUT_S)) is not None:
        yield record.value()


def with_kafka_python(bootstrap, mechanism, user, password, topic, partition, value):
    import kafka

    settings = {
        "bootstrap_servers": bootstrap.split(","),
        "security_protocol": "SASL_PLAINTEXT",
        "sasl_mechanism": mechanism,
        "sasl_plain_username": user,
        "sasl_plain_password": password,
    }
    producer = kafka.KafkaProducer(**settings, acks="all")
    producer.send(topic, value.encode(), partition=partition).get(TIMEOUT_S)
    producer.close()
    consumer = kafka.KafkaConsumer(
        **settings, auto_offset_reset="earliest", consumer_timeout_ms=TIMEOUT_S * 1000
    )
    consumer.assign([kafka.TopicPartition(topic, partition)])
    for record in consumer:
        yield record.value


def main(library, *arguments):
    *login_and_topic, partition, value = arguments
    for found in {"confluent": with_confluent, "kafka-python": with_kafka_python}[library](
        *login_and_topic, int(partition), value
    ):
        print(found.decode(), flush=True)
        if found.decode() == value:
            return


if __name__ == "__main__":
    main(*sys.argv[1:])
