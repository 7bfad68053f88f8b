"""Tests the refusal of changes that the operator would undo. The tests store the operator's marks themselves.

tests/local/test_managed_changes.py proves that the operator writes such marks.
"""

import pytest

from harness.cluster import BOTH, DOHLE, Cluster, combined
from harness.scenario import contains, eventually
from harness.tool import Tool

from .test_security import secured, tool_of  # noqa: F401

pytestmark = pytest.mark.parametrize("kind", [DOHLE])


def mark(cluster, view, kind, fields):
    """Stores a mark, and waits until every running broker serves it."""
    lines = {".kind": kind, ".namespace": "shop", ".name": "main", **fields}
    text = "".join(f"{key}\t{value}\n" for key, value in lines.items())
    change = {"name": f"managed/{view}", "configOperation": 0, "value": text}
    resource = {"resourceType": 100, "resourceName": "attachments", "configs": [change]}
    cluster.state.ask(cluster.nodes[1], "IncrementalAlterConfigs", 1, {"resources": [resource]})
    request = {
        "resources": [{"resourceType": 100, "resourceName": change["name"], "configurationKeys": None}]
    }

    def served(node):
        configs = cluster.state.ask(node, "DescribeConfigs", 4, request)["results"][0]["configs"]
        return [config["value"] for config in configs] == [text]

    eventually(lambda: all(served(node) for node in cluster.brokers() if node.alive()), "the mark is stored")


def refused(dohle, line, manager="Cluster"):
    contains(
        dohle.shell(f"dohle cluster {line} --yes", code=1).err, f"The {manager} shop/main manages it", line
    )


@pytest.fixture
def own(kind, tmp_path):
    """Returns a cluster with the voters 1 to 3, the observer 4 and the stopped broker 5, and its Tool."""
    with Cluster(tmp_path, combined(kind), "dynamic") as cluster:
        cluster.start()
        for node_id in (4, 5):
            cluster.add(node_id, kind, BOTH).start()
        cluster.await_brokers()
        cluster.nodes[5].stop()
        cluster.await_brokers()
        cluster.state.create_topic("orders", 1, assignment={0: [1, 2]})
        yield cluster, Tool(tmp_path, cluster.bootstrap)


def test_changes_of_nodes_features_and_replicas_are_refused(own):
    cluster, dohle = own
    rate = "leader.replication.throttled.rate"
    dohle("cluster", "config", "set", f"{rate}=1000000", "--yes")
    fields = {"broker/3": "drained", "broker/5": "", "raises-features": "", "throttles": "1000000"}
    mark(cluster, "cluster", "Cluster", fields)
    mark(cluster, "topics/orders", "Topic", {"replicas": 2})
    refused(dohle, f"add-voter 4 {cluster.nodes[4].controller_address}")
    refused(dohle, "remove-voter 3")
    refused(dohle, "reassign orders -p 0 --replicas 1", "Topic")
    changes = [
        "unregister 5",
        "set-feature group.version=0",
        "reassign orders -p 0 --replicas 1,3",
        f"config set {rate}=2000000",
    ]
    for line in changes:
        refused(dohle, line)
    mark(cluster, "cluster", "Cluster", {"truncated": ""})
    for line in changes:
        refused(dohle, line)

    # The operator has finished its work, and the mark still names a throttle that has since been replaced.
    mark(cluster, "cluster", "Cluster", {"throttles": "5"})
    for line in changes:
        dohle.shell(f"dohle cluster {line} --yes")


def test_marks_are_read_without_a_controller(own):
    cluster, dohle = own
    mark(cluster, "topics/orders", "Topic", {})
    for node_id in (2, 3):
        cluster.nodes[node_id].kill()
    error = dohle.run("topic", "alter", "orders", "-c", "segment.ms=7200000", "--yes", code=1).err
    contains(error, "The Topic shop/main manages it", "the refusal")


def test_a_change_is_refused_if_the_mark_cannot_be_read(secured, tmp_path):  # noqa: F811
    cluster, dohle, port = secured
    for topic in ("managed", "free"):
        cluster.state.create_topic(topic, 1, 3)
        dohle("acl", "create", "--principal", "User:alice", "--operation", "Delete", "--topic", topic)
    mark(cluster, "topics/managed", "Topic", {})
    alice = tool_of("alice", port, tmp_path)
    alice("topic", "delete", "free", "--yes")
    error = alice.run("topic", "delete", "managed", "--yes", code=4).err
    for part in (
        "whether the operator manages the topic managed",
        "DescribeConfigs on the topic",
        "--ignore-operator",
    ):
        contains(error, part, "the refusal")
    dohle("acl", "create", "--principal", "User:alice", "--operation", "Alter", "--cluster-resource")
    mark(cluster, "cluster", "Cluster", {})
    move = ("cluster", "reassign", "managed", "-p", "0", "--replicas", "1,2", "--yes")
    error = alice.run(*move, code=4).err
    for part in ("DescribeConfigs on the cluster", "--ignore-operator"):
        contains(error, part, "the refusal")
    alice(*move, "--ignore-operator")
    alice("topic", "delete", "managed", "--yes", "--ignore-operator")
