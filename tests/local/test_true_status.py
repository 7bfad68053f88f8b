"""Tests that no status claims health while a client cannot write."""

import contextlib
import re
import signal

import pytest

from harness.scenario import contains, equal
from harness.world import condition, topic
from local.operations import await_in_sync, volume_of
from local.world import LONG

pytestmark = pytest.mark.story

USER = {
    "apiVersion": "dohle.dev/v1alpha1",
    "kind": "User",
    "metadata": {"name": "shop"},
    "spec": {"cluster": "main", "authentication": {"type": "SCRAM"}},
}


@pytest.fixture(scope="module")
def world(module_world):
    strict = topic("strict", partitions=1, replicas=3, config={"min.insync.replicas": "3"})
    module_world.up(topic("orders", partitions=3), strict, brokers=3)
    module_world.write("user.yaml", USER)
    module_world.ready("User", "shop")
    return module_world


@contextlib.contextmanager
def _frozen(world, *brokers):
    """Suspends brokers during the block, and then waits until everything is Ready and accepts
    writes again.
    """
    for broker in brokers:
        world.signal_broker(signal.SIGSTOP, broker=broker)
    yield
    for broker in brokers:
        world.signal_broker(signal.SIGCONT, broker=broker)
    await_in_sync(world)
    for kind, name in (("Topic", "orders"), ("Topic", "strict"), ("User", "shop")):
        world.ready(kind, name, LONG)
    world.produce("strict", ["again"])


def test_frozen_broker_is_reported_before_its_pod_fails(world):
    """Only the brokers report this message. frozen_broker_is_reported.txt checks how soon it appears."""
    for broker in (2, 0):
        world.cluster_until(lambda c: c["status"]["phase"] == "Ready", "Ready")
        with _frozen(world, broker):
            cluster = world.cluster_until(lambda c: c["status"]["phase"] == "Degraded", "Degraded")
            contains(condition(cluster, "Degraded")["message"], f"Broker {broker} is offline", "the message")
            equal(2, cluster["status"]["readyReplicas"], "the number of ready brokers")


def test_paused_cluster_below_min_in_sync_replicas(world):
    world.write("cluster.yaml", world.cluster(brokers=3, paused=True))
    world.until("Cluster", "main", lambda c: c["status"]["phase"] == "Paused", "Paused")
    world.signal_broker(signal.SIGSTOP, broker=2)
    contains(world.not_ready("strict", "PartitionsUnwritable", LONG), "min.insync.replicas", "the message")
    cluster = world.get("Cluster", "main")
    equal(
        ("Degraded", "False"), (cluster["status"]["phase"], condition(cluster)["status"]), "phase and Ready"
    )
    equal([True, True, False], ["bytes" in broker for broker in cluster["status"]["brokers"]], "known sizes")
    world.ready("Topic", "orders", LONG)
    contains(world.command("doctor", "-t", "orders"), "offline_broker", "the doctor's warnings")
    world.signal_broker(signal.SIGCONT, broker=2)
    world.ready("Topic", "strict", LONG)
    world.produce("strict", ["again"])


def test_foreign_volume_outranks_its_symptoms(world):
    """The broker also keeps crashing, and the topic `strict` falls below min.insync.replicas."""
    properties = volume_of(world, 2) / "log/meta.properties"
    properties.write_text(
        re.sub(r"cluster.id=.*", "cluster.id=MkU3OEVBNTcwNTJENDM2Qg", properties.read_text())
    )
    world.signal_broker(signal.SIGKILL, broker=2)
    contains(world.not_ready("main", "ForeignVolume", LONG, kind="Cluster"), "MkU3OEVB", "the message")
