"""Tests an upgrade and a rollback of three brokers under load, and the raising of the feature levels."""

import pytest

from harness.scenario import check, equal
from local.clients import finish_stream, start_stream
from local.world import LONG, condition, topic

OLDER, NEWER = "29", "30"  # The metadata.version levels of Kafka 4.2 and of the broker's own release.

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    module_world.write("cluster.yaml", _cluster(module_world, 3600))
    module_world.start()
    module_world.ready("Cluster", "main", LONG)
    return module_world


def _cluster(world, soak, **more):
    # The cluster starts with the feature levels of an older release.
    return world.cluster(
        brokers=3, config={"dohle.release.version": "4.2"}, upgrade={"soakSeconds": soak}, **more
    )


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


def test_upgrades_there_and_back(world):
    """The image is changed and reverted within the soak time.

    No level is raised, and clients see no error.
    """
    world.write("editions.yaml", topic("editions", partitions=6, replicas=3))
    world.ready("Topic", "editions", LONG)
    stream = start_stream(world, "reprinted", "editions", 6)
    first, before = _upgrade(world), _processes(world)
    world.write("cluster.yaml", _cluster(world, 3600, image="dohle-broker:other"))
    world.until(
        "Cluster",
        "main",
        lambda c: c["status"]["upgrade"].get("image") == "dohle-broker:other",
        "the status shows the other image",
        LONG,
    )
    world.ready("Cluster", "main", LONG)
    other = _processes(world)
    check(
        None not in other and not set(before) & set(other),
        f"not all brokers were restarted: the process ids were {before} and are now {other}",
    )
    world.write("cluster.yaml", _cluster(world, 3600, image=first["image"]))
    world.until(
        "Cluster",
        "main",
        lambda c: c["status"]["upgrade"].get("image") == first["image"],
        "the status shows the first image again",
        LONG,
    )
    world.ready("Cluster", "main", LONG)
    equal(OLDER, _level(world), "metadata.version")
    equal(
        ["dohle-broker:other", first["image"]],
        [i["image"] for i in _upgrade(world)["images"]],
        "the history of images",
    )
    finish_stream(world, stream, "editions", 6)
    equal(100, len(world.consume("books")), "the number of records from before the upgrade")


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
        "the process ids after spec.image was removed, which must not restart a broker",
    )
    equal(100, len(world.consume("books")), "the number of records")
