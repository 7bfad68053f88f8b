"""Uses Apache Kafka's tools to observe the operator's changes, and to cause drift that it must repair."""

import contextlib
import json
import re

import pytest

from harness import packages
from harness.process import Child
from harness.scenario import check, contains, equal, eventually
from harness.world import topic
from local.world import ROOT

TOPIC = "org.apache.kafka.tools.TopicCommand"
CONFIG = "kafka.admin.ConfigCommand"
REPAIRED_WITHIN_S = 45  # The operator must compare all topics with their resources every 30 s.


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up()


class Tools:
    """Runs Apache Kafka's tools in one JVM, through tests/interop/java/tools/ToolRunner.java."""

    def __init__(self, bootstrap, log):
        jars = f"{packages.kafka_jars()}/*"
        classes = packages.javac("interop-tools", jars, (ROOT / "tests/interop/java/tools").glob("*.java"))
        self._bootstrap = bootstrap
        self._child = Child(
            [
                "java",
                "-Xmx200m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                "-cp",
                f"{classes}:{jars}",
                "ToolRunner",
            ],
            log,
        )

    def ask(self, name, *words):
        arguments = ["--bootstrap-server", self._bootstrap, *map(str, words)]
        self._child.send(json.dumps({"class": name, "args": arguments, "stdin": ""}))
        answer = json.loads(self._child.next_line(60))
        text = answer["out"] + answer["err"]
        check(answer["status"] == 0, f"{name} {words} exited with code {answer['status']}\n{text[-3000:]}")
        return text

    def config(self, name):
        text = self.ask(CONFIG, "--describe", "--entity-type", "topics", "--entity-name", name)
        return dict(re.findall(r"^  (\S+?)=(\S*) ", text, re.MULTILINE))

    def close(self):
        self._child.kill()


@pytest.fixture(scope="module")
def tools(world):
    with contextlib.closing(Tools(world.bootstrap, world.scratch / "tools.log")) as started:
        yield started


def test_topic_config_changes_reach_the_broker(world, tools):
    world.write("tuned.yaml", topic("tuned", config={"retention.ms": "3600000"}))
    world.ready("Topic", "tuned")
    equal({"retention.ms": "3600000"}, tools.config("tuned"), "the initial configuration")
    pid = world.broker_pid()
    both = {"retention.ms": "7200000", "cleanup.policy": "compact,delete"}
    world.write("tuned.yaml", topic("tuned", config=both))
    eventually(lambda: tools.config("tuned") == both, "the broker reports the new configuration")
    world.write("tuned.yaml", topic("tuned", config={"retention.ms": "7200000"}))
    eventually(
        lambda: tools.config("tuned") == {"retention.ms": "7200000"},
        "cleanup.policy is removed from the topic",
    )
    equal(pid, world.broker_pid(), "the broker's process id")


def test_topic_drift_is_found(world, tools):
    """The periodic comparison finds a changed configuration, a deleted topic and added partitions."""
    things = [
        topic("altered", config={"retention.ms": "3600000"}),
        topic("removed", partitions=2),
        topic("grown", partitions=2),
    ]
    world.write("drifting.yaml", *things)
    before = {t["metadata"]["name"]: world.ready("Topic", t["metadata"]["name"]) for t in things}
    tools.ask(
        CONFIG,
        "--alter",
        "--entity-type",
        "topics",
        "--entity-name",
        "altered",
        "--add-config",
        "retention.ms=1000000,segment.bytes=2000000",
    )
    tools.ask(TOPIC, "--alter", "--topic", "grown", "--partitions", 5)
    tools.ask(TOPIC, "--delete", "--topic", "removed")
    eventually(
        lambda: tools.config("altered") == {"retention.ms": "3600000"},
        "the configuration is repaired",
        REPAIRED_WITHIN_S,
        interval_s=1,
    )
    contains(world.event("altered", "ConfigDriftCorrected"), "retention.ms", "the event")
    old = before["removed"]["status"]["topicId"]
    world.until(
        "Topic",
        "removed",
        lambda t: t["status"].get("topicId") not in (None, "", old),
        "the topic is recreated",
        REPAIRED_WITHIN_S,
    )
    equal(2, world.partitions("removed"), "the number of partitions of the recreated topic")
    world.event("removed", "TopicRecreated")
    # Kafka cannot remove partitions, so the operator keeps them and reports the difference.
    grown = world.until(
        "Topic",
        "grown",
        lambda t: t["status"].get("partitions") == 5,
        "the status shows 5 partitions",
        REPAIRED_WITHIN_S,
    )
    equal("ExtraPartitions", grown["status"]["conditions"][0]["reason"], "the condition's reason")
