"""Checks how the active controller treats local clients while it lists the source of a link."""

import contextlib
import threading

import pytest

from harness.cluster_link import LinkedCluster
from harness.scenario import check, equal, eventually
from robustness.forged_source import ForgedSource, Topic

_BROKER, _INVALID_CONFIG = 4, 40


@pytest.fixture(scope="module")
def source():
    with contextlib.closing(ForgedSource()) as source:
        source.topics["orders"] = Topic().append()
        # The link can never create this mirror, so its name stays free.
        source.topics["invalid"] = Topic(settings={"retention.ms": "soon"})
        yield source


@pytest.fixture(scope="module")
def new(source, tmp_path_factory):
    settings = {"auto.create.topics.enable": "true", "metrics.port": 0}
    with LinkedCluster(tmp_path_factory.mktemp("linked"), source.bootstrap, settings) as cluster:
        cluster.start().await_copied({"orders": 3})
        yield cluster


def _creates(new, node, name):
    """Asks `node` to create a topic automatically, and returns whether its response has the topic."""
    body = {"topics": [{"topicId": "0" * 32, "name": name}], "allowAutoTopicCreation": True}
    return bool(new.state.ask(node, "Metadata", 12, body)["topics"][0]["partitions"])


def _set_pattern(new, pattern):
    configs = [{"name": "dohle.link.exclude.topics", "configOperation": 0, "value": pattern}]
    body = {"resources": [{"resourceType": _BROKER, "resourceName": "", "configs": configs}]}
    return new.state.ask(new.nodes[1], "IncrementalAlterConfigs", 1, body)["responses"][0]["errorCode"]


def test_only_the_active_controller_publishes_the_status(new):
    equal([1], new.samples("dohle_link_source_up"), "the state of the source")
    equal([0], new.samples("dohle_link_lag_records"), "the lag")
    equal([1], new.samples("dohle_link_topics", "NotCopied"), "the topics without a mirror")
    equal([1], new.samples("dohle_link_problems", "CannotCreate"), "the problems")
    check(sum(new.samples("dohle_link_copied_bytes_total")) > 0, "No broker has counted the copied bytes.")


def test_listed_name_is_not_created_automatically_until_it_is_excluded(new):
    for node_id, node in new.nodes.items():
        _creates(new, node, "invalid")
        eventually(lambda: _creates(new, node, f"local-{node_id}"), "a local topic is created")
        check("invalid" not in new.state.topics(node=node), "A client has taken the name of a mirror.")
    equal(_INVALID_CONFIG, _set_pattern(new, "("), "the error for a malformed pattern")
    equal(0, _set_pattern(new, "invalid"), "the error for a valid pattern")
    eventually(lambda: _creates(new, new.nodes[1], "invalid"), "the excluded topic is created")


def test_hanging_source_does_not_block_a_new_controller(source, new):
    released = threading.Event()
    source.forged["Metadata"] = lambda honest, _: released.wait() and honest
    try:
        new.restart(new.state.active_controller())
        eventually(lambda: _creates(new, new.nodes[1], "later"), "a local topic is created", 25)
        new.await_problem("SourceUnreachable")
        check(not new.status().source_listed, "The status claims that the source was listed.")
    finally:
        released.set()
    new.await_status(lambda status: status.source_listed and not status.problems, "the link recovers")
