"""Compares Dohle's consumer groups (KIP-848) with those of Apache Kafka, whose responses are in
expected/consumer_groups/.
"""

import contextlib

import pytest

from conformance.wire.group_member import LEAVE_TEMPORARILY, ClassicMember, ConsumerMember
from conformance.wire.transcript import Transcript
from harness.broker import KINDS
from harness.scenario import eventually

TRANSCRIPTS = "consumer_groups"
FOUR, TWO = "t1", "t2"  # The topics have four and two partitions.
ALL = [0, 1, 2, 3]
CONFIG = {
    "auto.create.topics.enable": "false",
    "group.consumer.max.size": "3",
    **dict.fromkeys(
        f"group.consumer.{name}.ms"
        for name in ("session.timeout", "min.session.timeout", "heartbeat.interval", "min.heartbeat.interval")
    ),
}
# By default, Apache Kafka computes at most one target assignment in a second. Dohle's default must act like
# this setting.
APACHE_CONFIG = {"group.consumer.assignment.interval.ms": "0"}
_GROUP_RESOURCE = 32
_UPGRADE, _SAFE_DOWNGRADE = 1, 2


@pytest.fixture(scope="module")
def broker(protocol, broker_kind, tmp_path_factory):
    started = KINDS[broker_kind](
        tmp_path_factory.mktemp("consumer-groups"),
        {**CONFIG, **(APACHE_CONFIG if broker_kind == "apache" else {})},
    )
    with contextlib.closing(Transcript(protocol, started.start())) as transcript:
        started.topic_ids = {FOUR: transcript.topic(FOUR, 4), TWO: transcript.topic(TWO, 2)}
    yield started
    started.kill()


@pytest.fixture
def t(protocol, broker):
    with contextlib.closing(Transcript(protocol, broker if broker.alive() else broker.start())) as transcript:
        transcript.unordered = transcript.unordered | {"topicPartitions"}
        transcript.name_topic_ids(broker.topic_ids.values())
        transcript.await_group_coordinator()
        yield transcript


def _members(t, group, names, topics=(FOUR,), **identity):
    return [ConsumerMember(t, group, name, topics, **identity) for name in names]


def _describe(t, group):
    t.ask("ConsumerGroupDescribe", 1, groupIds=[group])


def _describe_as_both_types(t, group):
    _describe(t, group)
    t.ask("DescribeGroups", 6, groups=[group])
    t.note(
        "listed as "
        + t.text(
            [entry for entry in t.ask("ListGroups", 5, quiet=True)["groups"] if entry["groupId"] == group]
        )
    )


def _await_partitions(member, count):
    """Sends unrecorded heartbeats until the member has acknowledged `count` partitions."""
    eventually(
        lambda: member.acknowledge(quiet=True) and len(member.partitions()) == count,
        f"{member.id} has {count} partitions",
    )
    member.acknowledge(quiet=True)


def _share(first, second):
    """Lets two members join, and moves half of the partitions from the first to the second."""
    first.join()
    second.join(waits=True)
    first.heartbeat(waits=True)
    first.acknowledge()
    second.heartbeat()


def _commit(t, group, member_id, epoch, partitions=(0,), version=9, topic_id=None):
    """Commits offsets of the topic FOUR, and records only the error codes."""
    topic = {"topicId": topic_id} if version >= 10 else {"name": FOUR}
    response = t.ask(
        "OffsetCommit",
        version,
        quiet=True,
        groupId=group,
        memberId=member_id,
        generationIdOrMemberEpoch=epoch,
        topics=[
            {**topic, "partitions": [{"partitionIndex": index, "committedOffset": 1} for index in partitions]}
        ],
    )
    t.lines += [
        f"> OffsetCommit {version} "
        f"{t.text({'memberId': member_id, 'epoch': epoch, 'partitions': list(partitions)})}",
        f"< {[partition['errorCode'] for partition in response['topics'][0]['partitions']]}",
    ]


def _configure(t, group, validate_only=False, **settings):
    configs = [
        {"name": name.replace("_", "."), "configOperation": 0, "value": str(value)}
        for name, value in settings.items()
    ]
    t.ask(
        "IncrementalAlterConfigs",
        1,
        validateOnly=validate_only,
        resources=[{"resourceType": _GROUP_RESOURCE, "resourceName": group, "configs": configs}],
    )


def _await_setting(t, group, name, value):
    t.settle(
        "DescribeConfigs",
        4,
        lambda response: response["results"][0]["configs"][0]["value"] == str(value),
        resources=[{"resourceType": _GROUP_RESOURCE, "resourceName": group, "configurationKeys": [name]}],
    )


def test_matches_apache_kafka_on_invalid_heartbeats(t, verify):
    [a] = _members(t, "invalid", "a")
    a.heartbeat(memberEpoch=5)
    a.leave()
    for fields in (
        {"memberId": ""},
        {"subscribedTopicNames": None},
        {"topicPartitions": None},
        {"serverAssignor": "sticky"},
        {"groupId": " "},
        {"instanceId": ""},
        {"rackId": ""},
        {"memberEpoch": -3},
        {"rebalanceTimeoutMs": -1},
        {"subscribedTopicNames": None, "subscribedTopicRegex": "t[*"},
        {"subscribedTopicNames": None, "subscribedTopicRegex": "(?!x)t.*"},
    ):
        a.join(**fields)
    t.note("In version 0, the coordinator chooses the member id.")
    a.join(version=0, groupId="invalid.v0", memberId="")
    t.ask("ConsumerGroupDescribe", 0, groupIds=["", "nobody"])
    verify(t.lines)


@pytest.mark.quick
def test_matches_apache_kafka_on_join_move_and_leave(t, verify):
    a, b, stranger = _members(t, "move", "abz")
    a.join()
    a.heartbeat()
    a.acknowledge()
    a.full_heartbeat()
    stranger.heartbeat(memberEpoch=3)
    a.heartbeat(memberEpoch=99)
    b.join(waits=True)
    b.heartbeat(waits=True)
    old_epoch = a.epoch
    a.heartbeat(waits=True)
    t.note("A heartbeat without the owned partitions does not confirm the revocation.")
    a.heartbeat(waits=True)
    _describe(t, "move")
    a.acknowledge()
    t.note("The members repeat requests whose responses were lost.")
    a.acknowledge(memberEpoch=old_epoch)
    # The explicit default lets deliberate.py identify this request.
    a.heartbeat(memberEpoch=old_epoch, rackId=None)
    b.heartbeat()
    b.heartbeat()
    b.acknowledge(topicPartitions=[])
    b.join()
    _describe_as_both_types(t, "move")
    a.leave()
    a.leave()
    b.leave()
    _describe(t, "move")
    verify(t.lines)


def test_matches_apache_kafka_on_static_members(t, verify):
    first, second, stranger = _members(t, "static", "123", instanceId="one")
    epoch = first.join()["memberEpoch"]
    second.join()
    first.leave(LEAVE_TEMPORARILY)
    _describe(t, "static")
    second.join()
    first.heartbeat(memberEpoch=epoch)
    second.leave(LEAVE_TEMPORARILY, instanceId=None)
    stranger.heartbeat(memberEpoch=3, instanceId="unknown")
    second.leave()
    _describe(t, "static")
    verify(t.lines)


def test_matches_apache_kafka_on_regular_expressions(t, verify):
    [a] = _members(t, "regex", "a", topics=())
    a.join(waits=True, subscribedTopicNames=None, subscribedTopicRegex="t.")
    _await_partitions(a, 6)
    a.heartbeat()
    _describe(t, "regex")
    t.note("The member replaces the expression with a name.")
    a.heartbeat(waits=True, subscribedTopicNames=[TWO], subscribedTopicRegex="")
    a.acknowledge()
    _describe(t, "regex")
    verify(t.lines)


def test_matches_apache_kafka_on_range_assignor_and_size_limit(t, verify):
    members = _members(t, "range", "abcd", topics=(FOUR, TWO))
    for member in members:
        member.join(waits=True, serverAssignor="range", rackId="rack")
    for _ in range(2):
        for member in members[:3]:
            member.acknowledge(waits=True)
    _describe(t, "range")
    verify(t.lines)


def test_matches_apache_kafka_on_topic_changes(t, verify):
    [a] = _members(t, "topics", "a", topics=["later"])
    a.join()
    t.topic("later", 1)
    _await_partitions(a, 1)
    t.ask("CreatePartitions", 3, timeoutMs=10000, topics=[{"name": "later", "count": 3, "assignments": None}])
    _await_partitions(a, 3)
    _describe(t, "topics")
    t.ask("DeleteTopics", 5, timeoutMs=10000, topicNames=["later"])
    _await_partitions(a, 0)
    _describe(t, "topics")
    verify(t.lines)


def test_matches_apache_kafka_on_rebalance_timeout(t, verify):
    a, b = _members(t, "slow", "ab")
    a.join(rebalanceTimeoutMs=100)
    b.join(waits=True)
    a.heartbeat(waits=True)
    _await_partitions(b, 4)
    a.acknowledge()
    _describe(t, "slow")
    verify(t.lines)


def test_matches_apache_kafka_on_commits_of_members(t, verify, broker):
    a, b = _members(t, "commits", "ab")
    first_epoch = a.join()["memberEpoch"]
    for version in (8, 9, 10):
        for epoch in (a.epoch, a.epoch - 1, a.epoch + 1, -1):
            for member_id in (a.id, "nobody", ""):
                _commit(t, "commits", member_id, epoch, version=version, topic_id=broker.topic_ids[FOUR])
    t.note(
        "An older epoch is valid for the partitions that the member had at that epoch and still has "
        "(KIP-1251)."
    )
    _share(a, b)
    for member, partitions in ((a, a.partitions()), (a, b.partitions()), (a, ALL), (b, b.partitions())):
        _commit(t, "commits", member.id, first_epoch, partitions)
    for member_id, epoch in ((a.id, a.epoch), (a.id, first_epoch), ("nobody", a.epoch), (None, -1)):
        t.ask(
            "OffsetFetch",
            9,
            groups=[{"groupId": "commits", "memberId": member_id, "memberEpoch": epoch, "topics": None}],
        )
    _commit(t, "commits.unknown", a.id, 1)
    verify(t.lines)


def test_matches_apache_kafka_on_deletion(t, verify):
    [a] = _members(t, "deletion", "a")
    a.join()
    _commit(t, "deletion", a.id, a.epoch)
    for _ in range(2):
        t.ask(
            "OffsetDelete",
            0,
            groupId="deletion",
            topics=[{"name": name, "partitions": [{"partitionIndex": 0}]} for name in (FOUR, TWO)],
        )
        t.ask("DeleteGroups", 2, groupsNames=["deletion"])
        a.leave()
    _describe_as_both_types(t, "deletion")
    verify(t.lines)


def test_matches_apache_kafka_on_upgrade_and_downgrade(t, verify):
    old, [new] = ClassicMember(t, "mixed", FOUR).enter(), _members(t, "mixed", "n")
    old.sync(ALL)
    old.heartbeat()
    _describe_as_both_types(t, "mixed")
    new.heartbeat(memberEpoch=3)
    new.join(waits=True)
    _describe_as_both_types(t, "mixed")
    old.heartbeat()
    new.heartbeat(waits=True)
    for owned in (ALL, ALL[:2]):
        old.join(owned)
        old.sync()
        old.heartbeat()
        new.heartbeat(waits=owned == ALL)
    _describe_as_both_types(t, "mixed")
    t.note("The last member with the consumer protocol leaves.")
    new.leave()
    _describe_as_both_types(t, "mixed")
    old.heartbeat()
    old.join(ALL[:2])
    old.sync(ALL)
    _describe_as_both_types(t, "mixed")
    t.note("An empty group takes the protocol of its next member.")
    old.leave()
    new.join()
    _describe_as_both_types(t, "mixed")
    new.leave()
    _describe_as_both_types(t, "mixed")
    ClassicMember(t, "mixed", FOUR).join()
    _describe_as_both_types(t, "mixed")
    verify(t.lines)


def test_matches_apache_kafka_on_classic_members_in_a_consumer_group(t, verify):
    [new] = _members(t, "guests", "n")
    new.join()
    old = ClassicMember(t, "guests", FOUR, "instance").enter()
    old.sync()
    old.heartbeat()
    for fields in ({"protocol": "roundrobin"}, {"protocolType": "connect"}):
        ClassicMember(t, "guests", FOUR).enter(**fields)
    new.heartbeat(waits=True)
    new.acknowledge()
    old.heartbeat()
    old.join()
    for fields in ({"generationId": 99}, {"protocolName": "roundrobin"}, {"memberId": "nobody"}, {}):
        old.sync(**fields)
    for generation in (old.generation, old.generation + 1):
        old.heartbeat(generationId=generation)
        _commit(t, "guests", old.id, generation, version=8)
    t.note("The static member restarts.")
    successor = ClassicMember(t, "guests", FOUR, "instance").enter()
    successor.sync()
    old.heartbeat()
    _describe(t, "guests")
    successor.leave()
    new.heartbeat()
    verify(t.lines)


def test_matches_apache_kafka_on_refused_upgrades(t, verify):
    ClassicMember(t, "custom", FOUR).enter().sync(ALL, user_data=b"state")
    ClassicMember(t, "connect", FOUR).enter(protocolType="connect").sync(ALL, protocolType="connect")
    for group in ("custom", "connect"):
        ConsumerMember(t, group, "n", [FOUR]).join()
        _describe_as_both_types(t, group)
    verify(t.lines)


def test_matches_apache_kafka_on_group_configuration(t, verify):
    for settings in (
        {"consumer_session_timeout_ms": 1000},
        {"consumer_session_timeout_ms": 61000},
        {"consumer_heartbeat_interval_ms": 100},
        {"consumer_heartbeat_interval_ms": "soon"},
        {"consumer_assignment_interval_ms": 16000},
        {"unknown": 1},
    ):
        _configure(t, "configured", **settings)
    _configure(t, "configured", validate_only=True, consumer_session_timeout_ms=50000)
    _configure(t, "configured", consumer_heartbeat_interval_ms=7000, consumer_assignment_interval_ms=15000)
    _await_setting(t, "configured", "consumer.heartbeat.interval.ms", 7000)
    for keys in (None, ["consumer.heartbeat.interval.ms", "consumer.session.timeout.ms"]):
        t.ask(
            "DescribeConfigs",
            4,
            includeSynonyms=bool(keys),
            resources=[
                {"resourceType": _GROUP_RESOURCE, "resourceName": "configured", "configurationKeys": keys}
            ],
        )
    t.ask("ListConfigResources", 1, resourceTypes=[_GROUP_RESOURCE])
    a, b = _members(t, "configured", "ab")
    a.join()
    t.note("The next target assignment is computed only after the assignment interval.")
    b.join(waits=True)
    _describe(t, "configured")
    verify(t.lines)


def test_matches_apache_kafka_on_restart(t, verify, broker):
    a, b = _members(t, "restart", "ab")
    a.join()
    b.join(waits=True)
    a.heartbeat(waits=True)
    t.close()
    broker.restart()
    t.await_group_coordinator()
    _describe(t, "restart")
    b.heartbeat(waits=True)
    a.acknowledge()
    b.heartbeat()
    verify(t.lines)


def test_matches_apache_kafka_on_feature_level_0(t, verify):
    def set_level(level, upgrade_type):
        t.ask(
            "UpdateFeatures",
            2,
            timeoutMs=10000,
            featureUpdates=[
                {"feature": "group.version", "maxVersionLevel": level, "upgradeType": upgrade_type}
            ],
        )
        t.settle(
            "ApiVersions",
            4,
            lambda response: (
                any(
                    f["name"] == "group.version" and f["maxVersionLevel"]
                    for f in response["finalizedFeatures"]
                )
                == level
            ),
            clientSoftwareName="wire",
            clientSoftwareVersion="1",
        )

    [a] = _members(t, "disabled", "a")
    set_level(0, _SAFE_DOWNGRADE)
    a.join()
    _describe(t, "disabled")
    set_level(1, _UPGRADE)
    a.join()
    verify(t.lines)
