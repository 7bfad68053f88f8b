"""Compares Dohle's streams groups (KIP-1071) with those of Apache Kafka, whose responses are in
expected/streams_groups/.
"""

import contextlib

import pytest

from conformance.wire.group_member import ConsumerMember
from conformance.wire.streams_member import StreamsMember, subtopology, topology
from conformance.wire.transcript import Transcript
from harness.broker import KINDS
from harness.scenario import eventually

TRANSCRIPTS = "streams_groups"
CONFIG = {
    "auto.create.topics.enable": "false",
    "group.streams.max.size": "3",
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.streams.num.standby.replicas": "1",
}
# By default, Apache Kafka computes at most one target assignment in a second.
APACHE_CONFIG = {"group.streams.assignment.interval.ms": "0"}
# These numbers depend on whether the internal topics appear all at once.
_EPOCHS = ("memberEpoch", "groupEpoch", "assignmentEpoch", "endpointInformationEpoch")


@pytest.fixture(scope="module")
def broker(protocol, broker_kind, tmp_path_factory):
    started = KINDS[broker_kind](
        tmp_path_factory.mktemp("streams-groups"),
        {**CONFIG, **(APACHE_CONFIG if broker_kind == "apache" else {})},
    )
    with contextlib.closing(Transcript(protocol, started.start())) as transcript:
        transcript.await_group_coordinator()
        for name, partitions in (("two", 2), ("three", 3)):
            transcript.topic(name, partitions)
    yield started
    started.kill()


@pytest.fixture
def t(protocol, broker):
    with contextlib.closing(Transcript(protocol, broker if broker.alive() else broker.start())) as transcript:
        yield transcript


def _member(t, group, name="a", epoch=0):
    return StreamsMember(t, group, name, topology(subtopology("0", ["two"]), epoch=epoch))


def _describe(t, *groups, version=1, hide=(), **fields):
    t.ask(
        "StreamsGroupDescribe",
        version,
        hide=hide,
        groupIds=list(groups),
        includeAuthorizedOperations=True,
        **fields,
    )


def _commit(t, group, member_id="", epoch=-1, version=9):
    offsets = [{"name": "two", "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}]
    t.ask(
        "OffsetCommit",
        version,
        groupId=group,
        memberId=member_id,
        generationIdOrMemberEpoch=epoch,
        topics=offsets,
    )


def test_matches_apache_kafka_on_join_move_and_leave(t, verify):
    first, second = _member(t, "move"), _member(t, "move", "b")
    first.join(rackId="north", clientTags=[{"key": "zone", "value": "1"}])
    first.acknowledge()
    _describe(t, "move")
    # The assignors need not agree on the task that moves.
    second.join(hide=("partitions",))
    for member in (first, first, second, second):
        member.acknowledge(hide=("partitions",))
    second.leave()
    first.heartbeat()
    first.acknowledge()
    first.leave()
    first.leave()
    _describe(t, "move", "unknown", "")
    t.ask("DeleteGroups", 2, groupsNames=["move"])
    _describe(t, "move")
    verify(t.lines)


def test_matches_apache_kafka_on_static_members(t, verify):
    first, second, other = (_member(t, "static", name) for name in "abc")
    static = {"instanceId": "pod", "hide": _EPOCHS[3:]}
    first.join(processId="process", userEndpoint={"host": "first", "port": 80}, **static)
    first.acknowledge(endpointInformationEpoch=-1, **static)
    second.join(**static)
    second.heartbeat(memberEpoch=first.epoch, **static)
    second.heartbeat(memberEpoch=-2, instanceId="unknown")
    first.heartbeat(memberEpoch=-2, **static)
    _describe(t, "static")
    t.note("the successor gets the tasks in the same epoch, and does not inherit the endpoint")
    second.join(processId="process", endpointInformationEpoch=-1, **static)
    first.heartbeat(memberEpoch=second.epoch, **static)
    _describe(t, "static")
    _commit(t, "static", second.id, second.epoch)
    t.note("another process raises the epoch")
    second.heartbeat(memberEpoch=-2, **static)
    other.join(endpointInformationEpoch=-1, **static)
    other.leave(**static)
    _describe(t, "static")
    verify(t.lines)


def test_matches_apache_kafka_on_task_offsets(t, verify):
    def offsets(*partitions):
        return [{"subtopologyId": "0", "partition": p, "offset": 10 + p} for p in partitions]

    member = _member(t, "progress")
    member.join(taskOffsets=offsets(1, 0, 7), taskEndOffsets=offsets(0))
    member.acknowledge(version=0, taskEndOffsets=offsets(1))
    _describe(t, "progress", "unknown", includeTopologyDescription=True)
    member.heartbeat(taskOffsets=offsets(1, 1))
    member.heartbeat(taskOffsets=[])
    _describe(t, "progress", version=0)
    t.ask("StreamsGroupTopologyDescriptionUpdate", 0, groupId="progress", memberId=member.id)
    verify(t.lines)


def test_matches_apache_kafka_on_group_settings(t, verify):
    settings = {
        "streams.task.offset.interval.ms": "20000",
        "streams.acceptable.recovery.lag": "5000000000",
        "streams.rack.aware.assignment.tags": "zone, rack,cell",
    }
    configs = [{"name": name, "value": value} for name, value in settings.items()]
    group = {"resourceType": 32, "resourceName": "settings"}
    t.ask("IncrementalAlterConfigs", 1, resources=[{**group, "configs": configs}])
    member = _member(t, "settings")
    eventually(lambda: member.join(quiet=True)["status"], "the coordinator has the group's settings")
    member.acknowledge(hide=_EPOCHS, clientTags=[{"key": "rack", "value": "1"}])
    member.acknowledge(version=0, hide=_EPOCHS)
    verify(t.lines)


def test_matches_apache_kafka_on_a_task_that_changes_its_role(t, verify):
    parts = topology(subtopology("0", ["two"], stateChangelogTopics=[{"name": "roles-log"}]))
    t.topic("roles-log", 2)
    first, second = (StreamsMember(t, "roles", name, parts) for name in "ab")
    # The assignors need not agree on the task that moves.
    hide = ("partitions",)
    first.join()
    first.acknowledge()
    second.join(hide=hide)
    for member in (second, first, first, second, second, first):
        member.acknowledge(hide=hide)
    second.leave()
    first.heartbeat(hide=hide)
    verify(t.lines)


def test_matches_apache_kafka_on_invalid_heartbeats(t, verify):
    member = _member(t, "invalid")
    task = [{"subtopologyId": "0", "partitions": [0]}]
    for fields in (
        {"groupId": ""},
        {"memberId": ""},
        {"rackId": ""},
        {"instanceId": ""},
        {"rebalanceTimeoutMs": -1},
        {"topology": None},
        {"activeTasks": None},
        {"activeTasks": task},
        {"standbyTasks": task},
        {"warmupTasks": task},
        {"memberEpoch": 1},
    ):
        member.join(**fields)
    for epoch in (1, -1, -2, -3):
        member.heartbeat(memberEpoch=epoch)
    member.join()
    member.acknowledge(memberEpoch=9)
    member.acknowledge(memberId="unknown")
    member.heartbeat(activeTasks=task)
    member.acknowledge(activeTasks=[{"subtopologyId": "9", "partitions": [0]}])
    member.acknowledge(activeTasks=[{"subtopologyId": "0", "partitions": [2]}])
    t.note("the fourth member exceeds group.streams.max.size")
    for name in "bcd":
        _member(t, "invalid", name).join()
    verify(t.lines)


def test_matches_apache_kafka_on_topologies(t, verify):
    both = [{"sourceTopics": [0, 1]}]
    for number, part in enumerate(
        (
            subtopology("0", ["missing", "two", "absent"]),
            subtopology("0", ["two", "three"], copartitionGroups=both),
            subtopology("0", ["two", "three"]),
            subtopology("0", ["two"], stateChangelogTopics=[{"name": "three"}]),
            subtopology("0", ["two"], stateChangelogTopics=[{"name": "log", "partitions": 2}]),
            subtopology("0", ["two"], sourceTopicRegex=["t.*"]),
            subtopology("0", ["__consumer_offsets"]),
            subtopology("0", ["not a name"]),
        )
    ):
        StreamsMember(t, f"topology{number}", "a", topology(part)).join()
    _describe(t, "topology0", "topology1")
    t.note("a group keeps its first topology")
    _member(t, "updated", epoch=1).join()
    for epoch in (1, 2, 0):
        StreamsMember(t, "updated", "b", topology(subtopology("0", ["three"]), epoch=epoch)).join()
    verify(t.lines)


def test_matches_apache_kafka_on_internal_topics_and_standbys(t, verify):
    changelog = {"name": "app-log", "topicConfigs": [{"key": "cleanup.policy", "value": "compact"}]}
    parts = topology(
        subtopology("0", ["two"], repartitionSinkTopics=["app-shuffled"]),
        subtopology(
            "1", repartitionSourceTopics=[{"name": "app-shuffled"}], stateChangelogTopics=[changelog]
        ),
    )
    first, second = (StreamsMember(t, "app", name, parts) for name in "ab")
    first.join()
    first.await_tasks(4)
    _describe(t, "app", hide=_EPOCHS)
    resources = [{"resourceType": 2, "resourceName": "app-log", "configurationKeys": ["cleanup.policy"]}]
    t.ask("DescribeConfigs", 4, resources=resources)
    second.join(quiet=True)
    second.await_tasks(2, standby=1, others=[first])
    first.await_tasks(2, standby=1, others=[second])
    second.leave()
    first.await_tasks(4)
    verify(t.lines)


def test_matches_apache_kafka_on_endpoints_and_shutdown(t, verify):
    first, second = _member(t, "shutdown"), _member(t, "shutdown", "b")
    first.join(hide=_EPOCHS[3:], userEndpoint={"host": "first", "port": 80})
    first.acknowledge(hide=_EPOCHS[3:], endpointInformationEpoch=-1)
    second.join(quiet=True)
    second.leave(shutdownApplication=True)
    first.acknowledge(hide=_EPOCHS[3:], endpointInformationEpoch=-1)
    first.leave()
    t.note("the request ends when the group is empty")
    second.join(hide=(*_EPOCHS[3:], "partitionsByUserEndpoint"))
    verify(t.lines)


def test_matches_apache_kafka_on_offsets_and_other_group_types(t, verify):
    member = _member(t, "offsets")
    member.join()
    for member_id, epoch in (
        (member.id, member.epoch),
        (member.id, 1),
        (member.id, 9),
        ("other", 2),
        ("", -1),
    ):
        _commit(t, "offsets", member_id, epoch)
    _commit(t, "offsets", member.id, member.epoch, version=8)
    t.ask("OffsetFetch", 9, groups=[{"groupId": "offsets", "topics": None}])
    t.ask("OffsetDelete", 0, groupId="offsets", topics=[{"name": "two", "partitions": [{}]}])
    t.ask("DeleteGroups", 3, groupsNames=["offsets"])
    t.ask("DescribeGroups", 6, groups=["offsets"])
    ConsumerMember(t, "offsets", "consumer", ["two"]).join()
    ConsumerMember(t, "consumers", "consumer", ["two"]).join(quiet=True)
    _commit(t, "classic")
    for group in ("consumers", "classic"):
        _describe(t, group)
        _member(t, group).join()
    t.ask("OffsetFetch", 9, groups=[{"groupId": "classic", "topics": None}])
    verify(t.lines)
