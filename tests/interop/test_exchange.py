"""Passes a log directory from Apache Kafka to Dohle and back. Each broker must find and extend all data."""

import contextlib
import re

import pytest

from harness.broker import free_port
from harness.process import run as run_process
from harness.scenario import check, contains, equal, eventually
from interop import drivers, tools


class History:
    """Writes data through the successive owners of a log directory, and checks that all of it survives."""

    def __init__(self, first, name):
        self.work = drivers.Work(first, drivers.LIBRDKAFKA)
        self.broker = first
        self.tools = tools.Tools(first)
        self.topic = "exchange." + name
        self.end = 0
        self.placed = []
        self.owners = 0

    def bind(self, broker):
        self.broker = self.tools.broker = broker
        self.work.environment["BOOTSTRAP"] = broker.bootstrap

    def begin(self):
        self.tools.ask(
            tools.TOPIC,
            "--create",
            "--topic",
            self.topic,
            "--partitions",
            3,
            "--config",
            "retention.ms=86400001",
            "--config",
            "segment.bytes=1048576",
        )
        gone = self.topic + ".gone"
        self.tools.ask(tools.TOPIC, "--create", "--topic", gone)
        # Apache Kafka responds to CreateTopics before its broker knows the topic.
        eventually(lambda: self.tools.offsets(gone) == [0], "the topic that will be deleted has a leader")
        self.tools.ask(tools.TOPIC, "--delete", "--topic", gone)
        self.tools.ask(
            tools.CONFIG,
            "--entity-type",
            "brokers",
            "--entity-default",
            "--alter",
            "--add-config",
            "log.cleaner.threads=2",
        )
        eventually(lambda: len(self.tools.offsets(self.topic)) == 3, "all partitions have a leader")

    def go_on(self):
        """Adds the current owner's data: records with every codec, a group's offsets, and a new topic."""
        self.owners += 1
        for codec in drivers.ALL_CODECS:
            self.placed += self.work.produce(self.topic, codec, self.end, self.end + 50)
            self.end += 50
        member = self.work.member(self.topic, "reader")
        drivers.await_records(member, 250)
        self.work.leave(member)
        equal(
            sorted(drivers.value(i) for i in range(self.end - 250, self.end)),
            sorted(r[3] for r in drivers.records(member.lines)),
            f"the records that the group read from owner {self.owners}",
        )
        mine = f"{self.topic}.owner{self.owners}"
        self.tools.ask(tools.TOPIC, "--create", "--topic", mine)
        eventually(lambda: self.tools.offsets(mine) == [0], "the new topic has a leader")
        self.tools.produce(mine, [f"k:{self.owners}"])

    def check(self):
        names = self.tools.ask(tools.TOPIC, "--list").split()
        check(self.topic + ".gone" not in names, "a deleted topic has reappeared")
        text = self.tools.ask(tools.TOPIC, "--describe", "--topic", self.topic)
        contains(text, "retention.ms=86400001", "the topic's config")
        # An Apache broker that has just started may be fenced for a moment.
        eventually(
            lambda: self.tools.ask(tools.TOPIC, "--describe", "--topic", self.topic).count("Leader: 1") == 3,
            "all partitions have a leader",
        )
        contains(
            self.tools.ask(tools.CONFIG, "--entity-type", "brokers", "--entity-default", "--describe"),
            "log.cleaner.threads=2",
            "the brokers' default config",
        )
        contains(
            self.tools.call(tools.CLUSTER, "cluster-id", "--bootstrap-server", self.broker.bootstrap),
            "4L6g3nShT-eMCtK--X86sw",
            "the output of cluster-id",
        )
        for owner in range(1, self.owners + 1):
            equal(
                [f"k:{owner}"],
                self.tools.consume(f"{self.topic}.owner{owner}", 1, "--from-beginning"),
                f"the topic of owner {owner}",
            )
        member = self.work.member(self.topic, self.work.name("checker"))
        got = drivers.await_records(member, self.end)
        self.work.leave(member)
        expected = sorted((p, o, drivers.key(i), drivers.value(i)) for i, (p, o, _) in enumerate(self.placed))
        equal(expected, sorted(got), "the records and their offsets")
        rows = tools.rows(
            self.tools.ask(tools.GROUP, "--describe", "--group", "reader", "--timeout", 60000), "PARTITION"
        )
        equal(
            self.tools.offsets(self.topic), [int(r["CURRENT-OFFSET"]) for r in rows], "the committed offsets"
        )


@pytest.mark.parametrize("ending", ["stopped", "killed"])
def test_dohle_continues_on_the_files_of_apache_kafka(testbed, ending):
    _pass_around(testbed, "apache", testbed.kind, ending)


@pytest.mark.parametrize("ending", ["stopped", "killed"])
def test_apache_kafka_continues_on_the_files_of_dohle(testbed, ending):
    if testbed.kind == "apache":
        pytest.skip(
            "with --broker apache, this test is the same as test_dohle_continues_on_the_files_of_apache_kafka"
        )
    _pass_around(testbed, testbed.kind, "apache", ending)


def test_dohle_initializes_a_cluster_that_apache_kafka_has_only_formatted(testbed):
    """The chosen feature levels are only in the metadata log's snapshot at offset 0."""
    theirs, ours = (
        testbed.new_broker(f"formatted-{i}", kind=k) for i, k in enumerate(("apache", testbed.kind))
    )
    theirs.port, theirs.controller_port = free_port(), free_port()
    theirs.format(theirs.write_properties(), "--standalone", "--feature", "transaction.version=1")
    ours.take_over(theirs).start()
    try:
        # Apache Kafka ignores the snapshot once the log has records, so it finds the levels only in the log.
        for broker in (ours, theirs):
            with contextlib.closing(tools.Tools(broker if broker.alive() else broker.start())) as admin:
                levels = dict(
                    re.findall(
                        r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", admin.ask(tools.FEATURES, "describe")
                    )
                )
            equal(
                ("4.4-IV2", "1"),
                (levels["metadata.version"], levels["transaction.version"]),
                f"the levels of {broker.name}",
            )
            broker.stop()
    finally:
        for broker in filter(lambda each: each.alive(), (ours, theirs)):
            broker.kill()


def _pass_around(testbed, first, second, ending):
    """Passes a log directory from a broker of the kind `first` to one of the kind `second`, and back."""
    name, kill = f"{first}_then_{second}_{ending}", ending == "killed"
    one = testbed.new_broker(f"exchange-{name}", kind=first)
    two = testbed.new_broker(f"exchange-{name}-second", kind=second)
    one.start()
    history = History(one, name)
    try:
        with history.work:
            history.bind(one)
            history.begin()
            history.go_on()
            history.check()
            for previous, owner in ((one, two), (two, one)):
                previous.kill() if kill else previous.stop()
                owner.take_over(previous).start()
                history.bind(owner)
                eventually(
                    lambda: len(history.tools.offsets(history.topic)) == 3, "all partitions have a leader"
                )
                history.check()
                history.go_on()
                history.check()
            history.broker.stop()
            log = two.data / f"{history.topic}-0/00000000000000000000.log"
            text = history.tools.call(tools.DUMP, "--deep-iteration", "--files", log)
            check("isvalid: false" not in text, "the log contains an invalid batch")
            history.tools.call(tools.DUMP, "--index-sanity-check", "--files", log.with_suffix(".index"))
    finally:
        history.tools.close()


def test_transaction_left_open_is_loaded_and_aborted(testbed):
    """Dohle loads a transaction that Apache Kafka left open, and aborts it when its producer is fenced."""
    one, two = testbed.new_broker("exchange-open", kind="apache"), testbed.new_broker("exchange-open-second")
    one.start()
    apache = tools.Tools(one)
    try:
        topic = apache.topic("open")
        apache.produce(topic, ["k:before"])
        run_process([*drivers.python_command("open_transaction"), one.bootstrap, topic, 3])
        apache.produce(topic, ["k:behind"])
        one.stop()
        apache.broker = two.take_over(one)
        two.start()
        eventually(lambda: apache.offsets(topic) == [5], "the partition has a leader")
        contains(
            apache.ask(tools.TRANSACTIONS, "describe", "--transactional-id", "left open"),
            "Ongoing",
            "the state of the transaction",
        )
        apache.ask(tools.TRANSACTIONS, "forceTerminateTransaction", "--transactionalId", "left open")
        equal(
            ["k:before", "k:behind"],
            apache.consume(topic, 2, "--from-beginning", "--isolation-level", "read_committed"),
            "the records with read_committed",
        )
    finally:
        apache.close()
