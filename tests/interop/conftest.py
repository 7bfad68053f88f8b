"""Defines the fixtures of the interop suite."""

import contextlib

import pytest

from interop.testbed import Testbed


@pytest.fixture
def testbed(pytestconfig, broker_kind, seed, tmp_path):
    """Yields a Testbed for one test."""
    with contextlib.closing(Testbed(pytestconfig, broker_kind, seed, tmp_path)) as testbed:
        yield testbed


@pytest.fixture(scope="module")
def module_testbed(request, broker_kind, seed, tmp_path_factory):
    """Yields the Testbed for the brokers and clusters that the tests of a module share."""
    directory = tmp_path_factory.mktemp(request.path.stem)
    with contextlib.closing(Testbed(request.config, broker_kind, seed, directory)) as testbed:
        yield testbed


@pytest.fixture(scope="module")
def module_broker(module_testbed):
    """Returns one running broker for all tests of a module."""
    return module_testbed.new_broker("shared").start()


@pytest.fixture
def broker(module_broker):
    """Returns the module's broker, and restarts it if an earlier test has left it stopped."""
    return module_broker if module_broker.alive() else module_broker.start()


@pytest.fixture(scope="module")
def running_grounds():
    """Holds the module's shared cluster, if one is running, and stops it after the last test."""
    grounds = []
    yield grounds
    for ground in grounds:
        ground.close()


@pytest.fixture
def ground(request, module_testbed, running_grounds):
    """Yields the cluster that the tests of a module share. The module's new_ground(testbed) defines it.

    The cluster is replaced after a failed test, so that one failure does not cause others.
    """
    if not running_grounds:
        running_grounds.append(request.module.new_ground(module_testbed).start())
    failures = request.session.testsfailed
    yield running_grounds[0]
    if request.session.testsfailed > failures:
        running_grounds.pop().close()
