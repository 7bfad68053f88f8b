"""Loses a cluster, and restores it with the settings that the tool prints."""

import pytest

from backup.backup_cluster import BackupCluster, backup_to, bucket_flags, new_key, recipe
from harness.object_stores import Directory, Minio
from harness.scenario import contains, equal, eventually


@pytest.mark.quick
def test_lost_cluster_returns_from_the_bucket(tmp_path):
    store, keys = Directory(tmp_path / "store"), new_key(tmp_path / "keys")
    with BackupCluster(tmp_path / "old", backup_to(store, keys)) as old:
        records = old.start().topic("orders").produce("orders", 0, 1000).read("orders")
        old.await_point()
    with BackupCluster(tmp_path / "new", recipe(old.dohle, *bucket_flags(store, keys), "--take-over")) as new:
        equal(records, new.start().await_restored().read("orders"), "the restored records")
        equal(list(range(1100)), new.produce("orders", 1000, 1100).numbers("orders"), "all records")


def test_minio_archive_gains_encryption_and_a_backup(tmp_path):
    """Ends with chunks that are plain, that have the first key, and that have a rotated key."""
    keys, tiered = new_key(tmp_path / "keys"), {"remote.storage.enable": "true", "segment.bytes": 1 << 20}

    def add_chunks(first):
        old.produce("history", first, first + 2500, size=1000)
        eventually(
            lambda: sum(store.objects("chunks/").values()) > (first + 1400) * 1000,
            "the segments are uploaded",
        )

    with Minio(tmp_path / "store") as store:
        with BackupCluster(tmp_path / "old", store.properties()) as old:
            old.start().topic("history", 1, configs=tiered)
            add_chunks(0)
            old.overrides |= backup_to(store, keys)
            for node in old.brokers():
                old.restart(node)
                old.await_whole()
            add_chunks(2500)
            (keys / "active-key-name").write_text("first")
            (new_key(keys, "second") / "active-key-name").write_text("second")

            def needs_second_key():
                old.await_point()
                return (
                    "'second'"
                    in old.dohle.run("backup", "verify", *bucket_flags(store, only_first), code=None).err
                )

            only_first = new_key(tmp_path / "only-first")
            (only_first / "first").write_text((keys / "first").read_text())
            eventually(needs_second_key, "the nodes use the new key")
            add_chunks(5000)
            old.await_point()
        flags = bucket_flags(store, keys)
        contains(old.dohle("backup", "verify", *flags), "are intact", "the verification")
        with BackupCluster(tmp_path / "new", recipe(old.dohle, *flags, "--take-over")) as new:
            equal(list(range(7500)), new.start().await_restored().numbers("history"), "the restored records")
