"""Follows docs/how-to/certificates.md with three brokers and real clients."""

import datetime
import signal
import ssl
import time

import pytest

from harness.broker import free_port
from harness.certificates import Authority, replace_file
from harness.rotation import Rotation
from harness.scenario import check, equal, eventually
from harness.world import secret, topic
from local.world import LONG, SOON

pytestmark = pytest.mark.story


class LocalRotation(Rotation):
    def check_serving(self, name, brokers=3):
        """Checks that the operator reaches the brokers, and that all of them replicate a client's record."""
        self.world.write(
            f"{name}.yaml",
            topic(name, partitions=1, replicas=brokers, config={"min.insync.replicas": str(brokers)}),
        )
        self.world.ready("Topic", name, LONG)

        def produces():
            client = self.credentials()
            equal(
                brokers,
                len([found for found in self.presented(client, self.brokers(client)) if found]),
                "the verified brokers",
            )
            self.kcat(client, "-P", "-t", name, "-X", "acks=all", stdin="1\n")
            return True

        eventually(produces, "a client with the present Secret produces", LONG)


@pytest.fixture(scope="module")
def rotation(module_world):
    return LocalRotation(module_world).up(
        {"name": "internal", "port": module_world.port}, free_port(), "Internal"
    )


def test_ready_brokers_name_their_addresses(rotation):
    client = rotation.credentials()
    check(
        all(rotation.presented(client, rotation.brokers(client))),
        "a client cannot verify a broker of a Ready Cluster",
    )
    equal(
        ["cluster-ca", "clients-ca", "nodes", "listeners"],
        [c["name"] for c in rotation.world.get("Cluster", "main")["status"]["certificates"]],
        "the status",
    )
    check(
        rotation.world.metric("dohle_cluster_certificate_expiry_timestamp_seconds", certificate="nodes"),
        "the expiry has no metric",
    )
    nodes = rotation.world.get("Cluster", "main")["status"]["certificates"][2]
    equal(
        ("main-node-certs", "Valid"),
        (nodes["secretName"], nodes["phase"]),
        "the Secret and the phase of the nodes' certificate",
    )
    days_left = [
        round((datetime.datetime.fromisoformat(nodes[key]).timestamp() - time.time()) / 86_400)
        for key in ("renewalTime", "notAfter")
    ]
    equal([60, 90], days_left, "the days until the renewal and the expiry")


def test_replacement_under_load_disturbs_no_client(rotation):
    rotation.check_under_load()


def test_hung_broker_delays_a_replacement(rotation):
    world, before = rotation.world, rotation.world.secret("main-node-certs")["node.pem"]
    world.signal_broker(signal.SIGSTOP, broker=2)
    try:
        rotation.edit({"dohle.dev/replace-cluster-ca": "2"})
        rotation.await_message("main-broker-2")
        check(
            before == rotation.world.secret("main-node-certs")["node.pem"],
            "the new authority signs before every node trusts it",
        )
    finally:
        world.signal_broker(signal.SIGCONT, broker=2)
    rotation.await_message("All certificates are valid")
    rotation.check_serving("after-hang")


def test_own_authority_and_new_broker(rotation):
    authority = Authority(rotation.world.scratch / "own")
    rotation.edit({}, clusterCa={"secretName": "own"})
    rotation.await_message("Secret own does not exist")
    rotation.world.write(
        "own.yaml",
        secret("own", {"tls.crt": authority.certificate.read_bytes(), "tls.key": authority.key.read_bytes()}),
    )
    eventually(
        lambda: rotation.world.secret("shop")["ca.crt"] == authority.certificate.read_bytes(),
        "clients trust only the new authority",
        LONG,
    )
    rotation.edit({}, {"brokers": 4})
    rotation.world.ready("Cluster", "main", LONG)
    rotation.check_serving("four", 4)


def test_expiry_during_hibernation_is_repaired(rotation):
    """The authorities and all certificates expire while the Cluster is hibernated and the operator
    is down.
    """
    world = rotation.world
    short = {"validitySeconds": 45}
    rotation.edit({"dohle.dev/replace-clients-ca": "2"}, clusterCa=short, clientsCa=short, renewAtPercent=90)
    rotation.await_message("All certificates are valid")
    rotation.edit({}, {"hibernated": True})
    world.cluster_until(lambda c: c["status"]["phase"] == "Hibernated", "Hibernated")
    world.stop()
    pem = replace_file(
        rotation.world.scratch / "authorities.pem",
        *(text for key, text in rotation.world.secret("main-authorities").items() if key.endswith(".crt")),
    )
    context = ssl.create_default_context(cafile=pem)
    expiry_s = max(ssl.cert_time_to_seconds(found["notAfter"]) for found in context.get_ca_certs())
    eventually(lambda: time.time() > expiry_s, "all authorities have expired", LONG)
    world.base_spec.update(hibernated=False, certificates={})
    world.write("cluster.yaml", world.cluster(**world.base_spec))
    world.start()
    world.cluster_until(lambda c: c["status"]["phase"] == "Ready", "Ready")
    rotation.check_serving("awake", 4)


def test_own_certificate_of_a_listener(rotation):
    """The brokers load a renewed Secret in cert-manager's layout, and keep their certificate if it is
    damaged.
    """
    world, site = rotation.world, Authority(rotation.world.scratch / "site")
    hosts = ["DNS:localhost", *(f"IP:{pod['status']['podIP']}" for pod in world.objects("Pod"))]

    def write(certificate, key):
        world.write(
            "site.yaml",
            secret(
                "site",
                {
                    "tls.crt": certificate.certificate.read_bytes(),
                    "tls.key": key.key.read_bytes(),
                    "ca.crt": site.certificate.read_bytes(),
                },
                type="kubernetes.io/tls",
            ),
        )

    first, second = site.issue("site", hosts=hosts), site.issue("site", hosts=hosts)
    write(first, first)
    world.base_spec["listeners"][1]["tls"] = {"secretName": "site"}
    rotation.edit({})
    world.ready("Cluster", "main", LONG)
    client, processes = rotation.credentials(), rotation.processes()
    brokers = rotation.brokers(client)
    write(second, first)
    rotation.await_message("does not belong to the first certificate")
    equal(
        [first.der()] * 4,
        rotation.presented(rotation.credentials(), brokers),
        "the certificates after an invalid change",
    )
    write(second, second)
    eventually(
        lambda: rotation.presented(rotation.credentials(), brokers) == [second.der()] * 4,
        "all brokers present the renewed certificate",
        SOON,
    )
    equal(processes, rotation.processes(), "the processes of the brokers")
