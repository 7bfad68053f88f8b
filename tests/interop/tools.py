"""Runs Apache's command-line tools. Most of them share one JVM, which saves its start-up time."""

import json

from harness import java, packages
from harness.process import PATIENCE, Child, Failure
from harness.process import run as run_process
from harness.scenario import check, contains, eventually
from interop import jvm

TOPIC = "org.apache.kafka.tools.TopicCommand"
GROUP = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"
CONFIG = "org.apache.kafka.tools.ConfigCommand"
OFFSETS = "org.apache.kafka.tools.GetOffsetShell"
LOG_DIRS = "org.apache.kafka.tools.LogDirsCommand"
PRODUCER_PERFORMANCE = "org.apache.kafka.tools.ProducerPerformance"
CONSUMER_PERFORMANCE = "org.apache.kafka.tools.ConsumerPerformance"
CONSOLE_PRODUCER = "org.apache.kafka.tools.ConsoleProducer"
CONSOLE_CONSUMER = "org.apache.kafka.tools.consumer.ConsoleConsumer"
VERIFIABLE_PRODUCER = "org.apache.kafka.tools.VerifiableProducer"
VERIFIABLE_CONSUMER = "org.apache.kafka.tools.VerifiableConsumer"
API_VERSIONS = "org.apache.kafka.tools.BrokerApiVersionsCommand"
QUORUM = "org.apache.kafka.tools.MetadataQuorumCommand"
CLUSTER = "org.apache.kafka.tools.ClusterTool"
FEATURES = "org.apache.kafka.tools.FeatureCommand"
DELETE_RECORDS = "org.apache.kafka.tools.DeleteRecordsCommand"
LEADERS = "org.apache.kafka.tools.LeaderElectionCommand"
REASSIGN = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"
TRANSACTIONS = "org.apache.kafka.tools.TransactionsCommand"
GROUPS = "org.apache.kafka.tools.GroupsCommand"
DUMP = "org.apache.kafka.tools.DumpLogSegments"


class Tools:
    """Runs tools against a broker or a cluster. Apache's jars are only fetched when the first tool runs."""

    def __init__(self, broker):
        self._log_path = broker.directory / "tools.log"
        self.broker = broker
        self._child = None
        self._count = 0

    def _command(self, main_class):
        jars = f"{packages.kafka_jars()}/*"
        classes = packages.javac("interop-tools", jars, (jvm.SOURCES / "tools").glob("*.java"))
        return [*java.with_kafka(classes), main_class]

    def _runner(self):
        if self._child is None:
            self._child = Child(self._command("ToolRunner"), self._log_path)
        return self._child

    def call(self, name, *args, stdin="", ok=True, timeout_s=60):
        """Runs a tool and returns its standard output and error. With ok=False, the tool must fail."""
        runner = self._runner()
        runner.send(json.dumps({"class": name, "args": [str(a) for a in args], "stdin": stdin}))
        try:
            line = runner.next_line(timeout_s)
        except Failure:
            self.close()
            raise
        check(line is not None, f"the JVM exited while running {name}\n{runner.log_tail()}")
        answer = json.loads(line)
        text = answer["out"] + answer["err"]
        if ok:
            check(answer["status"] == 0, f"{name} {args} exited with code {answer['status']}\n{text[-3000:]}")
        else:
            check(answer["status"] != 0, f"{name} {args} succeeded but should have failed\n{text[-3000:]}")
        return text

    def ask(self, name, *args, **options):
        """Calls a tool with --bootstrap-server."""
        return self.call(name, "--bootstrap-server", self.broker.bootstrap, *args, **options)

    def process(self, name, *args):
        """Starts a tool in its own JVM and returns the running process."""
        return Child([*self._command(name), *args], self._log_path)

    def apart(self, name, *args):
        """Runs a tool that cannot share a JVM, and returns its standard output."""
        return run_process([*self._command(name), *args])[1]

    def topic(self, hint, partitions=1, *configs):
        self._count += 1
        topic = f"tools.{hint}.{self._count}"
        words = [word for config in configs for word in ("--config", config)]
        contains(
            self.ask(TOPIC, "--create", "--topic", topic, "--partitions", partitions, *words),
            f"Created topic {topic}",
            "the output of --create",
        )
        # Apache Kafka responds before the leaders are ready.
        eventually(
            lambda: len(self.offsets(topic)) == partitions, "all partitions of the new topic have a leader"
        )
        return topic

    def offsets(self, topic, time=-1):
        text = self.ask(OFFSETS, "--topic", topic, "--time", time)
        return [int(line.rsplit(":", 1)[1]) for line in sorted(text.split()) if line.startswith(topic + ":")]

    def produce(self, topic, lines):
        self.ask(
            CONSOLE_PRODUCER,
            "--topic",
            topic,
            "--reader-property",
            "parse.key=true",
            "--reader-property",
            "key.separator=:",
            stdin="".join(line + "\n" for line in lines),
        )

    def consume(self, topic, count, *args):
        text = self.ask(
            CONSOLE_CONSUMER,
            "--topic",
            topic,
            "--max-messages",
            count,
            "--timeout-ms",
            round(20000 * PATIENCE),
            "--formatter-property",
            "print.key=true",
            "--formatter-property",
            "key.separator=:",
            *args,
        )
        return [
            line
            for line in text.splitlines()
            if not line.startswith(("Processed a total", "The consumer rebalance"))
        ]

    def close(self):
        if self._child is not None:
            self._child.kill()
            self._child = None


def rows(text, marker):
    """Parses the table whose header contains `marker` into a list of dicts."""
    found, header = [], None
    for line in text.splitlines():
        words = line.split()
        if marker in words:
            header = words
        elif header and len(words) >= len(header):
            found.append(dict(zip(header, words)))
    check(found, f"no table with {marker} in\n{text}")
    return sorted(found, key=lambda r: r.get("PARTITION", ""))
