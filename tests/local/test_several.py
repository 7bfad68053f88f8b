"""Tests that a Cluster of three brokers forms one quorum and keeps serving while one broker is
unavailable.
"""

import signal

import pytest

from harness.local_operator import ready_generation
from harness.scenario import check, equal, eventually
from harness.world import condition, topic
from local.clients import Producer
from local.operations import await_in_sync, container_status
from local.world import LONG

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("ledger", partitions=3, replicas=3), brokers=3)


@pytest.mark.quick
def test_several_form_one_cluster(world):
    """The brokers share one cluster id, each partition has three replicas, and the status reports both."""
    cluster = world.ready("Cluster", "main")
    status = cluster["status"]
    equal([0, 1, 2], [b["id"] for b in status["brokers"]], "the broker ids")
    equal(3, status["readyReplicas"], "the number of ready brokers")
    world.await_brokers([0, 1, 2])
    world.until(
        "Cluster",
        "main",
        lambda c: sum(b.get("replicas", 0) for b in c["status"]["brokers"]) >= 9,
        "9 replicas",
    )
    for partition in eventually(lambda: world.places("ledger"), "a client sees the topic"):
        equal([0, 1, 2], sorted(r["id"] for r in partition["replicas"]), "the replicas of a partition")
    equal(
        {"0,1,2"},
        {
            c["metadata"]["annotations"]["dohle.dev/initial-voters"]
            for c in world.objects("PersistentVolumeClaim")
        },
        "the initial voters",
    )
    equal(
        {status["clusterId"]},
        {
            c["metadata"]["annotations"]["dohle.dev/cluster-id"]
            for c in world.objects("PersistentVolumeClaim")
        },
        "the cluster ids on the claims",
    )
    world.produce("ledger", range(1000))
    world.await_records("ledger", range(1000))


@pytest.mark.quick
def test_several_brokers_survive_a_kill(world):
    """Each broker is killed in turn. The others keep serving, the broker returns, and no record is lost."""
    world.add_topic("killed", partitions=3, replicas=3)
    producer = Producer(world, "killed")
    for broker in range(3):
        before = container_status(world, broker)["restartCount"]
        world.signal_broker(signal.SIGKILL, broker=broker)
        eventually(
            lambda b=broker, n=before: (
                container_status(world, b)["restartCount"] > n and container_status(world, b)["ready"]
            ),
            f"broker {broker} has restarted and is ready",
            LONG,
        )
        await_in_sync(world)
    sent = producer.end()
    world.await_records("killed", range(sent))
    world.await_records("ledger", range(1000))


@pytest.mark.quick
def test_several_rolling_restart_causes_no_error(world):
    """A change of the configuration restarts the brokers one at a time, and the producer sees no error."""
    world.add_topic("rolled", partitions=6, replicas=3)
    before = [world.broker_pid(broker=b) for b in range(3)]
    producer = Producer(world, "rolled")
    seen = []
    world.write("cluster.yaml", world.cluster(brokers=3, config={"queued.max.requests": "400"}))

    def rolled(cluster):
        pods = world.objects("Pod")
        seen.append(
            sum(
                1
                for p in pods
                if condition(p).get("status") == "True" and "deletionTimestamp" not in p["metadata"]
            )
        )
        return ready_generation(cluster) == 2

    world.cluster_until(rolled, "the Cluster is Ready with the new configuration")
    sent = producer.end()
    after = [world.broker_pid(broker=b) for b in range(3)]
    check(
        not set(before) & set(after) and None not in after,
        f"not all brokers were restarted: the process ids were {before} and are now {after}",
    )
    check(min(seen) >= 2, f"only {min(seen)} brokers were ready at some point")
    world.await_records("rolled", range(sent))
    await_in_sync(world)


def test_several_come_back(world):
    """The cluster keeps its id and its data when the operator is stopped and started again."""
    first = world.ready("Cluster", "main", LONG)["status"]["clusterId"]
    world.stop()
    eventually(lambda: all(world.broker_pid(broker=b) is None for b in range(3)), "no broker is left")
    world.start_again()
    equal(first, world.ready("Cluster", "main", LONG)["status"]["clusterId"], "the cluster id")
    await_in_sync(world)
    world.await_records("ledger", range(1000))
