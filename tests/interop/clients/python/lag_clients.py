"""Runs real clients under the control of a consumer lag test. The usage is `lag_clients.py BOOTSTRAP`.

Each line of standard input is a JSON array with the name of a method of Clients and its arguments. The result
is written to standard output as one line of JSON.
"""

import json
import sys
import threading
import time

import kafka
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from committed_offsets import assign_at_committed_offsets

TIMEOUT_S = 120


def retried(action):
    """Repeats an action that can fail while a leader or a coordinator moves."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return action()
        except (KafkaException, kafka.errors.KafkaError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


class Clients:
    def __init__(self, bootstrap):
        self.config = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 500, "log_level": 0}
        self.admin = AdminClient(self.config)
        self.members = {}
        self.streamed = {"written": 0, "read": 0}

    def _producer(self, **config):
        return Producer({**self.config, "enable.idempotence": True, **config})

    def _consumer(self, group, **config):
        return Consumer(
            {
                **self.config,
                "group.id": group,
                "enable.auto.commit": False,
                "auto.offset.reset": "earliest",
                **config,
            }
        )

    def create_topic(self, topic, partitions):
        self.admin.create_topics([NewTopic(topic, partitions)])[topic].result(TIMEOUT_S)

    def delete_topic(self, topic):
        self.admin.delete_topics([topic])[topic].result(TIMEOUT_S)

    def produce(self, topic, records, compression):
        """Writes records of [partition, timestamp in ms, bytes]. Returns [partition, offset, arrival in ms]
        of each.
        """
        producer = self._producer(**{"compression.type": compression, "linger.ms": 50})
        written = []

        def delivered(error, message):
            if error:
                raise KafkaException(error)
            written.append([message.partition(), message.offset(), time.time() * 1000])

        def find_partitions():
            if len(producer.list_topics(topic, TIMEOUT_S).topics[topic].partitions) <= max(
                record[0] for record in records
            ):
                raise KafkaException("the broker does not know all partitions yet")

        retried(find_partitions)
        for partition, timestamp_ms, size in records:
            producer.produce(
                topic, b"x" * size, partition=partition, timestamp=timestamp_ms, on_delivery=delivered
            )
        if producer.flush(TIMEOUT_S):
            raise TimeoutError("some records were not acknowledged")
        return sorted(written)

    def consume(self, group, topic, partition, count):
        """Reads `count` records from the group's position and commits them. Returns the committed offset."""
        consumer = self._consumer(group)
        try:
            assign_at_committed_offsets(consumer, [TopicPartition(topic, partition)], OFFSET_BEGINNING)
            errors = []
            while count:
                message = consumer.poll(TIMEOUT_S)
                if message is None:
                    raise TimeoutError(
                        f"{count} records of {topic}-{partition} did not arrive, and the consumer reported "
                        f"{errors}"
                    )
                if message.error():
                    errors.append(message.error())
                else:
                    count -= 1
            retried(lambda: consumer.commit(message, asynchronous=False))
            return message.offset() + 1
        finally:
            consumer.close()

    def join(self, group, topic, protocol, reset):
        """Adds a member that subscribes to the topic, but never fetches or commits."""
        consumer = self._consumer(group, **{"group.protocol": protocol, "auto.offset.reset": reset})

        def pause(_, partitions):
            (consumer.assign if protocol == "classic" else consumer.incremental_assign)(partitions)
            consumer.pause(partitions)

        consumer.subscribe([topic], on_assign=pause)
        stop = threading.Event()

        def poll():
            while not stop.is_set():
                consumer.poll(0.2)
            consumer.close()

        thread = threading.Thread(target=poll, daemon=True)
        thread.start()
        self.members[group] = stop, thread

    def leave(self, group):
        stop, thread = self.members.pop(group)
        stop.set()
        thread.join()

    def _administer(self, request):
        """Retries an admin request with new clients, because librdkafka keeps asking a former leader."""

        def attempt():
            admin = AdminClient(self.config)
            for future in request(admin).values():
                future.result(TIMEOUT_S)

        retried(attempt)

    def delete_group(self, group):
        self._administer(lambda admin: admin.delete_consumer_groups([group]))

    def delete_records(self, topic, partition, offset):
        self._administer(lambda admin: admin.delete_records([TopicPartition(topic, partition, offset)]))

    def start_offsets(self, topic, partitions):
        consumer = self._consumer("unused")
        try:
            return [
                retried(lambda p=p: consumer.get_watermark_offsets(TopicPartition(topic, p), TIMEOUT_S))[0]
                for p in range(partitions)
            ]
        finally:
            consumer.close()

    def move_leaders(self, topics):
        """Makes the second replica of every partition of these topics its leader."""

        def move():
            admin = kafka.KafkaAdminClient(bootstrap_servers=self.config["bootstrap.servers"])
            try:
                described = self.admin.list_topics(timeout=TIMEOUT_S).topics
                rotated = {
                    kafka.TopicPartition(topic, index): [*p.replicas[1:], p.replicas[0]]
                    for topic in topics
                    for index, p in described[topic].partitions.items()
                }
                admin.alter_partition_reassignments(rotated)
                admin.elect_leaders(
                    0, {topic: list(described[topic].partitions) for topic in topics}, raise_errors=False
                )
            finally:
                admin.close()

        retried(move)

    def stream(self, topic, partitions, rate, size):
        """Starts to write `rate` records per second, and to read them, until the program ends."""

        def write():
            producer = self._producer(**{"linger.ms": 100})
            began, sent = time.monotonic(), 0

            def delivered(error, _):
                self.streamed["written"] += error is None

            while True:
                while sent < (time.monotonic() - began) * rate:
                    producer.produce(topic, b"x" * size, partition=sent % partitions, on_delivery=delivered)
                    sent += 1
                producer.poll(0)
                time.sleep(0.1)

        def read():
            consumer = self._consumer("unused")
            consumer.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
            while True:
                self.streamed["read"] += sum(
                    message.error() is None for message in consumer.consume(1000, 0.2)
                )

        def report():
            while True:
                print(json.dumps({"time": time.time(), **self.streamed}) + "\n", end="", flush=True)
                time.sleep(0.5)

        for work in (write, read, report):
            threading.Thread(target=work, daemon=True).start()


def main():
    clients = Clients(sys.argv[1])
    for line in sys.stdin:
        name, *arguments = json.loads(line)
        print(json.dumps({"result": getattr(clients, name)(*arguments)}) + "\n", end="", flush=True)


if __name__ == "__main__":
    main()
