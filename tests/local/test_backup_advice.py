"""Breaks the backup of a Cluster, and follows the advice in the conditions."""

import re

import pytest

from backup.backup_cluster import contents
from backup.test_disturbed_restores import MARK, stalled
from harness.object_stores import Directory
from harness.scenario import contains, eventually
from harness.tool import Tool
from harness.world import condition, topic
from local.world import LONG

pytestmark = pytest.mark.story

# These settings only shorten the waits.
CONFIG = {
    "offsets.topic.num.partitions": "1",
    "dohle.object.storage.delete.delay.ms": "2000",
    "remote.log.manager.task.interval.ms": "500",
    "log.initial.task.delay.ms": "0",
    "log.retention.check.interval.ms": "500",
}


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return Directory(tmp_path_factory.mktemp("store"))


@pytest.fixture(scope="module")
def world(module_world, store):
    logs = topic("logs", partitions=1, config={"remote.storage.enable": "true", "local.retention.ms": "1000"})
    storage = {"url": store.url, "backup": {"intervalSeconds": 1}}
    started = module_world.up(logs, topic("ticks"), brokers=1, config=CONFIG, objectStorage=storage)
    for name in ("logs", "ticks"):
        started.ready("Topic", name, LONG)
    return started


def _await_condition(world, status, pattern=""):
    def message():
        world.produce("ticks", [0])  # An idle cluster uploads nothing.
        found = condition(world.get("Cluster", "main"), "BackupReady")
        return found.get("status") == status and re.search(pattern, found["message"]) and found["message"]

    return eventually(message, f"BackupReady is {status}: {pattern}", LONG, 1)


def test_failing_uploads_are_reported_until_the_bucket_is_writable(world, store):
    _await_condition(world, "True")
    packs, away = store.path / "packs", store.path / "away"
    packs.rename(away)
    packs.symlink_to("packs")  # Every access to a pack now fails, whereas the journal works.
    # The controller fails too if it has new metadata to upload.
    _await_condition(world, "False", "access to the same bucket|can write to the bucket")
    packs.unlink()
    away.rename(packs)
    _await_condition(world, "True")


def test_lost_records_are_reported_until_they_are_given_up(world, store):
    world.produce("logs", range(10))
    tool = Tool(world.scratch, world.bootstrap)
    eventually(
        lambda: store.objects("chunks/") and not list(world.scratch.rglob("logs-0/00000000000000000000.log")),
        "the records are only in the bucket",
        LONG,
    )
    (store.path / min(store.objects("chunks/"))).unlink()
    command = re.search(r"`\S*dohle (.*?)`", _await_condition(world, "False", "topic trim logs"))[1]
    tool(*command.split(), "--yes")
    _await_condition(world, "True")


def test_stalled_restore_of_a_topic_continues_when_a_partial_result_is_allowed(world, store):
    tool = Tool(world.scratch, world.bootstrap)
    world.add_topic("marked", partitions=1)
    world.produce("marked", [MARK])
    eventually(
        lambda: any(str(MARK).encode() in data for data in contents(store).values()), "it is uploaded", LONG
    )
    uploaded = tool.json("backup", "list")["point"]

    def has_newer_point():
        world.produce("ticks", [0])
        return tool.json("backup", "list")["point"] > uploaded + 1

    eventually(has_newer_point, "a restore point has the record", LONG, 1)
    with stalled(store):
        world.write("copy.yaml", topic("copy", restore={"topicName": "marked"}))
        contains(world.not_ready("copy", "RestoreFailed", LONG), "artial", "the advice")
        world.write("copy.yaml", topic("copy", restore={"topicName": "marked", "allowPartial": True}))
        world.event("copy", "PartiallyRestored", LONG)
