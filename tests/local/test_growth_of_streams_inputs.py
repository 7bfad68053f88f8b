"""Tests that neither the operator nor the tool grows an input of Kafka Streams without the user's consent."""

import contextlib

from harness import packages
from harness.numbered_producer import NumberedProducer
from harness.scenario import contains, equal, eventually
from harness.tool import Tool
from local.clients import BootstrapNode, cluster_state
from local.world import LONG, topic

AUTOSCALING = {"maxPartitions": 4, "targetBytesPerSecondPerPartition": "10k"}


def _join_streams_group(world, source):
    body = {
        "groupId": "counter",
        "memberId": "member",
        "memberEpoch": 0,
        "rebalanceTimeoutMs": 60000,
        "processId": "process",
        "activeTasks": [],
        "standbyTasks": [],
        "warmupTasks": [],
        "topology": {"subtopologies": [{"subtopologyId": "0", "sourceTopics": [source]}]},
    }
    node = BootstrapNode(world)
    with contextlib.closing(cluster_state(world)) as state:

        def joined():
            state.ask(node, "FindCoordinator", 3, {"key": "counter"})
            return state.ask(node, "StreamsGroupHeartbeat", 0, body)["errorCode"] == 0

        eventually(joined, "the member joins its streams group", LONG)


def test_an_input_of_kafka_streams_grows_only_with_approval(module_world, tmp_path):
    world = module_world.up(topic("clicks", partitions=1, autoscaling=AUTOSCALING))
    _join_streams_group(world, "clicks")
    load = NumberedProducer(
        [packages.command("kcat", "kcat")],
        world.bootstrap,
        "clicks",
        tmp_path / "producer.err",
        rate=200,
        record=lambda number: f"{number}".ljust(1000, "x"),
    )
    try:
        held = world.until(
            "Topic",
            "clicks",
            lambda t: t["status"].get("autoscaling", {}).get("reason") == "PartitionCountInUse",
            "autoscaling reports the application",
        )
    finally:
        load.end()
    contains(held["status"]["autoscaling"]["message"], "application counter", "the status")

    with contextlib.closing(Tool(tmp_path, world.bootstrap)) as dohle:
        asked = dohle.run("topic", "alter", "clicks", "-p", 2, stdin="no\n", code=1)
    contains(asked.err, "application counter", "the warning of the tool")

    grown = topic("clicks", partitions=2, autoscaling=AUTOSCALING)
    world.write("topics.yaml", grown)
    contains(world.event("clicks", "GrowthNeedsApproval"), "application counter", "the event")
    contains(world.not_ready("clicks", "PartitionCountInUse"), "dohle.dev/approve-partitions", "the advice")
    equal(1, world.partitions("clicks"), "the partitions before the approval")
    grown["metadata"]["annotations"] = {"dohle.dev/approve-partitions": "2"}
    world.write("topics.yaml", grown)
    world.await_partitions("clicks", 2)
    equal(
        ["Ready"],
        [c["type"] for c in world.ready("Topic", "clicks")["status"]["conditions"]],
        "the conditions",
    )
