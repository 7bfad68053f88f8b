"""Tests that a Cluster of three brokers forms one quorum, keeps serving while one broker is unavailable, and
has a status that agrees with its clients and its files.
"""

import collections
import re
import signal

import pytest

from harness.local_operator import ready_generation
from harness.scenario import check, contains, equal, eventually
from harness.world import condition, topic
from local.clients import BootstrapNode, Producer, cluster_state
from local.edits import check_time, cluster_ready
from local.operations import await_in_sync, container_status, replicas_of, volume_of
from local.world import LONG

BROKERS = [0, 1, 2]

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("ledger", partitions=3, replicas=3), brokers=3)


@pytest.mark.quick
def test_several_form_one_cluster(world):
    """The brokers share one cluster id, each partition has three replicas, and the status reports both."""
    cluster = world.ready("Cluster", "main")
    status = cluster["status"]
    equal([0, 1, 2], [b["id"] for b in status["brokers"]], "the broker ids")
    equal(3, status["readyReplicas"], "the number of ready brokers")
    world.await_brokers([0, 1, 2])
    world.until(
        "Cluster",
        "main",
        lambda c: sum(b.get("replicas", 0) for b in c["status"]["brokers"]) >= 9,
        "9 replicas",
    )
    for partition in eventually(lambda: world.places("ledger"), "a client sees the topic"):
        equal([0, 1, 2], sorted(r["id"] for r in partition["replicas"]), "the replicas of a partition")
    equal(
        {"0,1,2"},
        {
            c["metadata"]["annotations"]["dohle.dev/initial-voters"]
            for c in world.objects("PersistentVolumeClaim")
        },
        "the initial voters",
    )
    equal(
        {status["clusterId"]},
        {
            c["metadata"]["annotations"]["dohle.dev/cluster-id"]
            for c in world.objects("PersistentVolumeClaim")
        },
        "the cluster ids on the claims",
    )
    world.produce("ledger", range(1000))
    world.await_records("ledger", range(1000))


@pytest.mark.quick
def test_several_brokers_survive_a_kill(world):
    """Each broker is killed in turn. The others keep serving, the broker returns, and no record is lost."""
    world.add_topic("killed", partitions=3, replicas=3)
    producer = Producer(world, "killed")
    for broker in range(3):
        before = container_status(world, broker)["restartCount"]
        world.signal_broker(signal.SIGKILL, broker=broker)
        eventually(
            lambda b=broker, n=before: (
                container_status(world, b)["restartCount"] > n and container_status(world, b)["ready"]
            ),
            f"broker {broker} has restarted and is ready",
            LONG,
        )
        await_in_sync(world)
    sent = producer.end()
    world.await_records("killed", range(sent))
    world.await_records("ledger", range(1000))


@pytest.mark.quick
def test_several_rolling_restart_causes_no_error(world):
    """A change of the configuration restarts the brokers one at a time, and the producer sees no error."""
    world.add_topic("rolled", partitions=6, replicas=3)
    before = [world.broker_pid(broker=b) for b in range(3)]
    producer = Producer(world, "rolled")
    seen = []
    world.write("cluster.yaml", world.cluster(brokers=3, config={"queued.max.requests": "400"}))

    def rolled(cluster):
        pods = world.objects("Pod")
        seen.append(
            sum(
                1
                for p in pods
                if condition(p).get("status") == "True" and "deletionTimestamp" not in p["metadata"]
            )
        )
        return ready_generation(cluster) == 2

    world.cluster_until(rolled, "the Cluster is Ready with the new configuration")
    sent = producer.end()
    after = [world.broker_pid(broker=b) for b in range(3)]
    check(
        not set(before) & set(after) and None not in after,
        f"not all brokers were restarted: the process ids were {before} and are now {after}",
    )
    check(min(seen) >= 2, f"only {min(seen)} brokers were ready at some point")
    world.await_records("rolled", range(sent))
    await_in_sync(world)


def test_several_come_back(world):
    """The cluster keeps its id and its data when the operator is stopped and started again."""
    first = world.ready("Cluster", "main", LONG)["status"]["clusterId"]
    world.stop()
    eventually(lambda: all(world.broker_pid(broker=b) is None for b in range(3)), "no broker is left")
    world.start_again()
    equal(first, world.ready("Cluster", "main", LONG)["status"]["clusterId"], "the cluster id")
    await_in_sync(world)
    world.await_records("ledger", range(1000))


def _partitions(world):
    """Returns the partitions of all topics but the internal ones."""
    return [p for t in world.metadata()["topics"] if not t["topic"].startswith("__") for p in t["partitions"]]


def test_several_status_agrees_with_the_cluster(world):
    """The status of both resources agrees with the Pods and with a client's view."""
    world.add_topic("named", topicName="Moved_Data", partitions=8, replicas=3)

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
        [{"name": "internal", "protocol": "PLAINTEXT", "bootstrap": world.bootstrap}],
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


def test_foreign_volume_outranks_its_symptoms(world):
    """The broker also keeps crashing, and the topic `strict` falls below min.insync.replicas."""
    world.add_topic("strict", partitions=1, replicas=3, config={"min.insync.replicas": "3"})
    properties = volume_of(world, 2) / "log/meta.properties"
    properties.write_text(
        re.sub(r"cluster.id=.*", "cluster.id=MkU3OEVBNTcwNTJENDM2Qg", properties.read_text())
    )
    world.signal_broker(signal.SIGKILL, broker=2)
    contains(world.not_ready("main", "ForeignVolume", LONG, kind="Cluster"), "MkU3OEVB", "the message")
