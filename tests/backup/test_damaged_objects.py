"""Damages the objects of a running cluster, which must upload their records again."""

from backup.backup_cluster import BackupCluster, backup_to, bucket_flags, contents
from harness.object_stores import Directory
from harness.scenario import check, contains, eventually

MARK = b"the record in the damaged pack"


def test_finding_of_verify_repairs_the_backup(tmp_path):
    store = Directory(tmp_path / "store")
    with BackupCluster(tmp_path, backup_to(store), 1) as cluster:
        cluster.start().topic("orders", 1).dohle("topic", "produce", "orders", stdin=MARK.decode() + "\n")
        cluster.await_point()
        for key, content in contents(store).items():
            if MARK in content:
                (store.path / key).write_bytes(content.replace(MARK, MARK[::-1]))
        contains(cluster.dohle.run("backup", "verify", code=1).err, "checksum", "the error")
        eventually(
            lambda: any(MARK in content for content in contents(store).values()),
            "the record is uploaded again",
            60,
        )
        cluster.await_point()
        cluster.dohle("backup", "verify", *bucket_flags(store))
        check(
            "false" in cluster.dohle("backup", "list"), "The points with the damaged pack count as complete."
        )
