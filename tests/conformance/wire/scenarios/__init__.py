"""What is asked. Each function gets a Transcript; what it writes down is compared with Apache Kafka's answers."""

# In the order in which they run.
from conformance.wire.scenarios import connections, metadata, produce, fetch, groups, topics, transactions, configs, security  # noqa: F401
from conformance.wire.scenarios.asking import ALL

__all__ = ["ALL"]
