"""Compares Dohle's transactions with those of Apache Kafka, whose responses are in expected/transactions/.

The broker of this module looks for expired transactions often, and some scenarios restart it.
"""

import contextlib
import copy
import re
import struct
import time

import pytest

from conformance.wire import transaction_table
from conformance.wire.group_member import ConsumerMember
from conformance.wire.transactional_producer import (
    MAX_TIMEOUT_MS,
    NEW,
    OLD,
    TransactionalProducer,
    batches,
    read,
)
from conformance.wire.transcript import Transcript
from harness import wire
from harness.broker import KINDS

TRANSCRIPTS = "transactions"
STATE_TOPIC = "__transaction_state"
# With one partition, a scenario knows where the records of every transactional id are.
CONFIG = {
    "log.retention.ms": "-1",
    "auto.create.topics.enable": "false",
    "transaction.state.log.num.partitions": "1",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
}
_UPGRADE, _SAFE_DOWNGRADE = 1, 2


def _await_coordinators(t):
    t.await_group_coordinator()
    t.await_transaction_coordinator()


@pytest.fixture(scope="module")
def broker(protocol, broker_kind, tmp_path_factory):
    started = KINDS[broker_kind](tmp_path_factory.mktemp("transactions"), CONFIG).start()
    with (
        contextlib.closing(Transcript(protocol, started)) as transcript,
        contextlib.closing(Transcript(protocol, started, started.controller_port)) as controller,
    ):
        if broker_kind == "apache":
            transcript.topic(transaction_table.TOPIC, 3)
        else:
            transaction_table.create_topic_without_last_leader(transcript, controller)
    yield started
    started.kill()


@pytest.fixture
def t(protocol, broker):
    with contextlib.closing(Transcript(protocol, broker if broker.alive() else broker.start())) as transcript:
        transcript.unordered = transcript.unordered | {
            "transactionStates",
            "resultsByTransaction",
            "resultsByPartition",
            "topicResults",
            "resultsByTopicV3AndBelow",
            "activeProducers",
        }
        _await_coordinators(transcript)
        yield transcript


def _producers(t, name, count=1, versions=NEW, partitions=2):
    """Creates a topic, and returns producers for it that have their producer ids."""
    t.topic(name, partitions)
    return [TransactionalProducer(t, f"{name}.{i}", name, versions).start() for i in range(count)]


def _fetch_offsets(producer, all_topics=False):
    for stable in (False, True):
        producer.t.ask(
            "OffsetFetch",
            7,
            groupId=producer.group,
            requireStable=stable,
            topics=None if all_topics else [{"name": producer.topic, "partitionIndexes": [0, 1]}],
        )


def _restart(t, broker, topic):
    t.close()
    broker.restart()
    _await_coordinators(t)
    t.await_leaders(topic, 2)


@pytest.mark.parametrize("state", transaction_table.STATES)
def test_matches_apache_kafka_on_state(t, verify, state):
    verify(transaction_table.record_state(t, state))


def test_matches_apache_kafka_on_invalid_arguments(t, verify):
    producer, other = _producers(t, "invalid", 2)
    for version in range(1, 7):
        t.ask(
            "FindCoordinator",
            version,
            keyType=1,
            **({"key": "a"} if version < 4 else {"coordinatorKeys": ["a"]}),
        )
    for timeout_ms in (-1, 0, MAX_TIMEOUT_MS + 1):
        producer.init(timeout_ms=timeout_ms)
    for ids in ({"producerId": 5}, {"producerEpoch": 5}):
        producer.init(**ids)
    nameless = copy.copy(producer)
    nameless.id = ""
    for send in (
        nameless.init,
        nameless.add_partitions,
        nameless.add_offsets,
        nameless.describe,
        lambda: nameless.end(True),
    ):
        send()
    t.note("One unknown partition prevents the addition of the others.")
    for version in (0, 3, 5):
        producer.add_partitions(version, [0, 9])
    producer.describe()
    t.note("A broker can combine several ids in one request.")
    t.ask(
        "AddPartitionsToTxn",
        5,
        transactions=[
            producer.addition(),
            other.addition(verify_only=True),
            {**other.addition(), "transactionalId": "invalid.unknown"},
        ],
    )
    t.note("A transactional batch needs a transactional id, and a partition that exists.")
    producer.produce(transactionalId=None)
    producer.produce(partition=9)
    t.note("All batches of a request must have the same producer id.")
    t.ask(
        "Produce",
        12,
        hide=("errorMessage",),
        hide_request=("records",),
        transactionalId=producer.id,
        acks=-1,
        timeoutMs=30000,
        topicData=[
            {
                "name": "invalid",
                "partitionData": [
                    {"index": i, "records": sender.batch()} for i, sender in enumerate((producer, other))
                ],
            }
        ],
    )
    verify(t.lines)


@pytest.mark.parametrize("protocol_name", ["v1", "v2"])
def test_matches_apache_kafka_on_sequences_and_late_records(t, verify, protocol_name):
    (producer,) = _producers(t, f"late.{protocol_name}", versions=OLD if protocol_name == "v1" else NEW)
    producer.write()
    t.note("These are a duplicate, a gap, and a batch outside the open transaction.")
    producer.produce()
    producer.produce(sequence=5)
    producer.produce(sequence=1, attributes=0, transactionalId=None)
    t.note("The first batch in a partition does not have the sequence 0.")
    producer.add_partitions(partitions=[1])
    producer.produce(partition=1, sequence=3)
    late = copy.copy(producer)
    producer.finish(True)
    t.note("A record arrives after the end of its transaction.")
    late.produce(sequence=1)
    for partition in (0, 1):
        read(t, producer.topic, partition)
        t.ask(
            "DescribeProducers",
            0,
            hide=("lastTimestamp",),
            topics=[{"name": producer.topic, "partitionIndexes": [partition]}],
        )
    verify(t.lines)


def test_matches_apache_kafka_on_markers_of_version_2(t, verify):
    (producer,) = _producers(t, "markers")
    producer.write()
    t.note("The marker must have a higher epoch than the open transaction, and it can be repeated.")
    producer.write_marker(True, transaction_version=2)
    producer.epoch += 1
    for _ in range(2):
        producer.write_marker(True, transaction_version=2)
    read(t, "markers")
    verify(t.lines)


def test_matches_apache_kafka_on_read_committed(t, verify):
    first, second, third, still_open = _producers(t, "isolation", 4)
    for producer in (first, second, third):
        producer.write()
    second.finish(False)
    third.finish(True)
    first.write(sequence=1).finish(False)
    second.write().finish(True)
    still_open.write()
    third.write().finish(True)
    for offset in range(13):
        read(t, "isolation", offset=offset)
    read(t, "isolation", version=4)
    read(t, "isolation", isolation_level=0)
    for isolation_level in (0, 1):
        for timestamp in (-1, -2, 0):
            t.ask(
                "ListOffsets",
                7,
                replicaId=-1,
                isolationLevel=isolation_level,
                topics=[{"name": "isolation", "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}],
            )
    t.note("The last stable offset follows the start of the log past an open transaction.")
    t.ask(
        "DeleteRecords",
        2,
        timeoutMs=30000,
        topics=[{"name": "isolation", "partitions": [{"partitionIndex": 0, "offset": 11}]}],
    )
    read(t, "isolation", offset=11)
    verify(t.lines)


def test_matches_apache_kafka_on_pending_offsets(t, verify):
    (producer,) = _producers(t, "pending")
    for version in t.versions("TxnOffsetCommit"):
        for commit in (False, True):
            producer.add_offsets(quiet=True)
            producer.commit_offset(version, offset=10 * version + commit)
            _fetch_offsets(producer)
            producer.finish(commit)
            _fetch_offsets(producer)
    t.note("The later record wins, although the marker comes last.")
    producer.commit_offset(offset=7)
    producer.commit_offset(offset=8, partition=1)
    _fetch_offsets(producer, all_topics=True)
    t.ask(
        "OffsetCommit",
        8,
        groupId=producer.group,
        topics=[{"name": "pending", "partitions": [{"partitionIndex": 0, "committedOffset": 9}]}],
    )
    producer.finish(True)
    _fetch_offsets(producer)
    t.note("Refused offsets do not become pending.")
    producer.commit_offset(metadata="m" * 5000, hide_request=("committedMetadata",))
    producer.commit_offset(partition=9)
    _fetch_offsets(producer)
    t.note("Deleting an offset or the group also deletes the pending offsets.")
    for api, version, body in (
        ("OffsetDelete", 0, {"groupId": producer.group, "topics": [{"name": "pending", "partitions": [{}]}]}),
        ("DeleteGroups", 2, {"groupsNames": [producer.group]}),
    ):
        producer.commit_offset()
        t.ask(api, version, body=body)
        producer.finish(True)
        _fetch_offsets(producer)
    verify(t.lines)


def test_matches_apache_kafka_on_offsets_are_fenced_by_the_group(t, verify):
    (producer,) = _producers(t, "members")
    for version in (5, 6):
        producer.commit_offset(version, generationIdOrMemberEpoch=1, memberId="stranger")
    member = t.ask(
        "JoinGroup",
        5,
        groupId=producer.group,
        sessionTimeoutMs=600_000,
        rebalanceTimeoutMs=600_000,
        groupInstanceId="static",
        protocolType="c",
        protocols=[{"name": "p"}],
    )["memberId"]
    t.note("The group is still waiting for its assignment.")
    producer.commit_offset(generationIdOrMemberEpoch=1, memberId=member)
    t.ask("SyncGroup", 3, groupId=producer.group, generationId=1, memberId=member, groupInstanceId="static")
    for version in (3, 4, 5, 6):
        for generation, member_id, instance in (
            (1, member, "static"),
            (1, member, None),
            (2, member, None),
            (1, "stranger", None),
            (1, "stranger", "static"),
            (1, member, "other"),
            (-1, "", None),
            (1, "", None),
        ):
            producer.commit_offset(
                version, generationIdOrMemberEpoch=generation, memberId=member_id, groupInstanceId=instance
            )
    producer.commit_offset(2)
    verify(t.lines)


def test_matches_apache_kafka_on_offsets_are_fenced_by_a_consumer_group(t, verify):
    (producer,) = _producers(t, "epochs")
    member = ConsumerMember(t, producer.group, "a", [producer.topic])
    member.join(quiet=True)
    for version in (5, 6):
        for epoch in (member.epoch, member.epoch - 1, member.epoch + 1):
            producer.commit_offset(version, generationIdOrMemberEpoch=epoch, memberId=member.id)
    producer.commit_offset(6, partition=9)
    producer.commit_offset(6, topics=[{"topicId": "1" * 32, "partitions": [{}]}])
    verify(t.lines)


def test_matches_apache_kafka_on_list_and_describe(t, verify):
    empty, ongoing, committed, aborted = producers = _producers(t, "listed", 4)
    for producer in producers:
        producer.describe()
    ongoing.write().commit_offset()
    committed.write().finish(True)
    aborted.write().finish(False)
    t.ask(
        "DescribeTransactions",
        0,
        transactionalIds=[*(producer.id for producer in producers), "listed.unknown"],
    )
    ours = [producer.producer_id for producer in producers]
    for version, filters in (
        (0, {}),
        (0, {"stateFilters": ["Ongoing", "Empty", "ongoing"]}),
        (0, {"stateFilters": ["Sleeping"]}),
        (1, {"durationFilter": 3_600_000}),
        (2, {"transactionalIdPattern": r"listed\.[01]"}),
        (2, {"transactionalIdPattern": "listed"}),
        (2, {"transactionalIdPattern": ""}),
        (2, {"transactionalIdPattern": "("}),
    ):
        t.ask(
            "ListTransactions",
            version,
            hide_request=("producerIdFilters",),
            producerIdFilters=ours,
            **filters,
        )
    t.ask("ListTransactions", 0, hide_request=("producerIdFilters",), producerIdFilters=[empty.producer_id])
    verify(t.lines)


def _time_out(t, name, versions):
    """Lets a transaction time out, and returns its producer."""
    producer = TransactionalProducer(t, name, "timeout", versions).start(timeout_ms=2000)
    producer.add_partitions(3 if versions is OLD else 5, quiet=True)
    producer.await_state("CompleteAbort")
    producer.describe()
    return producer


def test_matches_apache_kafka_on_timeout(t, verify):
    t.topic("timeout", 2)
    for name, versions in (("timeout.v1", OLD), ("timeout.v2", NEW)):
        producer = _time_out(t, name, versions)
        producer.produce()
        producer.commit_offset()
        producer.end(True)
        copy.copy(producer).end(False)
        producer.init(with_ids=True)
    read(t, "timeout")
    verify(t.lines)


def test_matches_apache_kafka_on_deleted_topic(t, verify):
    (producer,) = _producers(t, "deleted")
    producer.write()
    t.ask("DeleteTopics", 5, timeoutMs=30000, topicNames=["deleted"])
    t.settle(
        "Metadata", 12, lambda response: response["topics"][0]["errorCode"] == 3, topics=[{"name": "deleted"}]
    )
    producer.finish(True).describe()
    verify(t.lines)


def _set_level(t, level, direction):
    t.ask(
        "UpdateFeatures",
        2,
        timeoutMs=30000,
        featureUpdates=[
            {"feature": "transaction.version", "maxVersionLevel": level, "upgradeType": direction}
        ],
    )
    t.settle(
        "ApiVersions",
        3,
        lambda response: (
            level
            == next(
                (
                    feature["maxVersionLevel"]
                    for feature in response["finalizedFeatures"]
                    if feature["name"] == "transaction.version"
                ),
                0,
            )
        ),
        clientSoftwareName="a",
        clientSoftwareVersion="1",
    )


def _without_address_header(record):
    """Removes the header dohle.address, which Apache Kafka ignores, from an encoded record that has it."""
    header = b"\2\x1adohle.address\x14/127.0.0.1"
    if not record.endswith(header):
        return record
    length_size = next(i for i, byte in enumerate(record) if byte < 0x80) + 1
    body = record[length_size : -len(header)] + b"\0"
    return wire.zigzag(len(body)) + body


def _note_state_records(t, producer, offset):
    """Records the bytes that the coordinator has written for a producer since `offset`, without ids and
    times.
    """
    response = t.ask(
        "Fetch",
        12,
        quiet=True,
        maxBytes=1_000_000,
        topics=[
            {
                "topic": STATE_TOPIC,
                "partitions": [{"partition": 0, "fetchOffset": offset, "partitionMaxBytes": 1_000_000}],
            }
        ],
    )
    recent_time = "|".join(f"{(int(time.time() * 1000) >> 24) - age:010x}" for age in (0, 1))
    for batch in batches(response["responses"][0]["partitions"][0]["records"]):
        if producer.id.encode() in batch["records"]:
            text = re.sub(f"({recent_time}).{{6}}", "<time>", _without_address_header(batch["records"]).hex())
            t.note(text.replace(f"{producer.producer_id:016x}", "<producer>"))


@pytest.mark.parametrize("level", [0, 1, 2])
def test_matches_apache_kafka_on_feature_level(t, verify, level):
    """The level decides the format of the records, and how the coordinator aborts a transaction by itself."""
    t.topic(f"level.{level}", 2)
    _set_level(t, level, _SAFE_DOWNGRADE if level < 2 else _UPGRADE)
    try:
        # Producer ids below 256 could be confused with other numbers in the bytes of a record.
        while t.ask("InitProducerId", 4, quiet=True, transactionalId=None)["producerId"] < 300:
            pass
        offset = t.ask(
            "ListOffsets",
            7,
            quiet=True,
            replicaId=-1,
            topics=[{"name": STATE_TOPIC, "partitions": [{"timestamp": -1}]}],
        )["topics"][0]["partitions"][0]["offset"]
        producer = TransactionalProducer(
            t, f"level.{level}", f"level.{level}", NEW if level == 2 else OLD
        ).start()
        producer.write().finish(True).write(partition=1)
        producer.init(with_ids=True)
        producer.await_state("CompleteAbort")
        producer.describe()
        producer.produce(partition=1, sequence=1)
        producer.end(True, 4)
        _note_state_records(t, producer, offset)
        producer.init(with_ids=True)
        read(t, producer.topic, 1)
        t.note("An open transaction survives the upgrade.")
        producer.start().write()
    finally:
        _set_level(t, 2, _UPGRADE)
    producer.end(True)
    verify(t.lines)


def test_matches_apache_kafka_on_restart(t, verify, broker):
    ongoing, bumped = _producers(t, "restart", 2)
    ongoing.write().commit_offset()
    stale = copy.copy(bumped)
    bumped.init(with_ids=True)
    copy.copy(stale).init(with_ids=True)
    _restart(t, broker, "restart")
    t.note("The previous epoch is not stored, so the repeated request is now fenced.")
    stale.init(with_ids=True)
    ongoing.describe()
    _fetch_offsets(ongoing)
    ongoing.produce(sequence=1)
    ongoing.finish(True)
    _fetch_offsets(ongoing)
    t.ask(
        "ListOffsets",
        7,
        replicaId=-1,
        isolationLevel=1,
        topics=[{"name": "restart", "partitions": [{"timestamp": -1}]}],
    )
    verify(t.lines)


def _store_epoch(producer, epoch):
    """Writes a record of version 0 with the state Empty, which the coordinator loads when it restarts."""
    key = struct.pack(">hh", 0, len(producer.id)) + producer.id.encode()
    value = struct.pack(
        ">hqhibiqq", 0, producer.producer_id, epoch, MAX_TIMEOUT_MS, 0, -1, int(time.time() * 1000), -1
    )
    producer.t.ask(
        "Produce",
        9,
        quiet=True,
        client_id="__admin_client",
        acks=-1,
        timeoutMs=30000,
        topicData=[
            {
                "name": STATE_TOPIC,
                "partitionData": [{"records": wire.batch([wire.record(0, key, value)], producer.t.now)}],
            }
        ],
    )
    producer.epoch = epoch


def test_matches_apache_kafka_on_epoch_exhaustion(t, verify, broker):
    committing, aborting, without_ids, with_ids, fenced = producers = _producers(t, "exhausted", 5)
    for producer in producers:
        _store_epoch(producer, 32765 if producer is committing else 32766)
    _restart(t, broker, "exhausted")
    committing.write().finish(True)
    for producer, commit in ((committing, True), (aborting, False)):
        repeating = copy.copy(producer.write())
        producer.end(commit)
        producer.await_markers()
        repeating.end(commit)
        producer.write().finish(True).describe()
    without_ids.init()
    repeating = copy.copy(with_ids)
    with_ids.init(with_ids=True)
    repeating.init(with_ids=True)
    fenced.write().init()
    fenced.await_state("CompleteAbort")
    fenced.describe()
    fenced.init()
    t.ask(
        "DescribeProducers",
        0,
        hide=("lastTimestamp", "coordinatorEpoch"),
        topics=[{"name": "exhausted", "partitionIndexes": [0]}],
    )
    verify(t.lines)


def test_matches_apache_kafka_on_id_expiry(protocol, broker_kind, tmp_path, verify):
    expiring = KINDS[broker_kind](
        tmp_path,
        {
            **CONFIG,
            "transactional.id.expiration.ms": "3000",
            "transaction.remove.expired.transaction.cleanup.interval.ms": "200",
        },
    ).start()
    with contextlib.ExitStack() as stack:
        stack.callback(expiring.kill)
        transcript = stack.enter_context(contextlib.closing(Transcript(protocol, expiring)))
        transcript.await_transaction_coordinator()
        transcript.topic("expiry")
        ongoing = TransactionalProducer(transcript, "ongoing", "expiry").start().write()
        finished = TransactionalProducer(transcript, "finished", "expiry").start().write().finish(True)
        finished.await_state("")
        ongoing.describe()
        finished.add_partitions()
        finished.produce()
        finished.end(False)
        finished.init(with_ids=True)
        verify(transcript.lines)


def test_only_an_unclean_restart_of_all_replicas_changes_the_producer_id(protocol, broker_kind, tmp_path):
    if broker_kind == "apache":
        pytest.skip("Apache Kafka always keeps the producer id.")
    single = KINDS[broker_kind](tmp_path, CONFIG).start()

    def init():
        with contextlib.closing(Transcript(protocol, single)) as transcript:
            transcript.await_transaction_coordinator()
            producer = TransactionalProducer(transcript, "restarted", "unused").start()
            return producer.producer_id, producer.epoch

    try:
        first_id, _ = init()
        single.restart()
        assert init() == (first_id, 1)
        single.kill_and_restart()
        with contextlib.closing(Transcript(protocol, single)) as transcript:
            transcript.await_transaction_coordinator()
        # The doubt about the lost epochs must outlive the process that has seen the election.
        single.restart()
        new_id, epoch = init()
        assert new_id != first_id and epoch == 0
        assert init() == (new_id, 1)
    finally:
        single.kill()
