"""Runs aiokafka."""

import asyncio

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError

import protocol


async def produce():
    async with AIOKafkaProducer(bootstrap_servers=protocol.BOOTSTRAP) as producer:
        records = protocol.records()
        while record := await asyncio.to_thread(next, records, None):
            key, value = record
            try:
                future = await producer.send(protocol.TOPIC, value, key)
                future.add_done_callback(lambda done, v=value: protocol.report(v, done.exception()))
            except KafkaError as error:
                protocol.report(value, error)


async def consume():
    running = protocol.input_is_open()
    async with AIOKafkaConsumer(
        protocol.TOPIC, bootstrap_servers=protocol.BOOTSTRAP, group_id=protocol.GROUP
    ) as consumer:
        while running():
            for messages in (await consumer.getmany(timeout_ms=500)).values():
                for message in messages:
                    protocol.say("read", message.value.decode())


asyncio.run(produce() if protocol.ROLE == "produce" else consume())
