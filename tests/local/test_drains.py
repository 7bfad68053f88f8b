"""Tests what clients and administrators see while the operator drains a broker."""

import contextlib

import pytest

from harness.scenario import equal, eventually
from local.clients import cluster_state
from local.operations import replicas_of, scale
from local.world import LONG

SLOW = {"mode": "Disabled", "throttle": "20k"}


@pytest.fixture(scope="module")
def world(module_world):
    """Returns a Cluster that has begun to copy the only replica of `orders` away from broker 3."""
    world = module_world.up(brokers=4, balance=SLOW)
    with contextlib.closing(cluster_state(world)) as state:
        state.create_topic("orders", 1, assignment={0: [3]})
    world.produce("orders", ["x" * 10_000] * 800)
    scale(world, 3, balance=SLOW)
    eventually(lambda: len(replicas_of(world, "orders")[0]) == 2, "the copy starts", LONG)
    return world


def test_a_partition_with_one_replica_accepts_writes_during_its_move(world):
    world.produce("orders", ["an order"], "-X", "retries=0")
    equal([3], [replica["id"] for replica in world.places("orders")[0]["isrs"]], "the ISR after the write")
