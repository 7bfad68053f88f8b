"""Tests the placement of the operator's two replicas, and the loss of the leader's Node."""

import time

import pytest

from e2e import deadlines
from e2e.world import OPERATOR_SELECTOR, pod_ready
from harness.scenario import equal, eventually
from harness.world import condition

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def last_node(world, all_nodes):
    """Returns the name of a Node without the Pods that the modules share."""
    if len(world.lab.nodes) < 3:
        pytest.skip("the lab has fewer than three nodes")
    world.scale_operator(2)
    return world.lab.nodes[-1]


def _hosts(world):
    return {pod["spec"]["nodeName"] for pod in world.operator_pods() if pod_ready(pod)}


def _upgrade(world, mark):
    world.upgrade_operator("--reuse-values", "--set", f"podAnnotations.failover={mark}")
    world.await_operators(2)


def test_operator_stays_spread_through_an_upgrade(world, last_node):
    _upgrade(world, "spread")
    equal(2, len(_hosts(world)), "the number of Nodes with a replica")


def test_operator_works_on_one_node_and_spreads_again(world, last_node):
    """The replicas block no drain, not even that of the last Node."""
    world.kubectl("drain", *world.lab.nodes, f"--pod-selector={OPERATOR_SELECTOR}")
    world.kubectl("uncordon", last_node)
    world.await_operators(2)
    _upgrade(world, "alone")
    equal({last_node}, _hosts(world), "the Nodes with a replica")
    leader = eventually(world.leader, "a replica leads", deadlines.TAKE_OVER)
    world.uncordon_all_nodes()
    eventually(lambda: len(_hosts(world)) == 2, "the standby has moved", deadlines.POD_BACK)
    equal(leader["metadata"]["name"], world.leader()["metadata"]["name"], "the leader")


def test_operator_reports_the_loss_of_its_own_node(world, last_node):
    """The Node of the leader and of a broker loses power, and the standby reports that.

    The scenario next_operator_reports_a_dead_node_within_seconds limits the time that this test prints.
    """
    world.apply(world.cluster(brokers=3))
    world.healthy()
    world.add_topic("orders", partitions=3, replicas=3)
    world.healthy()
    equal(last_node, world.leader()["spec"]["nodeName"], "the Node of the leader")
    hosts = [pod["spec"]["nodeName"] for pod in world.pods().values()]
    equal(1, hosts.count(last_node), "the number of brokers on that Node")
    (standby,) = (pod for pod in world.operator_pods() if pod["spec"]["nodeName"] != last_node)
    began = time.monotonic()
    world.lab.cut_off(last_node)
    try:
        world.lab.stop_pods(last_node)
        world.cluster_until(
            lambda c: c["status"].get("readyReplicas") == 2 and condition(c, "Degraded")["status"] == "True",
            "the status reports the lost broker",
        )
        print(f"from the loss of the leader's Node to a true status: {time.monotonic() - began:.1f} s")
        equal(standby["metadata"]["name"], world.leader()["metadata"]["name"], "the new leader")
    finally:
        world.lab.power_on(last_node)
    world.healthy()
    # Later modules stop the last Node, which must then have no replica.
    world.kubectl("drain", last_node, f"--pod-selector={OPERATOR_SELECTOR}")
    world.await_operators(2)
