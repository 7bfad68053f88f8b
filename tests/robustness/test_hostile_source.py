"""Links a broker to a hostile source. Each attack may stop its own topic, but nothing else."""

import contextlib
import struct
import time

import pytest

from harness import compression_bombs, wire
from harness.cluster_link import FAIL_OVER, LinkedCluster, stored_batches
from harness.scenario import check, equal, eventually
from interop.link_sources import commit, first_offset_served, numbered, read, write
from robustness.forged_source import ForgedSource, Topic

INT32_MAX, INT64_MAX = 2**31 - 1, 2**63 - 1
TRANSACTIONAL, CONTROL = 0x10, 0x20
MAX_RESIDENT_BYTES, MAX_LOG_BYTES = 600 << 20, 10 << 20
RECORDS = [wire.record(i, b"k", b"v") for i in range(3)]


def _batch(records=RECORDS, **header):
    return wire.batch(records, int(time.time() * 1000), **{"base_offset": 3, "leader_epoch": 0, **header})


def _at_offset(offset, batch):
    return struct.pack(">q", offset) + batch[8:]


def _old_message():
    body = struct.pack(">bbqii", 1, 0, 0, -1, 100) + bytes(100)
    return struct.pack(">qiI", 3, len(body) + 4, 0) + body


# Each of these follows a valid batch with the offsets 0 to 2.
CORRUPT = {
    "checksum": _batch(crc=1),
    "old-format": _old_message(),
    "future-format": _batch(magic=3),
    "small-last-offset-delta": _batch(last_offset_delta=0),
    "negative-last-offset-delta": _batch(last_offset_delta=-2),
    "huge-count": _batch(count=INT32_MAX, last_offset_delta=2),
    "negative-count": _batch(count=-1, last_offset_delta=2),
    "negative-size": struct.pack(">qi", 3, -5) + _batch()[12:],
    "overlap": _batch(base_offset=2),
    "unknown-codec": _batch(attributes=7),
    "overflowing-offset": _batch(base_offset=INT64_MAX - 1),
}
# The link may copy or refuse these, as long as the broker survives them.
ODD = {
    "huge-gap": Topic([(2**62 + 3, _batch(base_offset=2**62))]),
    "huge-gap-after-records": Topic([(3, _batch(base_offset=0)), (2**55 + 3, _batch(base_offset=2**55))]),
    "huge-last-offset-delta": Topic([(2**31, _batch(base_offset=0, last_offset_delta=INT32_MAX))]),
    "huge-start": Topic(fetched={"logStartOffset": INT64_MAX, "highWatermark": INT64_MAX}).append(),
    "start-after-end": Topic(fetched={"logStartOffset": 1000}).append(),
    "negative-end": Topic(fetched={"highWatermark": -7, "lastStableOffset": -(2**63)}).append(),
    "huge-end": Topic(fetched={"highWatermark": INT64_MAX}).append(),
    "out-of-range": Topic(fetched={"errorCode": 1}).append(),
    "unknown-error": Topic(fetched={"errorCode": 30000}).append(),
    "other-partition": Topic(fetched={"partitionIndex": INT32_MAX}).append(),
    "endless-batch": Topic([(3, struct.pack(">qi", 0, INT32_MAX) + _batch()[12:])]),
    "no-producer": Topic([(3, _batch(base_offset=0, attributes=TRANSACTIONAL))]),
    "empty-marker": Topic(
        [(1, _batch(RECORDS[:1], base_offset=0, attributes=TRANSACTIONAL | CONTROL, producer_id=1))]
    ),
    "last-epoch": Topic(
        [(3, _batch(base_offset=0, attributes=TRANSACTIONAL, producer_id=INT64_MAX, producer_epoch=32767))]
    ),
    "garbage-records": Topic(
        [(3, _batch(b"\xff" * 99, base_offset=0, count=3))], {"cleanup.policy": "compact"}
    ),
    "bomb": Topic([(1, _at_offset(0, compression_bombs.bomb("zstd", 1 << 30)))]),
}


@pytest.fixture(scope="module")
def source():
    with contextlib.closing(ForgedSource()) as source:
        source.topics["honest"] = Topic().append()
        yield source


@pytest.fixture(scope="module")
def linked_cluster(source, tmp_path_factory):
    with LinkedCluster(tmp_path_factory.mktemp("linked"), source.bootstrap, size=1) as cluster:
        yield cluster.start().create_topic("local", 1)


@pytest.fixture
def new(source, linked_cluster):
    """Yields the cluster, and afterwards checks that it still serves clients and copies the honest topic."""
    yield linked_cluster
    source.forged.clear()
    linked_cluster.check_alive()
    write(linked_cluster.state, "local", numbered(1))
    linked_cluster.await_copied({"honest": source.topics["honest"].append().end()})
    node = linked_cluster.nodes[1]
    check(node.resident_bytes() < MAX_RESIDENT_BYTES, f"The broker uses {node.resident_bytes()} bytes.")
    sizes = {path: path.stat().st_size for path in node.data.glob("*/*.log")}
    check(sum(sizes.values()) < MAX_LOG_BYTES, f"The largest log is {max(sizes, key=sizes.get)}.")


def _await_requests(source, api, count):
    goal = source.requests[api] + count
    eventually(lambda: source.requests[api] >= goal, f"the link sends {count} more {api} requests")


def test_corrupt_batch_stops_its_partition_at_the_valid_prefix(source, new):
    topics = {name: Topic().append() for name in CORRUPT}
    for name, topic in topics.items():
        topic.log += [(6, CORRUPT[name]), (9, _batch(base_offset=6))]
    source.topics |= topics

    def unreported(status):
        return set(CORRUPT) - {p.topic for p in status.problems if p.reason == "CorruptBatch"}

    eventually(
        lambda: not equal(set(), unreported(new.status()), "the unreported topics"), "all are reported"
    )
    for name in CORRUPT:
        stored = stored_batches(new.nodes[1].partition_directory(name, 0))
        equal([(0, 2)], [batch[:2] for batch in stored], f"the batches of {name}")
        check(new.status().topics[name]["blockers"], f"Nothing blocks the promotion of {name}.")


def test_extreme_offsets_and_odd_batches(source, new):
    gap = 2**33
    source.topics |= ODD | {"gap": Topic([(3, _batch(base_offset=0)), (gap + 3, _batch(base_offset=gap))])}
    new.await_copied({"gap": gap + 3})
    offsets = sorted(int(line.split()[1]) for line in read(new.bootstrap, "gap"))
    equal([0, 1, 2, gap, gap + 1, gap + 2], offsets, "the offsets around a large gap")
    _await_requests(source, "Fetch", 20)
    new.restart(new.nodes[1])
    new.await_whole()
    new.promote(*ODD, operation=FAIL_OVER)
    for name in ODD:
        eventually(lambda: [write(new.state, name, numbered(1))], f"{name} is writable")


def test_reserved_names_and_foreign_settings_are_not_copied(source, new):
    internal = (
        "__consumer_offsets __consumer.offsets __transaction_state __share_group_state __cluster_metadata"
    )
    names = [*internal.split(), "__dohle_canary", "..", "../escape", "", "x" * 300, "line\nbreak"]
    settings = {"min.insync.replicas": "99", "segment.bytes": "14", "dohle.link.result": "{}"}
    source.topics |= {name: Topic().append() for name in [*names, "local"]}
    source.topics["invalid"] = Topic(settings={"retention.ms": "soon"}).append()
    source.topics["foreign"] = Topic(settings=settings).append()
    end = new.end_offsets("local")
    status = new.await_copied({"foreign": 3})
    equal(
        [], [n for n in names if status.topics.get(n, {}).get("phase") == "Copying"], "the reserved mirrors"
    )
    copied = new.state.topic_settings("foreign")
    equal([], [name for name in settings if copied.get(name) == settings[name]], "the foreign settings")
    new.await_problem("CannotCreate", "invalid")
    new.await_problem("NameExists", "local")
    equal(end, new.end_offsets("local"), "the end of the local topic")


def test_offsets_reach_only_mirrors(source, new):
    commit(new.state, "resident", "local", 1)
    source.topics["read"] = Topic().append()
    new.await_copied({"read": 3})
    source.groups |= {
        "resident": {"local": {"committedOffset": 0}, "read": {"committedOffset": 2}},
        "intruder": {"local": {"committedOffset": 1}, "read": {"committedOffset": 1}},
        "ahead": {"read": {"committedOffset": INT64_MAX}},
        "negative": {"read": {"committedOffset": -(2**63)}},
        "elsewhere": {"read": {"partitionIndex": INT32_MAX, "committedOffset": 1}},
        "verbose": {"read": {"committedOffset": 1, "metadata": "m" * 30_000}},
        "g" * 30_000: {"read": {"committedOffset": 1}},
    }
    new.await_status(lambda status: status.groups.get("ahead") == "Behind", "the link imports the offsets")
    new.promote("read", operation=FAIL_OVER)
    places = [("resident", "local"), ("intruder", "local"), ("intruder", "read"), ("ahead", "read")]
    offsets = [first_offset_served(new.state, *place) for place in [*places, ("negative", "read")]]
    equal([1, -1, 1, 3, -1], offsets, "the offsets")
    source.groups.clear()


def _repeated(source, api, field, element, count):
    """Returns a forgery that puts `count` copies of `element` into an array of the response."""
    [schema] = [f for f in source.protocol.responses[api].struct.fields if f.name == field]
    return lambda honest, version: {
        **honest,
        field: wire.EncodedArray(count, schema.write_element(element, version) * min(count, 2_000_000)),
    }


@pytest.mark.parametrize(
    ("api", "field", "element"),
    [
        ("Metadata", "topics", {"name": "a"}),
        ("Fetch", "responses", {"topic": "honest", "partitions": [{"records": b""}]}),
        ("ListGroups", "groups", {"groupId": "a"}),
    ],
)
def test_huge_counts_and_responses(source, new, api, field, element):
    for forgery in (
        _repeated(source, api, field, element, 2_000_000),
        _repeated(source, api, field, element, INT32_MAX - 1),  # Most of these elements are missing.
        lambda *_: struct.pack(">i", INT32_MAX) + bytes(1000),
    ):
        source.forged[api] = forgery
        _await_requests(source, api, 1)
        write(new.state, "local", numbered(1))


def test_topic_with_too_many_partitions(source, new):
    def with_wide_topic(honest, version):
        [topics] = [f for f in source.protocol.responses["Metadata"].struct.fields if f.name == "topics"]
        [schema] = [f for f in topics.struct.fields if f.name == "partitions"]
        first = schema.write_element({"leaderId": 1}, version)
        encoded = b"".join(first[:2] + struct.pack(">i", i) + first[6:] for i in range(200_000))
        wide = {"name": "wide", "topicId": "1" * 32, "partitions": wire.EncodedArray(200_000, encoded)}
        return {**honest, "topics": [*honest["topics"], wide]}

    source.forged["Metadata"] = with_wide_topic
    new.await_problem("CannotCreate", "wide")


def test_other_cluster_at_the_same_address(source, new):
    honest = source.topics["honest"]
    new.await_copied({"honest": honest.end()})
    source.forged["Metadata"] = lambda response, _: {**response, "clusterId": "another"}
    source.topics["stranger"] = Topic().append()
    new.await_problem("OtherCluster")
    _await_requests(source, "Metadata", 3)
    check("stranger" not in new.state.topics(), "The link has created a topic of another cluster.")
