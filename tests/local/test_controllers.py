"""Tests dedicated controllers that are killed, scaled, restarted, and replaced by voting brokers."""

import json
import signal

import pytest

from harness.local_operator import ready, ready_generation
from harness.scenario import check, equal, eventually
from local.clients import Producer
from local.world import LONG, condition, topic


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("ledger", partitions=3, replicas=3), brokers=3, **_controllers(3))


def _controllers(replicas, size="1Gi"):
    return {"controllers": {"mode": "Dedicated", "replicas": replicas, "storage": {"size": size}}}


def _votes(world, voters, controllers=None, timeout_s=LONG):
    """Waits until the Cluster is Ready with these voters, and returns the Cluster."""
    controllers = voters if controllers is None else controllers

    def so(cluster):
        if not ready(cluster):
            return False
        there = cluster["status"].get("controllers", [])
        return [c["id"] for c in there] == controllers and [
            c["id"] for c in there if c.get("votes")
        ] == voters

    return world.until("Cluster", "main", so, f"the Cluster is Ready with the voters {voters}", timeout_s)


def _active(world):
    return next(
        (c["id"] for c in world.get("Cluster", "main")["status"]["controllers"] if c.get("active")), None
    )


def test_controllers_form_one_cluster(world):
    """Clients see only the three brokers, and only the three controllers vote."""
    cluster = _votes(world, [1000, 1001, 1002])
    equal([0, 1, 2], [b["id"] for b in cluster["status"]["brokers"]], "the broker ids")
    world.await_brokers([0, 1, 2])
    founders = {
        c["metadata"]["annotations"]["dohle.dev/initial-voters"]
        for c in world.objects("PersistentVolumeClaim")
    }
    equal({"1000,1001,1002"}, founders, "the initial voters")
    world.produce("ledger", range(1000))
    world.await_records("ledger", range(1000))


def test_controllers_replace_a_killed_leader(world):
    """The active controller is killed twice. Each time another one takes over, and no record is lost."""
    world.write("killed.yaml", topic("killed", partitions=3, replicas=3))
    world.ready("Topic", "killed", LONG)
    producer = Producer(world, "killed")
    for round_ in range(2):
        active = eventually(lambda: _active(world), "a controller is active", LONG)
        before = world.node_pid(f"main-controller-{active}")
        world.signal_node(signal.SIGKILL, f"main-controller-{active}")
        eventually(
            lambda a=active: _active(world) not in (None, a),
            f"a controller other than {active} is active",
            LONG,
        )
        eventually(
            lambda a=active, b=before: world.node_pid(f"main-controller-{a}") not in (None, b),
            f"controller {active} has restarted",
            LONG,
        )
        # Creating a topic proves that the metadata log accepts writes.
        world.write(f"after-{round_}.yaml", topic(f"after-{round_}", partitions=2, replicas=3))
        world.ready("Topic", f"after-{round_}", LONG)
        _votes(world, [1000, 1001, 1002])
    sent = producer.end()
    world.await_records("killed", range(sent))


def test_controllers_one_and_three(world):
    """The controllers scale to one and back to three under load. Their claims are kept and reused."""
    world.write("changed.yaml", topic("changed", partitions=3, replicas=3))
    world.ready("Topic", "changed", LONG)
    producer = Producer(world, "changed")
    brokers = [world.broker_pid(broker=b) for b in range(3)]
    for voters in ([1000], [1000, 1001, 1002]):
        world.write("cluster.yaml", world.cluster(brokers=3, **_controllers(len(voters))))
        _votes(world, voters)
        # A controller that has left the quorum may still be shutting down.
        eventually(
            lambda v=voters: (
                v == [i for i in range(1000, 1005) if world.node_pid(f"main-controller-{i}") is not None]
            ),
            f"exactly the controllers {voters} are running",
            LONG,
        )
        for gone in {1001, 1002} - set(voters):
            claim = world.get("PersistentVolumeClaim", f"data-main-controller-{gone}")
            equal(
                "done",
                claim["metadata"]["annotations"]["dohle.dev/removal"],
                f"the removal annotation of controller {gone}",
            )
    equal(
        brokers,
        [world.broker_pid(broker=b) for b in range(3)],
        "the process ids of the brokers, which must not restart",
    )
    sent = producer.end()
    world.await_records("changed", range(sent))


def test_controllers_restart_one_at_a_time(world):
    """A change of their resources restarts the controllers one at a time, and it restarts no broker."""
    names = [f"main-controller-{i}" for i in (1000, 1001, 1002)]
    before = [world.node_pid(n) for n in names]
    brokers = [world.broker_pid(broker=b) for b in range(3)]
    generation = world.get("Cluster", "main")["metadata"]["generation"]
    wanted = _controllers(3)
    wanted["controllers"]["resources"] = {"requests": {"cpu": "50m"}}
    world.write("cluster.yaml", world.cluster(brokers=3, **wanted))
    seen = []

    def done(cluster):
        pods = [
            p
            for p in world.objects("Pod")
            if p["metadata"]["name"] in names and "deletionTimestamp" not in p["metadata"]
        ]
        seen.append(sum(1 for p in pods if condition(p).get("status") == "True"))
        return ready_generation(cluster) > generation

    world.until("Cluster", "main", done, "the Cluster is Ready with other controllers", LONG)
    after = [world.node_pid(n) for n in names]
    check(
        not set(before) & set(after) and None not in after,
        f"not all controllers were restarted: the process ids were {before} and are now {after}",
    )
    check(min(seen) >= 2, f"only {min(seen)} controllers were ready at some point")
    equal(brokers, [world.broker_pid(broker=b) for b in range(3)], "the process ids of the brokers")


def test_controllers_keep_a_majority_when_fenced(world):
    """The fence annotation stops one of three controllers, but not a second one, which the majority needs."""

    def fence(ids):
        cluster = world.cluster(brokers=3, **_controllers(3))
        cluster["metadata"]["annotations"] = {"dohle.dev/fence": ids} if ids else {}
        world.write("cluster.yaml", cluster)

    fence("1001")
    eventually(lambda: world.node_pid("main-controller-1001") is None, "controller 1001 is stopped", LONG)
    world.write("fenced.yaml", topic("fenced", partitions=2, replicas=3))
    world.ready("Topic", "fenced", LONG)
    fence("1001,1002")
    world.until(
        "Cluster",
        "main",
        lambda c: "which is not a majority" in json.dumps(c["status"].get("plan", [])),
        "the plan reports that the quorum would lose its majority",
        LONG,
    )
    check(
        world.node_pid("main-controller-1002") is not None,
        "controller 1002 was stopped although the majority needs it",
    )
    fence("")
    _votes(world, [1000, 1001, 1002])


def test_controllers_move_to_smaller_volumes(world):
    """The controllers move to smaller volumes under load. Each one returns on a new claim and votes again."""
    names = [f"data-main-controller-{i}" for i in (1000, 1001, 1002)]

    def claims():
        there = [world.get("PersistentVolumeClaim", name) for name in names]
        return {claim["metadata"]["uid"] for claim in there if claim is not None}

    before = claims()
    world.write("renewed.yaml", topic("renewed", partitions=3, replicas=3))
    world.ready("Topic", "renewed", LONG)
    producer = Producer(world, "renewed")
    world.write("cluster.yaml", world.cluster(brokers=3, **_controllers(3, "512Mi")))
    eventually(lambda: len(claims()) == 3 and not before & claims(), "all claims are replaced", 2 * LONG)
    _votes(world, [1000, 1001, 1002])
    world.write("after-renewed.yaml", topic("after-renewed", partitions=2, replicas=3))
    world.ready("Topic", "after-renewed", LONG)
    sent = producer.end()
    world.await_records("renewed", range(sent))


def test_controllers_omitted_keep_running(world):
    """Removing spec.controllers from the manifest keeps the controllers, and none of them restarts."""
    names = [f"main-controller-{i}" for i in (1000, 1001, 1002)]
    before = [world.node_pid(name) for name in names]
    world.write("cluster.yaml", world.cluster(brokers=3))
    world.until("Cluster", "main", lambda c: "controllers" not in c["spec"], "the manifest is stored")
    _votes(world, [1000, 1001, 1002])
    equal(before, [world.node_pid(name) for name in names], "the controllers' processes")


def test_controllers_over_and_back(world):
    """The quorum moves to the brokers and back to dedicated controllers under load, and no record is lost."""
    world.write("over.yaml", topic("over", partitions=3, replicas=3))
    world.ready("Topic", "over", LONG)
    producer = Producer(world, "over")
    world.write("cluster.yaml", world.cluster(brokers=3, controllers={"mode": "Combined"}))
    _votes(world, [], timeout_s=2 * LONG)
    eventually(
        lambda: not [p for p in world.objects("Pod") if "controller" in p["metadata"]["name"]],
        "no controller is left",
        LONG,
    )
    world.write("after-back.yaml", topic("after-back", partitions=2, replicas=3))
    world.ready("Topic", "after-back", LONG)
    world.write("cluster.yaml", world.cluster(brokers=3, **_controllers(3)))
    _votes(world, [1000, 1001, 1002], timeout_s=2 * LONG)
    sent = producer.end()
    world.await_records("over", range(sent))
    world.write("after-over.yaml", topic("after-over", partitions=2, replicas=3))
    world.ready("Topic", "after-over", LONG)


def test_controllers_are_deleted_with_the_cluster(world):
    """Deleting the Cluster deletes its Pods and Services, and with the policy Delete also its claims."""
    world.write("cluster.yaml", world.cluster(deletion="Delete", brokers=3, **_controllers(3)))
    world.until(
        "Cluster", "main", lambda c: c["metadata"].get("finalizers"), "the Cluster has a finalizer", LONG
    )
    world.ready("Cluster", "main", LONG)
    for name in ["cluster.yaml"]:
        world.delete(name)
    world.gone("Cluster", "main", LONG)
    for kind in ("Pod", "Service", "PodDisruptionBudget", "ConfigMap", "PersistentVolumeClaim"):
        eventually(
            lambda k=kind: (
                not [
                    o
                    for o in world.objects(k)
                    if o["metadata"].get("labels", {}).get("dohle.dev/cluster") == "main"
                ]
            ),
            f"no {kind} is left",
            LONG,
        )
    equal(
        [None] * 3,
        [world.node_pid(f"main-controller-{i}") for i in (1000, 1001, 1002)],
        "the process ids of the controllers",
    )
