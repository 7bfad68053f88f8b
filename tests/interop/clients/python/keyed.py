"""Runs keyed producers and group members of confluent-kafka. See "Keyed clients" in ../README.md."""

import os
import queue
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

import common

PRODUCER_SETTINGS = {"default": {}, "idempotent": {"enable.idempotence": True}, "once": {"retries": 0}}
MEMBER_SETTINGS = {
    "default": {},
    "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
    "consumer": {"group.protocol": "consumer"},
}


def report(error, message):
    value = message.value().decode()
    common.say(*(("refused", value, error) if error else ("acked", value, message.partition())))


def start(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def serve_reports(producer):
    while True:
        producer.poll(1)


def produce(name, topic, kind, requests):
    transactional = kind == "transactional"
    settings = {"transactional.id": name} if transactional else PRODUCER_SETTINGS[kind]
    producer = Producer({**common.librdkafka_connection(), **settings})
    producer.init_transactions() if transactional else start(serve_reports, producer)
    for values in iter(requests.get, None):
        if transactional:
            transact(producer, topic, values)
            continue
        for value in values:
            producer.produce(topic, value, value.split(":")[0], on_delivery=report)


def transact(producer, topic, values):
    sent = []
    try:
        producer.begin_transaction()
        for value in values:
            producer.produce(
                topic, value, value.split(":")[0], on_delivery=lambda *result: sent.append(result)
            )
        producer.commit_transaction()
    except KafkaException as error:
        for value in values:
            common.say("refused", value, error)
        producer.abort_transaction()
        return
    for result in sent:
        report(*result)


def member(name, topic, group, protocol, members):
    settings = {"group.id": group, "auto.offset.reset": "earliest", **MEMBER_SETTINGS[protocol]}
    consumer = Consumer({**common.librdkafka_connection(), **settings})
    consumer.subscribe([topic])
    while name in members:
        message = consumer.poll(0.5)
        if message is not None and message.error():
            common.say("error", name, message.error())
        elif message is not None:
            common.say("read", message.value().decode(), group)
    # close() discards the prefetched records, but commits the offset of any transaction marker behind them.
    # It does so against Apache Kafka too. pause() discards both.
    consumer.pause(consumer.assignment())
    consumer.close()
    common.say("left", name)


def main():
    producers, members = {}, set()
    for step, name, *words in map(str.split, sys.stdin):
        if step == "producer":
            producers[name] = queue.Queue()
            start(produce, name, *words, producers[name])
        elif step == "send":
            producers[name].put(words)
        elif step == "member":
            members.add(name)
            start(member, name, *words, members)
        else:
            members.remove(name)
    os._exit(0)  # The threads are still inside the library.


main()
