"""Runs the tool under the names of Apache Kafka's scripts."""

import pathlib
import re
import socket

import pytest

from harness.broker import CLUSTER_ID, Dohle, free_port
from harness.process import run
from harness.share_consumer import ShareConsumer
from harness.tool import DOHLE


def _with_links(tool):
    for name in tool("--list-kafka-scripts").split():
        for suffix in ("", ".sh"):
            (tool.directory / f"{name}{suffix}").symlink_to(DOHLE)
    return tool


@pytest.fixture
def script(dohle, cluster):
    """Returns a function that runs a script against the cluster, and returns its standard output."""
    _with_links(dohle).environment["DOHLE_BOOTSTRAP_SERVER"] = "127.0.0.1:1"
    return lambda line, **options: (
        dohle.shell(f"./{line} --bootstrap-server {cluster.bootstrap}", **options).out
    )


@pytest.mark.quick
def test_setup_job(script, unique):
    topic = unique("job")
    create = f"kafka-topics.sh --create --topic {topic} --partitions=2 --replication-factor 2"
    assert script(f"{create} --config retention.ms=5000") == f"Created topic {topic}.\n"
    script(create, code=1)
    script(f"{create} --if-not-exists")
    assert topic in script("kafka-topics --list").splitlines()
    script(f"kafka-topics --alter --topic {topic} --partitions 3")
    summary, *partitions = script(f"kafka-topics --describe --topic {topic}").splitlines()
    assert summary.endswith("\tPartitionCount: 3\tReplicationFactor: 2\tConfigs: retention.ms=5000")
    assert re.fullmatch(
        rf"\tTopic: {topic}\tPartition: 2\tLeader: \d\tReplicas: \d,\d\tIsr: \d,\d", partitions[2]
    )
    assert script(f"kafka-topics --describe --topic {topic} --unavailable-partitions") == ""
    configs = f"kafka-configs --entity-type topics --entity-name {topic}"
    added = "'cleanup.policy=[compact,delete],flush.ms=9'"
    script(f"{configs} --alter --add-config {added} --delete-config retention.ms")
    assert script(f"{configs} --describe").splitlines()[1:] == [
        "  cleanup.policy=compact,delete",
        "  flush.ms=9",
    ]
    script(f"kafka-topics --delete --topic {topic}")
    assert topic not in script("kafka-topics --list --exclude-internal").splitlines()


@pytest.mark.quick
def test_health_checks(script, cluster):
    assert script("kafka-cluster.sh cluster-id") == f"Cluster ID: {CLUSTER_ID}\n"
    versions = script("kafka-broker-api-versions.sh")
    for node in cluster.brokers():
        assert (
            f"{node.bootstrap} (id: {node.node_id} rack: null isFenced: false) -> (\n\tProduce(0): "
            in versions
        )
    status = script("kafka-metadata-quorum.sh describe --status")
    assert re.match(
        rf"ClusterId: +{CLUSTER_ID}\nLeaderId: +[123]\nLeaderEpoch: +\d+\nHighWatermark: +\d", status
    )
    assert re.search(r'CurrentVoters: +\[(\{"id": \d\}(, )?){3}\]', status)


def test_bootstrap_controller(script, dohle, cluster):
    """Two of the three controllers are not active."""
    for node in cluster.controllers():
        through = f"--bootstrap-controller {node.controller_address}"
        assert dohle.shell(f"./kafka-cluster cluster-id {through}").out == script("kafka-cluster cluster-id")
        assert re.search(
            r"LeaderId: +[123]", dohle.shell(f"./kafka-metadata-quorum {through} describe --status").out
        )
    assert "Feature: metadata.version " in dohle.shell(f"./kafka-features {through} describe").out
    dohle.shell(f"./kafka-configs {through} --describe --entity-type brokers --entity-default")
    dohle.shell(f"./kafka-acls {through} --list")
    dohle.shell(f"./kafka-cluster cluster-id --bootstrap-controller {cluster.bootstrap}", code=1)


def test_rarer_spellings(script, dohle, cluster, new_topic):
    topic, port = new_topic(1), cluster.brokers()[0].port
    assert topic in dohle.shell(f"./kafka-topics -list -bootstrap-server :{port}").out
    described = script("kafka-topics --describe --exclude-internal")
    assert topic in described and "__consumer_offsets" not in described


def test_cub_counts_the_brokers(dohle, cluster):
    cub = pathlib.Path(__file__).resolve().parents[2] / "packaging/dohle-kafka/cub"
    ready = f'PATH="$PWD:$PATH" bash {cub} kafka-ready -b {cluster.bootstrap}'
    _with_links(dohle).shell(f"{ready} 3 30")
    assert "of 4 brokers" in dohle.shell(f"{ready} 4 2", code=1).err


def test_records_and_groups(script, cluster, new_topic, unique):
    topic, group = new_topic(1), unique("readers")
    produce = f"kafka-console-producer --topic {topic} --property key.separator=:"
    script(f"{produce} --reader-property parse.key=true", stdin="a:1\n")
    read = [
        "kcat",
        "-b",
        cluster.bootstrap,
        "-G",
        group,
        "-X",
        "auto.offset.reset=earliest",
        "-e",
        "-K=",
        topic,
    ]
    assert run(read)[1] == "a=1\n"
    script(produce, stdin="b:2\n")
    consume = f"kafka-console-consumer --topic {topic}"
    assert script(f"{consume} --from-beginning --max-messages 2") == "1\nb:2\n"
    assert script(f"{consume} --timeout-ms 300") == ""
    keys = "--property print.key=true --property print.offset=true --property key.separator=%"
    assert script(f"{consume} --partition 0 --offset 0 --max-messages 1 {keys}") == "Offset:0%a%1\n"
    assert group in script("kafka-consumer-groups --list").splitlines()
    lag = script(f"kafka-consumer-groups --describe --group {group}").splitlines()[2]
    assert lag.split() == [group, topic, "0", "1", "2", "1", "-", "-", "-"]
    script(f"kafka-consumer-groups --delete --group {group}")
    assert group not in script("kafka-consumer-groups --list").splitlines()


def test_console_consumer_in_a_group(script, cluster, new_topic, unique):
    topic, group = new_topic(1), unique("readers")
    script(f"kafka-console-producer --topic {topic}", stdin="a\nb\nc\n")
    consume = f"kafka-console-consumer --topic {topic} --max-messages 1"
    assert script(f"{consume} --group {group} --from-beginning") == "a\n"
    assert script(f"{consume} --consumer-property group.id={group}") == "b\n"
    assert cluster.state.committed_offset(group, topic, 0) == 2


def test_share_groups(script, cluster, new_topic, unique):
    topic, queue, other = new_topic(1), unique("queue"), unique("group")
    script(f"kafka-console-producer --topic {topic}", stdin="a\nb\nc\n")
    run(["kcat", "-b", cluster.bootstrap, "-G", other, "-X", "auto.offset.reset=earliest", "-e", topic])
    with ShareConsumer(cluster.bootstrap, queue, [topic]).configure(auto_offset_reset="earliest") as worker:
        for record in worker.take(3)[::2]:
            worker.acknowledge([record])
        worker.leave()
    assert {queue, other} & set(script("kafka-share-groups --list").splitlines()) == {queue}
    lag = script(f"kafka-share-groups --describe --group {queue}").splitlines()[2]
    assert lag.split() == [queue, topic, "0", "1", "1"]
    script(f"kafka-share-groups --delete --group {queue}")
    assert queue not in script("kafka-share-groups --list").splitlines()


def test_acls(script, unique):
    name = unique("guarded")
    script(f"kafka-acls --add --allow-principal User:{name} --operation Read --topic {name}")
    script(f"kafka-acls --add --deny-principal User:{name} --operation Write --topic {name}")
    rows = script(f"kafka-acls --list --principal User:{name}").lower().splitlines()[1:]
    assert sorted(row.split()[2:4] for row in rows) == [["allow", "read"], ["deny", "write"]]


@pytest.mark.quick
def test_unsupported_flags_name_the_command(offline):
    _with_links(offline)
    for line, command in {
        "kafka-topics --create --topic a --replica-assignment 1:2": "topic create",
        "kafka-topics --list --delete": "topic list",
        "kafka-console-consumer --include a": "topic consume",
        "kafka-acls --add --allow-principal User:a --deny-principal User:b": "acl create",
        "kafka-configs --alter --user a --add-config SCRAM-SHA-256=x": "user set-password",
        "kafka-consumer-groups --reset-offsets --verbose": "group reset",
    }.items():
        assert f"`dohle {command}`" in offline.shell(f"./{line}", code=1).err, line


def test_waits_for_a_broker_that_is_starting(offline, tmp_path):
    broker = Dohle(tmp_path)
    broker.port, broker.controller_port = free_port(), free_port()
    with socket.create_server(("127.0.0.1", broker.port)) as placeholder:
        words = ["--bootstrap-server", broker.bootstrap, "--create", "--topic", "early"]
        job = _with_links(offline).start(*words, program="./kafka-topics.sh")
        placeholder.settimeout(60)
        placeholder.accept()[0].close()  # The first attempt has now failed.
    try:
        broker.start()
        assert job.finish() == 0, job.log_tail()
        assert job.lines == ["Created topic early."]
    finally:
        broker.kill()
