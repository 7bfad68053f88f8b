"""Tests dedicated controllers that are killed, and replaced by voting brokers."""

import signal

import pytest

from harness.local_operator import ready
from harness.scenario import equal, eventually
from harness.world import topic
from local.clients import Producer
from local.world import LONG


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("ledger", partitions=3, replicas=3), brokers=3, **_controllers(3))


def _controllers(replicas):
    return {"controllers": {"mode": "Dedicated", "replicas": replicas, "storage": {"size": "1Gi"}}}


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
    world.add_topic("killed", partitions=3, replicas=3)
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
    world.add_topic("after-back", partitions=2, replicas=3)
    world.write("cluster.yaml", world.cluster(brokers=3, **_controllers(3)))
    _votes(world, [1000, 1001, 1002], timeout_s=2 * LONG)
    sent = producer.end()
    world.await_records("over", range(sent))
    world.add_topic("after-over", partitions=2, replicas=3)


def test_controllers_are_deleted_with_the_cluster(world):
    """Deleting the Cluster deletes its Pods and Services, and with the policy Delete also its claims."""
    world.write("cluster.yaml", world.cluster(deletion="Delete", brokers=3, **_controllers(3)))
    world.cluster_until(lambda c: c["metadata"].get("finalizers"), "the Cluster has a finalizer")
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
