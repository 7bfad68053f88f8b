"""Destroys every disk of a partition, and checks that it continues from the bucket."""

import os
import shutil

from backup.backup_cluster import BackupCluster, backup_to
from harness.object_stores import Directory
from harness.scenario import equal, eventually

ARCHIVE_ID = "dohle.object.storage.archive.id"


def lose_disks(cluster):
    for node in cluster.brokers():
        node.kill()
    for node in cluster.brokers():
        shutil.rmtree(node.data)
        node.forget()


def await_reason(cluster):
    eventually(
        lambda: cluster.samples("dohle_object_storage_problem", "is unavailable"),
        "the status names a waiting partition",
        90,
    )


def test_all_replicas_continue_from_the_backup(tmp_path):
    store = Directory(tmp_path / "store")
    with BackupCluster(tmp_path, backup_to(store), dedicated_controller=True) as cluster:
        cluster.start().topic("orders", 1).produce("orders", 0, 300).await_point()
        before = cluster.read("orders")
        lose_disks(cluster)
        store.stop()
        for node in cluster.brokers():
            node.start()
        await_reason(cluster)
        store.start()
        cluster.await_whole("orders")
        after = cluster.produce("orders", 300, 400).read("orders")
        equal(before, after[:300], "the records from before the loss")
        equal(list(range(400)), [record.offset for record in after], "the offsets")
        eventually(
            lambda: any(
                "orders" in line and "300" in line for line in cluster.dohle("cluster", "losses").splitlines()
            ),
            "the reported loss begins after the recovered records",
        )
        cluster.await_point()


def test_a_crashed_single_replica_serves_without_the_bucket(tmp_path):
    store = Directory(tmp_path / "store")
    with BackupCluster(tmp_path, backup_to(store), 1) as cluster:
        cluster.start().topic("orders", 1).produce("orders", 0, 100).await_point()
        store.stop()
        for count in (200, 300):
            cluster.nodes[1].kill()
            cluster.nodes[1].start()
            cluster.await_whole("orders")
            cluster.produce("orders", count - 100, count)
        store.start()
        cluster.await_point()
        equal(list(range(300)), cluster.numbers("orders"), "the records")


def test_administrator_gives_up_a_lost_bucket(tmp_path):
    store = Directory(tmp_path / "store")
    with BackupCluster(tmp_path, backup_to(store), 1) as cluster:
        cluster.start().topic("orders", 1).produce("orders", 0, 100).await_point()
        [segment] = cluster.nodes[1].data.rglob("orders-0/*.log")
        size = segment.stat().st_size
        cluster.produce("orders", 100, 200).await_point()
        cluster.nodes[1].kill()
        store.stop()
        # The log loses records that the bucket has, as it can in a power failure.
        os.truncate(segment, size)
        cluster.nodes[1].start()
        await_reason(cluster)
        cluster.dohle("cluster", "config", "unset", ARCHIVE_ID, "--yes")
        cluster.await_whole("orders")
        equal(list(range(200)), cluster.produce("orders", 100, 200).numbers("orders"), "the records")
