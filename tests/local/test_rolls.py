"""Tests that six brokers restart in parallel as far as their partitions allow.

Dynamic settings must not restart any broker.
"""

import pytest

from harness.local_operator import ready_generation
from harness.scenario import check, equal, eventually
from harness.world import condition
from local.clients import BootstrapNode, cluster_state, described_config
from local.operations import await_in_sync
from local.world import LONG

BROKERS = range(6)
# Each partition has one replica in each of the pairs (0, 3), (1, 4) and (2, 5). The two brokers of a pair
# share no partition, so they can restart together.
TRIPLES = [[a, b, c] for a in (0, 3) for b in (1, 4) for c in (2, 5)]
PARTITIONS = 3 * len(TRIPLES)


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(brokers=6)


def _topic(world, name, partitions=PARTITIONS, **configs):
    """Creates a topic whose replicas allow pairs of brokers to restart together.

    The first replica is the leader.
    """
    triples = [TRIPLES[p % len(TRIPLES)] for p in range(partitions)]
    assignment = {p: triple[p % 3 :] + triple[: p % 3] for p, triple in enumerate(triples)}
    cluster_state(world).create_topic(
        name, partitions, assignment=assignment, configs={"min.insync.replicas": 2, **configs}
    )


def _pids(world):
    return [world.broker_pid(broker=b) for b in BROKERS]


def _roll(world, name, requests, **roll):
    """Runs a rolling restart under load, and returns the largest number of brokers that were unavailable
    together.
    """
    before = _pids(world)
    generation = world.get("Cluster", "main")["metadata"]["generation"]
    stream = world.start_stream(name, name, PARTITIONS, rate=400)
    away = []
    world.write("cluster.yaml", world.cluster(brokers=6, config={"queued.max.requests": requests}, roll=roll))

    def rolled(cluster):
        pods = [p for p in world.objects("Pod") if "deletionTimestamp" not in p["metadata"]]
        away.append(6 - sum(1 for p in pods if condition(p).get("status") == "True"))
        return ready_generation(cluster) > generation

    world.cluster_until(rolled, "the Cluster is Ready with the new configuration")
    after = _pids(world)
    check(
        not set(before) & set(after) and None not in after,
        f"not all brokers were restarted: the process ids were {before} and are now {after}",
    )
    world.finish_streams(stream)
    await_in_sync(world)
    return max(away)


def test_rolls_live_config_needs_no_restart(world):
    """A dynamic setting is applied and removed without a restart, and the settings of other administrators
    are kept.
    """
    before = _pids(world)
    door, state = BootstrapNode(world), cluster_state(world)

    theirs = {
        "resources": [
            {
                "resourceType": 4,
                "resourceName": "",
                "configs": [{"name": "log.cleaner.threads", "configOperation": 0, "value": "2"}],
            }
        ],
        "validateOnly": False,
    }
    equal(
        0,
        state.ask(door, "IncrementalAlterConfigs", 1, theirs)["responses"][0]["errorCode"],
        "the error code of IncrementalAlterConfigs",
    )
    world.write("cluster.yaml", world.cluster(brokers=6, config={"log.retention.ms": "7200000"}))
    eventually(
        lambda: described_config(world).get("log.retention.ms") == "7200000", "log.retention.ms is set", LONG
    )
    world.ready("Cluster", "main", LONG)
    equal(before, _pids(world), "the process ids of the brokers")
    world.write("cluster.yaml", world.cluster(brokers=6))
    eventually(lambda: "log.retention.ms" not in described_config(world), "log.retention.ms is removed", LONG)
    world.ready("Cluster", "main", LONG)
    equal("2", described_config(world).get("log.cleaner.threads"), "the setting of another administrator")
    equal(before, _pids(world), "the process ids of the brokers")


def test_rolls_several_at_once(world):
    """Six brokers restart in pairs and then one at a time, while a producer with acks=all and a group keep
    working.
    """
    _topic(world, "__consumer_offsets", 50, **{"cleanup.policy": "compact"})
    _topic(world, "wide")
    equal(
        2,
        _roll(world, "wide", "400", maxUnavailable="50%"),
        "the largest number of brokers that were unavailable together",
    )
    _topic(world, "narrow")
    equal(
        1,
        _roll(world, "narrow", "401", maxUnavailable="1"),
        "the largest number of brokers that were unavailable together",
    )
    check(
        world.metric("dohle_cluster_canary_seconds", dohle_cluster="main") > 0,
        "the canary probe has not reported a latency",
    )
