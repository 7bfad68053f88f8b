"""Runs a Quix Streams application that counts the records of each key, so it has a changelog."""

import sys

from quixstreams import Application

import protocol

application = Application(broker_address=protocol.BOOTSTRAP, consumer_group=protocol.GROUP)


def produce():
    producer = application.get_producer()

    def serve_reports():
        while True:
            producer.poll(1)

    protocol.in_background(serve_reports)
    for key, value in protocol.records():
        producer.produce(
            protocol.TOPIC, value, key, on_delivery=lambda error, _, v=value: protocol.report(v, error)
        )


def count(value, state):
    state.set("count", state.get("count", 0) + 1)
    protocol.say("read", value)


def consume():
    def stop_at_end_of_input():
        sys.stdin.read()
        application.stop()

    protocol.say("ready")
    application.dataframe(application.topic(protocol.TOPIC)).update(count, stateful=True)
    protocol.in_background(stop_at_end_of_input)
    application.run()


produce() if protocol.ROLE == "produce" else consume()
