"""Implements the test driver for confluent-kafka. ../README.md describes its commands."""

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import common


def create(topic, partitions):
    admin = AdminClient(common.librdkafka_connection())  # The client must outlive the future.
    admin.create_topics([NewTopic(topic, partitions, 1)])[topic].result(30)


def delete(topic):
    admin = AdminClient(common.librdkafka_connection())
    admin.delete_topics([topic])[topic].result(30)


def produce(topic, codec, first, end):
    producer = Producer(
        {
            **common.librdkafka_connection(),
            "compression.type": codec,
            "enable.idempotence": True,
            "linger.ms": 5,
        }
    )
    sent = {}

    def delivered(i):
        def callback(error, message):
            assert error is None, error
            sent[i] = (message.partition(), message.offset())

        return callback

    for i in range(first, end):
        producer.produce(topic, key=common.key(i), value=common.value(i), on_delivery=delivered(i))
    assert producer.flush(60) == 0
    for i in range(first, end):
        common.say("sent", *sent[i], common.key(i).decode())


def member(topic, group):
    consumer = Consumer(
        {
            **common.librdkafka_connection(),
            "group.id": group,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "session.timeout.ms": 6000,
            "heartbeat.interval.ms": 200,
            "topic.metadata.refresh.interval.ms": 1000,
            "isolation.level": common.ISOLATION_LEVEL,
        }
    )
    consumer.subscribe(
        [topic], on_assign=lambda _, ps: common.say("assigned", ",".join(str(p.partition) for p in ps))
    )
    while not common.input_ended():
        message = consumer.poll(0.1)
        if message is None:
            continue
        assert message.error() is None, message.error()
        common.say_record(message.partition(), message.offset(), message.key(), message.value())
        consumer.commit(message, asynchronous=False)
    consumer.close()


def transact(source, group, transactional_id, timeout_ms):
    producer = Producer(
        {
            **common.librdkafka_connection(),
            "transactional.id": transactional_id,
            "transaction.timeout.ms": timeout_ms,
        }
    )
    consumer = Consumer({**common.librdkafka_connection(), "group.id": group})
    producer.init_transactions()

    def send(topic, partition, value):
        errors = []
        producer.produce(topic, value, "k", partition, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors[0]:
            raise KafkaException(errors[0])

    common.serve_steps(
        begin=producer.begin_transaction,
        send=send,
        commit=producer.commit_transaction,
        abort=producer.abort_transaction,
        offset=lambda offset: producer.send_offsets_to_transaction(
            [TopicPartition(source, 0, offset)], consumer.consumer_group_metadata()
        ),
    )


common.main(create, delete, produce, member, transact)
