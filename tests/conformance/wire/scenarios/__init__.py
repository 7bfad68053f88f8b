"""Defines the wire scenarios. Each gets a Transcript, whose lines are then compared with Apache Kafka's."""

# The scenarios run in the order of these imports.
from conformance.wire.scenarios import connections, metadata, produce, fetch, groups, topics, transactions, configs, security  # noqa: F401
from conformance.wire.scenarios.asking import ALL

__all__ = ["ALL"]
