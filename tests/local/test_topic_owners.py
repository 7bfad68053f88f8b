"""Tests that only one Topic manages each Kafka topic.

Topics in other namespaces or with other addresses can neither change nor delete it.
"""

import contextlib
import select
import socket
import socketserver
import threading

import pytest

from harness.scenario import contains, equal, eventually
from harness.world import condition, topic
from local.world import LONG

LONG_RETENTION = {"retention.ms": "-1"}

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    module_world.write("0-namespaces.yaml", _namespace("team"), _namespace("far"))
    return module_world.up(topic("orders", partitions=2, config=LONG_RETENTION), brokers=2)


@contextlib.contextmanager
def _second_address(port):
    """Yields another address that forwards to `port`. It refuses new connections after the `with` block."""

    class Forward(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as upstream:
                peers = {self.request: upstream, upstream: self.request}
                while data := (source := select.select(list(peers), [], [])[0][0]).recv(65536):
                    peers[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Forward) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


def _namespace(name):
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def _tenant(namespace, name, topic_name, servers, **spec):
    """Returns a Topic in another namespace that addresses the cluster by its bootstrap servers."""
    thing = topic(name, bootstrapServers=servers, topicName=topic_name, **spec)
    thing["metadata"]["namespace"] = namespace
    return thing


def _intruder(name, topic_name, servers):
    return _tenant(
        "team",
        name,
        topic_name,
        servers,
        partitions=9,
        replicas=1,
        deletionPolicy="Delete",
        config={"retention.ms": "1000"},
    )


def _remove(world, name):
    world.delete(f"{name}.yaml")
    world.gone("Topic", name, LONG)


def _check_untouched(world, name):
    equal([2, 2], [len(p["replicas"]) for p in world.places(name)], "the replicas of each partition")
    equal(LONG_RETENTION, world.admin("describe", name), "the configuration")
    equal(10, len(world.consume(name)), "the number of records")


def test_topic_owners_another_namespace_changes_nothing(world):
    world.produce("orders", range(10))
    world.write("intruder.yaml", _intruder("intruder", "orders", world.bootstrap))
    contains(world.not_ready("intruder", "ResourceConflict", LONG), "default/orders", "the condition")
    equal("Ready", condition(world.get("Topic", "orders"))["reason"], "the owner's condition")
    _remove(world, "intruder")
    _check_untouched(world, "orders")


def test_topic_owners_simultaneous_topics_have_one_owner(world):
    addresses = {"localhost": world.bootstrap, "numeric": f"127.0.0.1:{world.port}"}
    things = []
    for number in range(5):
        things.append(topic(f"race-{number}", partitions=1))
        things += [
            _tenant("team", f"race-{number}-{kind}", f"race-{number}", servers, partitions=2 + extra)
            for extra, (kind, servers) in enumerate(addresses.items())
        ]
    world.write("races.yaml", *things)

    def decided():
        found = [t for t in world.objects("Topic") if t["metadata"]["name"].startswith("race-")]
        return (
            sum(condition(t).get("reason") in ("Ready", "ResourceConflict") for t in found) == len(things)
            and found
        )

    owners = [
        t
        for t in eventually(decided, "every Topic is Ready or reports a conflict", LONG)
        if condition(t)["status"] == "True"
    ]
    equal(
        [f"race-{number}" for number in range(5)],
        sorted(t["status"]["topicName"] for t in owners),
        "the topics of the owners",
    )
    for owner in owners:
        eventually(
            lambda t=owner: world.partitions(t["status"]["topicName"]) == t["spec"]["partitions"],
            "the owner's spec applies",
        )
    world.delete("races.yaml")


def test_topic_owners_an_unreachable_owner_keeps_its_topic(world):
    """An owner keeps its topic while its address is unreachable.

    The operator restarts, so only the stored status identifies the owner.
    """
    with _second_address(world.port) as address:
        world.write(
            "remote.yaml", _tenant("far", "remote", "ledger", address, partitions=2, config=LONG_RETENTION)
        )
        world.ready("Topic", "remote", LONG)
    world.produce("ledger", range(10))
    world.stop()
    world.write(
        "rival.yaml",
        topic(
            "rival",
            topicName="ledger",
            partitions=9,
            deletionPolicy="Delete",
            config={"retention.ms": "1000"},
        ),
    )
    world.start_again()
    contains(world.not_ready("rival", "ResourceConflict", LONG), "far/remote", "the condition")
    _remove(world, "rival")
    world.ready("Cluster", "main", LONG)
    _check_untouched(world, "ledger")


def test_topic_owners_the_next_topic_adopts_and_retains(world):
    world.write("heir.yaml", _tenant("team", "heir", "orders", world.bootstrap))
    world.not_ready("heir", "ResourceConflict", LONG)
    world.delete("topics.yaml")
    world.until(
        "Topic",
        "heir",
        lambda t: "has been deleted" in condition(t)["message"],
        "the Topic reports the deleted owner instead of adopting the topic",
        LONG,
    )
    _check_untouched(world, "orders")
    _remove(world, "heir")
    world.write("heir.yaml", _tenant("team", "heir", "orders", world.bootstrap))
    status = world.ready("Topic", "heir", LONG)["status"]
    equal(("Adopted", "Retain"), (status["origin"], status["deletionPolicy"]), "the status")
    _remove(world, "heir")
    _check_untouched(world, "orders")


def test_topic_owners_an_explicit_policy_deletes_an_adopted_topic(world):
    world.write(
        "last.yaml", topic("last", topicName="orders", deletionPolicy="Delete", deletionGracePeriodSeconds=0)
    )
    world.ready("Topic", "last", LONG)
    _remove(world, "last")
    eventually(lambda: not world.places("orders"), "the topic is deleted")
