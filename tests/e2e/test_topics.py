"""Tests how a real API server validates Topics and handles their finalizers."""

import pytest

from e2e import deadlines
from harness.scenario import check, contains, equal, eventually
from harness.world import condition, topic


@pytest.fixture(scope="module")
def world(quickstart):
    return quickstart


def test_topic_invalid_edits_are_refused(world):
    """The API server rejects invalid changes at once, with a message that explains the problem."""
    world.add_topic("firm", partitions=3, topicName="Firm_Name")
    for spec, words in (
        ({"topicName": "Other"}, "topicName cannot be changed"),
        ({"cluster": "other"}, "cluster cannot be changed"),
        ({"partitions": 0}, "partitions"),
    ):
        code, output = world.patch("Topic", "firm", spec, check=False)
        check(code != 0, f"the API server accepted {spec}")
        contains(output, words, f"the error for {spec}")
    code, output = world.apply(
        {**topic("both"), "spec": {"cluster": "quickstart", "bootstrapServers": "kafka.example.com:9092"}},
        check=False,
    )
    check(code != 0, "the API server accepted both cluster and bootstrapServers")
    contains(output, "not both", "the error")
    for config in ({"log.dirs": "/tmp"}, {"node.id": "7"}, {"advertised.listeners": "PLAINTEXT://x:1"}):
        code, output = world.patch("Cluster", "quickstart", {"config": config}, check=False)
        check(code != 0, f"the API server accepted {config}")
        contains(output, next(iter(config)), f"the error for {config}")
    equal(3, world.partitions("Firm_Name"), "the number of partitions after the rejected changes")


def test_topic_deleted_and_made_again(world):
    first = world.add_topic("again", partitions=2, deletionGracePeriodSeconds=0)
    world.produce("again", range(10))
    world.remove("Topic", "again")
    equal(0, world.partitions("again"), "the number of partitions of the deleted topic")
    second = world.add_topic("again", partitions=1)
    check(first["status"]["topicId"] != second["status"]["topicId"], "the recreated topic has the old id")
    equal([], world.consume("again"), "the records of the recreated topic")


def test_topics_are_created_and_deleted_in_bulk(world):
    """A hundred Topics are created and deleted together."""
    world.apply(*[topic(f"many-{i:03}", world.name) for i in range(100)])
    eventually(lambda: _ready_count(world) == 100, "100 topics are Ready", deadlines.TOPIC_READY)
    world.kubectl("delete", "topics.dohle.dev", *[f"many-{i:03}" for i in range(100)])
    equal(0, world.partitions("many-000"), "the number of partitions of a deleted topic")


def _ready_count(world):
    return sum(
        t["metadata"]["name"].startswith("many-") and condition(t).get("status") == "True"
        for t in world.objects("Topic")
    )
