"""Renews the certificates of a Cluster and replaces its authorities under load, with a real kubelet."""

import pytest

from e2e import deadlines
from harness.rotation import Rotation
from harness.scenario import check, equal, eventually

pytestmark = pytest.mark.story

NAME = "main"


@pytest.fixture(scope="module")
def rotation(world):
    world.listener = "secure"
    return Rotation(world).up({"name": "internal"}, 9094, "NodePort")


def test_certificates_replaced_under_load(rotation):
    rotation.check_under_load()


def test_certificates_are_restored_without_a_restart(rotation):
    world, before, processes = rotation.world, rotation.world.secret("main-authorities"), rotation.processes()
    world.kubectl("delete", "secret", "main-authorities", "main-node-certs", "main-ca-bundle")
    world.event(NAME, "AuthoritiesRestored")
    eventually(
        lambda: rotation.world.secret("main-ca-bundle"),
        "the operator has written all Secrets again",
        deadlines.CHANGE_SEEN,
    )
    check(before == rotation.world.secret("main-authorities"), "the authorities have changed")
    equal(processes, rotation.processes(), "the processes of the brokers")


def test_certificates_of_a_new_broker(rotation):
    """A new broker on a new Node joins with the replaced authority, and its certificate names that Node."""
    world = rotation.world
    world.uncordon_all_nodes()
    try:
        world.patch("Cluster", NAME, {"brokers": 4})
        world.ready("Cluster", NAME, deadlines.SCALED)
    finally:
        world.cordon_spare_nodes()
    client = rotation.credentials()
    equal(
        [True] * 4,
        list(map(bool, rotation.presented(client, rotation.brokers(client)))),
        "the brokers that a client can verify",
    )
