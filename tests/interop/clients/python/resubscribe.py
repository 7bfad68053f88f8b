"""Lets librdkafka consumers (KIP-848) unsubscribe and subscribe again at random moments of their rebalances.

It fails after a fatal error, or if the consumers do not share all partitions soon after a round of changes.
"""

import random
import sys

from confluent_kafka import Consumer

BOOTSTRAP, TOPIC, PARTITIONS, SEED = sys.argv[1:]
ROUNDS, CHANGES_PER_ROUND, MAX_POLLS = 4, 60, 400


def poll(consumer, timeout_s):
    message = consumer.poll(timeout_s)
    if message is not None and message.error():
        sys.exit(f"A consumer has failed: {message.error()}")


def subscribe(consumer):
    # With a callback, a revocation stays in progress until the application polls.
    consumer.subscribe([TOPIC], on_revoke=lambda *_: None)


def await_balance(consumers):
    for _ in range(MAX_POLLS):
        for consumer in consumers:
            poll(consumer, 0.05)
        shares = [[place.partition for place in consumer.assignment()] for consumer in consumers]
        if all(shares) and sorted(sum(shares, [])) == list(range(int(PARTITIONS))):
            return
    sys.exit(f"The consumers own the partitions {shares}.")


def main():
    choices = random.Random(SEED)
    consumers = [
        Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": TOPIC, "group.protocol": "consumer"})
        for _ in range(3)
    ]
    for consumer in consumers:
        subscribe(consumer)
    for _ in range(ROUNDS):
        for _ in range(CHANGES_PER_ROUND):
            consumer = choices.choice(consumers)
            consumer.unsubscribe()
            poll(choices.choice(consumers), choices.choice([0, 0.01, 0.1]))
            subscribe(consumer)
            poll(choices.choice(consumers), choices.choice([0, 0.01, 0.1]))
        await_balance(consumers)


main()
