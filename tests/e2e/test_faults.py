"""Tests failures of the broker's Pod, its node, the operator and the API server.

No acknowledged record may be lost.
"""

import time

import pytest

from e2e import deadlines
from e2e.world import OPERATOR_NAMESPACE, incarnation, pod_ready
from harness.scenario import check, equal, eventually
from harness.world import topic


@pytest.fixture(scope="module")
def world(quickstart):
    return quickstart


def _start_producer(world, name):
    world.add_topic(name)
    return world.start_stream(name, name, 1, group=None, hasty=True)


@pytest.fixture
def leader(world):
    """Waits until both replicas of the operator are ready, and returns the leader's Pod."""
    world.scale_operator(2)
    return eventually(world.leader, "a replica is the leader", deadlines.POD_BACK)


def test_fault_pod_deleted_keeps_the_volume(world):
    """A deleted Pod is recreated with the same volume."""
    stream = _start_producer(world, "evicted")
    pod = world.broker_pod()
    claim = world.get("PersistentVolumeClaim", "data-quickstart-0")["spec"]["volumeName"]
    world.remove("Pod", pod["metadata"]["name"], wait=False)
    back = world.broker_ready(unlike=pod)
    check(back["metadata"]["uid"] != pod["metadata"]["uid"], "the Pod was not recreated")
    equal(claim, world.get("PersistentVolumeClaim", "data-quickstart-0")["spec"]["volumeName"], "the volume")
    world.finish_streams(stream)


def test_fault_node_drained_waits_for_the_node(world):
    """A local volume ties the broker to its drained node.

    The Cluster is not Ready until the node is uncordoned.
    """
    stream = _start_producer(world, "drained")
    pod = world.broker_pod()
    node = pod["spec"]["nodeName"]
    world.kubectl(
        "drain",
        node,
        "--ignore-daemonsets",
        "--delete-emptydir-data",
        "--force",
        "--pod-selector=dohle.dev/cluster=quickstart",
    )
    try:
        world.cluster_until(
            lambda c: c["status"].get("readyReplicas", 0) == 0 and c["status"]["phase"] != "Ready",
            "no broker is ready",
        )
    finally:
        world.kubectl("uncordon", node)
    world.broker_ready(unlike=pod)
    world.finish_streams(stream)
    world.ready("Cluster", "quickstart")


def test_fault_leader_killed_resumes_reconciling(world, leader):
    """After the leader is killed, the other replica or the restarted one resumes reconciling."""
    started = time.monotonic()
    world.signal(leader, "operator")
    world.apply(topic("after-the-leader", world.name))
    world.ready("Topic", "after-the-leader")
    print(f"kill -9 of the leader to a new Topic that is Ready: {time.monotonic() - started:.1f} s")
    world.at(OPERATOR_NAMESPACE).until(
        "Pod",
        leader["metadata"]["name"],
        lambda p: pod_ready(p) and incarnation(p) != incarnation(leader),
        "Ready again",
    )


def test_fault_leader_hangs_and_is_replaced(world, leader):
    """A suspended leader is replaced, and it does not regain the leadership when it resumes."""
    name = leader["metadata"]["name"]
    started = time.monotonic()
    world.signal(leader, "operator", "SIGSTOP")
    try:
        eventually(
            lambda: (world.leader() or leader)["metadata"]["name"] != name,
            "the other replica leads",
            deadlines.TAKE_OVER,
        )
        print(f"another leader after {time.monotonic() - started:.1f} s")
        world.add_topic("without-the-hung-one")
    finally:
        world.signal(leader, "operator", "SIGCONT")
    world.add_topic("with-the-hung-one")
    again = eventually(world.leader, "a replica is the leader", deadlines.TAKE_OVER)
    check(again["metadata"]["name"] != name, "the replica that was suspended is the leader again")
    world.at(OPERATOR_NAMESPACE).until("Pod", name, pod_ready, "Ready again")


def test_fault_api_server_restarts(world, leader):
    """A restart of the API server does not affect clients, and the operator reconnects without a restart."""
    stream = _start_producer(world, "without-api")
    broker, operators = world.broker_pod(), world.operator_pods()
    world.lab.restart("kube-apiserver", "KILL")
    stream.await_progress("during the fault", deadlines.POD_BACK)
    eventually(world.api.is_up, "the API server is back", deadlines.POD_BACK)
    world.add_topic("after-the-api-server")
    world.finish_streams(stream)
    equal(incarnation(broker), incarnation(world.broker_pod()), "the broker's Pod and container")
    equal(
        sorted(map(incarnation, operators)),
        sorted(map(incarnation, world.operator_pods())),
        "the operator's Pods and containers",
    )


def test_fault_operator_away_leaves_clusters_serving(world, leader):
    """Clusters keep serving without the operator, which applies the pending changes when it returns."""
    stream = _start_producer(world, "without-operator")
    world.scale_operator(0)
    equal(
        [],
        [
            name
            for lease in world.api.list("leases", OPERATOR_NAMESPACE)
            if (name := lease["spec"].get("holderIdentity"))
        ],
        "the holders of the Lease after the operator has stopped",
    )
    world.patch("Topic", "without-operator", {"partitions": 4})
    stream.await_progress("during the fault", deadlines.POD_BACK)
    world.scale_operator(2)
    world.until("Topic", "without-operator", lambda t: t["status"].get("partitions") == 4, "4 partitions")
    world.finish_streams(stream)
