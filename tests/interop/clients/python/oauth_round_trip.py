"""Produces one record over OAUTHBEARER with confluent-kafka or kafka-python, and prints the first value in
the partition.

Usage: oauth_round_trip.py LIBRARY BOOTSTRAP TOKEN EXPIRY_TIME_S TOPIC PARTITION
"""

import sys

TIMEOUT_S = 90


def with_confluent(bootstrap, token, expiry_time_s, topic, partition):
    import confluent_kafka as kafka

    settings = {
        "bootstrap.servers": bootstrap,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "oauth_cb": lambda _: (token, expiry_time_s, "alice", {"traceId": "1"}),
    }
    producer = kafka.Producer(settings)
    producer.produce(topic, b"confluent", partition=partition)
    producer.flush(TIMEOUT_S)
    consumer = kafka.Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([kafka.TopicPartition(topic, partition, 0)])
    return consumer.poll(TIMEOUT_S).value()


def with_kafka_python(bootstrap, token, _, topic, partition):
    import kafka
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Provider(AbstractTokenProvider):
        def token(self):
            return token

    settings = {
        "bootstrap_servers": bootstrap.split(","),
        "security_protocol": "SASL_PLAINTEXT",
        "sasl_mechanism": "OAUTHBEARER",
        "sasl_oauth_token_provider": Provider(),
    }
    producer = kafka.KafkaProducer(**settings, acks="all")
    producer.send(topic, b"kafka-python", partition=partition).get(TIMEOUT_S)
    producer.close()
    consumer = kafka.KafkaConsumer(
        **settings, auto_offset_reset="earliest", consumer_timeout_ms=TIMEOUT_S * 1000
    )
    consumer.assign([kafka.TopicPartition(topic, partition)])
    return next(consumer).value


def main(library, bootstrap, token, expiry_time_s, topic, partition):
    round_trip = {"confluent": with_confluent, "kafka-python": with_kafka_python}[library]
    print(round_trip(bootstrap, token, float(expiry_time_s), topic, int(partition)).decode())


if __name__ == "__main__":
    main(*sys.argv[1:])
