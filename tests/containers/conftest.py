"""Provides a container engine. Its ports are private to the test run, so the files may use fixed ones."""

import pathlib

import pytest

from containers import engine as engines
from harness import packages


@pytest.fixture(scope="package")
def clients():
    """Returns the Python interpreter and the Java class path that have Testcontainers."""
    jars = packages.maven_jars(
        "testcontainers",
        [
            "org.testcontainers:testcontainers-kafka:2.0.2",
            f"org.apache.kafka:kafka-clients:{packages.KAFKA_VERSION}",
            "org.slf4j:slf4j-simple:1.7.36",
        ],
    )
    return packages.python_venv(pathlib.Path(__file__).with_name("requirements.txt")), f"{jars}/*"


@pytest.fixture(scope="package")
def shared_engine(tmp_path_factory, clients):
    """Depends on the clients, because nothing can be downloaded while the engine runs."""
    with engines.started(tmp_path_factory.mktemp("podman")) as engine:
        yield engine


@pytest.fixture
def engine(shared_engine):
    yield shared_engine
    shared_engine.clear()
