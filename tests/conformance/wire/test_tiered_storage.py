"""Compares tiered topics with Apache Kafka's LocalTieredStorage (KIP-405, 950, 1005 and 1023)."""

import contextlib
import time

import pytest

from conformance.wire.scenarios.produce import produce
from conformance.wire.transcript import Transcript
from harness import wire
from harness.broker import Apache, Dohle
from harness.object_stores import Directory
from harness.scenario import eventually

TRANSCRIPTS = "tiered"
CONFIG = {
    "log.retention.ms": -1,
    "log.local.retention.bytes": 1_000_000,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 200,
    "remote.log.manager.task.interval.ms": 200,
}
ENABLE, DELETE, FREEZE = "remote.storage.enable", "remote.log.delete.on.disable", "remote.log.copy.disable"
TOPIC, BROKER = 2, 4
UNLIMITED = {"local.retention.bytes": -2}
SETTINGS = [
    *({"cleanup.policy": policy} for policy in ("compact", "delete,compact", "delete", "")),
    *(
        UNLIMITED | {f"local.retention.{unit}": local, f"retention.{unit}": total, FREEZE: frozen}
        for unit in ("ms", "bytes")
        for local, total in (
            (2000, 1000),
            (-1, 1000),
            (1000, 1000),
            (500, 1000),
            (-2, 1000),
            (500, -1),
            (-1, -1),
        )
        for frozen in ("false", "true")
    ),
    {"local.retention.ms": -3},
    {"local.retention.ms": 2, "retention.ms": 1, "local.retention.bytes": 2, "retention.bytes": 1},
    {"local.retention.ms": 2, "retention.ms": 1, "cleanup.policy": "compact"},
    {ENABLE: "false"},
    {ENABLE: None},
    {ENABLE: None, DELETE: "true"},
    {
        ENABLE: "false",
        DELETE: "true",
        "cleanup.policy": "compact",
        "local.retention.ms": 2,
        "retention.ms": 1,
    },
    {"retention.bytes": 1000},
    {FREEZE: "true"},
]


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return Directory(tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def broker(broker_kind, store, tmp_path_factory):
    directory = tmp_path_factory.mktemp("tiered")
    if broker_kind == "apache":
        node = Apache(directory, CONFIG)
        node.enable_tiering(store.path)
    else:
        node = Dohle(directory, CONFIG | store.properties())
    with contextlib.chdir(directory):  # The plugin's jar makes the storage tool write a log file there.
        node.start()
    yield node
    node.kill()


@pytest.fixture
def t(protocol, broker):
    with contextlib.closing(Transcript(protocol, broker)) as transcript:
        yield transcript


def entries(settings):
    return [{"name": key, "value": str(value)} for key, value in settings.items() if value is not None]


def alter(t, name, settings, kind=TOPIC, **more):
    """Sends IncrementalAlterConfigs. A value of None deletes its setting."""
    deletions = [{"name": key, "configOperation": 1} for key, value in settings.items() if value is None]
    resource = {"resourceType": kind, "resourceName": name, "configs": entries(settings) + deletions}
    return t.ask("IncrementalAlterConfigs", 1, quiet=True, resources=[resource], **more)["responses"][0]


def record_error(t, request, result):
    t.lines += [f"> {request}", f"< {result['errorCode']} {result['errorMessage']}"]


def list_offset(t, name, timestamp, version=11):
    topics = [{"name": name, "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}]
    return t.ask("ListOffsets", version, quiet=True, replicaId=-1, topics=topics)["topics"][0]["partitions"][
        0
    ]


def await_offset(t, name, timestamp, offset):
    eventually(lambda: list_offset(t, name, timestamp)["offset"] == offset, f"{timestamp} yields {offset}")


def record_offsets(t, name, state):
    for timestamp in (-1, -2, -4, -5, -6, 0, t.now + 12, t.now + 31, t.now + 35):
        t.lines += [f"> ListOffsets {timestamp} {state}", f"< {t.text(list_offset(t, name, timestamp))}"]


def record_fetch(t, name, offset, isolation=0):
    """Records the first batch or the error. A response can be empty while the download is in progress."""

    def partition(response):
        return response["responses"][0]["partitions"][0]

    topics = [
        {"topic": name, "partitions": [{"partition": 0, "fetchOffset": offset, "partitionMaxBytes": 1}]}
    ]
    response = t.settle(
        "Fetch",
        12,
        lambda r: partition(r)["errorCode"] or partition(r)["records"],
        maxWaitMs=500,
        minBytes=1,
        isolationLevel=isolation,
        topics=topics,
    )
    t.lines += [f"> Fetch {offset} with isolation level {isolation}", f"< {t.text(partition(response))}"]


def tiered_topic(t, name):
    """Creates a topic whose segments hold ten of the batches that append() writes."""
    t.topic(
        name, configs=[(ENABLE, "true"), ("internal.segment.bytes", "1100"), ("local.retention.bytes", "1")]
    )


def append(t, name, times):
    for delay in times:
        produce(t, 9, name, None, wire.batch([wire.record(0, b"k", b"v" * 36)], t.now + delay), quiet=True)


@pytest.mark.quick
def test_matches_apache_kafka_on_settings(t, verify):
    t.topic("altered", configs=[(ENABLE, "true")])
    for settings in SETTINGS:
        configs = entries({ENABLE: "true"} | settings)
        topic = {"name": "new", "numPartitions": 1, "replicationFactor": 1, "configs": configs}
        created = t.ask("CreateTopics", 7, quiet=True, validateOnly=True, topics=[topic])
        record_error(t, f"{settings} CreateTopics", created["topics"][0])
        resource = {"resourceType": TOPIC, "resourceName": "altered", "configs": configs}
        replaced = t.ask("AlterConfigs", 2, quiet=True, validateOnly=True, resources=[resource])
        record_error(t, f"{settings} AlterConfigs", replaced["responses"][0])
        record_error(
            t, f"{settings} IncrementalAlterConfigs", alter(t, "altered", settings, validateOnly=True)
        )
    for settings in ({"log.cleanup.policy": "compact"}, {"log.retention.bytes": 1000}):
        record_error(t, f"{settings} for all brokers", alter(t, "", settings, BROKER, validateOnly=True))
    verify(t.lines)


def test_matches_apache_kafka_on_offsets(t, verify):
    name = "offsets"
    tiered_topic(t, name)
    record_offsets(t, name, "while empty")
    append(t, name, range(5))
    record_offsets(t, name, "before an upload")
    append(t, name, range(5, 35))
    await_offset(t, name, -4, 30)
    record_offsets(t, name, "after three uploads")
    for timestamp, version in ((-4, 7), (-4, 8), (-5, 8), (-5, 9), (-6, 10)):
        t.lines += [
            f"> ListOffsets {timestamp} v{version}",
            f"< {t.text(list_offset(t, name, timestamp, version))}",
        ]
    for offset in (0, 12, 29, 30, 36):
        for isolation in (0, 1):
            record_fetch(t, name, offset, isolation)
    t.ask("DescribeLogDirs", 4, topics=[{"topic": name, "partitions": [0]}])
    t.ask("DeleteRecords", 2, timeoutMs=10000, topics=[{"name": name, "partitions": [{"offset": 15}]}])
    record_offsets(t, name, "after DeleteRecords")
    for offset in (14, 15):
        record_fetch(t, name, offset)
    record_error(t, "Disable tiering", alter(t, name, {ENABLE: "false", DELETE: "true"}))
    await_offset(t, name, -2, 30)
    record_offsets(t, name, "after disabling")
    record_fetch(t, name, 29)
    verify(t.lines)


def test_matches_apache_kafka_on_delayed_uploads(t, verify):
    name, lag_ms, lag_bytes = "delayed", "remote.copy.lag.ms", "remote.copy.lag.bytes"
    t.topic(name, configs=[(ENABLE, "true"), ("internal.segment.bytes", "1100")])
    for settings in (
        {lag_ms: 1001, "local.retention.ms": 1000},
        {lag_ms: 1001, "retention.ms": 1000},
        {lag_ms: 1000, "local.retention.ms": 1000},
        {lag_bytes: 1001, "local.retention.bytes": 1000},
        {lag_bytes: 1001, "local.retention.bytes": -1},
    ):
        record_error(t, settings, alter(t, name, settings, validateOnly=True))

    def set_lags(values):
        alter(t, name, values)
        resource = {"resourceType": TOPIC, "resourceName": name, "configurationKeys": [lag_ms]}
        t.settle(
            "DescribeConfigs",
            4,
            lambda r: r["results"][0]["configs"][0]["value"] == str(values[lag_ms]),
            resources=[resource],
        )

    set_lags({lag_ms: 3_600_000, lag_bytes: 2000})
    t.now = int(time.time() * 1000)
    append(t, name, range(45))
    await_offset(t, name, -5, 19)
    # The uploads of another topic show that the broker has had the time to upload more.
    tiered_topic(t, "prompt")
    append(t, "prompt", range(45))
    await_offset(t, "prompt", -5, 39)
    t.note(f"the size has made the offsets up to {list_offset(t, name, -5)['offset']} due")
    set_lags({lag_ms: 3000})
    await_offset(t, name, -5, 39)
    verify(t.lines)


def test_matches_apache_kafka_on_idle_topic(t, verify):
    t.topic("idle", configs=[(ENABLE, "true")])
    append(t, "idle", range(35))
    alter(t, "idle", {"local.retention.ms": 1})
    await_offset(t, "idle", -4, 35)
    record_offsets(t, "idle", "without local records")
    record_fetch(t, "idle", 34)
    verify(t.lines)


def test_matches_apache_kafka_on_newest_record(t, verify):
    tiered_topic(t, "newest")
    append(t, "newest", [99, *range(1, 15)])
    await_offset(t, "newest", -4, 10)
    t.lines += ["> ListOffsets -3", f"< {t.text(list_offset(t, 'newest', -3))}"]
    verify(t.lines)


def test_matches_apache_kafka_on_outage(t, store, verify):
    tiered_topic(t, "outage")
    append(t, "outage", range(15))
    await_offset(t, "outage", -4, 10)
    store.stop()
    try:
        record_fetch(t, "outage", 0)
        record_fetch(t, "outage", 10)
    finally:
        store.start()
    verify(t.lines)
