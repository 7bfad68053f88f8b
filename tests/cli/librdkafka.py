"""Drives librdkafka_client.py, which gives tests an independent consumer and producer."""

import contextlib
import json

from harness import packages
from harness.process import Child
from harness.scenario import equal


@contextlib.contextmanager
def librdkafka(cluster, directory):
    """Yields a function that calls a function of the client and checks its result."""
    python = packages.python_venv(packages.ROOT / "tests/interop/clients/python/requirements.txt")
    child = Child(
        [python, packages.ROOT / "tests/cli/librdkafka_client.py", cluster.bootstrap],
        directory / "librdkafka.log",
    )

    def call(*words, result="ok"):
        child.send(json.dumps(words))
        equal(result, child.next_line(90), f"the result of {words}\n{child.log_tail()}")

    try:
        yield call
    finally:
        child.kill()
