"""Renews the certificates of a Cluster and replaces its authorities under load, with a real kubelet."""

import base64
import json

import pytest

from e2e import deadlines
from e2e.world import cluster, incarnation
from harness.rotation import PARTITIONS, TOPIC, USER, Rotation, secure_listener
from harness.scenario import check, equal, eventually

pytestmark = [pytest.mark.story, pytest.mark.usefixtures("operator")]

PLACE, NAME = "certificates", "main"


class KubernetesRotation(Rotation):
    def __init__(self, world, directory):
        super().__init__(world.python, directory)
        self.world = world

    def cluster(self):
        return self.world.api.get("clusters", NAME, PLACE)

    def secret(self, name):
        found = self.world.api.get("secrets", name, PLACE)
        return found and {key: base64.b64decode(value) for key, value in found["data"].items()}

    def processes(self):
        return [incarnation(self.world.broker_pod(NAME, broker, PLACE)) for broker in range(3)]

    def bootstrap(self):
        return self.world.bootstrap("secure", NAME, PLACE)

    def edit(self, annotations, **certificates):
        patch = {
            "metadata": {"annotations": annotations} if annotations else {},
            "spec": {"certificates": certificates},
        }
        self.world.kubectl(
            "patch", "clusters.dohle.dev", NAME, "-n", PLACE, "--type=merge", "-p", json.dumps(patch)
        )


@pytest.fixture(scope="module")
def rotation(world, operator, tmp_path_factory):
    world.namespace(PLACE)
    world.apply(
        [cluster(NAME, brokers=3, listeners=[{"name": "internal"}, secure_listener(9094, "NodePort")]), USER],
        PLACE,
    )
    world.ready("clusters", NAME, deadlines.CLUSTER_READY, PLACE)
    world.topic(TOPIC, NAME, PLACE, partitions=PARTITIONS, replicas=3)
    world.ready("users", "shop", deadlines.TOPIC_READY, PLACE)
    yield KubernetesRotation(world, tmp_path_factory.mktemp("certificates"))
    world.leave(PLACE)


def test_certificates_replaced_under_load(rotation):
    rotation.check_under_load()


def test_certificates_are_restored_without_a_restart(rotation):
    world, before, processes = rotation.world, rotation.secret("main-authorities"), rotation.processes()
    world.kubectl("delete", "secret", "main-authorities", "main-node-certs", "main-ca-bundle", "-n", PLACE)
    world.event(NAME, "AuthoritiesRestored", PLACE)
    eventually(
        lambda: rotation.secret("main-ca-bundle"),
        "the operator has written all Secrets again",
        deadlines.CHANGE_SEEN,
    )
    check(before == rotation.secret("main-authorities"), "the authorities have changed")
    equal(processes, rotation.processes(), "the processes of the brokers")


def test_certificates_of_a_new_broker(rotation):
    """A new broker on a new Node joins with the replaced authority, and its certificate names that Node."""
    world = rotation.world
    world.uncordon_all_nodes()
    try:
        world.patch("cluster", NAME, {"brokers": 4}, PLACE)
        world.ready("clusters", NAME, deadlines.SCALED, PLACE)
    finally:
        world.cordon_spare_nodes()
    client = rotation.credentials()
    equal(
        [True] * 4,
        list(map(bool, rotation.presented(client, rotation.brokers(client)))),
        "the brokers that a client can verify",
    )
