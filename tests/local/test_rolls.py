"""Tests that six brokers restart in parallel as far as their partitions allow.

Dynamic settings must not restart any broker.
"""

import re

import pytest

from harness.local_operator import ready_generation
from harness.scenario import check, equal, eventually
from local.clients import BootstrapNode, cluster_state, finish_stream, start_stream
from local.operations import await_in_sync
from local.world import LONG, condition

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
    stream = start_stream(world, name, name, PARTITIONS, rate=400)
    away = []
    world.write("cluster.yaml", world.cluster(brokers=6, config={"queued.max.requests": requests}, roll=roll))

    def rolled(cluster):
        pods = [p for p in world.objects("Pod") if "deletionTimestamp" not in p["metadata"]]
        away.append(6 - sum(1 for p in pods if condition(p).get("status") == "True"))
        return ready_generation(cluster) > generation

    world.until("Cluster", "main", rolled, "the Cluster is Ready with the new configuration", LONG)
    after = _pids(world)
    check(
        not set(before) & set(after) and None not in after,
        f"not all brokers were restarted: the process ids were {before} and are now {after}",
    )
    finish_stream(world, stream, name, PARTITIONS)
    await_in_sync(world)
    return max(away)


def test_rolls_live_config_needs_no_restart(world):
    """A dynamic setting is applied and removed without a restart, and the settings of other administrators
    are kept.
    """
    before = _pids(world)
    door, state = BootstrapNode(world), cluster_state(world)

    def defaults():
        body = {
            "resources": [{"resourceType": 4, "resourceName": "", "configurationKeys": None}],
            "includeSynonyms": False,
            "includeDocumentation": False,
        }
        return {
            c["name"]: c["value"]
            for c in state.ask(door, "DescribeConfigs", 4, body)["results"][0]["configs"]
        }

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
    eventually(lambda: defaults().get("log.retention.ms") == "7200000", "log.retention.ms is set", LONG)
    world.ready("Cluster", "main", LONG)
    equal(before, _pids(world), "the process ids of the brokers")
    world.write("cluster.yaml", world.cluster(brokers=6))
    eventually(lambda: "log.retention.ms" not in defaults(), "log.retention.ms is removed", LONG)
    world.ready("Cluster", "main", LONG)
    equal("2", defaults().get("log.cleaner.threads"), "the setting of another administrator")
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


def _set_canary(world, max_bytes):
    """Sets max.message.bytes of the canary topic. None restores the default."""
    change = {"name": "max.message.bytes", "configOperation": 0 if max_bytes else 1, "value": max_bytes}
    body = {
        "resources": [{"resourceType": 2, "resourceName": "__dohle_canary", "configs": [change]}],
        "validateOnly": False,
    }
    equal(
        0,
        cluster_state(world).ask(BootstrapNode(world), "IncrementalAlterConfigs", 1, body)["responses"][0][
            "errorCode"
        ],
        "the error code of IncrementalAlterConfigs",
    )


def test_rolls_halt_for_the_canary(world):
    """A rolling restart halts while the canary fails, although all brokers are ready."""
    # The topic exists only if a rolling restart has run before.
    if "__dohle_canary" not in cluster_state(world).topics():
        cluster_state(world).create_topic("__dohle_canary", 6, 3)
    before = _pids(world)
    _set_canary(world, "1")
    # An invalid setting stalls the rolling restart at its first broker. Otherwise all brokers would restart
    # before the operator concludes that the canary is failing.
    world.write(
        "cluster.yaml",
        world.cluster(brokers=6, config={"queued.max.requests": "nonsense"}, roll={"maxUnavailable": "1"}),
    )
    eventually(
        lambda: any(_restarts(world, b) >= 2 for b in BROKERS),
        "a broker has crashed and restarted twice",
        LONG,
    )
    world.write(
        "cluster.yaml",
        world.cluster(brokers=6, config={"queued.max.requests": "403"}, roll={"maxUnavailable": "1"}),
    )

    def silent_for(cluster):
        """Returns roughly for how many seconds the canary has failed, or 0 if the rolling restart has not
        halted.
        """
        degraded = condition(cluster, "Degraded")
        failed = re.search(
            r"the canary \(a test write and read\) has failed for (\d+) (s|min)", degraded.get("message", "")
        )
        return (
            int(failed[1]) * (60 if failed[2] == "min" else 1)
            if degraded.get("reason") == "RollHalted" and failed
            else 0
        )

    # The broker that was restarted last may still be starting.
    first = silent_for(
        world.until(
            "Cluster",
            "main",
            lambda c: c["status"].get("readyReplicas") == 6 and silent_for(c),
            "the roll has halted for the canary",
            LONG,
        )
    )
    world.event("main", "RollHalted")
    halted = _pids(world)
    check(
        set(before) & set(halted),
        f"all brokers were restarted before the halt: the process ids were {before} and are now {halted}",
    )
    world.until(
        "Cluster",
        "main",
        lambda c: silent_for(c) > first,
        "the rolling restart stays halted for several more seconds",
        LONG,
    )
    equal(halted, _pids(world), "the process ids while the rolling restart is halted")
    _set_canary(world, None)
    world.ready("Cluster", "main", LONG)
    after = _pids(world)
    equal(
        [p not in before for p in halted],
        [a == h for a, h in zip(after, halted)],
        "the brokers that were not restarted after the halt",
    )
    await_in_sync(world)


def _restarts(world, broker):
    statuses = (
        (world.get("Pod", f"main-broker-{broker}") or {}).get("status", {}).get("containerStatuses", [])
    )
    return statuses[0]["restartCount"] if statuses else 0


def test_rolls_halt_if_brokers_do_not_start(world):
    """A rolling restart halts when its first brokers do not start, and it continues after the mistake is
    corrected.
    """
    before = _pids(world)
    world.write(
        "cluster.yaml",
        world.cluster(
            brokers=6, config={"queued.max.requests": "nonsense"}, roll={"readyTimeoutSeconds": 10}
        ),
    )
    world.until(
        "Cluster", "main", lambda c: condition(c, "Degraded").get("status") == "True", "Degraded", LONG
    )
    eventually(
        lambda: any(_restarts(world, b) >= 2 for b in BROKERS),
        "a broker has crashed and restarted twice",
        LONG,
    )
    kept = set(before) & set(_pids(world))
    check(
        len(kept) >= 4,
        f"more than two brokers were restarted: the process ids were {before} and are now {_pids(world)}",
    )
    world.write("cluster.yaml", world.cluster(brokers=6, config={"queued.max.requests": "402"}))
    world.ready("Cluster", "main", LONG)
    await_in_sync(world)
