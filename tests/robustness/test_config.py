"""Configuration mistakes, the ways to start a broker, and the APIs for configurations, ACLs, quotas and
credentials.
"""

import contextlib
import os
import re
import shutil
import struct
import time

import pytest

from harness import wire
from harness.broker import Apache, Dohle, answers, dohle_executable, free_port
from harness.process import PATIENCE, run
from harness.scenario import check, contains, equal, eventually
from interop.admin_endpoint import Admin

TOPIC, BROKER, GROUP = 2, 4, 32
SET, DELETE = 0, 1
INVALID_CONFIG, INVALID_REQUEST, SECURITY_DISABLED = 40, 42, 54
NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR = 6, 56
# Retention normally begins 30 seconds after the start.
PROMPT_RETENTION = {"log.initial.task.delay.ms": "0", "log.retention.check.interval.ms": "50"}


@pytest.fixture(scope="module")
def protocol(broker_kind):
    if broker_kind != "dohle":
        pytest.skip("These scenarios describe Dohle's own behaviour.")
    return wire.Protocol()


class Node(Dohle):
    """A standalone broker with methods for the requests that these scenarios need."""

    def __init__(self, protocol, directory, overrides):
        super().__init__(directory, overrides)
        self.protocol = protocol

    def send(self, api, version, body, port=None):
        """Returns the response without decoding it."""
        with contextlib.closing(wire.Connection(port or self.port, 60 * PATIENCE)) as connection:
            connection.send(self.protocol.request(api, version, body))
            return connection.receive()

    def ask(self, api, version, port=None, **body):
        return self.protocol.response(api, version, self.send(api, version, body, port))[1]

    def describe(self, kind, name, keys=None):
        result = self.ask(
            "DescribeConfigs",
            4,
            resources=[{"resourceType": kind, "resourceName": name, "configurationKeys": keys}],
        )["results"][0]
        equal(0, result["errorCode"], f"the error of DescribeConfigs for {name}")
        return {config["name"]: config["value"] for config in result["configs"]}

    def alter(self, kind, name, values, operation=SET, port=None):
        configs = [
            {"name": key, "configOperation": operation, "value": value} for key, value in values.items()
        ]
        response = self.ask(
            "IncrementalAlterConfigs",
            1,
            port,
            resources=[{"resourceType": kind, "resourceName": name, "configs": configs}],
        )
        return response["responses"][0]["errorCode"]

    def create_topic(self, name, configs=None):
        topic = {
            "name": name,
            "numPartitions": 1,
            "replicationFactor": 1,
            "configs": [{"name": k, "value": v} for k, v in (configs or {}).items()],
        }
        equal(
            0,
            self.ask("CreateTopics", 7, timeoutMs=10000, topics=[topic])["topics"][0]["errorCode"],
            f"the error of CreateTopics for {name}",
        )

    def produce_old_record(self, topic):
        """Writes a record that the default retention of one week deletes."""
        batch = wire.batch([wire.record(0, b"key", b"value")], int(time.time() - 30 * 86400) * 1000)
        data = [{"name": topic, "partitionData": [{"index": 0, "records": batch}]}]
        eventually(
            lambda: (
                self.ask("Produce", 9, transactionalId=None, acks=-1, timeoutMs=10000, topicData=data)[
                    "responses"
                ][0]["partitionResponses"][0]["errorCode"]
                == 0
            ),
            f"{topic} accepts a record",
        )

    def first_offset(self, topic):
        response = self.ask(
            "ListOffsets",
            7,
            replicaId=-1,
            topics=[{"name": topic, "partitions": [{"partitionIndex": 0, "timestamp": -2}]}],
        )
        return response["topics"][0]["partitions"][0]["offset"]

    def await_retention(self, name):
        """Returns after a complete pass of retention, which is certain once two records were
        deleted in turn.
        """
        self.create_topic(name, {"cleanup.policy": "delete", "retention.ms": "1", "retention.bytes": "-1"})
        for offset in (1, 2):
            self.produce_old_record(name)
            eventually(
                lambda wanted=offset: self.first_offset(name) == wanted, f"retention deletes from {name}"
            )

    def run(self, *words):
        """Runs the program to its end, and returns its exit code, its output and its error output."""
        return run(
            [dohle_executable(), *words],
            env={**os.environ, **self.environment},
            cwd=self.directory,
            check=False,
            timeout_s=20,
        )

    def invalid_settings(self):
        return Admin(self).scrape().get("dohle_config_invalid_settings")

    def peak_memory_bytes(self):
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) * 1024


@pytest.fixture
def new_node(protocol, tmp_path):
    """Returns a function that creates a broker. The test starts it, and the fixture kills it."""
    nodes = []

    def create(overrides=None):
        nodes.append(Node(protocol, tmp_path / f"node-{len(nodes)}", overrides))
        return nodes[-1]

    yield create
    for node in nodes:
        if node.alive():
            node.kill()


def replace_in_metadata_log(node, old, new):
    """Replaces bytes in the metadata log of a stopped broker, as if another version had stored them."""
    [path] = (node.data / "__cluster_metadata-0").glob("*.log")
    data = bytearray(path.read_bytes())
    check(old in data and len(old) == len(new), f"The metadata log does not contain {old}.")
    data = data.replace(old, new)
    start = 0
    while start < len(data):
        end = start + 12 + struct.unpack_from(">i", data, start + 8)[0]
        struct.pack_into(">I", data, start + 17, wire.crc32c(data[start + 21 : end]))
        start = end
    path.write_bytes(data)


@pytest.mark.quick
def test_cleanup_policy_with_duplicate(new_node):
    node = new_node(PROMPT_RETENTION).start()
    node.create_topic("prices", {"cleanup.policy": "compact,compact"})
    equal("compact", node.describe(TOPIC, "prices")["cleanup.policy"], "the policy")
    node.produce_old_record("prices")
    node.await_retention("probe")
    equal(0, node.first_offset("prices"), "the first offset")


@pytest.mark.quick
@pytest.mark.parametrize("has_local_log", [True, False])
def test_tiered_topic_stays_offline(new_node, has_local_log):
    node = new_node(PROMPT_RETENTION).start()
    node.create_topic("orders", {"retention.ms": "999999999999", "remote.storage.enable": "false"})
    node.produce_old_record("orders")
    node.stop()
    replace_in_metadata_log(node, b"999999999999", b"000000000001")
    replace_in_metadata_log(node, b"remote.storage.enable\x06false", b"remote.storage.enable\x06 TRUE")
    if not has_local_log:
        shutil.rmtree(node.data / "orders-0")

    def files():
        return {path: path.read_bytes() for path in node.data.glob("orders-0*/*")}

    before = files()
    node.start().await_retention("probe")
    fetched = node.ask(
        "Fetch", 12, topics=[{"topic": "orders", "partitions": [{"partition": 0, "partitionMaxBytes": 1000}]}]
    )
    check(
        fetched["responses"][0]["partitions"][0]["errorCode"]
        in (NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR),
        f"Fetch returned {fetched}.",
    )
    equal(-1, node.first_offset("orders"), "the first offset")
    node.stop()
    contains(node.log_path.read_text(), "cannot read the records in Apache Kafka's remote storage", "the log")
    equal(before, files(), "the files of the topic")


@pytest.mark.quick
def test_invalid_topic_setting_keeps_records(new_node):
    node = new_node(PROMPT_RETENTION).start()
    node.create_topic("orders", {"retention.ms": "999999999999", "flush.messages": "77"})
    node.produce_old_record("orders")
    node.stop()
    replace_in_metadata_log(node, b"999999999999", b"thirty years")
    replace_in_metadata_log(node, b"flush.messages", b"removed.in.4.0")
    node.start().await_retention("probe")
    equal(0, node.first_offset("orders"), "the first offset")
    equal(1, node.invalid_settings(), "the invalid settings")
    contains(node.log_path.read_text(), "topic orders is invalid: Invalid value thirty years", "the log")

    equal(0, node.alter(TOPIC, "orders", {"retention.ms": "1"}), "the error of the correction")
    eventually(lambda: node.first_offset("orders") == 1, "retention resumes")
    equal(0, node.invalid_settings(), "the invalid settings after the correction")


@pytest.mark.quick
@pytest.mark.parametrize(
    "settings, invalid",
    [
        ({"log.retention.ms": "forever"}, 1),
        ({"log.cleanup.policy": "Compact"}, 1),
        # The second value conflicts with a default.
        ({"log.retention.ms": "-1", "max.connections.per.ip": "0"}, 0),
    ],
)
def test_unusable_broker_default_keeps_records(new_node, settings, invalid):
    node = new_node(PROMPT_RETENTION).start()
    # A controller stores broker settings without validating them, as in Apache Kafka.
    equal(0, node.alter(BROKER, "", settings, port=node.controller_port), "the error of the controller")
    node.restart()
    node.create_topic("orders")
    node.produce_old_record("orders")
    node.await_retention("probe")
    equal(0, node.first_offset("orders"), "the first offset")
    equal(invalid, node.invalid_settings(), "the invalid settings")
    equal(0, node.alter(BROKER, "", settings, DELETE), "the error of the correction")
    eventually(lambda: node.first_offset("orders") == 1, "retention resumes")


@pytest.mark.quick
def test_separate_metadata_directory_is_used(new_node, tmp_path):
    metadata = tmp_path / "metadata"
    node = new_node({"metadata.log.dir": metadata}).start()
    node.create_topic("orders")
    node.produce_old_record("orders")
    node.restart()
    equal(0, node.first_offset("orders"), "the first offset after a restart")
    equal(
        ["__cluster_metadata-0"],
        [path.name for path in metadata.iterdir() if path.is_dir()],
        "the metadata directory",
    )
    equal(["orders-0"], [path.name for path in node.data.iterdir() if path.is_dir()], "the data directory")
    contains(node.run("storage", "info", "-c", node.write_properties())[1], str(metadata), "storage info")

    node.stop()
    code, _, errors = node.run(
        node.write_properties(),
        "--override",
        f"metadata.log.dir={node.data}",
        "--override",
        "controller.quorum.bootstrap.servers=",
    )
    equal(1, code, "the exit code with the wrong metadata directory")
    contains(errors, "holds no metadata log", "the error")


@pytest.mark.quick
def test_storage_info_prints_each_problem_once(new_node):
    node = new_node().start()
    node.stop()
    (node.data / "meta.properties").unlink()
    code, output, _ = node.run("storage", "info", "-c", node.write_properties())
    equal(1, code, "the exit code")
    equal(1, output.count("is not formatted."), "the number of reported problems")


@pytest.mark.quick
def test_metadata_log_is_not_left_behind(new_node, tmp_path):
    node = new_node().start()
    node.stop()
    node.overrides["metadata.log.dir"] = tmp_path / "metadata"
    node.format(node.write_properties(), "--standalone", "--ignore-formatted")
    code, _, errors = node.run(node.write_properties())
    equal(1, code, "the exit code")
    contains(errors, f"Found a metadata log in {node.data}", "the error")


@pytest.mark.quick
def test_start_from_the_environment(new_node):
    """Starts a broker and a dedicated controller without files, as a Compose file for the official image
    does.
    """
    controller, broker = new_node(), new_node()
    cluster_id = controller.run("storage", "random-uuid")[1]
    check(re.fullmatch(r"\w[\w-]{21}\n", cluster_id), f"{cluster_id!r} is not an id.")
    check(cluster_id != controller.run("storage", "random-uuid")[1], "The same id was printed twice.")
    controller.port, broker.port = free_port(), free_port()
    common = {
        "CLUSTER_ID": cluster_id.strip(),
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@localhost:{controller.port}",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_METRICS_PORT": "0",
        "KAFKA_HEAP_OPTS": "-Xmx1g",
        "KAFKA_PORT": "tcp://192.0.2.1:1",
        "KAFKA_UI_SERVICE_HOST": "192.0.2.1",
    }
    controller.environment = {
        **common,
        "KAFKA_NODE_ID": "1",
        "KAFKA_PROCESS_ROLES": "controller",
        "KAFKA_LISTENERS": f"CONTROLLER://localhost:{controller.port}",
    }
    broker.environment = {
        **common,
        "KAFKA_NODE_ID": "2",
        "KAFKA_PROCESS_ROLES": "broker",
        "KAFKA_METADATA_LOG_DIR": "metadata",
        "KAFKA_NUM_PARTITIONS": "7",
        "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://localhost:{broker.port}",
    }
    for node in (controller, broker):
        node.launch(os.devnull)
    eventually(lambda: answers(broker.port), "the broker answers", 30)
    equal(cluster_id.strip(), broker.ask("Metadata", 12, topics=[])["clusterId"], "the cluster id")
    equal("7", broker.describe(BROKER, "2")["num.partitions"], "num.partitions")
    created = eventually(
        lambda: broker.ask("Metadata", 12, topics=[{"name": "orders"}], allowAutoTopicCreation=True)[
            "topics"
        ][0]["partitions"],
        "the topic is created automatically",
    )
    equal(7, len(created), "the partitions of the topic")
    check("is ignored" not in broker.log_path.read_text(), broker.log_tail())
    equal(
        1,
        Admin(broker).scrape().get("kafka_broker_info", id="2", address=f"localhost:{broker.port}"),
        "kafka_broker_info",
    )


@pytest.mark.quick
def test_all_mistakes_are_reported_at_once(new_node):
    node = new_node()
    (node.directory / "server.properties").write_text(
        "num.partitions=0\n\nlog.retention.hour=1\nlog.cleanup.policy=compacted\n"
    )
    node.environment = {"KAFKA_NODE_ID": "one"}
    code, _, errors = node.run("server.properties")
    equal(2, code, "the exit code")
    for place in (
        "server.properties, line 1",
        "server.properties, line 3",
        "server.properties, line 4",
        "KAFKA_NODE_ID",
    ):
        contains(errors, place, "the errors")


@pytest.mark.quick
def test_ignored_settings_are_reported(new_node):
    node = new_node({"num.io.threads": "4"}).start()
    node.create_topic("orders", {"preallocate": "true", "retention.ms": "-1"})
    equal(0, node.alter(BROKER, "", {"background.threads": "2", "log.retention.msec": "1"}), "the error")
    log = node.log_path.read_text()
    for text in (
        ": num.io.threads",
        "topic orders, preallocate",
        "all brokers, background.threads",
        "all brokers, log.retention.msec",
    ):
        contains(log, f"{text} is ignored", "the log")
    check("retention.ms is ignored" not in log, "An effective setting was reported.")


@pytest.mark.quick
def test_own_keys_are_described_only_if_set_or_requested(new_node):
    node = new_node({"dohle.io.threads": "2", "dohle.event.loops": None}).start()
    equal(
        ["dohle.io.threads"],
        [key for key in node.describe(BROKER, "1") if key.startswith("dohle.")],
        "Dohle's keys",
    )
    equal({"dohle.log.level": "info"}, node.describe(BROKER, "1", ["dohle.log.level"]), "a requested key")


@pytest.mark.parametrize(
    "kind, name", [(BROKER, "1"), (TOPIC, "orders"), (GROUP, "group-{}"), (TOPIC, "invalid name {}")]
)
def test_describe_configs_is_bounded(new_node, kind, name):
    node = new_node().start()
    node.create_topic("orders")
    before = node.peak_memory_bytes()
    resources = [
        {"resourceType": kind, "resourceName": name.format(i), "configurationKeys": None}
        for i in range(100_000)
    ]
    response = node.send(
        "DescribeConfigs", 3, {"resources": resources, "includeSynonyms": True, "includeDocumentation": True}
    )
    check(len(response) < 32 << 20, f"The response has {len(response)} bytes.")
    check(
        node.peak_memory_bytes() - before < 128 << 20,
        f"The broker grew by {node.peak_memory_bytes() - before} bytes.",
    )
    equal("1", node.describe(BROKER, "1")["node.id"], "an ordinary request")


@pytest.mark.quick
def test_dynamic_broker_settings_are_bounded(new_node):
    node = new_node().start()
    equal(0, node.alter(BROKER, "", {f"a.{i}": "x" for i in range(1500)}), "the error below the limit")
    equal(
        INVALID_CONFIG,
        node.alter(BROKER, "", {f"b.{i}": "x" for i in range(1500)}),
        "the error above the limit",
    )
    equal(
        INVALID_REQUEST,
        node.alter(BROKER, "", {f"c.{i}": "x" for i in range(5000)}),
        "the error for too many changes",
    )
    equal(
        INVALID_REQUEST,
        node.alter(BROKER, "01", {"log.retention.ms": "-1"}),
        "the error for another spelling of the id",
    )
    check(node.log_path.read_text().count("is ignored") < 100, "One request flooded the log.")


@pytest.mark.quick
def test_describe_acls_without_authorizer(new_node):
    node = new_node().start()
    check(
        29 in [api["apiKey"] for api in node.ask("ApiVersions", 0)["apiKeys"]],
        "DescribeAcls is not announced.",
    )
    response = node.ask(
        "DescribeAcls", 1, resourceTypeFilter=1, patternTypeFilter=1, operation=1, permissionType=1
    )
    equal(SECURITY_DISABLED, response["errorCode"], "the error")


def test_directories_and_settings_of_apache_kafka(new_node, tmp_path):
    """Apache Kafka runs on directories that Dohle formatted, and Dohle then reads what Apache Kafka
    stored.
    """
    settings = {"metadata.log.dir": tmp_path / "metadata", **PROMPT_RETENTION}
    node = new_node(settings).start()
    node.stop()
    apache = Apache(tmp_path / "apache", settings).take_over(node).start()
    try:
        node.create_topic("prices", {"cleanup.policy": "compact,compact"})
        node.produce_old_record("prices")
        entity = [{"entityType": "user", "entityName": "u"}]
        node.ask(
            "AlterClientQuotas",
            1,
            entries=[{"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 1024.0}]}],
        )
        node.ask(
            "AlterUserScramCredentials",
            0,
            deletions=[],
            upsertions=[
                {
                    "name": "u",
                    "mechanism": 2,
                    "iterations": 8192,
                    "salt": b"salt",
                    "saltedPassword": b"password",
                }
            ],
        )
        filters = [
            [],
            [("user", 0, "u")],
            [("user", 0, "v")],
            [("user", 1, None)],
            [("user", 2, None)],
            [("ip", 2, None)],
        ]

        def describe():
            quotas = [
                node.ask(
                    "DescribeClientQuotas",
                    1,
                    components=[dict(zip(("entityType", "matchType", "match"), c)) for c in components],
                )
                for components in filters
            ]
            return quotas, node.ask("DescribeUserScramCredentials", 0, users=None)

        eventually(lambda: describe()[1]["results"], "Apache Kafka describes the credential")
        expected = describe()
        apache.stop()
    finally:
        apache.kill()
    node.start().await_retention("probe")
    equal(0, node.first_offset("prices"), "the first offset")
    equal(expected, describe(), "the quotas and credentials")
    node.ask(
        "AlterClientQuotas",
        1,
        entries=[{"entity": entity, "ops": [{"key": "producer_byte_rate", "remove": True}]}],
    )
    equal([], describe()[0][0]["entries"], "the quotas after their removal")


def test_controlled_shutdown_can_be_disabled(new_cluster):
    cluster = new_cluster(overrides={"controlled.shutdown.enable": "false"}).start()
    active = cluster.state.active_controller()
    node = next(node for node in cluster.brokers() if node is not active)
    cluster.create_topic("orders", 1, assignment={0: [node.node_id, active.node_id]})
    node.stop()
    eventually(lambda: cluster.state.leader("orders") is active, "the other replica leads")
    # A BrokerRegistrationChangeRecord (type 17) stores the start of a controlled shutdown in tagged field 1.
    log = b"".join(path.read_bytes() for path in (active.data / "__cluster_metadata-0").glob("*.log"))
    check(
        not re.search(
            rb"\x01\x11.%s.{8}\x01\x01\x01\x01" % re.escape(struct.pack(">i", node.node_id)), log, re.DOTALL
        ),
        "The broker requested a controlled shutdown.",
    )
