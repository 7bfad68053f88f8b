"""Defines the fixtures of the chaos suite."""

import pytest

from harness import network, packages
from interop.conftest import testbed  # noqa: F401
from interop.ground import stream_argv


@pytest.fixture(autouse=True)
def private_namespaces():
    """Runs each test in its own network and mount namespaces."""
    network.check_privileges()
    # No package registry can be reached from inside the namespaces, so everything is fetched first.
    packages.kafka_jars()
    packages.java_clients(packages.KAFKA_VERSION)
    stream_argv("librdkafka")
    with network.private_namespaces():
        yield
