"""Compares Dohle's share groups (KIP-932) with those of Apache Kafka, whose responses are in
expected/share_groups/.

Each test has its own topic and its own group, which both have the name of the test.
"""

import base64
import contextlib
import time

import pytest

from conformance.wire.group_member import ConsumerMember
from conformance.wire.scenarios.asking import UNKNOWN_ID, ZERO
from conformance.wire.share_member import CLOSE, ShareMember, acknowledgement
from conformance.wire.transactional_producer import TransactionalProducer
from conformance.wire.transcript import RECORD_TIME, Transcript
from harness import wire
from harness.broker import KINDS
from harness.scenario import eventually
from harness.share_consumer import ACCEPT, GAP, RECORD_LIMIT, REJECT, RELEASE, RENEW, decode_records

TRANSCRIPTS = "share_groups"
CONFIG = {
    "auto.create.topics.enable": "false",
    "log.retention.ms": "-1",
    "group.share.max.size": "3",
    "group.share.min.record.lock.duration.ms": "1000",
    "share.coordinator.state.topic.num.partitions": "1",
}
# By default, Apache Kafka computes at most one target assignment in a second. Dohle's default must act like
# this setting. The second setting only shortens the test.
APACHE_CONFIG = {
    "group.share.assignment.interval.ms": "0",
    "group.share.initialize.retry.interval.ms": "5000",
}
_TOPIC_RESOURCE, _BROKER_RESOURCE, _GROUP_RESOURCE, _SHARE_KEY = 2, 4, 32, 2
_LETTER_TOPIC, _COPIES = "errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable"
_ACCEPTS_LETTERS = ("errors.deadletterqueue.group.enable", "true")
_AVAILABLE, _ACKNOWLEDGED, _ARCHIVING, _ARCHIVED = 0, 2, 3, 4
_UPGRADE, _SAFE_DOWNGRADE = 1, 2
# Apache Kafka needs one more epoch than Dohle for a new topic. The test of the first join shows that.
_EPOCHS = ("memberEpoch", "groupEpoch", "assignmentEpoch")


class Queue:
    """Holds a topic with two partitions and a group that reads it from the earliest offset."""

    def __init__(self, t, name):
        self.t, self.name = t, name
        self.id = t.topic(name, 2)
        t.name_topic_ids([self.id])
        self.configure({"share.auto.offset.reset": "earliest"})

    def configure(self, settings):
        resource = {"resourceType": _GROUP_RESOURCE, "resourceName": self.name}
        configs = [{"name": name, "value": value} for name, value in settings.items()]
        self.t.ask("IncrementalAlterConfigs", 1, quiet=True, resources=[{**resource, "configs": configs}])
        self.t.settle(
            "DescribeConfigs",
            4,
            lambda a: {c["name"]: c["value"] for c in a["results"][0]["configs"]} == settings,
            resources=[{**resource, "configurationKeys": list(settings)}],
        )
        self.t.note(f"the group has {settings}")

    def produce(self, *sizes, timestamp=RECORD_TIME, value=b"v"):
        """Appends one batch of each size to partition 0."""
        for size in sizes:
            batch = wire.batch([wire.record(i, b"k", value) for i in range(size)], timestamp)
            data = [{"name": self.name, "partitionData": [{"index": 0, "records": batch}]}]
            self.t.ask("Produce", 9, quiet=True, acks=-1, timeoutMs=30_000, topicData=data)
        self.t.note(f"partition 0 gets batches of {list(sizes)} records")

    def member(self, name="a", t=None):
        return ShareMember(t or self.t, self.name, name, [self.name], self.id)

    def joined(self):
        """Returns a member that has both partitions."""
        return self.member().await_partitions(2)

    def describe(self):
        self.t.ask("ShareGroupDescribe", 1, hide=_EPOCHS, groupIds=[self.name])

    def offsets(self, version=1, topics=None):
        self.t.ask("DescribeShareGroupOffsets", version, groups=[{"groupId": self.name, "topics": topics}])

    def lag(self):
        """Leaves out the start offset, which Apache Kafka stores only with the next acknowledgement."""
        groups = [{"groupId": self.name, "topics": None}]
        self.t.ask("DescribeShareGroupOffsets", 1, hide=("startOffset",), groups=groups)

    def alter(self, offsets, group=None, topic=None):
        partitions = [{"partitionIndex": index, "startOffset": offset} for index, offset in offsets.items()]
        topics = [{"topicName": topic or self.name, "partitions": partitions}]
        self.t.ask("AlterShareGroupOffsets", 0, groupId=self.name if group is None else group, topics=topics)

    def delete_offsets(self, group=None, topic=None):
        topics = [{"topicName": topic or self.name}]
        self.t.ask("DeleteShareGroupOffsets", 0, groupId=self.name if group is None else group, topics=topics)

    def state(self, verb, version=0, group=None, topic_id=None, **fields):
        """Sends a request of the share coordinator, by default for partition 0."""
        api = "ReadShareGroupStateSummary" if verb == "Summary" else f"{verb}ShareGroupState"
        topics = [{"topicId": topic_id or self.id, "partitions": [{"partition": 0, **fields}]}]
        self.t.ask(api, version, groupId=self.name if group is None else group, topics=topics)


@pytest.fixture(scope="module")
def broker(protocol, broker_kind, tmp_path_factory):
    started = KINDS[broker_kind](
        tmp_path_factory.mktemp("share-groups"),
        {**CONFIG, **(APACHE_CONFIG if broker_kind == "apache" else {})},
    )
    with contextlib.closing(Transcript(protocol, started.start())) as transcript:
        transcript.await_group_coordinator()
        Queue(transcript, "first").joined()  # This makes the broker create and load __share_group_state.
    yield started
    started.kill()


@pytest.fixture
def t(protocol, broker):
    with contextlib.closing(Transcript(protocol, broker if broker.alive() else broker.start())) as transcript:
        transcript.unordered = transcript.unordered | {"topicPartitions"}
        yield transcript


@pytest.fixture
def other(t):
    """Yields a transcript with a second connection, which adds to the lines of `t`."""
    with contextlib.closing(t.on_new_connection()) as transcript:
        yield transcript


@pytest.fixture
def queue(request, t):
    return Queue(t, request.node.name.removeprefix("test_matches_apache_kafka_on_"))


def _state_batch(first, last, state, count=1):
    return {"firstOffset": first, "lastOffset": last, "deliveryState": state, "deliveryCount": count}


def test_matches_apache_kafka_on_first_join(t, queue, verify):
    member = queue.member()
    member.join()
    member.await_partitions(2)
    member.heartbeat()
    t.ask("ShareGroupDescribe", 1, groupIds=[queue.name], includeAuthorizedOperations=True)
    verify(t.lines)


def test_matches_apache_kafka_on_join_and_leave(t, queue, verify):
    first, second = queue.joined(), queue.member("b")
    first.heartbeat(hide=_EPOCHS, subscribedTopicNames=[queue.name], rackId="north")
    # The assignors need not agree on the partition that moves.
    second.join(hide=(*_EPOCHS, "partitions"))
    first.await_partitions(1)
    second.leave()
    first.await_partitions(2)
    queue.describe()
    for filters in (
        {},
        {"typesFilter": ["share"], "statesFilter": ["stable"]},
        {"typesFilter": ["consumer"]},
    ):
        groups = t.ask("ListGroups", 5, quiet=True, **filters)["groups"]
        t.note(f"{filters} lists {t.text([group for group in groups if group['groupId'] == queue.name])}")
    first.heartbeat(hide=_EPOCHS, subscribedTopicNames=["missing"])
    queue.describe()
    first.leave()
    first.leave()
    queue.describe()
    verify(t.lines)


def test_matches_apache_kafka_on_invalid_heartbeats(t, queue, verify):
    member = ShareMember(t, queue.name, "a", ["missing"])
    for fields in (
        {"groupId": ""},
        {"groupId": " "},
        {"memberId": ""},
        {"memberId": "m" * 37},
        {"rackId": ""},
        {"subscribedTopicNames": None},
        {"subscribedTopicNames": []},
        {"memberEpoch": -2},
        {"memberEpoch": 1},
        {"memberEpoch": CLOSE},
    ):
        member.join(**fields)
    member.join()
    member.heartbeat(memberEpoch=9)
    member.heartbeat(memberEpoch=1)
    member.heartbeat(memberId="unknown")
    member.leave(memberId="unknown")
    member.join()
    t.note("the fourth member exceeds group.share.max.size")
    for name in "bcd":
        ShareMember(t, queue.name, name, ["missing"]).join()
    t.ask("ShareGroupDescribe", 1, groupIds=["", "unknown"])
    t.ask("ShareGroupDescribe", 1, groupIds=[])
    verify(t.lines)


def test_matches_apache_kafka_on_other_group_types(t, queue, verify):
    queue.joined()
    offsets = [{"name": queue.name, "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}]
    ConsumerMember(t, queue.name, "consumer", [queue.name]).join()
    protocols = {"protocolType": "consumer", "protocols": [{"name": "range"}]}
    t.ask("JoinGroup", 9, groupId=queue.name, sessionTimeoutMs=10_000, **protocols)
    t.ask("ConsumerGroupDescribe", 1, groupIds=[queue.name])
    t.ask("DescribeGroups", 6, groups=[queue.name])
    t.ask("OffsetCommit", 9, groupId=queue.name, topics=offsets)
    t.ask("OffsetFetch", 9, groups=[{"groupId": queue.name, "topics": None}])
    t.ask("OffsetDelete", 0, groupId=queue.name, topics=[{"name": queue.name, "partitions": [{}]}])
    ConsumerMember(t, "consumers", "consumer", [queue.name]).join(quiet=True)
    t.ask("OffsetCommit", 9, quiet=True, groupId="classic", topics=offsets)
    for group in ("consumers", "classic"):
        ShareMember(t, group, "a", [queue.name]).join()
        t.ask("ShareGroupDescribe", 1, groupIds=[group])
        t.ask("DescribeShareGroupOffsets", 1, groups=[{"groupId": group, "topics": None}])
        queue.alter({0: 0}, group)
        queue.delete_offsets(group)
    verify(t.lines)


@pytest.mark.parametrize("version", [1, 2])
def test_matches_apache_kafka_on_acknowledgements(t, version, verify):
    queue = Queue(t, f"acknowledgements{version}")
    queue.produce(5, 5)
    member = queue.joined()
    member.fetch(version=version)
    member.acknowledge(acknowledgement(0, 1, ACCEPT), version=version)
    queue.lag()
    member.acknowledge(acknowledgement(2, 6, RELEASE, REJECT, GAP, ACCEPT, RELEASE), version=version)
    queue.lag()
    member.fetch(version=version)
    member.fetch(acknowledgement(2, 2, ACCEPT), acknowledgement(6, 9, ACCEPT), version=version, empty=True)
    queue.lag()
    verify(t.lines)


def test_matches_apache_kafka_on_invalid_acknowledgements(t, other, queue, verify):
    queue.produce(5, 5)
    member, rival = queue.joined(), queue.member("b", other)
    member.fetch(maxRecords=5, batchSize=5)
    rival.fetch()
    for batches in (
        [acknowledgement(0, 2, ACCEPT, ACCEPT)],
        [acknowledgement(0, 2)],
        [acknowledgement(2, 0, ACCEPT)],
        [acknowledgement(0, 2, ACCEPT), acknowledgement(1, 3, ACCEPT)],
        [acknowledgement(3, 3, ACCEPT), acknowledgement(0, 0, ACCEPT)],
        [acknowledgement(0, 0, 5)],
        [acknowledgement(0, 0, -1)],
        [acknowledgement(0, 0, RENEW)],
        [acknowledgement(5, 9, ACCEPT)],
        [acknowledgement(20, 21, ACCEPT)],
        [acknowledgement(0, 4, ACCEPT), acknowledgement(5, 5, ACCEPT)],
        [],
    ):
        member.acknowledge(*batches)
    member.acknowledge(acknowledgement(0, 0, RENEW), version=1)
    member.fetch(acknowledgement(5, 9, ACCEPT), empty=True)
    t.note("none of these requests has changed a record")
    member.acknowledge(acknowledgement(1, 4, ACCEPT))
    member.acknowledge(acknowledgement(1, 1, ACCEPT))
    member.acknowledge(acknowledgement(0, 0, ACCEPT))
    member.acknowledge(acknowledgement(0, 0, ACCEPT))
    batches = {"acknowledgementBatches": [acknowledgement(0, 0, ACCEPT)]}
    for topic_id, index in ((queue.id, 1), (queue.id, 7), (UNKNOWN_ID, 0)):
        member.acknowledge(
            topics=[{"topicId": topic_id, "partitions": [{"partitionIndex": index, **batches}]}]
        )
    verify(t.lines)


def test_matches_apache_kafka_on_renewal(t, queue, verify):
    queue.produce(3)
    member = queue.joined()
    member.fetch()
    member.acknowledge(acknowledgement(0, 2, RENEW, ACCEPT, RENEW), isRenewAck=True)
    queue.produce(1)
    no_fetch = dict.fromkeys(("maxWaitMs", "minBytes", "maxBytes", "maxRecords"), 0)
    member.fetch(acknowledgement(0, 0, RENEW), isRenewAck=True, **no_fetch)
    member.acknowledge(acknowledgement(1, 1, RENEW), isRenewAck=True)
    queue.configure({"share.renew.acknowledge.enable": "false"})
    member.acknowledge(acknowledgement(0, 0, RENEW), isRenewAck=True)
    member.fetch(acknowledgement(0, 0, RENEW), isRenewAck=True)
    verify(t.lines)


def test_matches_apache_kafka_on_sessions(t, queue, verify):
    queue.produce(2)
    member = queue.joined()
    for send in (member.fetch, member.acknowledge):
        for fields in ({"shareSessionEpoch": 1}, {"shareSessionEpoch": CLOSE}, {"groupId": None}):
            send(**fields)
        for member_id in (None, "", "m" * 37):
            send(memberId=member_id)
    member.acknowledge()
    member.fetch(acknowledgement(0, 0, ACCEPT))
    member.fetch()
    for send in (member.fetch, member.acknowledge):
        send(shareSessionEpoch=5)
        send(shareSessionEpoch=-2)
    t.note("the session remembers its partitions")
    member.fetch(topics=[], empty=True)
    queue.produce(1)
    member.fetch(topics=[])
    member.fetch(topics=[], forgottenTopicsData=[{"topicId": queue.id, "partitions": [0]}], empty=True)
    queue.produce(1)
    member.fetch(topics=[], empty=True)
    verify(t.lines)


def test_matches_apache_kafka_on_closed_session(t, other, queue, verify):
    queue.produce(3)
    member, second = queue.joined(), queue.member("b", other)
    member.fetch()
    second.fetch(empty=True)
    member.acknowledge(acknowledgement(0, 0, ACCEPT), shareSessionEpoch=CLOSE)
    member.acknowledge(shareSessionEpoch=1)
    second.fetch()
    second.fetch(acknowledgement(1, 1, ACCEPT), shareSessionEpoch=CLOSE, empty=True)
    member.fetch()
    verify(t.lines)


def test_matches_apache_kafka_on_closed_connection(t, other, queue, verify):
    queue.produce(2)
    member, second = queue.joined(), queue.member("b", other)
    second.fetch()
    member.fetch(empty=True)
    other.close()
    member.fetch()
    second.fetch()
    verify(t.lines)


def test_matches_apache_kafka_on_unknown_partitions(t, queue, verify):
    member = queue.joined()
    for topic_id, index in ((queue.id, 7), (queue.id, -1), (UNKNOWN_ID, 0), (ZERO, 0)):
        topics = [{"topicId": topic_id, "partitions": [{"partitionIndex": index}]}]
        member.fetch(shareSessionEpoch=0, topics=topics, empty=True)
    member.fetch(shareSessionEpoch=0, topics=[], empty=True)
    t.note("the share coordinator has no state for this group")
    ShareMember(t, "never.joined", "a", topic_id=queue.id).fetch(maxWaitMs=1000)
    verify(t.lines)


def test_matches_apache_kafka_on_fetch_limits(t, queue, verify):
    queue.produce(*[4] * 10)
    member = queue.joined()
    member.fetch(maxRecords=1, batchSize=1)
    member.fetch(maxRecords=5, batchSize=5)
    member.fetch(maxRecords=12, batchSize=4)
    member.fetch(maxRecords=3, shareAcquireMode=RECORD_LIMIT)
    member.fetch(maxRecords=2, shareAcquireMode=RECORD_LIMIT)
    member.fetch(maxRecords=3)
    member.fetch(maxBytes=1)
    member.fetch()
    verify(t.lines)


def test_matches_apache_kafka_on_record_lock_limit(t, queue, verify):
    queue.configure({"share.partition.max.record.locks": "100"})
    queue.produce(50, 50, 5)
    member = queue.joined()
    member.fetch()
    member.fetch(acknowledgement(1, 99, ACCEPT), empty=True)
    member.acknowledge(acknowledgement(0, 0, ACCEPT))
    member.fetch()
    verify(t.lines)


def test_matches_apache_kafka_on_delivery_limit(t, queue, verify):
    queue.produce(8)
    member = queue.joined()
    for _ in range(7):
        acquired = member.fetch()["responses"][0]["partitions"][0]["acquiredRecords"]
        member.acknowledge(*(acknowledgement(a["firstOffset"], a["lastOffset"], RELEASE) for a in acquired))
    queue.lag()
    verify(t.lines)


def test_matches_apache_kafka_on_lock_expiry(t, queue, verify):
    queue.configure({"share.record.lock.duration.ms": "1000"})
    queue.produce(2)
    member = queue.joined()
    member.fetch()
    member.fetch()
    verify(t.lines)


@pytest.mark.parametrize("reset", ["latest", "by_duration:PT1H", "by_duration:P15000D"])
def test_matches_apache_kafka_on_offset_reset(t, reset, verify):
    queue = Queue(t, reset.replace(":", "."))
    queue.configure({"share.auto.offset.reset": reset})
    queue.produce(2)
    queue.produce(2, timestamp=int(time.time() * 1000))
    member = queue.joined()
    member.fetch(maxWaitMs=1000)
    queue.produce(1)
    member.fetch()
    verify(t.lines)


@pytest.mark.parametrize("level", ["read_committed", "read_uncommitted"])
def test_matches_apache_kafka_on_transactions(t, level, verify):
    queue = Queue(t, level)
    queue.configure({"share.isolation.level": level})
    t.await_transaction_coordinator()
    producer = TransactionalProducer(t, level, level).start()
    producer.write().finish(commit=True).write().finish(commit=False).write().finish(commit=True).write()
    t.note("offsets 0 and 4 are committed, 2 is aborted, and 6 is in an open transaction")
    queue.joined().fetch()
    verify(t.lines)


def test_matches_apache_kafka_on_deleted_records(t, queue, verify):
    queue.produce(3, 3, 3)
    member = queue.joined()
    member.fetch(maxRecords=3, batchSize=3)
    partitions = [{"partitionIndex": 0, "offset": 6}]
    t.ask("DeleteRecords", 2, timeoutMs=30_000, topics=[{"name": queue.name, "partitions": partitions}])
    # Apache Kafka needs an empty response to notice the new log start offset.
    recorded = len(t.lines)
    responses = eventually(lambda: member.fetch(empty=True)["responses"], "the member receives records")
    t.lines[recorded:] = [f"# the member acquires {responses[0]['partitions'][0]['acquiredRecords']}"]
    verify(t.lines)


def test_matches_apache_kafka_on_administration(t, queue, verify):
    queue.produce(5)
    queue.offsets()
    queue.delete_offsets()
    member = queue.joined()
    for version in t.versions("DescribeShareGroupOffsets"):
        queue.offsets(version)
    queue.offsets(topics=[{"topicName": name, "partitions": [0, 7]} for name in (queue.name, "missing")])
    queue.offsets(topics=[])
    t.ask("DescribeShareGroupOffsets", 1, groups=[{"groupId": "", "topics": None}])
    t.note("a group with members refuses all changes")
    queue.alter({0: 3})
    queue.delete_offsets()
    t.ask("DeleteGroups", 2, groupsNames=[queue.name])
    member.leave()
    queue.alter({0: 3, 7: 0})
    queue.alter({0: 3}, topic="missing")
    queue.alter({0: 3}, group="")
    queue.offsets()
    member = queue.joined()
    member.fetch()
    member.acknowledge(shareSessionEpoch=CLOSE)
    member.leave()
    queue.delete_offsets(topic="missing")
    queue.delete_offsets(group="")
    queue.delete_offsets()
    queue.delete_offsets()
    queue.offsets()
    t.note("AlterShareGroupOffsets creates a group, and DeleteGroups deletes its state")
    queue.alter({1: 0}, group="created")
    t.ask("ShareGroupDescribe", 1, hide=_EPOCHS, groupIds=["created"])
    t.ask("DeleteGroups", 2, groupsNames=["created"])
    t.ask("ShareGroupDescribe", 1, groupIds=["created"])
    queue.state("Summary", 1, group="created", partition=1)
    verify(t.lines)


def test_matches_apache_kafka_on_share_state(t, queue, verify):
    def write(start, *batches, version=1, **fields):
        epochs = {"stateEpoch": 3, "leaderEpoch": 2, "deliveryCompleteCount": 1, **fields}
        queue.state("Write", version, startOffset=start, stateBatches=list(batches), **epochs)

    def read():
        queue.state("Read", leaderEpoch=2)
        queue.state("Summary", 1)

    read()
    write(0)
    queue.state("Initialize", stateEpoch=3, startOffset=-1)
    read()
    write(10, _state_batch(10, 19, _AVAILABLE), _state_batch(20, 20, _ACKNOWLEDGED))
    write(-1, _state_batch(12, 13, _AVAILABLE, 2), _state_batch(15, 15, _ARCHIVED))
    read()
    write(13, version=0)
    read()
    queue.state("Summary", 0)
    t.note("older epochs are fenced")
    queue.state("Read", leaderEpoch=1)
    write(30, leaderEpoch=1)
    write(30, stateEpoch=2)
    queue.state("Initialize", stateEpoch=2, startOffset=0)
    queue.state("Initialize", stateEpoch=4, startOffset=5)
    # After a read, Dohle would report the reader's epoch, because it stores that fence again.
    queue.state("Summary", 1)
    queue.state("Read", leaderEpoch=2)
    queue.state("Delete")
    queue.state("Delete")
    read()
    verify(t.lines)


@pytest.mark.parametrize("verb", ["Initialize", "Read", "Write", "Delete", "Summary"])
def test_matches_apache_kafka_on_invalid_state_requests(t, verb, verify):
    queue = Queue(t, verb)
    for fields in ({"group": ""}, {"topic_id": UNKNOWN_ID}, {"partition": 7}, {"partition": -1}):
        queue.state(verb, **fields)
    api = "ReadShareGroupStateSummary" if verb == "Summary" else f"{verb}ShareGroupState"
    for topics in ([], [{"topicId": queue.id, "partitions": []}]):
        t.ask(api, 0, groupId=queue.name, topics=topics)
    verify(t.lines)


def test_matches_apache_kafka_on_share_coordinator_keys(t, verify):
    topic_id = base64.urlsafe_b64encode(bytes(range(16))).decode().rstrip("=")
    keys = [
        f"group:{topic_id}:0",
        f"a:b:{topic_id}:0",
        "group",
        "group:x:0",
        f"group:{topic_id}:x",
        f":{topic_id}:0",
    ]
    t.ask("FindCoordinator", 6, keyType=_SHARE_KEY, coordinatorKeys=keys)
    t.ask("FindCoordinator", 5, keyType=_SHARE_KEY, coordinatorKeys=keys[:1])
    resources = [{"resourceType": 2, "resourceName": "__share_group_state", "configurationKeys": None}]
    configs = t.ask("DescribeConfigs", 4, quiet=True, resources=resources)["results"][0]["configs"]
    t.note(f"the topic has {sorted((c['name'], c['value']) for c in configs if c['configSource'] == 1)}")
    t.ask("Metadata", 12, topics=[{"name": "__share_group_state"}])
    verify(t.lines)


def test_matches_apache_kafka_on_negative_epochs(t, queue, verify):
    queue.state("Initialize", stateEpoch=-1, startOffset=0)
    queue.state("Read", leaderEpoch=-1)
    for state_epoch, leader_epoch in ((-1, -1), (-1, 0)):
        queue.state("Write", stateEpoch=state_epoch, leaderEpoch=leader_epoch, startOffset=0)
    verify(t.lines)


def _note_dead_letters(queue, topic):
    """Waits until partition 0 has no lag, and records the first partition of `topic` by source offset."""

    def finished(answer):
        partitions = answer["groups"][0]["topics"][0]["partitions"]
        return any(p["partitionIndex"] == 0 and p["lag"] == 0 for p in partitions)

    t = queue.t
    t.settle("DescribeShareGroupOffsets", 1, finished, groups=[{"groupId": queue.name, "topics": None}])
    topics = [{"topic": topic, "partitions": [{"partition": 0, "partitionMaxBytes": 1 << 20}]}]
    fetched = t.ask("Fetch", 12, quiet=True, replicaId=-1, maxBytes=1 << 20, topics=topics)
    partition = fetched["responses"][0]["partitions"][0]
    t.note(f"{topic} has the error code {partition['errorCode']} and these letters:")
    for key, value, headers in sorted(
        decode_records(partition["records"], True).values(), key=lambda r: r[2]
    ):
        t.note(f"{key} {value} {b' '.join(b'='.join(header) for header in headers).decode()}")


def _reject_one(queue, topic):
    queue.configure({_LETTER_TOPIC: topic})
    queue.produce(1)
    member = queue.joined()
    member.fetch()
    member.acknowledge(acknowledgement(0, 0, REJECT))
    _note_dead_letters(queue, topic)


@pytest.mark.parametrize("copies", ["false", "true"])
def test_matches_apache_kafka_on_dead_letters(t, copies, verify):
    queue, topic = Queue(t, f"letters-{copies}"), f"dlq.{copies}"
    t.topic(topic, 2, [_ACCEPTS_LETTERS, ("max.message.bytes", "2000")])
    queue.configure({_LETTER_TOPIC: topic, _COPIES: copies, "share.delivery.count.limit": "2"})
    queue.produce(6)
    queue.produce(1, value=b"x" * 3000)
    member = queue.joined()
    member.fetch()
    member.acknowledge(acknowledgement(0, 6, REJECT, ACCEPT, GAP, RELEASE, RELEASE, RELEASE, REJECT))
    member.fetch()
    member.acknowledge(acknowledgement(3, 4, REJECT, RELEASE), shareSessionEpoch=CLOSE)
    _note_dead_letters(queue, topic)
    verify(t.lines)


def test_matches_apache_kafka_on_dead_letters_of_an_earlier_leader(t, queue, verify):
    t.topic("dlq.earlier", 1, [_ACCEPTS_LETTERS])
    queue.configure({_LETTER_TOPIC: "dlq.earlier", _COPIES: "true"})
    queue.produce(4)
    member = queue.joined()
    batches = [_state_batch(0, 1, _ARCHIVING), _state_batch(2, 2, _ARCHIVING, 5)]
    queue.state("Initialize", stateEpoch=100, startOffset=0)
    queue.state("Read", leaderEpoch=0)
    queue.state("Write", 1, stateEpoch=100, leaderEpoch=0, startOffset=0, stateBatches=batches)
    member.fetch()
    member.acknowledge(acknowledgement(3, 3, ACCEPT))
    _note_dead_letters(queue, "dlq.earlier")
    verify(t.lines)


def test_matches_apache_kafka_on_dead_letters_that_are_refused(t, queue, verify):
    configs = [{"name": _LETTER_TOPIC, "value": "__consumer_offsets"}]
    resource = {"resourceType": _GROUP_RESOURCE, "resourceName": queue.name, "configs": configs}
    t.ask("IncrementalAlterConfigs", 1, resources=[resource])
    t.topic("dlq.unwilling")
    t.topic("unprefixed", 1, [_ACCEPTS_LETTERS])
    t.topic("dlq.compacted", 1, [_ACCEPTS_LETTERS, ("cleanup.policy", "compact")])
    for topic in ("dlq.missing", "dlq.unwilling", "unprefixed", "dlq.compacted"):
        _reject_one(Queue(t, f"to-{topic}"), topic)
    verify(t.lines)


def test_matches_apache_kafka_on_dead_letters_in_a_new_topic(t, queue, verify):
    def create_topics(value):
        key = "errors.deadletterqueue.auto.create.topics.enable"
        resource = {"resourceType": _BROKER_RESOURCE, "resourceName": ""}
        t.ask(
            "IncrementalAlterConfigs", 1, resources=[{**resource, "configs": [{"name": key, "value": value}]}]
        )

    create_topics("true")
    _reject_one(queue, "dlq.new")
    _reject_one(Queue(t, "to-an-illegal-name"), "dlq.!")
    create_topics("false")
    keys = [_ACCEPTS_LETTERS[0], "message.timestamp.type"]
    resource = {"resourceType": _TOPIC_RESOURCE, "resourceName": "dlq.new", "configurationKeys": keys}
    t.ask("DescribeConfigs", 4, resources=[resource])
    verify(t.lines)


def test_matches_apache_kafka_on_dead_letters_at_feature_level_1(t, queue, verify):
    def set_level(level, upgrade_type):
        update = {"feature": "share.version", "maxVersionLevel": level, "upgradeType": upgrade_type}
        t.ask("UpdateFeatures", 2, timeoutMs=30_000, featureUpdates=[update])

    set_level(1, _SAFE_DOWNGRADE)
    t.topic("dlq.disabled", 1, [_ACCEPTS_LETTERS])
    _reject_one(queue, "dlq.disabled")
    set_level(2, _UPGRADE)
    verify(t.lines)


def test_matches_apache_kafka_on_feature_level_0(t, queue, verify):
    def set_level(level, upgrade_type):
        update = {"feature": "share.version", "maxVersionLevel": level, "upgradeType": upgrade_type}
        t.ask("UpdateFeatures", 2, timeoutMs=30_000, featureUpdates=[update])
        t.settle(
            "ShareGroupDescribe", 1, lambda a: (a["groups"][0]["errorCode"] != 35) == level, groupIds=["any"]
        )

    set_level(0, _SAFE_DOWNGRADE)
    member = queue.member()
    member.join()
    queue.describe()
    member.fetch(empty=True)
    member.acknowledge(shareSessionEpoch=1)
    queue.lag()
    queue.alter({0: 0})
    queue.delete_offsets()
    set_level(1, _UPGRADE)
    verify(t.lines)
