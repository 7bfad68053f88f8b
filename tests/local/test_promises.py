"""Tests the behavior in docs/crd-reference.md that no other scenario covers.

tests/crd_coverage/fields.txt maps every field to its scenarios.
"""

import collections
import time

import pytest

from harness.scenario import equal, eventually
from harness.world import condition, topic
from local.clients import BootstrapNode, cluster_state
from local.edits import check_time, cluster_ready
from local.operations import await_in_sync, replicas_of
from local.world import LONG

BROKERS = [0, 1, 2]

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("named", topicName="Moved_Data", partitions=8, replicas=3), brokers=3)


def _partitions(world):
    return [p for t in world.metadata()["topics"] for p in t["partitions"]]


def test_promises_status_agrees_with_the_cluster(world):
    """The status of both resources agrees with the Pods and with what a client sees."""

    def brokers_match():
        partitions = _partitions(world)
        leaders = collections.Counter(p["leader"] for p in partitions)
        replicas = collections.Counter(r["id"] for p in partitions for r in p["replicas"])
        pods = [world.get("Pod", f"main-broker-{b}") for b in BROKERS]
        expected = [
            (b, pod["metadata"]["name"], pod["spec"]["nodeName"], True, leaders[b], replicas[b])
            for b, pod in zip(BROKERS, pods)
        ]
        reported = world.get("Cluster", "main")["status"]["brokers"]
        equal(
            expected,
            [
                (b["id"], b["pod"], b.get("node"), b.get("ready"), b.get("leaders", 0), b.get("replicas", 0))
                for b in reported
            ],
            "status.brokers",
        )
        return True

    eventually(brokers_match, "status.brokers is up to date", LONG)
    cluster = cluster_ready(world)
    status = cluster["status"]
    equal(
        (3, 3, "Ready"),
        (status["replicas"], status["readyReplicas"], status["phase"]),
        "replicas, ready replicas and phase",
    )
    equal(
        [{"name": "internal", "type": "Internal", "protocol": "PLAINTEXT", "bootstrap": world.bootstrap}],
        status["listeners"],
        "status.listeners",
    )
    equal(
        (3, "1Gi"),
        (status["effective"]["brokers"], status["effective"]["storage"]["volumes"][0]["size"]),
        "status.effective",
    )
    metadata = cluster_state(world).ask(BootstrapNode(world), "Metadata", 12, {"topics": None})
    equal(metadata["clusterId"], status["clusterId"], "the cluster id")
    selector = dict(pair.split("=") for pair in status["selector"].split(","))
    equal(
        [f"main-broker-{b}" for b in BROKERS],
        sorted(
            p["metadata"]["name"]
            for p in world.objects("Pod")
            if selector.items() <= p["metadata"]["labels"].items()
        ),
        "the selected Pods",
    )

    named = world.ready("Topic", "named")
    expected = {
        "topicName": "Moved_Data",
        "partitions": 8,
        "replicas": 3,
        "clusterId": metadata["clusterId"],
        "origin": "Created",
        "deletionPolicy": "Delete",
    }
    equal(expected, {key: named["status"].get(key) for key in expected}, "the Topic's status")
    equal([BROKERS] * 8, replicas_of(world, "Moved_Data"), "the replicas that a client sees")
    for resource in (cluster, named):
        equal(
            resource["metadata"]["generation"],
            resource["status"]["observedGeneration"],
            "the observed generation",
        )
        for entry in resource["status"]["conditions"]:
            equal(
                resource["metadata"]["generation"],
                entry["observedGeneration"],
                f"the generation of the condition {entry['type']}",
            )
            check_time(entry["lastTransitionTime"], world.started, f"the last transition of {entry['type']}")


def test_promises_status_of_a_stopped_broker(world):
    """While a broker is stopped, the status counts the partitions that are offline or under-replicated."""
    world.write("single.yaml", topic("single", partitions=1, replicas=1))
    world.ready("Topic", "single")
    broker = eventually(lambda: world.places("single"), "a client sees the topic")[0]["leader"]
    stopped = time.time()
    world.edit({"dohle.dev/fence": str(broker)})
    cluster = world.cluster_until(
        lambda c: (
            c["status"].get("offlinePartitions") == 1
            and c["status"].get("underReplicatedPartitions", 0) >= 8
            and c["status"]["readyReplicas"] == c["status"]["replicas"] == 2
            and condition(c)["status"] == "False"
        ),
        "one partition is offline and the others lack a replica",
    )
    equal(
        [b for b in BROKERS if b != broker],
        [b["id"] for b in cluster["status"]["brokers"] if b.get("ready")],
        "the ready brokers",
    )
    check_time(condition(cluster)["lastTransitionTime"], stopped, "the last transition of Ready")
    world.edit()
    await_in_sync(world)
    world.delete("single.yaml")
    world.gone("Topic", "single")
