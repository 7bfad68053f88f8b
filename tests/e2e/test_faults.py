"""Tests failures of the broker's Pod, its node, the operator and the API server.

No acknowledged record may be lost.
"""

import time

import pytest

from e2e import deadlines
from e2e.world import NAMESPACE, OPERATOR_NAMESPACE, incarnation, pod_ready, topic
from harness.scenario import check, equal, eventually

pytestmark = pytest.mark.usefixtures("quickstart")


class Producing:
    """Runs a producer during a fault. check() verifies that every acknowledged value is stored
    exactly once.
    """

    def __init__(self, world, name):
        self.world, self.topic = world, name
        world.topic(name)
        self.child = world.producer(name)
        self.more(100)

    def more(self, count):
        there = len(self.child.lines)
        self.child.wait_for(
            lambda lines: len(lines) >= there + count,
            f"{count} more acknowledged records",
            deadlines.POD_BACK,
        )

    def check(self):
        self.more(100)
        self.child.send("stop")
        equal(0, self.child.finish(deadlines.POD_BACK), f"the producer's exit code\n{self.child.log_tail()}")
        # The producer connects to the broker directly. The bootstrap Service regains its endpoint only
        # shortly after the Pod is Ready.
        eventually(
            lambda: self.world.partitions(self.topic) > 0,
            "the bootstrap address responds",
            deadlines.POD_BACK,
        )
        read = self.world.consume(self.topic)
        lost = set(self.child.lines) - set(read)
        check(not lost, f"{len(lost)} acknowledged records are lost, for example {sorted(lost)[:3]}")
        equal(len(set(read)), len(read), "the number of records, which must not include duplicates")
        self.world.note(f"{len(self.child.lines)} acknowledged, {len(read)} read")


@pytest.fixture(scope="module")
def two_operators(world, operator):
    """Runs a second replica of the operator until the end of the module."""
    world.scale_operator(2)
    yield
    world.scale_operator(1)


@pytest.fixture
def leader(world, two_operators):
    """Waits until both replicas of the operator are ready, and returns the leader's Pod."""
    eventually(
        lambda: sum(map(pod_ready, world.operator_pods())) == 2, "two replicas are ready", deadlines.POD_BACK
    )
    return eventually(world.leader, "a replica is the leader", deadlines.POD_BACK)


def test_fault_pod_deleted_keeps_the_volume(world):
    """A deleted Pod is recreated with the same volume."""
    producing = Producing(world, "evicted")
    pod = world.broker_pod()
    claim = world.api.get("persistentvolumeclaims", "data-quickstart-0", NAMESPACE)["spec"]["volumeName"]
    world.delete("pod", pod["metadata"]["name"], wait=False)
    back = world.broker_ready(unlike=pod)
    check(back["metadata"]["uid"] != pod["metadata"]["uid"], "the Pod was not recreated")
    equal(
        claim,
        world.api.get("persistentvolumeclaims", "data-quickstart-0", NAMESPACE)["spec"]["volumeName"],
        "the volume",
    )
    producing.check()


def test_fault_node_drained_waits_for_the_node(world):
    """A local volume ties the broker to its drained node.

    The Cluster is not Ready until the node is uncordoned.
    """
    producing = Producing(world, "drained")
    pod = world.broker_pod()
    node = pod["spec"]["nodeName"]
    world.kubectl(
        "drain",
        node,
        "--ignore-daemonsets",
        "--delete-emptydir-data",
        "--force",
        "--pod-selector=dohle.dev/cluster=quickstart",
        f"--timeout={deadlines.GONE}s",
        timeout_s=deadlines.GONE + 10,
    )
    try:
        world.until(
            "clusters",
            "quickstart",
            lambda c: c["status"].get("readyReplicas", 0) == 0 and c["status"]["phase"] != "Ready",
            "no broker is ready",
            deadlines.CHANGE_SEEN,
        )
    finally:
        world.kubectl("uncordon", node)
    world.broker_ready(unlike=pod)
    producing.check()
    world.ready("clusters", "quickstart", deadlines.CLUSTER_READY)


def test_fault_leader_killed_resumes_reconciling(world, leader):
    """After the leader is killed, the other replica or the restarted one resumes reconciling."""
    started = time.monotonic()
    world.signal(leader, "operator")
    world.apply([topic("after-the-leader")])
    world.ready("topics", "after-the-leader", deadlines.TAKE_OVER)
    world.note(f"kill -9 of the leader to a new Topic that is Ready: {time.monotonic() - started:.1f} s")
    world.until(
        "pods",
        leader["metadata"]["name"],
        lambda p: pod_ready(p) and incarnation(p) != incarnation(leader),
        "Ready again",
        deadlines.POD_BACK,
        OPERATOR_NAMESPACE,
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
        world.note(f"another leader after {time.monotonic() - started:.1f} s")
        world.topic("without-the-hung-one")
    finally:
        world.signal(leader, "operator", "SIGCONT")
    world.topic("with-the-hung-one")
    again = eventually(world.leader, "a replica is the leader", deadlines.TAKE_OVER)
    check(again["metadata"]["name"] != name, "the replica that was suspended is the leader again")
    world.until("pods", name, pod_ready, "Ready again", deadlines.POD_BACK, OPERATOR_NAMESPACE)


def test_fault_api_server_restarts(world, leader):
    """A restart of the API server does not affect clients, and the operator reconnects without a restart."""
    producing = Producing(world, "without-api")
    broker, operators = world.broker_pod(), world.operator_pods()
    world.lab.restart("kube-apiserver", "KILL")
    producing.more(100)
    eventually(world.api.is_up, "the API server is back", deadlines.POD_BACK)
    world.topic("after-the-api-server")
    producing.check()
    equal(incarnation(broker), incarnation(world.broker_pod()), "the broker's Pod and container")
    equal(
        sorted(map(incarnation, operators)),
        sorted(map(incarnation, world.operator_pods())),
        "the operator's Pods and containers",
    )


def test_fault_operator_away_leaves_clusters_serving(world, leader):
    """Clusters keep serving without the operator, which applies the pending changes when it returns."""
    producing = Producing(world, "without-operator")
    world.kubectl("scale", "-n", OPERATOR_NAMESPACE, "deploy/dohle-operator", "--replicas=0")
    eventually(world.no_operator_left, "all Pods of the operator are deleted", deadlines.GONE)
    equal(
        [],
        [
            name
            for lease in world.api.list("leases", OPERATOR_NAMESPACE)
            if (name := lease["spec"].get("holderIdentity"))
        ],
        "the holders of the Lease after the operator has stopped",
    )
    world.patch("topic", "without-operator", {"partitions": 4})
    producing.more(100)
    world.kubectl("scale", "-n", OPERATOR_NAMESPACE, "deploy/dohle-operator", "--replicas=2")
    world.until(
        "topics",
        "without-operator",
        lambda t: t["status"].get("partitions") == 4,
        "4 partitions",
        deadlines.POD_BACK,
    )
    producing.check()
