"""Tests that running Clusters of every kind switch to internal TLS and back while clients keep working."""

import ssl

import pytest

from harness.broker import answers
from harness.local_operator import ready
from harness.scenario import check, equal
from local.clients import finish_stream, start_stream
from local.world import LONG, condition, topic

INTER_BROKER_PORT, CONTROLLER_PORT = 9091, 9093
STAGES = ["Disabled", "Allowed", "Preferred", "Required"]
PARTITIONS = 6


def _change(world, predicate=ready, **spec):
    """Applies a spec and waits for `predicate`.

    Returns the stages that the status has shown, without repetitions.
    """
    generation = world.get("Cluster", "main")["metadata"]["generation"]
    world.write("cluster.yaml", world.cluster(**spec))
    seen = []

    def reached(cluster):
        if cluster["status"]["internalTls"] not in seen[-1:]:
            seen.append(cluster["status"]["internalTls"])
        return cluster["status"]["observedGeneration"] > generation and predicate(cluster)

    world.until("Cluster", "main", reached, f"the Cluster follows {spec}", 3 * LONG)
    return seen


def _tls_context(key_store=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if key_store:
        context.load_cert_chain(key_store)
    return context


def _check_required(world):
    """Checks that the internal ports of all nodes serve a node's certificate, but neither plaintext nor
    anonymous TLS.
    """
    cluster = world.get("Cluster", "main")
    equal(
        ("Required", {}),
        (cluster["status"]["internalTls"], condition(cluster, "SecurityPending")),
        "the stage and the condition",
    )
    node = _tls_context(world.secret_file("main-node-certs", "node.pem"))
    for pod in world.objects("Pod"):
        ports = {p["containerPort"] for p in pod["spec"]["containers"][0]["ports"]} & {
            INTER_BROKER_PORT,
            CONTROLLER_PORT,
        }
        check(ports, f"{pod['metadata']['name']} has no internal port")
        for port in ports:
            equal(
                [True, False, False],
                [answers(port, pod["status"]["podIP"], tls) for tls in (node, _tls_context(), None)],
                f"whether port {port} of {pod['metadata']['name']} answers a node, an anonymous TLS client "
                "and a plaintext client",
            )


def _up_with_stream(world, **spec):
    world.up(topic("orders", partitions=PARTITIONS), **spec)
    equal("Disabled", world.get("Cluster", "main")["status"]["internalTls"], "the initial stage")
    return start_stream(world, "orders", "orders", PARTITIONS, rate=200)


class TestThreeBrokers:
    def test_switch_there_and_back(self, world):
        """A producer and a consumer group lose nothing while internal TLS is enabled and disabled again."""
        stream = _up_with_stream(world, brokers=3, internalTls=False)
        equal(STAGES, _change(world, brokers=3, internalTls=True), "the stages on the way up")
        _check_required(world)
        stream.await_progress("with internal TLS", LONG)
        equal(STAGES[::-1], _change(world, brokers=3, internalTls=False), "the stages on the way down")
        for pod in world.objects("Pod"):
            check(
                answers(CONTROLLER_PORT, pod["status"]["podIP"]),
                "the controller port does not serve plaintext again",
            )
        finish_stream(world, stream, "orders", PARTITIONS)


class TestDedicatedControllers:
    def test_scaling_during_the_switch(self, world):
        """A broker that is added in the middle of the switch joins, and the switch finishes."""
        spec = {"controllers": {"mode": "Dedicated", "replicas": 3}}
        stream = _up_with_stream(world, brokers=3, internalTls=False, **spec)
        _change(
            world, lambda c: c["status"]["internalTls"] != "Disabled", brokers=3, internalTls=True, **spec
        )
        _change(world, brokers=4, internalTls=True, **spec)
        _check_required(world)
        finish_stream(world, stream, "orders", PARTITIONS)


@pytest.mark.story
class TestSingleBroker:
    def test_switch_to_tls_keeps_the_records(self, module_world):
        world = module_world
        world.up(internalTls=False)
        world.produce("books", range(20))
        _change(world, internalTls=True)
        _check_required(world)
        world.await_records("books", range(20))

    def test_recreated_cluster_keeps_internal_tls(self, module_world):
        """The claims remember the setting, and the nodes start with the certificates of a new authority."""
        world = module_world
        world.delete("cluster.yaml")
        world.gone("Pod", "main-broker-0", LONG)
        world.write("cluster.yaml", world.cluster())
        world.ready("Cluster", "main", LONG)
        _check_required(world)
        world.await_records("books", range(20))


class TestInterruptions:
    def test_operator_restart_and_hibernation(self, world):
        """The switch finishes after the operator and its brokers were stopped, or the Cluster was hibernated,
        halfway.
        """
        world.up(topic("books", partitions=3), brokers=3, internalTls=False)
        world.produce("books", range(20))
        _change(world, lambda c: c["status"]["internalTls"] != "Disabled", brokers=3, internalTls=True)
        world.stop()
        world.start_again()
        world.ready("Cluster", "main", 3 * LONG)
        _check_required(world)
        _change(world, lambda c: c["status"]["internalTls"] != "Required", brokers=3, internalTls=False)
        _change(
            world,
            lambda c: c["status"]["phase"] == "Hibernated",
            brokers=3,
            internalTls=False,
            hibernated=True,
        )
        equal("Disabled", _change(world, brokers=3)[-1], "the stage after the hibernation")
        world.await_records("books", range(20))
