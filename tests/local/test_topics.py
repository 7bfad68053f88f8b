"""Tests Topics that are created, changed and deleted on one cluster.

Each scenario has its own manifest file.
"""

import pytest

from harness.scenario import check, contains, equal, eventually
from harness.world import condition, topic

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up()


def test_topic_partitions_grow(world):
    world.write("growing.yaml", topic("growing", partitions=2))
    world.ready("Topic", "growing")
    world.produce("growing", range(20))
    world.write("growing.yaml", topic("growing", partitions=5))
    world.until("Topic", "growing", lambda t: t["status"].get("partitions") == 5, "5 partitions")
    world.await_partitions("growing", 5)
    equal(20, len(world.consume("growing")), "the number of records after adding partitions")
    contains(world.event("growing", "PartitionsGrown"), "from 2 to 5", "the event")


def test_topic_invalid_edits_are_refused(world):
    world.write("firm.yaml", topic("firm", partitions=3, topicName="Firm_Name"))
    world.ready("Topic", "firm")
    world.await_partitions("Firm_Name", 3)
    for spec, words in (
        ({"topicName": "Other"}, r"topicName cannot be changed"),
        ({"partitions": 0}, r"spec\.partitions: "),
    ):
        since = len(world.operator.lines)
        world.write("firm.yaml", topic("firm", **{"partitions": 3, "topicName": "Firm_Name", **spec}))
        world.wait_for_log(rf"firm\.yaml:\d+: .*{words}", since=since)
    equal(3, world.partitions("Firm_Name"), "the number of partitions after the rejected edits")
    world.delete("firm.yaml")


def test_topic_bad_config_is_reported(world):
    """A value that only the broker can reject causes a condition that names the key.

    The corrected Topic is created.
    """
    world.write("wrong.yaml", topic("wrong", config={"retention.ms": "soon"}))
    world.until(
        "Topic",
        "wrong",
        lambda t: condition(t).get("status") == "False" and "retention.ms" in condition(t)["message"],
        "the Topic is not Ready, and the condition names the key",
    )
    world.write("wrong.yaml", topic("wrong", config={"retention.ms": "60000"}))
    world.ready("Topic", "wrong")


def test_topic_deleted_and_made_again(world):
    world.write("again.yaml", topic("again", partitions=2, deletionGracePeriodSeconds=0))
    first = world.ready("Topic", "again")
    world.produce("again", range(10))
    world.delete("again.yaml")
    world.gone("Topic", "again")
    world.await_partitions("again", 0)
    world.write("again.yaml", topic("again"))
    second = world.ready("Topic", "again")
    check(first["status"]["topicId"] != second["status"]["topicId"], "the recreated topic has the old id")
    world.await_partitions("again", 1)
    equal([], world.consume("again"), "the records of the new topic")


def test_topic_retained_keeps_its_records(world):
    world.write("kept.yaml", topic("kept", deletionPolicy="Retain"))
    world.ready("Topic", "kept")
    world.produce("kept", range(10))
    world.delete("kept.yaml")
    world.gone("Topic", "kept")
    equal(10, len(world.consume("kept")), "the number of records after the Topic was deleted")
    world.write("kept.yaml", topic("kept", partitions=4, adoptionPolicy="Refuse"))
    contains(world.not_ready("kept", "AdoptionRefused"), "kept", "the condition")
    equal(1, world.partitions("kept"), "the number of partitions after the refused adoption")
    world.delete("kept.yaml")
    world.gone("Topic", "kept")
    equal(1, world.partitions("kept"), "the number of partitions after the refused Topic was deleted")
    world.write("kept.yaml", topic("kept", partitions=4))
    world.ready("Topic", "kept")
    world.await_partitions("kept", 4)
    equal(10, len(world.consume("kept")), "the number of records after the adoption")


def test_topic_second_resource_does_not_own_the_topic(world):
    """The older of two resources owns a topic, and deleting the other one does not affect the topic."""
    world.add_topic("mine", partitions=2)
    world.await_partitions("mine", 2)
    world.write("mine-too.yaml", topic("mine-too", topicName="mine", partitions=9))
    contains(world.not_ready("mine-too", "ResourceConflict"), "mine", "the condition")
    world.event("mine-too", "ResourceConflict")
    world.delete("mine-too.yaml")
    world.gone("Topic", "mine-too")
    equal(2, world.partitions("mine"), "the number of partitions")


def test_topic_before_its_cluster(world):
    """A Topic waits for its Cluster, and it can be deleted while it waits."""
    world.write("early.yaml", topic("early", "nowhere"))
    contains(world.not_ready("early", "ClusterNotFound"), "nowhere", "the condition")
    world.delete("early.yaml")
    world.gone("Topic", "early")


def test_topics_are_created_and_deleted_in_bulk(world):
    """A hundred Topics are created and deleted together."""
    world.write("many.yaml", *[topic(f"many-{i:03}") for i in range(100)])

    def ready():
        return sum(
            t["metadata"]["name"].startswith("many-") and condition(t).get("status") == "True"
            for t in world.objects("Topic")
        )

    eventually(lambda: ready() == 100, "100 topics are Ready")
    world.delete("many.yaml")
    eventually(
        lambda: not any(t["metadata"]["name"].startswith("many-") for t in world.objects("Topic")),
        "all 100 Topics are deleted",
    )
    world.await_partitions("many-000", 0)
