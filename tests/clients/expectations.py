"""Lists the cells that need not be clean on Dohle.

An entry is justified only if Apache Kafka does no better, or if the user has approved the operation.
results.json has the figures that were measured on Apache Kafka for each of these cells.
"""

import dataclasses

from clients import libraries


@dataclasses.dataclass(frozen=True)
class Expectation:
    operations: str  # The names are separated by spaces, here and in `libraries`.
    libraries: str
    limits: dict  # Maps figures of checker.count() to their highest acceptable values.
    cause: str  # It appears in the documentation.


_NEW_LEADERS = "rolling_restart killed_broker scaling"
_GROWTHS = "ordinary_growth ordered_growth"
_ANY = " ".join(library.name for library in libraries.ALL)

ALL = [
    Expectation(
        _NEW_LEADERS,
        "kafka-go",
        {"lost": 150},
        "The writer's default is `acks=0`, so it sends to a former leader until it refreshes its metadata. "
        "Set `RequiredAcks: kafka.RequireAll`.",
    ),
    Expectation(
        _NEW_LEADERS,
        "kafka-go",
        {"exits": 4, "pause_s": 45},
        "The reader returns an error if its coordinator moves during a commit. If it cannot leave its group "
        "then, it waits for its session timeout of 30 seconds.",
    ),
    Expectation(
        _NEW_LEADERS,
        "sarama platformatic aiokafka",
        {"lost": 3},
        "The producer's default is `acks=1`, so a new leader can lack the last records. Set `acks=all`.",
    ),
    Expectation(
        _NEW_LEADERS,
        "librdkafka sarama kafka-go kafkajs platformatic aiokafka quix-streams",
        {"repeated": 60},
        "The producer is not idempotent by default, so a retry can store a record twice. The consumers of "
        "kafka-go, KafkaJS and Platformatic can also read a record again after an error.",
    ),
    Expectation(
        "killed_broker",
        "platformatic",
        {"exits": 3, "skipped": 5, "pause_s": 90},
        "The consumer gives up after four failed fetches, which take three seconds. It may have committed "
        "records that it has not delivered, and its successor can wait for a session timeout of 60 s.",
    ),
    Expectation(
        "scaling",
        "platformatic",
        {"exits": 2, "pause_s": 130},
        "If the consumer fetches several partitions from a broker and one of them moves away, it repeats "
        "that request until it gives up. Its successor can wait for a session timeout of 60 s.",
    ),
    Expectation(
        _GROWTHS,
        "kafka-streams quix-streams",
        {"approvals": 1},
        "The application would stop, because its changelog must have as many partitions as its input. The "
        "growth was not approved.",
    ),
    Expectation(
        "ordered_growth",
        "franz-go sarama kafka-go kafkajs platformatic aiokafka kafka-python",
        {"approvals": 1, "pause_s": 25},
        "The producer cannot follow the pause of the moved keys. If it refreshes its metadata late, which "
        "can take five minutes, a group that is behind can read its keys out of order. This run ends before "
        "such a refresh.",
    ),
    Expectation(
        _GROWTHS,
        "kafka-go kafkajs platformatic",
        {"repeated": 10},
        "The brokers rebalance the group so that it gets the new partitions, and the consumer can read its "
        "last records again after a rebalance.",
    ),
    Expectation(
        "ordinary_growth",
        _ANY,
        {"reordered": 2},
        "If the producer learns of the new partitions between two records of a key, these records go to "
        "different partitions, and the consumer can read them in either order. Set `preserveKeyOrder`.",
    ),
    Expectation(
        "failover",
        _ANY,
        {"repeated": 100},
        "A killed consumer repeats the records since its last commit, or since the last one that the link "
        "has copied.",
    ),
    Expectation(
        "failover",
        "kafka-streams",
        {"repeated": 500},
        "Kafka Streams commits only every 30 seconds.",
    ),
]


def of(operation, library):
    """Returns the Expectations of a cell."""
    return [
        each for each in ALL if operation in each.operations.split() and library in each.libraries.split()
    ]


def limits(operation, library):
    return {name: limit for each in of(operation, library) for name, limit in each.limits.items()}
