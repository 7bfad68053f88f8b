"""Restores topics in one running cluster, whose backup is not encrypted."""

import json

import pytest

from backup.backup_cluster import BackupCluster, backup_to, bucket_flags, contents, now_ms, restore_from
from harness.object_stores import Directory
from harness.scenario import check, contains, equal, eventually
from harness.share_consumer import ShareConsumer


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return Directory(tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, store):
    with BackupCluster(tmp_path_factory.mktemp("running"), backup_to(store)) as running:
        yield running.secure().start()


def restore(cluster, topic, *words, code=0):
    return cluster.dohle.run("backup", "restore", "--topic", topic, *words, code=code)


def test_topic_returns_to_a_time_under_a_new_name(cluster, store):
    good = cluster.topic("orders").produce("orders", 0, 300).read("orders")
    time = cluster.await_point()
    cluster.produce("orders", 300, 400).await_point()
    contains(restore(cluster, "orders", "--time", time, code=1).err, "exists", "the error")
    restore(cluster, "unknown", code=5)
    for _ in range(2):
        contains(
            restore(cluster, "orders", "--to=before", "--time", time).out,
            "Restored topic before",
            "the result",
        )
        equal(good, cluster.read("before"), "the restored records")
    equal(list(range(400)), cluster.numbers("orders"), "the original topic")
    for command, field in (("list", "topics"), ("verify", "size")):
        words = ("backup", command, "--time", time)
        equal(
            cluster.dohle.json(*words)[field],
            cluster.dohle.json(*words, *bucket_flags(store))[field],
            f"{command} in the bucket",
        )
    cluster.dohle.run_page(
        "docs/how-to/disaster-recovery.md", "kubectl dohle backup (list|verify|.*--to )", {"-15m": time}
    )
    equal(good, cluster.read("orders-before"), "the result of the guide's command")


def test_deletion_is_undone_while_a_consumer_runs(cluster):
    consumer = cluster.topic("events").produce("events", 0, 30).start_client("follow", "events", "readers")

    def consumed(lines):
        return sorted(json.loads(line)[3] for line in lines if line[0] == "[")

    consumer.wait_for(lambda lines: len(consumed(lines)) == 30, "the records are consumed")
    cluster.await_point()
    cluster.state.delete_topic("events")
    consumer.wait_for(lambda lines: lines[-1] == '"revoked"', "the consumer loses its partitions", 60)
    cluster.await_point()
    restore(cluster, "events", "--group-offsets")
    equal(list(range(60)), cluster.produce("events", 30, 60).numbers("events"), "the records")
    consumer.wait_for(lambda lines: len(consumed(lines)) >= 60, "the consumer continues", 60)
    equal(list(range(60)), consumed(consumer.lines), "the consumed records")
    consumer.kill()


def test_share_group_continues_in_a_restored_topic(cluster):
    def worker(topic):
        return ShareConsumer(cluster.bootstrap, "workers", [topic])

    cluster.topic("jobs", 1).produce("jobs", 0, 30)
    with worker("jobs").configure(auto_offset_reset="earliest") as first:
        equal(10, len(first.acknowledge(first.take(20)[:10])), "the confirmed acknowledgements")
        first.leave()
    cluster.await_point()
    restore(cluster, "jobs", "--to=jobs-again", "--group-offsets")
    with worker("jobs-again") as second:
        equal(list(range(10, 30)), [record.offset for record in second.take(20)], "the unfinished records")


def test_restore_warns_of_an_empty_successor(cluster):
    cluster.topic("reborn").produce("reborn", 0, 30).await_point()
    check(
        "is empty" not in restore(cluster, "reborn", "--to=full").err, "a topic with records causes a warning"
    )
    cluster.state.delete_topic("reborn")
    cluster.topic("reborn").await_point()
    contains(restore(cluster, "reborn", "--to=hollow").err, "before the deletion", "the warning")


def test_retention_spares_restored_records(cluster):
    cluster.topic("aged", 1, configs={"retention.ms": 7_200_000})
    cluster.produce("aged", 0, 100, timestamp=now_ms() - 3_600_000).await_point()
    restore(cluster, "aged", "--to=kept")
    restore(cluster, "aged", "--to=released")
    cluster.dohle("topic", "alter", "kept", "--config=retention.ms=1000", "--yes")
    cluster.dohle(
        "topic",
        "alter",
        "released",
        "--config=retention.ms=1000",
        "--delete-config=dohle.retention.hold.until.ms",
        "--yes",
    )
    eventually(lambda: not cluster.read("released"), "retention applies without the hold", interval_s=1)
    equal(list(range(100)), cluster.numbers("kept"), "the held records")


def test_tenant_cannot_restore_foreign_data(cluster):
    cluster.dohle("user", "set-password", "tenant", stdin="password\n")
    grant = ("acl", "create", "--principal=User:tenant")
    cluster.dohle(*grant, "--operation=all", "--topic=mine")
    cluster.topic("theirs", 1).produce("theirs", 0, 10).await_point()
    tenant, steal = cluster.login("tenant", "password"), ("backup", "restore", "--topic=theirs", "--to=mine")
    tenant("topic", "list")
    tenant("backup", "list", code=4)
    cluster.dohle(*grant, "--operation=describe", "--cluster-resource")
    eventually(lambda: tenant("backup", "list"), "DESCRIBE allows listing")
    tenant("backup", "verify", code=4)
    tenant(*steal, code=4)
    forged = tenant.run("topic", "create", "mine", "--config=dohle.restore.source={}", code=None)
    check(
        forged.code != 0 and "mine" not in cluster.state.topics(), "A client has set the source of a restore."
    )
    cluster.dohle(*grant, "--operation=alter", "--cluster-resource")
    eventually(lambda: tenant(*steal), "ALTER allows restoring")


def test_backup_without_a_key_omits_secrets(cluster, store, tmp_path):
    cluster.dohle("user", "set-password", "hidden-user", stdin="password\n")
    cluster.dohle("cluster", "config", "set", "plugin.password=hidden-value", "--yes")
    cluster.dohle("quota", "set", "--user=visible-user", "producer_byte_rate=1")
    cluster.await_point()
    stored = b"".join(contents(store).values())
    check(b"visible-user" in stored, "The search cannot see the metadata.")
    check(b"hidden-" not in stored, "The bucket has a credential or a password.")
    check(cluster.dohle.json("backup", "list")["secrets_omitted"], "The listing conceals the omission.")
    with BackupCluster(tmp_path, restore_from(store) | {"dohle.restore.brokers": 1}, 1) as clone:
        contains(clone.start().dohle("backup", "restore", "--watch"), "lacks SCRAM credentials", "the result")
        equal([], clone.dohle.json("user", "list"), "the restored users")


def test_offline_partition_affects_only_its_topic(cluster):
    cluster.topic("fragile", assignment={0: [1], 1: [3]}, configs={"min.insync.replicas": 1})
    cluster.produce("fragile", 0, 20).topic("robust").await_point()
    cluster.nodes[3].kill()
    try:
        cluster.await_brokers()
        cluster.produce("robust", 0, 50).await_point(partial=True)
        newest = cluster.dohle.json("backup", "list")["periods"][-1]["last_point"]
        listed = cluster.dohle.json("backup", "list", "--point", newest)
        contains(
            str(listed["stale"]),
            "'fragile', 'stale_partitions': '1', 'cause': 'offline'",
            "the stale partitions",
        )
        eventually(lambda: any(cluster.samples("dohle_backup_problem", "Offline")), "a metric has the cause")
        restore(cluster, "robust", "--to=robust-copy")
        equal(list(range(50)), cluster.numbers("robust-copy"), "the records from during the outage")
        words = ("fragile", "--to=fragile-copy", "--point", listed["point"])
        contains(restore(cluster, *words, code=1).err, "partial", "the error")
        contains(restore(cluster, *words, "--allow-partial").out, "may lack records: 1.", "the result")
        equal(list(range(20)), cluster.numbers("fragile-copy"), "the records from before the outage")
    finally:
        cluster.nodes[3].start()
    cluster.await_whole()
    cluster.await_point()


def test_old_points_and_their_objects_expire(tmp_path):
    store = Directory(tmp_path / "store")
    short = {
        "dohle.backup.interval.ms": 500,
        "dohle.backup.retention.ms": 4000,
        "dohle.object.storage.delete.delay.ms": 1000,
    }
    with BackupCluster(tmp_path, backup_to(store) | short, 1) as own:
        own.start().topic("kept", 1).produce("kept", 0, 10).await_point()
        time = own.topic("gone", 1).produce("gone", 0, 3000, size=1000).await_point()
        check(sum(store.objects().values()) > 3_000_000, "The bucket lacks the records.")
        own.state.delete_topic("gone")
        eventually(
            lambda: own.await_point() and sum(store.objects().values()) < 1_000_000,
            "the objects are deleted",
            120,
        )
        restore(own, "kept", "--to=copy", "--time", time, code=1)
        restore(own, "kept", "--to=copy")
        equal(list(range(10)), own.numbers("copy"), "the records from before the window")
