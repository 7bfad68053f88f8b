"""Tests that an accidental deletion of a Topic erases no records, and that an intended one takes effect."""

import datetime
import json
import signal
import time

import pytest

from harness.scenario import check, contains, equal, eventually
from harness.world import topic
from local.world import LONG, SOON

RECORDS = range(10)


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(brokers=3)


def _tenant(world, namespace, name, **spec):
    manifest = topic(name, bootstrapServers=world.bootstrap, **spec)
    manifest["metadata"]["namespace"] = namespace
    return manifest


def _apply(world, manifest):
    name = manifest["metadata"]["name"]
    world.write(f"{name}.yaml", manifest)
    return world.ready("Topic", name, LONG)["status"]


def _fill(world, manifest):
    status = _apply(world, manifest)
    world.produce(status["topicName"], RECORDS)
    return status


def _delete(world, name, timeout_s=SOON):
    world.delete(f"{name}.yaml")
    world.gone("Topic", name, timeout_s)


def _await_pending(world, name, pending=True):
    """Waits until the Cluster lists the topic's deletion, or no longer does. Returns the entry."""

    def entry(cluster):
        return next(
            (d for d in cluster["status"].get("pendingTopicDeletions", []) if d["topicName"] == name), None
        )

    return entry(
        world.until(
            "Cluster",
            "main",
            lambda cluster: bool(entry(cluster)) == pending,
            f"the deletion of {name} is pending: {pending}",
        )
    )


@pytest.mark.quick
def test_applying_the_topic_again_cancels_the_deletion(world):
    name = "__debezium-heartbeat.shop"
    first = _fill(world, topic("heartbeat", topicName=name, partitions=2))
    _delete(world, "heartbeat")
    contains(world.event("heartbeat", "TopicDeletionScheduled"), "apply the Topic again", "the event")
    equal(first["topicId"], _await_pending(world, name)["topicId"], "the id of the pending deletion")
    equal("default/heartbeat", _await_pending(world, name)["resource"], "the deleted Topic")
    deadline = world.metric("dohle_topic_deletion_timestamp_seconds", topic=name)
    equal(24, round((deadline - time.time()) / 3600), "the hours until the deletion")

    second = _apply(
        world, topic("renamed", topicName=name, adoptionPolicy="Refuse", deletionGracePeriodSeconds=0)
    )
    equal((first["topicId"], "Delete"), (second["topicId"], second["deletionPolicy"]), "the status")
    _await_pending(world, name, False)
    world.await_records(name, RECORDS)
    _delete(world, "renamed")
    world.await_partitions(name, 0)


def test_policy_that_the_operator_has_not_seen_applies(world):
    _fill(world, topic("saved", deletionGracePeriodSeconds=0))
    world.stop()
    world.write("saved.yaml", topic("saved", deletionGracePeriodSeconds=0, deletionPolicy="Retain"))
    world.delete("saved.yaml")
    world.start_again()
    world.gone("Topic", "saved", LONG)
    _await_pending(world, "saved", False)
    world.await_records("saved", RECORDS)


def test_operator_that_starts_after_the_deadline(world):
    """It deletes the expired topics, but neither one whose Topic has returned nor a newer one."""
    grace = {"deletionGracePeriodSeconds": 30}
    manifests = [topic(name, **grace) for name in ("expired", "returned", "replaced")]
    manifests.append(_tenant(world, "far", "remote", **grace))
    names = [_fill(world, manifest)["topicName"] for manifest in manifests]
    for name in names:
        world.delete(f"{name}.yaml")
    deadline = max(_await_pending(world, name)["deletionTime"] for name in names)
    world.admin("delete", "replaced")
    world.await_partitions("replaced", 0)
    world.produce("replaced", ["new"])
    world.await_records("expired", RECORDS)
    world.stop()
    world.write("returned.yaml", topic("returned"))
    end = datetime.datetime.fromisoformat(deadline).timestamp() + 1
    eventually(lambda: time.time() > end, "the grace period has ended", SOON)
    world.start_again()
    for name in names:
        _await_pending(world, name, False)
    world.await_partitions("expired", 0)
    world.await_partitions("remote", 0)
    world.await_records("returned", RECORDS)
    world.await_records("replaced", ["new"])


def test_another_tenant_can_neither_take_nor_delete_the_topic(world):
    _fill(world, _tenant(world, "shop", "secrets"))
    _delete(world, "secrets")
    name = "dohle-topic-deletions-shop"
    stored = world.get("ConfigMap", name)
    expired = {
        key: json.dumps({**json.loads(text), "deleteAfter": "2020-01-01T00:00:00Z"})
        for key, text in stored["data"].items()
    }
    forged = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "data": expired,
        "metadata": {"name": name, "namespace": "rival", "labels": stored["metadata"]["labels"]},
    }
    world.write("forged.yaml", forged)
    world.write(
        "thief.yaml",
        _tenant(
            world,
            "rival",
            "thief",
            topicName="secrets",
            deletionPolicy="Delete",
            deletionGracePeriodSeconds=0,
        ),
    )
    contains(world.not_ready("thief", "ResourceConflict"), "deleted Topic shop/secrets", "the condition")
    _delete(world, "thief")
    # This deletion makes the operator read the stored records again.
    _fill(world, _tenant(world, "shop", "brief", deletionGracePeriodSeconds=1))
    _delete(world, "brief")
    world.await_partitions("brief", 0)
    check(
        world.metric("dohle_topic_deletion_timestamp_seconds", topic="secrets") < time.time() + 86400,
        "the operator has loaded the forged record",
    )
    _apply(world, _tenant(world, "shop", "secrets"))
    _await_pending(world, "secrets", False)
    world.await_records("secrets", RECORDS)


def test_deletion_from_an_old_backup_gets_a_new_grace_period(world):
    status = _fill(world, _tenant(world, "archive", "rescued", deletionPolicy="Retain"))
    _delete(world, "rescued")
    record = {**_tenant(world, "archive", "rescued"), "status": status, "deleteAfter": "2020-01-01T00:00:00Z"}
    name = "dohle-topic-deletions-archive"
    metadata = {"name": name, "namespace": "dohle-system", "labels": {"dohle.dev/topic-deletions": "true"}}
    world.write(
        "backup.yaml",
        {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": metadata,
            "data": {status["topicId"]: json.dumps(record)},
        },
    )
    world.until("ConfigMap", name, bool, "the backup is restored")
    # This deletion makes the operator read the stored records again.
    _fill(world, _tenant(world, "archive", "obsolete", deletionGracePeriodSeconds=1))
    _delete(world, "obsolete")
    world.await_partitions("obsolete", 0)
    world.await_records("rescued", RECORDS)
    deadline = world.metric("dohle_topic_deletion_timestamp_seconds", topic="rescued")
    equal(24, round((deadline - time.time()) / 3600), "the hours until the deletion")


def test_hanging_brokers_do_not_block_the_deletion(world):
    _apply(world, _tenant(world, "shop", "unmeasured"))
    try:
        for broker in range(3):
            world.signal_broker(signal.SIGSTOP, broker=broker)
        _delete(world, "unmeasured", 20)
    finally:
        for broker in range(3):
            world.signal_broker(signal.SIGCONT, broker=broker)
    _await_pending(world, "unmeasured")
    _apply(world, _tenant(world, "shop", "unmeasured"))


def test_deleted_namespace_retains_its_topics(world):
    world.write("0-doomed.yaml", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "doomed"}})
    _fill(world, _tenant(world, "doomed", "survivor", deletionGracePeriodSeconds=0))
    (world.directory / "survivor.yaml").unlink()
    world.wait_for_log("survivor is kept")
    world.delete("0-doomed.yaml")
    world.gone("Topic", "survivor")
    world.await_records("survivor", RECORDS)
