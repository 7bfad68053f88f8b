"""Tests the refusal of changes that the operator would undo. The tests store the operator's marks themselves.

tests/local/test_managed_changes.py proves that the operator writes such marks.
"""

import pytest

from harness.cluster import BOTH, DOHLE, Cluster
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


def test_a_change_is_refused_if_the_mark_cannot_be_read(secured, tmp_path):  # noqa: F811
    cluster, dohle, port = secured
    for topic in ("managed", "free"):
        cluster.state.create_topic(topic, 1, 3)
        dohle("acl", "create", "--principal", "User:alice", "--operation", "Delete", "--topic", topic)
    mark(cluster, "topics/managed", "Topic", {})
    alice = tool_of("alice", port, tmp_path)
    alice("topic", "delete", "free", "--yes")
    error = alice.run("topic", "delete", "managed", "--yes", code=4).err
    for part in ("whether the operator manages the topic managed", "DescribeConfigs", "--ignore-operator"):
        contains(error, part, "the refusal")
    alice("topic", "delete", "managed", "--yes", "--ignore-operator")
