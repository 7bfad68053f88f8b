"""Defines the fixtures of the object store suite."""

import contextlib

import pytest

from harness import packages
from harness.process import Child
from object_stores.cloud import Cloud


class Driver(Child):
    """Runs lib/object_store/testing/test_driver.cc, which describes the commands."""

    def __call__(self, command):
        self.send(command)
        return self.result()

    def result(self):
        return self.next_line(120)


@pytest.fixture
def new_driver(tmp_path):
    """Yields a function that starts a Driver. Its keywords are settings, such as ca_file."""
    drivers = []

    def start(variables, **settings):
        named = {f"dohle.object.storage.{name.replace('_', '.')}": value for name, value in settings.items()}
        program = packages.ROOT / "build/bin/object_store_driver"
        drivers.append(Driver([program], tmp_path / "driver.log", variables | named))
        return drivers[-1]

    yield start
    for driver in drivers:
        driver.kill()


@pytest.fixture
def cloud():
    with contextlib.closing(Cloud()) as cloud:
        yield cloud
