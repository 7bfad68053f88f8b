"""Follows the runbook DohleRecordsLost, with and without a backup."""

from datetime import UTC, datetime

from backup.backup_cluster import BackupCluster, backup_to
from harness.object_stores import Directory
from harness.scenario import check, contains, equal, eventually
from robustness.test_repair import SEGMENTS, batch_bytes, create_topic, fill, flip, segments
from robustness.test_unclean_recovery import crash

RUNBOOK = "docs/runbooks/DohleRecordsLost.md"


def keys(cluster):
    return [int(key) for key in cluster.dohle("topic", "consume", "orders", "--format=%k\\n").split()]


def test_the_backup_repairs_a_missing_segment(tmp_path):
    with BackupCluster(tmp_path / "cluster", backup_to(Directory(tmp_path / "store")), count=1) as cluster:
        create_topic(cluster.start(), [1], SEGMENTS)
        fill(cluster)
        cluster.await_point()
        (node,) = cluster.brokers()
        node.stop()
        segments(node)[1].unlink()
        node.start()
        equal(list(range(12)), keys(cluster), "the records")
        equal([], cluster.dohle.json("cluster", "losses"), "the losses")


def test_the_restore_point_brings_back_a_missing_segment(tmp_path):
    with BackupCluster(tmp_path / "cluster", backup_to(Directory(tmp_path / "store")), count=1) as cluster:
        create_topic(cluster.start(), [1], SEGMENTS)
        fill(cluster)
        cluster.await_point()
        (node,), dohle = cluster.brokers(), cluster.dohle
        node.stop()
        segments(node)[1].unlink()
        # With the backup, the broker would repair the segment instead of giving it up.
        node.overrides["dohle.backup.enable"] = "false"
        node.start()
        eventually(lambda: "Repaired the segment" in node.log_path.read_text(), "the segment is given up")
        node.overrides["dohle.backup.enable"] = "true"
        cluster.restart(node)
        (loss,) = eventually(lambda: dohle.json("cluster", "losses"), "the loss is listed")
        equal((4, 7), (loss["first_offset"], loss["last_offset"]), "the offsets")
        words = {
            "TOPIC": "orders",
            "TOPIC-saved": "orders-saved",
            "PARTITION": 0,
            "FIRST": loss["first_offset"],
            "COUNT": loss["last_offset"] - loss["first_offset"] + 1,
            "TIME": datetime.fromtimestamp(loss["time"] // 1000, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
            "ID": loss["id"],
        }
        dohle.run_page(RUNBOOK, "cluster losses|backup restore|topic consume|acknowledge-loss", words)
        equal([0, 1, 2, 3, 8, 9, 10, 11, 4, 5, 6, 7], keys(cluster), "the records")
        eventually(lambda: dohle("cluster", "health"), "the cluster is healthy")


def test_records_that_are_set_aside_stay_until_an_administrator_acknowledges_them(tmp_path):
    with BackupCluster(tmp_path / "cluster", {}) as cluster:
        create_topic(cluster.secure().start(), [1, 2, 3])
        fill(cluster)
        crash(cluster.brokers())
        for node, batch in zip(cluster.brokers(), (2, 3, 4)):
            segment = segments(node)[0]
            flip(segment, (batch + 1) * batch_bytes(segment) - 1)
        dohle = cluster.start().dohle

        def reported():
            return [loss for loss in dohle.json("cluster", "losses") if len(loss["set_aside"]) == 3]

        (loss,) = eventually(reported, "each replica has reported its directory")
        equal((4, None), (loss["first_offset"], loss["last_offset"]), "the offsets")
        contains(dohle("cluster", "health", code=1), "orders-0 may have lost the records", "the health")
        eventually(lambda: cluster.samples("dohle_losses") == [1, 1, 1], "every node reports the loss")
        check(cluster.samples("dohle_partition_losses", 'topic="orders"'), "no metric names the partition")
        words = {"DIRECTORY": loss["set_aside"][0], "ID": loss["id"]}
        contains(dohle.run_page(RUNBOOK, "log dump", words)[0].out, "0000011", "the last record")

        dohle("user", "set-password", "reader", stdin="secret\n")
        dohle(
            "acl", "create", "--principal=User:reader", "--operation=describe_configs", "--cluster-resource"
        )
        reader = cluster.login("reader", "secret")
        equal(1, len(reader.json("cluster", "losses")), "the losses that a reader sees")
        reader.run("cluster", "acknowledge-loss", "--all", "--yes", code=4)
        dohle.run("cluster", "health", code=1)
        dohle.run_page(RUNBOOK, "acknowledge-loss", words)
        eventually(lambda: dohle("cluster", "health"), "the cluster is healthy")
        equal([0, 0, 0], cluster.samples("dohle_losses"), "the metric")


def test_a_partition_that_waits_for_the_bucket_is_reported(tmp_path):
    store = Directory(tmp_path / "store")
    with BackupCluster(tmp_path / "cluster", backup_to(store), count=1) as cluster:
        create_topic(cluster.start(), [1])
        fill(cluster)
        cluster.await_point()
        (node,), dohle = cluster.brokers(), cluster.dohle
        node.kill()
        # Without this file, the broker cannot prove that its log has everything that the bucket has.
        (bounds,) = (tmp_path / "cluster").rglob("dohle-upload-bounds")
        bounds.unlink()
        store.stop()
        node.start()

        def problems():
            return [row["problem"] for row in dohle.json("cluster", "health", code=1)["problems"]]

        eventually(lambda: "refill_pending" in problems(), "the health names the refill", 60)
        contains(dohle.run("doctor", "-t", "orders", code=3).err, "from the bucket", "the diagnosis")
        store.start()
        eventually(lambda: dohle("doctor", "-t", "orders"), "the partition serves again", 60)
