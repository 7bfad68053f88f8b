"""Tests the common operations on Topics. Each scenario uses its own Topic on the shared cluster."""

import re

import pytest

from e2e import deadlines
from e2e.world import NAMESPACE, condition, topic
from harness import packages
from harness.numbered_producer import NumberedProducer
from harness.scenario import check, contains, equal, eventually

pytestmark = pytest.mark.usefixtures("quickstart")


def test_topic_partitions_grow(world):
    world.topic("growing", partitions=2)
    world.produce("growing", range(20))
    world.patch("topic", "growing", {"partitions": 5})
    world.until(
        "topics",
        "growing",
        lambda t: t["status"].get("partitions") == 5,
        "5 partitions",
        deadlines.CHANGE_SEEN,
    )
    equal(5, world.partitions("growing"), "the number of partitions on the broker")
    equal(20, len(world.consume("growing")), "the number of records after adding partitions")


def test_topic_grows_under_load(world):
    """A burst adds partitions, the producer uses them, and every record is stored once."""
    world.topic(
        "bursting",
        partitions=2,
        autoscaling={"maxPartitions": 8, "targetBytesPerSecondPerPartition": "200k", "keyOrder": "Relaxed"},
    )
    # These settings make the producer find new partitions within seconds. See docs/how-to/add-partitions.md.
    load = NumberedProducer(
        [packages.command("kcat", "kcat")],
        world.bootstrap("external"),
        "bursting",
        world.directory / "bursting-producer.err",
        "-X",
        "topic.metadata.refresh.interval.ms=1000",
        "-X",
        "sticky.partitioning.linger.ms=0",
        rate=1600,
        record=lambda number: f"{number:08}".ljust(1000, "x"),
    )

    def used():
        """Returns how many of the partitions after the second have records."""
        queries = [
            word for p in range(2, world.partitions("bursting")) for word in ("-t", f"bursting:{p}:-1")
        ]
        return (
            sum(int(end) > 0 for end in re.findall(r"offset (\d+)", world.outside("-Q", *queries)))
            if queries
            else 0
        )

    try:
        contains(
            world.event("bursting", "PartitionsGrown", timeout_s=deadlines.METRICS_AGREE)["note"],
            "Producers have written",
            "the event",
        )
        eventually(lambda: used() >= 2, "the producer uses new partitions", deadlines.CHANGE_SEEN)
    finally:
        sent = load.end()
    equal(list(range(sent)), [int(value[:8]) for value in world.consume("bursting")], "the record numbers")
    world.delete("topic", "bursting")


def test_topic_shrinking_is_refused(world):
    """The API server rejects invalid changes at once, with a message that explains the problem."""
    world.topic("firm", partitions=3, topicName="Firm_Name")
    for spec, words in (
        ({"partitions": 2}, "cannot be decreased"),
        ({"topicName": "Other"}, "topicName cannot be changed"),
        ({"cluster": "other"}, "cluster cannot be changed"),
        ({"partitions": 0}, "partitions"),
    ):
        code, output = world.patch("topic", "firm", spec, check=False)
        check(code != 0, f"the API server accepted {spec}")
        contains(output, words, f"the error for {spec}")
    code, output = world.apply([topic("both", bootstrapServers="kafka.example.com:9092")], check=False)
    check(code != 0, "the API server accepted both cluster and bootstrapServers")
    contains(output, "not both", "the error")
    for config in ({"log.dirs": "/tmp"}, {"node.id": "7"}, {"advertised.listeners": "PLAINTEXT://x:1"}):
        code, output = world.patch("cluster", "quickstart", {"config": config}, check=False)
        check(code != 0, f"the API server accepted {config}")
        contains(output, next(iter(config)), f"the error for {config}")
    equal(3, world.partitions("Firm_Name"), "the number of partitions after the rejected changes")


def test_topic_config_changes_reach_the_broker(world):
    world.topic("tuned", config={"retention.ms": "3600000"})
    equal({"retention.ms": "3600000"}, world.admin("describe", "tuned"), "the initial configuration")
    pod = world.broker_pod()
    world.patch("topic", "tuned", {"config": {"retention.ms": "7200000", "cleanup.policy": "compact,delete"}})
    eventually(
        lambda: (
            world.admin("describe", "tuned")
            == {"retention.ms": "7200000", "cleanup.policy": "compact,delete"}
        ),
        "the broker reports the new configuration",
        deadlines.CHANGE_SEEN,
    )
    world.patch("topic", "tuned", {"config": {"cleanup.policy": None}})
    eventually(
        lambda: world.admin("describe", "tuned") == {"retention.ms": "7200000"},
        "cleanup.policy is removed from the topic",
        deadlines.CHANGE_SEEN,
    )
    equal(pod["metadata"]["uid"], world.broker_pod()["metadata"]["uid"], "the UID of the broker's Pod")


def test_topic_bad_config_is_reported(world):
    """A value that CEL cannot validate causes a condition that names the key.

    The corrected Topic is created.
    """
    world.apply([topic("wrong", config={"retention.ms": "soon"})])

    def names_the_key(thing):
        ready = condition(thing, "Ready")
        return ready and ready["status"] == "False" and "retention.ms" in ready["message"]

    world.until("topics", "wrong", names_the_key, "a condition names retention.ms", deadlines.TOPIC_READY)
    world.patch("topic", "wrong", {"config": {"retention.ms": "60000"}})
    world.ready("topics", "wrong", deadlines.TOPIC_READY)


def test_topic_deleted_and_made_again(world):
    first = world.topic("again", partitions=2, deletionGracePeriodSeconds=0)
    world.produce("again", range(10))
    world.delete("topic", "again")
    equal(0, world.partitions("again"), "the number of partitions of the deleted topic")
    second = world.topic("again", partitions=1)
    check(first["status"]["topicId"] != second["status"]["topicId"], "the recreated topic has the old id")
    equal([], world.consume("again"), "the records of the recreated topic")


def test_topic_retained_keeps_its_records(world):
    world.topic("kept", deletionPolicy="Retain")
    world.produce("kept", range(10))
    world.delete("topic", "kept")
    equal(10, len(world.consume("kept")), "the number of records after the Topic was deleted")
    world.topic("kept", deletionPolicy="Delete")
    equal(10, len(world.consume("kept")), "the number of records after the adoption")


def test_topic_refuses_to_adopt(world):
    world.topic("foreign", deletionPolicy="Retain", partitions=2)
    world.delete("topic", "foreign")
    world.apply([topic("foreign", partitions=4, adoptionPolicy="Refuse")])
    world.until(
        "topics",
        "foreign",
        lambda t: (condition(t, "Ready") or {}).get("status") == "False",
        "not Ready",
        deadlines.TOPIC_READY,
    )
    equal(2, world.partitions("foreign"), "the number of partitions after the refused adoption")
    world.delete("topic", "foreign")
    equal(2, world.partitions("foreign"), "the number of partitions after the Topic was deleted")


def test_topic_second_resource_does_not_own_the_topic(world):
    """The older of two resources owns a topic, and deleting the other one does not affect the topic."""
    world.topic("mine", partitions=2)
    world.apply([topic("mine-too", topicName="mine", partitions=9)])
    observed = world.until(
        "topics",
        "mine-too",
        lambda t: (condition(t, "Ready") or {}).get("status") == "False",
        "not Ready",
        deadlines.TOPIC_READY,
    )
    contains(condition(observed, "Ready")["message"], "mine", "the condition")
    world.delete("topic", "mine-too")
    equal(2, world.partitions("mine"), "the number of partitions")


def test_topic_drift_is_reverted(world):
    """The operator reverts a change that was made directly on the broker, and emits an event."""
    world.topic("drifting", config={"retention.ms": "3600000"})
    world.admin("configure", "drifting", "retention.ms", "1000000")
    eventually(
        lambda: world.admin("describe", "drifting") == {"retention.ms": "3600000"},
        "the configuration is restored",
        deadlines.DRIFT_MENDED,
        interval_s=1,
    )
    world.event("drifting", "drift")
    before = world.ready("topics", "drifting", deadlines.TOPIC_READY)["status"]["topicId"]
    world.admin("delete", "drifting")
    world.until(
        "topics",
        "drifting",
        lambda t: t["status"].get("topicId") not in (None, "", before),
        "the topic is recreated",
        deadlines.DRIFT_MENDED,
    )
    equal(1, world.partitions("drifting"), "the number of partitions of the recreated topic")


def test_topic_before_its_cluster(world):
    """A Topic waits for its Cluster, and it can be deleted while it waits."""
    world.apply([topic("early", cluster="nowhere")])
    observed = world.until(
        "topics", "early", lambda t: condition(t, "Ready"), "a condition", deadlines.TOPIC_READY
    )
    equal("False", condition(observed, "Ready")["status"], "the Ready condition")
    contains(condition(observed, "Ready")["message"], "nowhere", "the condition")
    world.delete("topic", "early")


def test_topics_are_created_and_deleted_in_bulk(world):
    """A hundred Topics are created and deleted together."""
    world.apply([topic(f"many-{i:03}") for i in range(100)])
    eventually(lambda: _ready_count(world) == 100, "100 topics are Ready", deadlines.TOPIC_READY)
    world.kubectl(
        "delete",
        "topics.dohle.dev",
        "-n",
        NAMESPACE,
        *[f"many-{i:03}" for i in range(100)],
        timeout_s=deadlines.GONE,
    )
    equal(0, world.partitions("many-000"), "the number of partitions of a deleted topic")


def _ready_count(world):
    return sum(
        t["metadata"]["name"].startswith("many-") and (condition(t, "Ready") or {}).get("status") == "True"
        for t in world.api.list("topics", NAMESPACE)
    )
