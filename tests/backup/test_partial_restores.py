"""Restores from buckets that have lost objects."""

import pytest

from backup.backup_cluster import BackupCluster, backup_to, bucket_flags, contents, new_key, recipe
from backup.test_disturbed_restores import FREQUENT, MARK, await_stall, stalled, tell
from harness.object_stores import Directory
from harness.scenario import contains, equal, eventually
from harness.wire import crc32c

TIERED = {"remote.storage.enable": "true", "segment.bytes": 1 << 20, "local.retention.bytes": 1}


@pytest.fixture
def store(tmp_path):
    return Directory(tmp_path / "store")


def omitted(result):
    return [(row["topic"], row["first_offset"], row["last_offset"]) for row in result["omissions"]]


def test_lost_abort_marker_reveals_no_aborted_record(store, tmp_path):
    with BackupCluster(tmp_path, backup_to(store) | FREQUENT) as cluster:
        producer = cluster.start().topic("orders", 1).start_client("obey", {"transactional.id": "shop"})
        tell(producer, "init_transactions", "begin_transaction", "orders 1", "commit_transaction")
        tell(producer, "begin_transaction", "orders 2", "flush")
        cluster.await_point()
        before = set(contents(store))
        tell(producer, "abort_transaction")
        cluster.produce("orders", MARK, MARK + 1).await_point()
        lost = [key for key in set(contents(store)) - before if key.startswith("packs/")]
        tell(producer, "begin_transaction", "orders 3", "commit_transaction")
        cluster.topic("later", 1).await_point()
        point = cluster.dohle.json("backup", "list")["point"]
        for key in lost:
            (store.path / key).unlink()
        words = ("backup", "restore", "--topic=orders", "--to=copy", "--point", point)
        contains(cluster.dohle.run(*words, code=1).err, "is missing", "the error")
        contains(
            cluster.dohle(*words, "--allow-partial"),
            "The offsets 3 to 4 of copy-0 were left out",
            "the result",
        )
        equal([1, 3], cluster.numbers("copy"), "the committed records")


def test_stalled_restore_continues_when_a_partial_result_is_allowed(store, tmp_path):
    with BackupCluster(tmp_path, backup_to(store) | FREQUENT, 1) as cluster:
        cluster.start().topic("orders", 1).produce("orders", 0, 10).await_point()
        cluster.produce("orders", MARK, MARK + 1).await_point()
        cluster.produce("orders", 10, 20).await_point()
        with stalled(store):
            await_stall(cluster, "--topic=orders", "--to=copy")
            result = cluster.dohle.json("backup", "restore", "--topic=orders", "--to=copy", "--allow-partial")
        equal([("copy", 10, 10)], omitted(result), "the omissions")
        equal(list(range(20)), cluster.numbers("copy"), "the records")
        contains(cluster.dohle.run("cluster", "health", code=None).out, "copy-0", "the cluster's health")


@pytest.mark.parametrize("take_over", [False, True])
def test_cluster_returns_without_a_chunk_that_it_cannot_decrypt(store, tmp_path, take_over):
    keys = new_key(tmp_path / "keys")
    with BackupCluster(tmp_path / "old", backup_to(store, keys) | FREQUENT, 1) as old:
        old.start().topic("logs", 1, configs=TIERED).produce("logs", 0, 3500, size=1000)
        eventually(lambda: len(store.objects("chunks/")) >= 3, "the segments are uploaded")
        old.topic("payments", 1).produce("payments", 0, 10).await_point()
        old.await_point()
        old.stop()
        path = store.path / sorted(store.objects("chunks/"))[0]
        # A valid header with another fingerprint of the key looks as if an unknown key had been used.
        header = path.read_bytes()[:112] + bytes(16)
        path.write_bytes(header + crc32c(header).to_bytes(4) + path.read_bytes()[132:])
        flags = (*bucket_flags(store, keys), "--allow-partial", *["--take-over"] * take_over)
        settings = recipe(old.dohle, *flags)
    with BackupCluster(tmp_path / "new", settings | FREQUENT, 1) as new:
        result = new.start().await_restored().dohle.json("backup", "restore", "--watch")
        [(topic, first, last)] = omitted(result)
        equal(("logs", 0, True), (topic, first, result["partial"]), "the result")
        equal(list(range(last + 1, 3500)), new.numbers("logs"), "the records after the chunk")
        equal(list(range(10)), new.numbers("payments"), "the records of the other topic")


def test_cluster_returns_without_its_newest_metadata(store, tmp_path):
    with BackupCluster(tmp_path / "old", backup_to(store) | FREQUENT, 1) as old:
        old.start().topic("early", 1).produce("early", 0, 10).await_point()
        old.topic("newcomer", 2).produce("newcomer", 0, 10).await_point()
        old.stop()
        for key, content in contents(store).items():
            if key.startswith("packs/") and b"newcomer" in content:
                (store.path / key).unlink()
        settings = recipe(old.dohle, *bucket_flags(store), "--allow-partial")
    with BackupCluster(tmp_path / "new", settings, 1) as new:
        result = new.start().await_restored().dohle("backup", "restore", "--watch")
        contains(result, "The metadata of the point is unreadable", "the result")
        for topic in ("early", "newcomer"):
            equal(list(range(10)), new.numbers(topic), f"the records of {topic}")
