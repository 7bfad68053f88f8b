"""Restores records into clusters that differ from their source."""

import pytest

from backup.backup_cluster import BackupCluster, backup_to, bucket_flags, contents, new_key, restore_from
from backup.test_disturbed_restores import FREQUENT
from harness.object_stores import Directory
from harness.scenario import check, contains, equal


@pytest.fixture
def store(tmp_path):
    return Directory(tmp_path / "store")


def own_settings(cluster, topic):
    """Returns the settings that are set on the topic, without those that start with "dohle."."""
    request = {"resources": [{"resourceType": 2, "resourceName": topic, "configurationKeys": None}]}
    configs = cluster.state.ask(cluster.nodes[1], "DescribeConfigs", 4, request)["results"][0]["configs"]
    return {
        entry["name"]: entry["value"]
        for entry in configs
        if entry["configSource"] == 1 and not entry["name"].startswith("dohle.")
    }


def test_topic_keeps_the_retention_of_the_old_brokers(store, tmp_path):
    with BackupCluster(tmp_path / "old", backup_to(store) | FREQUENT, 1, dedicated_controller=True) as old:
        old.nodes[1].overrides |= {"log.retention.hours": -1, "log.cleanup.policy": "compact"}
        old.start().topic("ticks", 1, configs={"cleanup.policy": "delete"})
        old.topic("prices", 1).produce("prices", 0, 10).await_point()
    with BackupCluster(tmp_path / "new", restore_from(store), 1, dedicated_controller=True) as new:
        new.nodes[1].overrides |= {"log.retention.bytes": 1}
        new.start().await_restored()
        equal(list(range(10)), new.numbers("prices"), "the records")
        equal(
            {"cleanup.policy": "compact", "retention.ms": "-1", "retention.bytes": "-1"},
            own_settings(new, "prices"),
            "the settings",
        )


@pytest.mark.parametrize("has_backup", [False, True])
def test_topic_of_a_lost_cluster_joins_a_running_one(store, tmp_path, has_backup):
    keys = new_key(tmp_path / "keys")
    with BackupCluster(tmp_path / "old", backup_to(store, keys) | FREQUENT, 1) as old:
        records = old.start().topic("orders").produce("orders", 0, 90).read("orders")
        reader = old.start_client("follow", "orders", "readers")
        reader.wait_for(lambda lines: len(lines) == 90, "the records are consumed", 60)
        old.await_point()
    before, settings = contents(store), backup_to(Directory(tmp_path / "own")) if has_backup else {}
    with BackupCluster(tmp_path / "new", settings, dedicated_controller=True) as new:
        new.start().topic("other", 1).produce("other", 0, 10)
        words = ("backup", "restore", "--topic=orders", "--group-offsets")
        contains(new.dohle.run(*words, *bucket_flags(store), code=4).err, "key 'first'", "the error")
        new.dohle(*words, *bucket_flags(store), "--endpoint=http://localhost", code=2)
        new.dohle(*words, *bucket_flags(store, keys))
        equal(records, new.read("orders"), "the restored records")
        equal(30, new.state.committed_offset("readers", "orders", 0), "the group's offset")
        equal(list(range(120)), new.produce("orders", 90, 120).numbers("orders"), "the records with new ones")
    check(contents(store) == before, "The restore has changed its source.")
