"""Checks when the rounds of the backup make restore points, and checks their metrics."""

from backup.backup_cluster import BackupCluster, backup_to
from harness.object_stores import Directory
from harness.scenario import equal, eventually

FAST = {"dohle.backup.interval.ms": 300}


def test_idle_rounds_write_nothing(tmp_path):
    store = Directory(tmp_path / "store")
    with BackupCluster(tmp_path, backup_to(store) | FAST, 1) as cluster:
        cluster.start().await_point()

        def new_objects():
            before, pauses = set(store.objects()), cluster.samples("dohle_backup_pauses_total")[0]
            eventually(lambda: cluster.samples("dohle_backup_pauses_total")[0] > pauses + 5, "rounds pass")
            return set(store.objects()) - before

        def packs():
            return sum(key.startswith("packs/") for key in store.objects())

        eventually(lambda: not new_objects(), "several rounds write nothing")
        before = packs()
        cluster.topic("empty")
        eventually(lambda: not new_objects(), "the rounds are idle again")
        equal(before + 1, packs(), "the number of packs after one change of the metadata")


def test_points_continue_without_a_broker_and_after_failovers(tmp_path):
    with BackupCluster(tmp_path, backup_to(Directory(tmp_path / "store")) | FAST, 4) as cluster:
        cluster.nodes[4].overrides["dohle.backup.enable"] = "false"
        cluster.start().topic("ticks", assignment={0: [1, 2, 3]})
        cluster.topic("uncovered", assignment={0: [4, 1, 2]}).await_point(partial=True)
        eventually(
            lambda: cluster.samples("dohle_backup_stale_partitions", "BrokerSilent") == [1, 1, 1],
            "only the partition of the broker without a backup is stale",
        )
        cluster.nodes[4].stop()
        for node in cluster.controllers():
            node.stop()
            cluster.await_point()
            node.start()
            cluster.await_whole("ticks")
        eventually(lambda: not cluster.samples("dohle_backup_problem"), "no broker reports a problem")
