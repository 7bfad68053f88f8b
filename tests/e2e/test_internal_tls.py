"""Tests that three brokers switch to internal TLS under load, although the operator restarts halfway."""

import pytest

from e2e import deadlines
from e2e.traffic import Traffic
from e2e.world import OPERATOR_NAMESPACE, cluster, condition, is_ready
from harness.broker import answers
from harness.scenario import check, equal

CLUSTER, TOPIC, PARTITIONS = "main", "orders", 6
PLACE = "internal-tls"  # The namespace of the Cluster.


@pytest.fixture(scope="module")
def traffic(world, all_nodes):
    world.namespace(PLACE)
    world.apply([cluster(CLUSTER, brokers=3, internalTls=False)], PLACE)
    world.ready("clusters", CLUSTER, deadlines.CLUSTER_READY, PLACE)
    world.topic(TOPIC, CLUSTER, PLACE, partitions=PARTITIONS, replicas=3)
    started = Traffic(world, world.bootstrap("external", CLUSTER, PLACE), TOPIC, PARTITIONS)
    yield started
    started.kill()
    world.leave(PLACE)


def _controller_ports_serve_plaintext(world):
    return [answers(9093, world.broker_pod(CLUSTER, broker, PLACE)["status"]["podIP"]) for broker in range(3)]


def test_switch_survives_a_restart_of_the_operator(world, traffic):
    traffic.progress("without internal TLS")
    equal(
        [True] * 3,
        _controller_ports_serve_plaintext(world),
        "the controller ports that serve plaintext at first",
    )
    world.patch("cluster", CLUSTER, {"internalTls": True}, PLACE)
    world.until(
        "clusters",
        CLUSTER,
        lambda c: c["status"]["internalTls"] != "Disabled",
        "the first stage",
        deadlines.ROLLED,
        PLACE,
    )
    world.kubectl("delete", "pod", "-n", OPERATOR_NAMESPACE, world.leader()["metadata"]["name"])
    check(
        world.api.get("clusters", CLUSTER, PLACE)["status"]["internalTls"] != "Required",
        "the switch finished before the operator stopped",
    )
    finished = world.until(
        "clusters",
        CLUSTER,
        lambda c: c["status"]["internalTls"] == "Required" and is_ready(c),
        "all nodes require TLS",
        2 * deadlines.ROLLED,
        PLACE,
    )
    equal(None, condition(finished, "SecurityPending"), "the condition SecurityPending")
    equal(
        [False] * 3,
        _controller_ports_serve_plaintext(world),
        "the controller ports that serve plaintext in the end",
    )
    world.topic("later", CLUSTER, PLACE, partitions=2)
    traffic.progress("with internal TLS")
    traffic.end()
