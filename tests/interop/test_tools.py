"""Runs Apache's command-line tools against a single broker."""

import contextlib
import json
import re

import pytest

from harness.process import PATIENCE
from harness.scenario import check, contains, equal
from interop import test_files as file_checks
from interop.tools import (
    API_VERSIONS,
    CLUSTER,
    CONFIG,
    CONSUMER_PERFORMANCE,
    DELETE_RECORDS,
    FEATURES,
    GROUP,
    GROUPS,
    LEADERS,
    LOG_DIRS,
    PRODUCER_PERFORMANCE,
    QUORUM,
    REASSIGN,
    TOPIC,
    TRANSACTIONS,
    VERIFIABLE_CONSUMER,
    VERIFIABLE_PRODUCER,
    Tools,
    rows,
)


@pytest.fixture(scope="module")
def tools(module_broker):
    with contextlib.closing(Tools(module_broker)) as tools:
        yield tools


def test_topics_are_created_and_described(tools):
    topic = tools.topic("topics", 2, "retention.ms=3600000", "segment.bytes=1048576")
    text = tools.ask(TOPIC, "--describe", "--topic", topic)
    contains(text, f"Topic: {topic}", "the output of --describe")
    contains(text, "PartitionCount: 2\tReplicationFactor: 1", "the output of --describe")
    contains(text, "segment.bytes=1048576", "the output of --describe")
    contains(text, "retention.ms=3600000", "the output of --describe")
    equal(
        2,
        len(re.findall(r"Partition: \d\tLeader: 1\tReplicas: 1\tIsr: 1", text)),
        "the number of partitions with a leader",
    )
    check(topic in tools.ask(TOPIC, "--list").split(), "--list does not show the topic")
    contains(
        tools.ask(TOPIC, "--create", "--topic", topic, ok=False),
        "already exists",
        "the error for creating the topic twice",
    )
    tools.ask(TOPIC, "--create", "--topic", topic, "--if-not-exists")
    tools.ask(TOPIC, "--alter", "--topic", topic, "--partitions", 4)
    contains(
        tools.ask(TOPIC, "--describe", "--topic", topic),
        "PartitionCount: 4",
        "the output of --describe after --alter",
    )
    tools.ask(TOPIC, "--alter", "--topic", topic, "--partitions", 3, ok=False)
    check(
        topic not in tools.ask(TOPIC, "--describe", "--under-replicated-partitions"),
        "the topic is listed as under-replicated",
    )
    check(
        topic not in tools.ask(TOPIC, "--describe", "--unavailable-partitions"),
        "the topic is listed as unavailable",
    )
    tools.ask(TOPIC, "--delete", "--topic", topic)
    check(topic not in tools.ask(TOPIC, "--list").split(), "--list still shows the deleted topic")
    contains(
        tools.ask(TOPIC, "--describe", "--topic", topic, ok=False),
        "does not exist",
        "the output of --describe for the deleted topic",
    )


def test_console_consumer_reads_the_produced_lines(tools):
    topic = tools.topic("console")
    sent = [f"k{i}:value {i}" for i in range(20)]
    tools.produce(topic, sent)
    equal(sent, tools.consume(topic, 20, "--from-beginning"), "the consumed lines")
    equal(sent[15:], tools.consume(topic, 5, "--partition", 0, "--offset", 15), "the lines from offset 15")


def test_groups_are_described_and_reset(tools):
    topic = tools.topic("groups", 2)
    tools.produce(topic, [f"k{i}:v{i}" for i in range(30)])
    group = topic + ".group"
    equal(
        30,
        len(tools.consume(topic, 30, "--from-beginning", "--group", group)),
        "the number of consumed lines",
    )
    check(group in tools.ask(GROUP, "--list").split(), "--list does not show the group")
    table = rows(tools.ask(GROUP, "--describe", "--group", group), "PARTITION")
    equal(tools.offsets(topic), [int(r["CURRENT-OFFSET"]) for r in table], "the committed offsets")
    equal([0, 0], [int(r["LAG"]) for r in table], "the lag")
    contains(
        tools.ask(GROUP, "--describe", "--group", group, "--state"),
        "Empty",
        "the output of --describe --state",
    )
    tools.ask(
        GROUP, "--reset-offsets", "--group", group, "--topic", f"{topic}:0", "--to-earliest", "--execute"
    )
    table = rows(tools.ask(GROUP, "--describe", "--group", group), "PARTITION")
    equal(tools.offsets(topic)[0], int(table[0]["LAG"]), "the lag after the reset")
    table = rows(
        tools.ask(GROUP, "--reset-offsets", "--group", group, "--topic", topic, "--shift-by", 3, "--dry-run"),
        "NEW-OFFSET",
    )
    equal(3, int(table[0]["NEW-OFFSET"]), "the new offset in the dry run")
    tools.ask(GROUP, "--reset-offsets", "--group", group, "--topic", topic, "--to-offset", 1, "--execute")
    equal(28, len(tools.consume(topic, 28, "--group", group)), "the number of lines after the reset")
    tools.ask(GROUP, "--delete-offsets", "--group", group, "--topic", topic)
    contains(tools.ask(GROUP, "--delete", "--group", group), "was successful", "the output of --delete")
    check(group not in tools.ask(GROUP, "--list").split(), "--list still shows the deleted group")
    contains(
        tools.ask(GROUP, "--describe", "--group", group),
        "not found",
        "the output of --describe for the deleted group",
    )


def test_configs_are_altered_and_described(tools):
    topic = tools.topic("configs")
    entity = ["--entity-type", "topics", "--entity-name", topic]
    contains(
        tools.ask(
            CONFIG, *entity, "--alter", "--add-config", "retention.ms=7200000,cleanup.policy=[compact,delete]"
        ),
        "Completed updating",
        "the output of --alter",
    )
    text = tools.ask(CONFIG, *entity, "--describe")
    contains(text, "retention.ms=7200000", "the output of --describe")
    contains(text, "cleanup.policy=compact,delete", "the output of --describe")
    contains(
        tools.ask(CONFIG, *entity, "--describe", "--all"),
        "segment.bytes=1073741824",
        "the output of --describe --all",
    )
    tools.ask(CONFIG, *entity, "--alter", "--delete-config", "retention.ms")
    check(
        "retention.ms=7200000" not in tools.ask(CONFIG, *entity, "--describe"),
        "--delete-config did not remove the setting",
    )
    tools.ask(CONFIG, *entity, "--alter", "--add-config", "retention.ms=soon", ok=False)
    contains(
        tools.ask(CONFIG, "--entity-type", "brokers", "--entity-name", "1", "--describe", "--all"),
        "node.id=1",
        "the broker's configuration",
    )


def test_group_settings_must_be_dynamic(tools):
    """The broker accepts Kafka's dynamic group settings, and rejects the static ones with Kafka's message."""
    brokers = ["--entity-type", "brokers", "--entity-default"]
    for setting in (
        "group.initial.rebalance.delay.ms=1",
        "group.max.size=1",
        "group.min.session.timeout.ms=1",
        "offsets.retention.minutes=1",
    ):
        text = tools.ask(CONFIG, *brokers, "--alter", "--add-config", setting, ok=False)
        contains(
            text,
            f"Cannot update these configs dynamically: [{setting.split('=')[0]}]",
            "the error for a read-only setting",
        )
    dynamic = {
        "group.coordinator.cached.buffer.max.bytes": 600000,
        "group.consumer.assignment.interval.ms": 50,
    }
    for name, value in dynamic.items():
        tools.ask(CONFIG, *brokers, "--alter", "--add-config", f"{name}={value}")
        contains(tools.ask(CONFIG, *brokers, "--describe"), f"{name}={value}", "the output of --describe")
    # The coordinator must limit its batches to the max.message.bytes of __consumer_offsets.
    offsets = ["--entity-type", "topics", "--entity-name", "__consumer_offsets"]
    topic = tools.topic("group_settings", 4)
    tools.produce(topic, [f"k{i}:v{i}" for i in range(20)])
    tools.consume(topic, 20, "--from-beginning", "--group", "tools.settings")
    tools.ask(CONFIG, *offsets, "--alter", "--add-config", "max.message.bytes=2000")
    try:
        tools.ask(
            GROUP,
            "--group",
            "tools.settings",
            "--topic",
            topic,
            "--reset-offsets",
            "--to-earliest",
            "--execute",
        )
        described = rows(tools.ask(GROUP, "--describe", "--group", "tools.settings"), "PARTITION")
        equal([0] * 4, [int(row["CURRENT-OFFSET"]) for row in described], "the offsets after the reset")
    finally:
        tools.ask(CONFIG, *offsets, "--alter", "--delete-config", "max.message.bytes")
        for name in dynamic:
            tools.ask(CONFIG, *brokers, "--alter", "--delete-config", name)
    check(
        not any(name in tools.ask(CONFIG, *brokers, "--describe") for name in dynamic),
        "--delete-config did not remove the settings",
    )


def test_offset_tools_report_the_ends_of_the_log(tools):
    topic = tools.topic("offsets", 2)
    tools.produce(topic, [f"k{i}:v{i}" for i in range(30)])
    ends = tools.offsets(topic)
    equal(30, sum(ends), "the sum of the end offsets")
    equal([0, 0], tools.offsets(topic, -2), "the earliest offsets")
    check(
        all(0 <= offset < end for offset, end in zip(tools.offsets(topic, -3), ends)),
        "the offset with the largest timestamp is outside of the log",
    )
    path = tools.broker.directory / "delete.json"
    path.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "offset": 5}], "version": 1}))
    contains(
        tools.ask(DELETE_RECORDS, "--offset-json-file", path),
        "low_watermark: 5",
        "the output of DeleteRecordsCommand",
    )
    equal([5, 0], tools.offsets(topic, -2), "the earliest offsets after the deletion")


def test_log_dirs_list_the_partitions(tools):
    topic = tools.topic("dirs", 2)
    tools.produce(topic, [f"k{i}:v{i}" for i in range(30)])
    text = tools.ask(LOG_DIRS, "--describe", "--topic-list", topic)
    described = json.loads(text[text.index("{") : text.rindex("}") + 1])
    equal([1], [b["broker"] for b in described["brokers"]], "the brokers")
    partitions = described["brokers"][0]["logDirs"][0]["partitions"]
    equal([f"{topic}-0", f"{topic}-1"], sorted(p["partition"] for p in partitions), "the partitions")
    for p in partitions:
        check(
            p["size"] > 50 and p["offsetLag"] == 0 and not p["isFuture"],
            f"the partition has an unexpected size, lag or future flag: {p}",
        )


def test_performance_tools_count_all_records(tools):
    topic = tools.topic("performance", 3)
    text = tools.call(
        PRODUCER_PERFORMANCE,
        "--topic",
        topic,
        "--num-records",
        20000,
        "--record-size",
        200,
        "--throughput",
        -1,
        "--command-property",
        f"bootstrap.servers={tools.broker.bootstrap}",
        "acks=all",
        "compression.type=lz4",
    )
    contains(text, "20000 records sent", "the producer's output")
    equal(20000, sum(tools.offsets(topic)), "the sum of the end offsets")
    text = tools.ask(
        CONSUMER_PERFORMANCE,
        "--topic",
        topic,
        "--num-records",
        20000,
        "--timeout",
        round(20000 * PATIENCE),
        "--reporting-interval",
        1000,
    )
    equal(
        20000,
        int(text.strip().splitlines()[-1].split(",")[4]),
        "the number of records that the consumer counted",
    )


def test_verifiable_clients_confirm_all_records(tools):
    topic = tools.topic("verifiable", 2)
    bootstrap = tools.broker.bootstrap
    consumer = tools.process(
        VERIFIABLE_CONSUMER,
        "--bootstrap-server",
        bootstrap,
        "--topic",
        topic,
        "--group-id",
        topic,
        "--max-messages",
        "500",
        "--reset-policy",
        "earliest",
    )
    try:
        producer = tools.process(
            VERIFIABLE_PRODUCER,
            "--bootstrap-server",
            bootstrap,
            "--topic",
            topic,
            "--max-messages",
            "500",
            "--acks",
            "-1",
        )
        equal(0, producer.finish(60), "the producer's exit code")
        events = [json.loads(line) for line in producer.lines if line.startswith("{")]
        sent = [e for e in events if e["name"] == "producer_send_success"]
        equal(
            [str(i) for i in range(500)],
            sorted((e["value"] for e in sent), key=int),
            "the acknowledged values",
        )
        consumer.finish(60)
    finally:
        consumer.kill()
    events = [json.loads(line) for line in consumer.lines if line.startswith("{")]
    equal(
        500,
        sum(e["count"] for e in events if e["name"] == "records_consumed"),
        "the number of consumed records",
    )
    commits = [e for e in events if e["name"] == "offsets_committed"]
    check(
        commits and all(e["success"] for e in commits),
        f"the commits are missing or have failed: {commits[:3]}",
    )
    check("partitions_assigned" in {e["name"] for e in events}, "the consumer got no assignment")


def test_cluster_tools_describe_the_node(tools):
    text = tools.ask(API_VERSIONS)
    for api in (
        "Produce(0): 0 to 13",
        "Fetch(1): 4 to 18",
        "Metadata(3): 0 to 13",
        "ApiVersions(18): 0 to 5",
        "CreateTopics(19): 2 to 7",
    ):
        contains(text, api, "the list of API versions")
    equal(77, text.count("[usable: "), "the number of usable APIs")
    text = tools.ask(QUORUM, "describe", "--status")
    check(re.search(r"LeaderId: +1\nLeaderEpoch: +1\n", text), text)
    table = rows(tools.ask(QUORUM, "describe", "--replication"), "NodeId")
    equal(
        ("1", "0", "Leader"),
        (table[0]["NodeId"], table[0]["Lag"], table[0]["Status"]),
        "the node id, lag and role in the metadata quorum",
    )
    contains(
        tools.call(CLUSTER, "cluster-id", "--bootstrap-server", tools.broker.bootstrap),
        "Cluster ID: 4L6g3nShT-eMCtK--X86sw",
        "the output of cluster-id",
    )
    contains(
        tools.call(CLUSTER, "list-endpoints", "--bootstrap-server", tools.broker.bootstrap),
        str(tools.broker.port),
        "the output of list-endpoints",
    )
    text = tools.ask(FEATURES, "describe")
    check(
        re.search(
            r"metadata.version\s+SupportedMinVersion: 3.3-IV3\s+SupportedMaxVersion: "
            r"4.4-IV2\s+FinalizedVersionLevel: 4.4-IV2",
            text,
        ),
        text,
    )
    check(
        re.search(
            r"group.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 1\s+FinalizedVersionLevel: [01]",
            text,
        ),
        text,
    )


def test_election_and_group_tools_succeed(tools):
    topic = tools.topic("elections", 2)
    contains(
        tools.ask(LEADERS, "--election-type", "preferred", "--topic", topic, "--partition", 0),
        "Valid replica already elected",
        "the output of the election",
    )
    tools.ask(GROUPS, "--list")


def test_reassignment_is_executed_and_verified(tools):
    topic = tools.topic("reassignment", 2)
    plan = tools.broker.directory / "plan.json"
    plan.write_text(
        json.dumps(
            {
                "version": 1,
                "partitions": [{"topic": topic, "partition": 0, "replicas": [1], "log_dirs": ["any"]}],
            }
        )
    )
    contains(
        tools.ask(REASSIGN, "--reassignment-json-file", plan, "--execute"),
        "Successfully started partition reassignment",
        "the output of --execute",
    )
    contains(
        tools.ask(REASSIGN, "--reassignment-json-file", plan, "--verify"),
        f"Reassignment of partition {topic}-0 is completed",
        "the output of --verify",
    )
    contains(tools.ask(REASSIGN, "--list"), "No partition reassignments found", "the output of --list")


def test_transactions_can_be_listed(tools):
    tools.ask(TRANSACTIONS, "list")


def test_files_after_all_tools(tools):
    """The shared files are still valid after the tests above have changed topics, groups and settings.

    This test must be the last one of the module, because it stops the broker.
    """
    files = file_checks.Files(tools.broker, tools)
    file_checks.test_consumer_offsets_can_be_dumped(files)
    file_checks.test_metadata_log_can_be_dumped(files)
    file_checks.test_small_files_have_the_format_of_apache_kafka(files)
