"""Tests that volumes grow in place, and are replaced for another class or a smaller size without
data loss.
"""

import shutil

import pytest

from harness.scenario import check, equal, eventually
from harness.world import condition, topic
from local.world import LONG

CLAIMS = [f"data-main-{broker}" for broker in range(3)]

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(
        topic("ledger", partitions=3, replicas=3, config={"segment.bytes": "1048576"}),
        brokers=3,
        storage=_storage("10Mi"),
    )


def _storage(size, **more):
    return {"volumes": [{"name": "data", "size": size, **more}], "deletionPolicy": "Retain"}


def _processes(world):
    return [world.broker_pid(broker=b) for b in range(3)]


def _requested_size(claim):
    return claim["spec"]["resources"]["requests"]["storage"]


def test_volumes_grow_without_a_restart(world):
    """A larger size is applied without restarting a broker."""
    before = _processes(world)
    world.write("cluster.yaml", world.cluster(brokers=3, storage=_storage("12Mi")))
    for name in CLAIMS:
        world.until(
            "PersistentVolumeClaim",
            name,
            lambda c: c["status"]["capacity"]["storage"] == "12Mi",
            "the claim has the new capacity",
            LONG,
        )
    world.ready("Cluster", "main", LONG)
    world.wait_for_log(
        "GrowVolume PersistentVolumeClaim/data-main-2: the volume grows from 10Mi to 12Mi, as the spec "
        "requests",
        LONG,
    )
    equal(before, _processes(world), "the process ids of the brokers")


def test_volumes_grow_when_full(world):
    """Volumes grow as they fill.

    The status reports when they reach their limit, and the Cluster keeps serving.
    """
    before = _processes(world)
    world.write(
        "cluster.yaml",
        world.cluster(brokers=3, storage={**_storage("12Mi"), "autoGrow": {"maxSize": "18Mi"}}),
    )
    world.ready("Cluster", "main", LONG)
    line = "x" * 1000
    world.produce("ledger", [line] * 11_000)
    for name in CLAIMS:
        claim = world.until(
            "PersistentVolumeClaim",
            name,
            lambda c: _requested_size(c) == "15Mi",
            "the claim grows by 25%",
            LONG,
        )
        equal(
            "12Mi",
            claim["metadata"]["annotations"]["dohle.dev/size"],
            "the annotation with the size in the spec",
        )
        equal(
            "15Mi", claim["metadata"]["annotations"]["dohle.dev/grown"], "the annotation with the grown size"
        )
    check(
        "above the threshold of 80 %, so it grows from 12Mi to 15Mi (the limit is 18Mi)"
        in world.event("main", "GrowVolume", LONG)
        or world.wait_for_log("% full .* so it grows from 12Mi to 15Mi .the limit is 18Mi.", LONG),
        "no event reports the usage and the sizes",
    )
    world.produce("ledger", [line] * 5_000)
    world.cluster_until(lambda c: condition(c, "Degraded").get("reason") == "VolumeFull", "VolumeFull")
    equal(
        ["18Mi"] * 3,
        [_requested_size(world.get("PersistentVolumeClaim", name)) for name in CLAIMS],
        "the requested sizes of the claims",
    )
    message = condition(world.get("Cluster", "main"), "Degraded")["message"]
    check(
        "has reached its limit of 18Mi; raise autoGrow.maxSize, or reduce the retention of topics" in message,
        message,
    )
    equal("True", condition(world.get("Cluster", "main")).get("status"), "the Ready condition")
    equal(16_000, len(world.consume("ledger")), "the number of records")
    # The volumes keep their grown size after autoGrow has ended.
    ended = {**_storage("12Mi"), "autoGrow": {"enabled": False}}
    world.write("cluster.yaml", world.cluster(brokers=3, storage=ended))
    world.cluster_until(
        lambda c: condition(c, "Degraded").get("status") == "False", "the Cluster is no longer Degraded"
    )
    equal(
        ["18Mi"] * 3,
        [_requested_size(world.get("PersistentVolumeClaim", name)) for name in CLAIMS],
        "the requested sizes of the claims",
    )
    equal(before, _processes(world), "the process ids of the brokers")


def _uids(world):
    return [world.get("PersistentVolumeClaim", name)["metadata"]["uid"] for name in CLAIMS]


def _away(world):
    pods = [
        p
        for p in world.objects("Pod")
        if condition(p).get("status") == "True" and "deletionTimestamp" not in p["metadata"]
    ]
    return 3 - len(pods)


def test_volumes_move_to_another_class(world):
    """Each broker in turn is drained and returns on a volume of the new class."""
    # The brokers report the file system of this machine, and the operator fills none beyond 85%.
    disk = shutil.disk_usage(world.state)
    check(disk.free > 0.15 * disk.total, f"this test needs 15% of free space in {world.state}")
    world.add_topic("moved", partitions=6, replicas=2)
    before, first = _uids(world), world.ready("Cluster", "main", LONG)["status"]["clusterId"]
    stream = world.start_stream("refitted", "moved", 6)
    since = len(world.operator.lines)
    moved = world.cluster(brokers=3, storage=_storage("64Mi", storageClassName="fast"))
    world.write("cluster.yaml", moved)
    waiting = world.cluster_until(lambda c: "volumePlan" in c["status"], "the volumes wait for approval")
    moved["metadata"]["annotations"] = {"dohle.dev/approve": waiting["status"]["volumePlan"]}
    world.write("cluster.yaml", moved)
    unavailable_counts = []

    def renewed():
        unavailable_counts.append(_away(world))
        claims = [world.get("PersistentVolumeClaim", name) for name in CLAIMS]
        return all(c is not None and c["spec"].get("storageClassName") == "fast" for c in claims)

    eventually(renewed, "all claims have the new storage class", 3 * LONG, 0.1)
    equal(1, max(unavailable_counts), "the largest number of brokers that were unavailable together")
    world.ready("Cluster", "main", LONG)
    check(not set(before) & set(_uids(world)), "some claims were not replaced")
    for broker in range(3):
        world.wait_for_log(
            f"MoveReplicas Broker/{broker}: volume data must change from storage class none to fast, so ",
            LONG,
            since,
        )
    equal(
        ["64Mi"] * 3,
        [_requested_size(world.get("PersistentVolumeClaim", name)) for name in CLAIMS],
        "the requested sizes of the claims",
    )
    equal(first, world.get("Cluster", "main")["status"]["clusterId"], "the cluster id")
    world.finish_streams(stream)
    equal(16_000, len(world.consume("ledger")), "the number of records from before the replacement")

    def complete():
        topics = world.metadata()["topics"]
        return all(len(p["isrs"]) == len(p["replicas"]) for t in topics for p in t["partitions"])

    eventually(complete, "all replicas are in sync", LONG)
