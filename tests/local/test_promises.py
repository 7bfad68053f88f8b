"""Tests the behavior in docs/crd-reference.md that no other scenario covers.

tests/crd_coverage/fields.txt maps every field to its scenarios.
"""

import collections
import json
import os
import signal
import time

import pytest

from harness.scenario import check, contains, equal, eventually
from local.clients import BootstrapNode, cluster_state
from local.edits import check_time, cluster_ready, cluster_until, edit_cluster, planned_step, start_editable
from local.operations import await_in_sync, fail_disk, replicas_of, uid_of, volume_of
from local.world import LONG, condition, topic

BROKERS = [0, 1, 2]

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return start_editable(
        module_world, topic("named", topicName="Moved_Data", partitions=8, replicas=3), brokers=3
    )


def _partitions(world):
    return [p for t in json.loads(world.kcat("-L", "-J")[1])["topics"] for p in t["partitions"]]


def test_promises_status_agrees_with_the_cluster(world):
    """The status of both resources agrees with the Pods and with what a client sees."""

    def brokers_match():
        partitions = _partitions(world)
        leaders = collections.Counter(p["leader"] for p in partitions)
        replicas = collections.Counter(r["id"] for p in partitions for r in p["replicas"])
        pods = [world.get("Pod", f"main-broker-{b}") for b in BROKERS]
        expected = [
            (b, pod["metadata"]["name"], pod["spec"]["nodeName"], True, leaders[b], replicas[b])
            for b, pod in zip(BROKERS, pods)
        ]
        reported = world.get("Cluster", "main")["status"]["brokers"]
        equal(
            expected,
            [
                (b["id"], b["pod"], b.get("node"), b.get("ready"), b.get("leaders", 0), b.get("replicas", 0))
                for b in reported
            ],
            "status.brokers",
        )
        return True

    eventually(brokers_match, "status.brokers is up to date", LONG)
    cluster = cluster_ready(world)
    status = cluster["status"]
    equal(
        (3, 3, "Ready"),
        (status["replicas"], status["readyReplicas"], status["phase"]),
        "replicas, ready replicas and phase",
    )
    equal(
        [{"name": "internal", "type": "Internal", "protocol": "PLAINTEXT", "bootstrap": world.bootstrap}],
        status["listeners"],
        "status.listeners",
    )
    equal(
        (3, "1Gi"),
        (status["effective"]["brokers"], status["effective"]["storage"]["volumes"][0]["size"]),
        "status.effective",
    )
    metadata = cluster_state(world).ask(BootstrapNode(world), "Metadata", 12, {"topics": None})
    equal(metadata["clusterId"], status["clusterId"], "the cluster id")
    selector = dict(pair.split("=") for pair in status["selector"].split(","))
    equal(
        [f"main-broker-{b}" for b in BROKERS],
        sorted(
            p["metadata"]["name"]
            for p in world.objects("Pod")
            if selector.items() <= p["metadata"]["labels"].items()
        ),
        "the selected Pods",
    )

    named = world.ready("Topic", "named")
    expected = {
        "topicName": "Moved_Data",
        "partitions": 8,
        "replicas": 3,
        "clusterId": metadata["clusterId"],
        "origin": "Created",
        "deletionPolicy": "Delete",
    }
    equal(expected, {key: named["status"].get(key) for key in expected}, "the Topic's status")
    equal([BROKERS] * 8, replicas_of(world, "Moved_Data"), "the replicas that a client sees")
    for resource in (cluster, named):
        equal(
            resource["metadata"]["generation"],
            resource["status"]["observedGeneration"],
            "the observed generation",
        )
        for entry in resource["status"]["conditions"]:
            equal(
                resource["metadata"]["generation"],
                entry["observedGeneration"],
                f"the generation of the condition {entry['type']}",
            )
            check_time(entry["lastTransitionTime"], world.started, f"the last transition of {entry['type']}")


def test_promises_status_of_a_stopped_broker(world):
    """While a broker is stopped, the status counts the partitions that are offline or under-replicated."""
    world.write("single.yaml", topic("single", partitions=1, replicas=1))
    world.ready("Topic", "single")
    broker = eventually(lambda: world.places("single"), "a client sees the topic")[0]["leader"]
    stopped = time.time()
    edit_cluster(world, {"dohle.dev/fence": str(broker)})
    cluster = cluster_until(
        world,
        lambda c: (
            c["status"].get("offlinePartitions") == 1
            and c["status"].get("underReplicatedPartitions", 0) >= 8
            and c["status"]["readyReplicas"] == c["status"]["replicas"] == 2
            and condition(c)["status"] == "False"
        ),
        "one partition is offline and the others lack a replica",
    )
    equal(
        [b for b in BROKERS if b != broker],
        [b["id"] for b in cluster["status"]["brokers"] if b.get("ready")],
        "the ready brokers",
    )
    check_time(condition(cluster)["lastTransitionTime"], stopped, "the last transition of Ready")
    edit_cluster(world)
    await_in_sync(world)
    world.delete("single.yaml")
    world.gone("Topic", "single")


def test_promises_number_of_voters(world):
    for voters in (1, 3):
        edit_cluster(world, controllers={"replicas": voters})
        eventually(
            lambda: len(cluster_state(world).quorum().voters) == voters,
            f"the quorum has {voters} voters",
            LONG,
        )
    cluster_ready(world)


def test_promises_healing_only_reports(world):
    """A damaged volume is kept in the mode Report and replaced in the mode Auto."""
    edit_cluster(world, healing={"mode": "Report", "replaceAfterSeconds": 10})
    await_in_sync(world)
    claim, damaged = uid_of(world, "PersistentVolumeClaim", "data-main-1"), time.monotonic()
    fail_disk(world, 1)
    step = planned_step(world, "ReplaceClaim", "spec.healing.mode is Report")
    contains(step["object"], "data-main-1", "the object of the step")
    check(step["reason"], "the step has no reason")
    cluster_until(
        world,
        lambda c: time.monotonic() - damaged > 12 and condition(c, "Degraded").get("status") == "True",
        "replaceAfterSeconds has passed",
    )
    equal(claim, uid_of(world, "PersistentVolumeClaim", "data-main-1"), "the claim in the mode Report")
    edit_cluster(world, healing={"mode": "Auto", "replaceAfterSeconds": 10})
    eventually(
        lambda: uid_of(world, "PersistentVolumeClaim", "data-main-1") not in (None, claim),
        "the claim is replaced",
        LONG,
    )
    await_in_sync(world)


def test_promises_roll_times_out(world):
    """A broker that hangs at startup halts the rolling restart after readyTimeoutSeconds.

    With `canary: false`, no canary topic is created.
    """
    before = [world.broker_pid(broker=b) for b in BROKERS]
    files = [volume_of(world, b) / "log/meta.properties" for b in BROKERS]
    for file in files:
        # A broker reads this file only at its start, and opening a named pipe blocks it.
        file.rename(file.with_name("meta.saved"))
        os.mkfifo(file)
    started = time.monotonic()
    try:
        edit_cluster(
            world,
            {"dohle.dev/roll": "1"},
            roll={"canary": False, "readyTimeoutSeconds": 10, "maxUnavailable": "1"},
        )
        cluster_until(
            world,
            lambda c: condition(c, "Degraded").get("reason") == "RollHalted",
            "the rolling restart halts",
        )
        check(time.monotonic() - started >= 9, "the rolling restart halted before its timeout")
        restarted = [b for b in BROKERS if world.broker_pid(broker=b) != before[b]]
        equal(1, len(restarted), "the number of restarted brokers")
    finally:
        for file in files:
            file.with_name("meta.saved").rename(file)
    world.signal_broker(signal.SIGKILL, broker=restarted[0])
    eventually(
        lambda: not set(before) & {world.broker_pid(broker=b) for b in BROKERS},
        "all brokers are restarted",
        LONG,
    )
    cluster_ready(world)
    equal([], world.places("__dohle_canary"), "the partitions of the canary topic")


def _throttle_rate(world):
    """Returns the replication throttle that is set for all brokers, in bytes per second, or None."""
    body = {"resources": [{"resourceType": 4, "resourceName": "", "configurationKeys": None}]}
    configs = cluster_state(world).ask(BootstrapNode(world), "DescribeConfigs", 4, body)["results"][0][
        "configs"
    ]
    return next((int(c["value"]) for c in configs if c["name"] == "leader.replication.throttled.rate"), None)


def _watch_moves(world, finished, what):
    """Polls until finished() is true and no replica is being added.

    Returns the largest number of simultaneous reassignments, and the throttle rates that were set.
    """
    counts, rates = [0], set()

    def poll():
        topics = cluster_state(world).ask(
            BootstrapNode(world), "ListPartitionReassignments", 0, {"timeoutMs": 10000, "topics": None}
        )["topics"]
        counts.append(sum(bool(p["addingReplicas"]) for t in topics for p in t["partitions"]))
        rates.add(_throttle_rate(world))
        return counts[-1] == 0 and finished()

    eventually(poll, what, LONG)
    return max(counts), rates - {None}


def test_promises_balance_limits_are_obeyed(world):
    """A fourth broker gets replicas only if balancing is enabled, and within the limits of spec.balance.

    Broker 1 is then removed together with its claim.
    """

    def replicas_on(broker):
        return sum(broker in replicas for replicas in replicas_of(world, "Moved_Data"))

    world.produce("Moved_Data", ["x" * 100_000] * 120, "-X", "sticky.partitioning.linger.ms=0")
    for balance in ({"mode": "Disabled"}, {"mode": "Auto", "tolerancePercent": 100}):
        edit_cluster(world, brokers=4, balance=balance)
        cluster_until(
            world,
            lambda c: (
                c["status"]["readyReplicas"] == 4
                and c["status"]["phase"] == "Ready"
                and not c["status"].get("plan")
            ),
            "four brokers run and nothing is planned",
        )
        equal(0, replicas_on(3), f"the replicas on the new broker with {balance}")

    edit_cluster(world, brokers=4, balance={"maxMovesInFlight": 1, "networkBytesPerSecond": "2M"})
    max_moves, rates = _watch_moves(world, lambda: replicas_on(3) >= 4, "the new broker gets replicas")
    equal(1, max_moves, "the largest number of simultaneous moves")
    # The records above may still count as client traffic, which lowers the throttle as far as its floor of 1
    # MiB/s.
    check(
        rates and all(1 << 20 <= rate <= 1_600_000 for rate in rates),
        f"the throttle is not between 1 MiB/s and four fifths of 2 MB/s: {rates}",
    )

    storage = {**world.cluster()["spec"]["storage"], "scaleDownPolicy": "Delete"}
    edit_cluster(world, {"dohle.dev/remove-brokers": "1"}, storage=storage, balance={"throttle": "900k"})
    max_moves, rates = _watch_moves(world, lambda: replicas_on(1) == 0, "broker 1 is drained")
    check(900_000 in rates, f"the fixed throttle was not set: {rates}")
    world.gone("PersistentVolumeClaim", "data-main-1", LONG)
    eventually(lambda: _throttle_rate(world) is None, "the throttle is removed", LONG)

    edit_cluster(world, balance={"throttle": "Disabled"})
    for replicas in (2, 3):
        world.write("topics.yaml", topic("named", topicName="Moved_Data", partitions=8, replicas=replicas))
        _, rates = _watch_moves(
            world,
            lambda: {len(r) for r in replicas_of(world, "Moved_Data")} == {replicas},
            f"the topic has {replicas} replicas",
        )
        equal(set(), rates, "the throttle rates while the throttle is disabled")
        world.ready("Topic", "named", LONG)
    equal(120, len(world.consume("Moved_Data")), "the records after all moves")
