"""Restores records into clusters that differ from their source."""

import pytest

from backup.backup_cluster import BackupCluster, backup_to, restore_from
from backup.test_disturbed_restores import FREQUENT
from harness.object_stores import Directory
from harness.scenario import equal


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
