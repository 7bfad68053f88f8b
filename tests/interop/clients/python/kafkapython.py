"""Implements the test driver for kafka-python. ../README.md describes its commands."""

import os

from kafka import ConsumerRebalanceListener, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.admin import KafkaAdminClient, NewTopic

import common


def create(topic, partitions):
    KafkaAdminClient(**common.python_connection()).create_topics([NewTopic(topic, partitions, 1)])


def delete(topic):
    KafkaAdminClient(**common.python_connection()).delete_topics([topic])


def produce(topic, codec, first, end):
    producer = KafkaProducer(
        **common.python_connection(),
        compression_type=None if codec == "none" else codec,
        acks="all",
        enable_idempotence=True,
        linger_ms=5,
    )
    futures = [producer.send(topic, key=common.key(i), value=common.value(i)) for i in range(first, end)]
    producer.flush(60)
    for i, future in zip(range(first, end), futures):
        metadata = future.get(30)
        common.say("sent", metadata.partition, metadata.offset, common.key(i).decode())
    producer.close()


# kafka-python 3.0.12 abandons a rejoin that does not finish within the poll that started it. If the group
# leader's metadata changed after its assignment, need_rejoin() is false at the next poll, and the member
# never sends heartbeats or receives records again. With polls of 10 ms, this also happens against Apache
# Kafka. A poll must therefore last longer than JoinGroup and SyncGroup take on a busy machine.
POLL_MS = int(2000 * float(os.environ.get("DOHLE_PATIENCE", "1")))


class Listener(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked):
        pass

    def on_partitions_assigned(self, assigned):
        common.say("assigned", ",".join(str(p.partition) for p in sorted(assigned)))


def member(topic, group):
    consumer = KafkaConsumer(
        **common.python_connection(),
        group_id=group,
        auto_offset_reset="earliest",
        enable_auto_commit=False,
        session_timeout_ms=6000,
        heartbeat_interval_ms=200,
        metadata_max_age_ms=1000,
        isolation_level=common.ISOLATION_LEVEL,
    )
    # Load the metadata first. A group leader that does not know the topic assigns nothing and never recovers.
    consumer.partitions_for_topic(topic)
    consumer.subscribe([topic], listener=Listener())
    while not common.input_ended():
        for records in consumer.poll(timeout_ms=POLL_MS).values():
            for record in records:
                common.say_record(record.partition, record.offset, record.key, record.value)
            consumer.commit()
    consumer.close()


def transact(source, group, transactional_id, timeout_ms):
    producer = KafkaProducer(
        **common.python_connection(), transactional_id=transactional_id, transaction_timeout_ms=timeout_ms
    )
    producer.init_transactions()
    common.serve_steps(
        begin=producer.begin_transaction,
        commit=producer.commit_transaction,
        abort=producer.abort_transaction,
        send=lambda topic, partition, value: producer.send(
            topic, value.encode(), b"k", partition=partition
        ).get(),
        offset=lambda offset: producer.send_offsets_to_transaction(
            {TopicPartition(source, 0): OffsetAndMetadata(offset, "", -1)}, group
        ),
    )


common.main(create, delete, produce, member, transact)
