"""Tests transactions, retention, quotas and the settings of tiered topics."""

import contextlib
import time

from harness.cluster import APACHE, BROKER
from harness.object_stores import Directory
from harness.scenario import check, contains, equal, eventually
from tiering.tiered_cluster import LAST_TIERED, LOCAL_START, START, TieredCluster

BY_DEFAULT = "dohle.object.storage.tier.by.default"


def test_read_committed_skips_remote_aborted_records(shared):
    topic = shared.topic("transactions").transact().await_remote()
    for offset in (0, 260):
        written = topic.read(offset, read_committed=False)
        check(len(written) >= topic.count - offset, "Records are missing.")
        equal([number for number in written if number % 2 == 0], topic.read(offset), "the committed records")


def test_trimming_and_expiry_free_objects(shared):
    topic = shared.topic("expiring").produce().await_remote()
    prefix = topic.prefix()
    before = len(shared.store.objects(prefix))
    shared.dohle("topic", "trim", topic.name, "--offset", "201", "--yes")
    eventually(lambda: len(shared.store.objects(prefix)) < before, "trimming frees objects")
    equal(201, topic.offset(START), "the start offset")
    topic.check_records(201)
    topic.alter("retention.ms=1000")
    eventually(lambda: topic.offset(START) == 500 and not shared.store.objects(prefix), "all records expire")
    topic.alter("retention.ms=-1")
    topic.produce().await_remote().check_records(500)


def test_alter_asks_before_it_deletes_remote_records(shared):
    topic = shared.topic("disabled", {"remote.log.delete.on.disable": "true"}).produce().await_remote()
    local_start, prefix = topic.offset(LOCAL_START), topic.prefix()
    [row] = topic.describe()["tiered"]
    equal(
        (local_start, local_start - 1), (row["local_start_offset"], row["last_tiered_offset"]), "the offsets"
    )
    for change in ("--config=remote.storage.enable=false", "--delete-config=remote.storage.enable"):
        contains(
            shared.dohle.run("topic", "alter", topic.name, change, stdin="no\n", code=1).err, "recall", change
        )
    topic.check_records()
    topic.alter("remote.storage.enable=false")
    eventually(lambda: topic.offset(START) == local_start, "the remote records are deleted")
    eventually(lambda: not shared.store.objects(prefix), "the objects are freed")
    topic.alter("remote.storage.enable=true")
    topic.produce().await_remote().check_records(local_start)


@contextlib.contextmanager
def slowed_by_quota(cluster, direction):
    """Checks that the block, which must transfer 4 MB, is slowed down by a quota of 200 kB/s."""
    key = f"remote.log.manager.{direction}.max.bytes.per.second"
    cluster.dohle("cluster", "config", "set", f"{key}=200000")
    began = time.monotonic()
    yield
    seconds = time.monotonic() - began
    cluster.dohle("cluster", "config", "unset", key)
    check(seconds > 8, f"The {direction} took only {seconds:.1f} s.")
    waited_ms = cluster.metric(f"kafka_server_remotelogmanager_remote_{direction}_throttle_time_max")
    check(waited_ms > 100, f"The metrics report a wait of only {waited_ms} ms.")


def test_quotas_limit_uploads_and_remote_reads(cluster):
    topic = (
        cluster.start()
        .topic("limited", tiered=False, configs={"internal.segment.bytes": 65536})
        .produce(4000)
    )
    with slowed_by_quota(cluster, "copy"):
        topic.alter("remote.storage.enable=true")
        topic.await_remote()
    with slowed_by_quota(cluster, "fetch"):
        topic.check_records()


def test_default_settings_upload_and_keep_the_local_copy(tmp_path):
    with TieredCluster(tmp_path, Directory(tmp_path / "store"), settings={}) as cluster:
        topic = cluster.start().topic("orders").produce(70_000)
        eventually(lambda: topic.offset(LAST_TIERED) > 60_000, "a segment of 64 MiB is uploaded")
        equal(0, topic.offset(LOCAL_START), "the local start offset")
        topic.alter("local.retention.ms=1000")
        eventually(lambda: topic.offset(LOCAL_START) == topic.count, "the idle segment is uploaded too", 120)
        topic.check_records()


def test_tiering_by_default_starts_after_the_rolling_restart(cluster):
    cluster.overrides["dohle.object.storage.url"] = None
    old = cluster.start().topic("old", {"internal.segment.bytes": 65536}, tiered=False).produce()
    table = cluster.topic("table", {"cleanup.policy": "compact"}, tiered=False)
    cluster.overrides |= cluster.store.properties() | {
        BY_DEFAULT: "true",
        "log.local.retention.ms": 3_600_000,
    }
    for node in cluster.brokers():
        old.alter("remote.storage.enable=true", code=2)
        equal(
            {}, cluster.topic(f"before-{node.node_id}", tiered=False).configs(), "the settings of a new topic"
        )
        cluster.restart(node)
        cluster.await_whole()
    old.await_remote().check_records()
    brief = cluster.topic("brief", {"retention.ms": 1000}, tiered=False)
    equal("true", brief.configs().get("remote.storage.enable"), "the setting of a new topic")
    equal({"cleanup.policy": "compact"}, table.configs(), "the settings of the compacted topic")

    # A tiered topic stays tiered without the default, and it ignores a static default that would compact it.
    cluster.roll({BY_DEFAULT: None, "log.cleanup.policy": "compact,delete"})
    old.produce().await_remote().check_records()


def test_no_topic_becomes_tiered_beside_apache_kafka(cluster):
    cluster.overrides[BY_DEFAULT] = "true"
    apache = cluster.add(4, APACHE, BROKER)
    topic = cluster.start().topic("orders", tiered=False).produce()
    apache.stop()
    contains(
        topic.alter("remote.storage.enable=true", code=2).err, "broker 4 has no object storage", "the error"
    )
    equal({}, topic.configs(), "the settings")
    cluster.await_brokers()
    cluster.dohle("cluster", "unregister", "4", "--yes")
    eventually(lambda: topic.configs() == {"remote.storage.enable": "true"}, "the default applies")
