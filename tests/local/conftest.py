"""Defines the fixtures of the local operator's scenarios.

A test gets its own World from `world`. A module whose tests share a cluster overrides `world` with a
module-scoped fixture that starts the cluster in `module_world`. Each long independent test has its own class,
because pytest-xdist runs all plain functions of a module in one worker.
"""

import contextlib
import random

import pytest

from local.world import LocalWorld


@pytest.fixture
def world(tmp_path):
    """Yields an empty World for one test. Its operator is not started yet."""
    with contextlib.closing(LocalWorld(tmp_path)) as created:
        yield created


@pytest.fixture(scope="module")
def module_world(request, tmp_path_factory):
    """Yields an empty World for all tests of a module. Its operator is not started yet."""
    with contextlib.closing(LocalWorld(tmp_path_factory.mktemp(request.path.stem))) as created:
        yield created


@pytest.fixture
def rng(request, seed):
    """Returns a random generator that depends only on the seed and on the name of the test."""
    return random.Random(f"{seed} {request.node.name}")
