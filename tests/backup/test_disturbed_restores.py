"""Injects faults into restores that are stalled halfway. The clusters have a dedicated controller."""

import contextlib
import datetime
import json
import shutil

import pytest

from backup.backup_cluster import (
    BackupCluster,
    backup_to,
    bucket_flags,
    contents,
    new_key,
    recipe,
    restore_from,
)
from harness.object_stores import Directory
from harness.scenario import check, contains, equal, eventually

FREQUENT = {"dohle.backup.interval.ms": 500}
MARK = 987_654_321


@pytest.fixture
def store(tmp_path):
    return Directory(tmp_path / "store")


@pytest.fixture
def cluster(tmp_path, store):
    with BackupCluster(tmp_path / "old", backup_to(store) | FREQUENT, dedicated_controller=True) as running:
        running.start().topic("orders", 1, assignment={0: [1, 2]}).produce("orders", 0, 100).await_point()
        running.produce("orders", MARK, MARK + 1).await_point()
        yield running


@contextlib.contextmanager
def stalled(store):
    """Temporarily damages the record MARK, which the check before a restore does not notice."""
    mark = str(MARK).encode()
    packs = {key: content for key, content in contents(store).items() if mark in content}
    for key, content in packs.items():
        (store.path / key).write_bytes(content.replace(mark, mark[::-1]))
    yield
    for key, content in packs.items():
        (store.path / key).write_bytes(content)


def await_stall(cluster, *words):
    eventually(
        lambda: "packs/" in cluster.dohle.run("backup", "restore", *words, "--timeout=2s", code=None).err,
        "the restore stalls",
    )


def tell(producer, *commands):
    expected = len(producer.lines) + len(commands)
    for command in commands:
        producer.send(command)
    producer.wait_for(lambda lines: len(lines) == expected, f"the producer performs {commands}", 60)


def test_partition_moves_during_its_restore(cluster, store):
    with stalled(store):
        await_stall(cluster, "--topic=orders", "--to=copy")
        others = sorted({1, 2, 3} - {cluster.state.partitions("copy")[0].leader})
        cluster.dohle(
            "cluster", "reassign", "copy", "--partition=0", f"--replicas={others[0]},{others[1]}", "--yes"
        )
        eventually(
            lambda: sorted(cluster.state.partitions("copy")[0].replicas) == others, "the partition moves"
        )
        cluster.restart(cluster.controllers()[0])
    cluster.await_restored()
    records = cluster.read("orders")
    equal(records, cluster.read("copy"), "the restored records")
    # The follower may not know the last high watermark yet, so it must be able to raise it alone.
    cluster.dohle("topic", "alter", "copy", "--config=min.insync.replicas=1", "--yes")
    cluster.state.leader("copy").stop()
    equal(records, cluster.read("copy"), "the records of the other replica")


def test_clients_keep_running_through_a_restore(cluster, store):
    consumer = cluster.topic("other", 1).start_client("follow", "orders", "readers")
    plain = cluster.start_client("obey", {"enable.idempotence": True})
    atomic = cluster.start_client("obey", {"transactional.id": "open"})

    def consumed(lines):
        return sorted(json.loads(line)[3] for line in lines if line[0] == "[")

    tell(plain, "orders 100", "flush")
    consumer.wait_for(lambda lines: 100 in consumed(lines), "the records are consumed")
    tell(atomic, "init_transactions", "begin_transaction", "orders 500", "other 500", "flush")
    cluster.await_point()
    cluster.state.delete_topic("orders")
    with stalled(store):
        await_stall(cluster, "--topic=orders", "--group-offsets")
        tell(plain, "orders 101")
        tell(atomic, "commit_transaction")
        eventually(lambda: cluster.numbers("other") == [500], "the other topic gets its marker")
    cluster.await_restored()
    tell(plain, "flush")
    tell(atomic, "begin_transaction", "orders 102", "commit_transaction")
    # The late marker must not revive the record whose transaction was open at the point.
    equal([*range(103), MARK], cluster.numbers("orders"), "the records")
    consumer.wait_for(lambda lines: 102 in consumed(lines), "the consumer continues", 60)
    equal([*range(103), MARK], consumed(consumer.lines), "the consumed records")


def test_second_disaster_does_not_revive_undone_records(cluster, store, tmp_path):
    good, time = cluster.read("orders"), cluster.await_point()
    cluster.produce("orders", 100, 200).await_point()
    cluster.stop()
    dohle, flags = cluster.dohle, bucket_flags(store)
    point = dohle.json("backup", "list", *flags, "--time", time)["point"]
    settings = recipe(dohle, *flags, "--take-over", "--brokers=1", "--time", time) | FREQUENT
    with stalled(store), BackupCluster(tmp_path / "second", settings, 1, dedicated_controller=True) as second:
        await_stall(second.start(), "--watch")
        second.await_point(partial=True)
    # The source itself is not complete if the second cluster has noticed the damage, and was lost before
    # its repair.
    periods = dohle.json("backup", "list", *flags)["periods"]
    complete = [min(p["last_point"], point) for p in periods if p["complete"] and p["first_point"] <= point]
    contains(dohle.run("backup", "restore", *flags, code=1).err, f"point is {max(complete)} at", "the error")
    settings = recipe(dohle, *flags, "--take-over", "--brokers=1", "--point", point)
    # The same time would be refused, because the second cluster has backed up new records of other topics.
    later = datetime.datetime.fromisoformat(settings["dohle.restore.time"]) + datetime.timedelta(
        milliseconds=1
    )
    settings["dohle.restore.time"] = later.isoformat()
    with BackupCluster(tmp_path / "third", settings, 1, dedicated_controller=True) as third:
        equal(good, third.start().await_restored().read("orders"), "the restored records")


def test_occupied_target_and_forged_source_are_refused(cluster, store, tmp_path):
    cluster.stop()
    occupied, keys = Directory(tmp_path / "occupied"), new_key(tmp_path / "keys")
    shutil.copytree(store.path, occupied.path, dirs_exist_ok=True)
    (keys / "require-encryption").touch()
    for name, settings, error in (
        ("target", restore_from(store) | backup_to(occupied), "already holds the archive"),
        ("source", restore_from(store, keys), "may be forged"),
    ):
        with BackupCluster(tmp_path / name, settings, 1) as new:
            new.nodes[1].launch()
            eventually(lambda e=error: e in new.nodes[1].log_path.read_text(), f"the {name} is refused")
    check(contents(occupied) == contents(store), "A refused restore has changed a bucket.")


def test_topic_is_replaced_under_a_running_producer(cluster, store):
    producer = cluster.start_client("obey", {"enable.idempotence": True})
    tell(producer, "orders 100", "flush")
    time = cluster.await_point()
    tell(producer, "orders 500", "flush")
    words = ("backup", "restore", "--topic=orders", "--replace")
    contains(cluster.dohle.run(*words, "--time", time, code=1).err, "--yes", "the error")
    contains(cluster.dohle.run(*words, "--yes", code=1).err, "Choose a time", "the error")
    with stalled(store):
        contains(cluster.dohle.run(*words, "--time", time, "--yes", code=1).err, "checksum", "the error")
    equal([*range(101), 500, MARK], cluster.numbers("orders"), "the records after the refusals")
    for number in (101, 102):
        cluster.dohle(*words, "--time", time, "--yes")
        tell(producer, f"orders {number}", "flush")
        equal([*range(101), number, MARK], cluster.numbers("orders"), "the records")


def test_offsets_are_not_restored_while_a_broker_has_missed_the_deletion(cluster):
    cluster.await_point()
    cluster.nodes[3].stop()
    cluster.dohle("topic", "delete", "orders", "--yes")
    words = ("backup", "restore", "--topic=orders", "--group-offsets", "--allow-partial")
    contains(cluster.dohle.run(*words, code=1).err, "broker 3 does not respond", "the error")
    cluster.nodes[3].start()
    cluster.await_brokers()
    cluster.dohle(*words)
    equal([*range(100), MARK], cluster.numbers("orders"), "the records")


def test_offsets_are_replaced_only_while_every_broker_responds(cluster):
    reader = cluster.start_client("follow", "orders", "readers")
    eventually(lambda: cluster.state.committed_offset("readers", "orders") == 101, "the group commits", 60)
    reader.kill()
    time = cluster.await_point()
    cluster.produce("orders", 200, 210)
    words = ("backup", "restore", "--topic=orders", "--replace", "--group-offsets", "--time", time, "--yes")
    cluster.nodes[3].stop()
    contains(cluster.dohle.run(*words, code=1).err, "broker 3 does not respond", "the error")
    equal(111, len(cluster.numbers("orders")), "the number of records after the refusal")
    cluster.nodes[3].start()
    cluster.await_brokers()
    cluster.dohle(*words)
    equal([*range(100), MARK], cluster.numbers("orders"), "the records")
    equal(101, cluster.state.committed_offset("readers", "orders"), "the group's offset")
