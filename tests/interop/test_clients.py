"""Tests each client library alone, and then checks that every client reads what all clients have written."""

import pytest

from harness import packages
from harness.process import run as run_process
from harness.scenario import check, equal, eventually
from interop import drivers
from interop.drivers import assignment, await_records, check_order, key, records, value

ALONE = [client for client in drivers.ALL if client.alone]
WITH_ALL_CODECS = [client for client in drivers.ALL if client.codecs == drivers.ALL_CODECS]


def _for_each(clients, quick=()):
    """Runs a test once for each client, and marks the runs for the clients in `quick`."""
    return pytest.mark.parametrize(
        "client",
        [
            pytest.param(client, id=client.name, marks=[pytest.mark.quick] if client in quick else [])
            for client in clients
        ],
    )


@pytest.fixture
def work(broker, client):
    with drivers.Work(broker, client) as work:
        yield work


def _await_leaders(work, topic):
    """Waits until all partitions of a new topic can be read.

    Until the leader has opened a partition, it could reject a producer's first batch and append the second
    one.
    """
    argv = [
        packages.command("kcat", "kcat"),
        "-b",
        work.environment["BOOTSTRAP"],
        "-C",
        "-t",
        topic,
        "-o",
        "beginning",
        "-e",
        "-q",
    ]
    eventually(lambda: run_process(argv), f"all partitions of {topic} can be read")


@_for_each(ALONE, quick=[drivers.KCAT, drivers.CONFLUENT])
def test_produce_consume_resume(work):
    topic, group = work.topic(3), work.name("group")
    _await_leaders(work, topic)
    sent, end = [], 0
    for codec in work.client.codecs:
        placed = work.produce(topic, codec, end, end + 200)
        sent += placed or []
        end += 200
    member = work.member(topic, group)
    got = await_records(member, end)
    equal(
        sorted((key(i), value(i)) for i in range(end)),
        sorted((k, v) for _, _, k, v in got),
        "the keys and values",
    )
    check_order(got)
    if work.client.reports_offsets:
        equal(
            sorted((p, o, key(i), value(i)) for i, (p, o, _) in enumerate(sent)),
            sorted(got),
            "the partition and offset of each record",
        )
    work.leave(member)
    equal(end, len(records(member.lines)), "the number of records that the member read before it left")
    work.produce(topic, "none", end, end + 30)
    member = work.member(topic, group)
    got = await_records(member, 30)
    work.leave(member)
    equal(
        sorted(value(i) for i in range(end, end + 30)),
        sorted(r[3] for r in records(member.lines)),
        "the values that the group read after resuming",
    )


@_for_each(ALONE)
def test_two_members_one_killed(work):
    topic, group = work.topic(4), work.name("group")
    one = work.member(topic, group)
    one.wait_for(lambda _: assignment(one) == [0, 1, 2, 3], "all partitions for the only member")
    two = work.member(topic, group)
    two.wait_for(
        lambda _: assignment(two) and len(assignment(two)) == 2, "two partitions for the second member"
    )
    one.wait_for(lambda _: len(assignment(one)) == 2, "two partitions for the first member")
    equal([0, 1, 2, 3], sorted(assignment(one) + assignment(two)), "the partitions of both members")
    work.produce(topic, "none", 0, 100)
    eventually(
        lambda: len(records(one.lines)) + len(records(two.lines)) >= 100,
        "the members read 100 records together",
    )
    got = records(one.lines) + records(two.lines)
    equal(
        sorted(value(i) for i in range(100)), sorted(r[3] for r in got), "the values that both members read"
    )
    for member in (one, two):
        check(
            {r[0] for r in records(member.lines)} <= set(assignment(member)),
            "a member read a record from a partition that is not assigned to it",
        )
    # Wait for the victim's last commit, because the survivor would otherwise read its records again.
    eventually(lambda: _committed_all(work, topic, group), "all records are committed")
    two.kill()
    one.wait_for(lambda _: assignment(one) == [0, 1, 2, 3], "all partitions again for the survivor", 30)
    before = len(records(one.lines))
    work.produce(topic, "none", 100, 200)
    eventually(lambda: len(records(one.lines)) >= before + 100, "the surviving member reads 100 more records")
    work.leave(one)
    equal(
        sorted(value(i) for i in range(100, 200)),
        sorted(r[3] for r in records(one.lines)[before:]),
        "the values that the surviving member read",
    )


def _committed_all(work, topic, group):
    """Returns whether another client sees commits for all 100 records."""
    offsets = run_process([*drivers.python_command("offsets"), topic, group], env=work.environment)[1]
    return int(offsets) == 100


@_for_each([client for client in ALONE if client.makes_topics])
def test_client_creates_and_deletes_a_topic(work):
    topic = work.topic(2)
    work.produce(topic, "none", 0, 10)
    work.drive("delete", topic)
    code, _, err = run_process(work.client.command("delete", topic), env=work.environment, check=False)
    check(code != 0, f"deleting the topic a second time did not fail: {err}")


class SharedTopic:
    """Creates a topic, and writes records to it with each of the writers and each of the codecs."""

    def __init__(self, broker, writers, codecs):
        self._first_reading = None
        self.count = 0
        with drivers.Work(broker, drivers.LIBRDKAFKA) as work:
            self.name = work.topic(2)
            for writer in writers:
                for codec in codecs:
                    work.produce(self.name, codec, self.count, self.count + 40, client=writer)
                    self.count += 40

    def check_read_by(self, work):
        """Checks that a client reads all values, at the same offsets as the first client that read
        the topic.
        """
        member = work.member(self.name, work.name("group"))
        await_records(member, self.count)
        work.leave(member)
        got = records(member.lines)
        equal(sorted(value(i) for i in range(self.count)), sorted(r[3] for r in got), "the values")
        check_order(got, keys=False)
        self._first_reading = self._first_reading or sorted(got)
        equal(self._first_reading, sorted(got), "the records and offsets, compared with the first reader")


@pytest.fixture(scope="class")
def shared_topic(request, module_broker):
    return SharedTopic(module_broker, request.cls.CLIENTS, request.cls.CODECS)


class TestCrossNoneGzip:
    CLIENTS, CODECS = drivers.ALL, ["none", "gzip"]

    def test_records_of_all_writers_are_acknowledged(self, shared_topic):
        """The fixture fails unless the records of every writer are acknowledged."""

    @_for_each(CLIENTS)
    def test_client_reads_the_records_of_all_writers(self, shared_topic, work):
        shared_topic.check_read_by(work)


class TestCrossSnappyLz4Zstd:
    CLIENTS, CODECS = WITH_ALL_CODECS, ["snappy", "lz4", "zstd"]

    def test_records_of_all_writers_are_acknowledged(self, shared_topic):
        """The fixture fails unless the records of every writer are acknowledged."""

    @_for_each(CLIENTS)
    def test_client_reads_the_records_of_all_writers(self, shared_topic, work):
        shared_topic.check_read_by(work)
