"""Tests that the feature levels of three brokers are raised after the soak time."""

import pytest

from harness.scenario import check, equal
from local.world import LONG, condition

OLDER, NEWER = "29", "30"  # The metadata.version levels of Kafka 4.2 and of the broker's own release.

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    module_world.write("cluster.yaml", _cluster(module_world, 3600))
    module_world.start()
    module_world.ready("Cluster", "main", LONG)
    return module_world


def _cluster(world, soak):
    # The cluster starts with the feature levels of an older release.
    return world.cluster(brokers=3, config={"dohle.release.version": "4.2"}, upgrade={"soakSeconds": soak})


def _upgrade(world):
    return world.get("Cluster", "main")["status"]["upgrade"]


def _level(world):
    return _upgrade(world)["levels"]["metadata.version"]


def _processes(world):
    return [world.broker_pid(broker=b) for b in range(3)]


def test_upgrades_soak_before_levels_rise(world):
    """The Cluster is Ready during the soak time, and its plan states when the levels will be raised."""
    world.produce("books", range(100))

    def waits(cluster):
        return any(
            step["object"] == "Feature/metadata.version"
            and "the soak period lasts until" in step.get("blockedBy", "")
            for step in cluster["status"].get("plan", [])
        )

    cluster = world.until("Cluster", "main", waits, "it soaks", LONG)
    equal("True", condition(cluster).get("status"), "the Ready condition")
    equal(OLDER, _level(world), "metadata.version")


def test_upgrades_raise_levels(world):
    """After the soak time the levels are raised without a restart, and an event reports them."""
    before = _processes(world)
    world.write("cluster.yaml", _cluster(world, 1))
    world.until(
        "Cluster",
        "main",
        lambda c: c["status"]["upgrade"]["levels"].get("metadata.version") == NEWER,
        "the level is raised",
        LONG,
    )
    note = world.event("main", "RaiseFeatureLevel")
    check(
        f"metadata.version from {OLDER} to {NEWER}, because " in note
        and " has been running on 3 brokers since " in note,
        note,
    )
    world.until(
        "Cluster",
        "main",
        lambda c: "finalizedVersion" in c["status"]["upgrade"] and "plan" not in c["status"],
        "nothing is left to do",
        LONG,
    )
    world.ready("Cluster", "main", LONG)
    equal(
        before,
        _processes(world),
        "the process ids of the brokers",
    )
    equal(100, len(world.consume("books")), "the number of records")
