"""Tests a Cluster that scales out, and a Topic that changes its replicas, under load.

No record may be lost or duplicated, and clients must see no error.
"""

import re

import pytest

from harness.scenario import check, eventually
from harness.world import condition, topic
from local.clients import await_topic_on_all_brokers
from local.operations import await_scaled, replicas_of, scale
from local.world import LONG

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("early", partitions=2), brokers=1)


@pytest.mark.quick
def test_scaling_one_to_three(world):
    """A Cluster grows from one broker to three under load.

    Ready implies that the quorum has grown as well.
    """
    await_topic_on_all_brokers(world, "early", 2)
    stream = world.start_stream("growing", "early", 2)
    scale(world, 3)
    await_scaled(world, [0, 1, 2])
    world.finish_streams(stream)


@pytest.mark.quick
def test_scaling_replicas_change(world):
    """A topic gains and loses replicas under load, and the throttle is removed afterwards."""
    scale(world, 3, balance={"throttle": "20M"})
    world.write("copied.yaml", topic("copied", partitions=4, replicas=1))
    world.ready("Topic", "copied", LONG)
    await_topic_on_all_brokers(world, "copied", 4)
    stream = world.start_stream("copying", "copied", 4)
    for replicas in (3, 2):
        world.write("copied.yaml", topic("copied", partitions=4, replicas=replicas))
        world.until(
            "Topic",
            "copied",
            lambda t, n=replicas: t["status"].get("replicas") == n and condition(t).get("status") == "True",
            f"the Cluster is Ready with {replicas} replicas",
            LONG,
        )
        eventually(
            lambda n=replicas: [n] * 4 == [len(p) for p in replicas_of(world, "copied")],
            f"each partition has {replicas} replicas",
        )
    world.write("copied.yaml", topic("copied", partitions=4, replicas=4))
    check(
        "3 brokers" in world.not_ready("copied", "InvalidSpec", LONG),
        "the condition does not name the number of brokers",
    )
    world.write("copied.yaml", topic("copied", partitions=4, replicas=2))
    world.ready("Topic", "copied", LONG)
    # This limit must stay below 30 s, because the periodic reconciliation would also remove the throttle by
    # then.
    eventually(lambda: not _throttles(world), "the throttle is removed after the last reassignment", 15)
    scale(world, 3)
    world.finish_streams(stream)


def _throttles(world):
    """Returns whether the last throttle that the operator set is still in place."""
    rates = [
        line for line in world.operator.lines if re.search(r"Throttle Cluster/main: .*throttled\.rate", line)
    ]
    return bool(rates) and "back to its default" not in rates[-1]
