"""Defines the wire scenarios. Each gets a Transcript, whose lines are then compared with Apache Kafka's."""

# Importing a module registers its scenarios, which run in the order of these imports.
# ruff: noqa: F401, I001
from conformance.wire.scenarios import (
    connections,
    metadata,
    produce,
    fetch,
    groups,
    topics,
    transactions,
    configs,
    security,
)
from conformance.wire.scenarios.asking import ALL

__all__ = ["ALL"]
