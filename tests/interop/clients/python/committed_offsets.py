"""Assigns partitions to a librdkafka consumer in a way that is safe while the group's coordinator starts or
moves.
"""

import time

from confluent_kafka import KafkaError, KafkaException

_TIMEOUT_S = 120
_COORDINATOR_ERRORS = (
    KafkaError.NOT_COORDINATOR,
    KafkaError.COORDINATOR_NOT_AVAILABLE,
    KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
    KafkaError._WAIT_COORD,
    KafkaError._TRANSPORT,
)


def assign_at_committed_offsets(consumer, partitions, default_offset):
    """Assigns the partitions at the group's committed offsets, or at `default_offset` where the group has
    none.

    Consumer.assign() can look up the offsets itself, but it sends OffsetFetch only once. If the response is
    NOT_COORDINATOR, the consumer never fetches (https://github.com/confluentinc/librdkafka/issues/5586). The
    protocol requires a client to repeat the request, so this function does that.
    """
    deadline = time.monotonic() + _TIMEOUT_S
    while True:
        try:
            committed = consumer.committed(partitions, _TIMEOUT_S)
            break
        except KafkaException as error:
            if error.args[0].code() not in _COORDINATOR_ERRORS or time.monotonic() > deadline:
                raise
            time.sleep(0.2)
    for partition in committed:
        if partition.error:
            raise KafkaException(partition.error)
        if partition.offset < 0:
            partition.offset = default_offset
    consumer.assign(committed)
