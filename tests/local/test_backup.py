"""Backs up one Cluster with Users and two tenants, and restores its topics, a clone, and the Cluster."""

import base64
import contextlib
import os

import pytest

from harness.broker import free_port
from harness.object_stores import Directory
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool
from harness.users import user
from harness.world import condition, secret, topic
from local.edits import check_time, cluster_ready
from local.operations import await_restore_point
from local.tiering import pod_uids
from local.world import LONG, LocalWorld

pytestmark = pytest.mark.story

KEYS, WRONG_KEYS = ({"first": base64.b64encode(os.urandom(32))} for _ in range(2))
USERS = [user("app", "tls"), user("batch", "scram"), user("partner", "tls-external")]
ORDERS = topic("orders", partitions=2, adoptionPolicy="Refuse")
CONFIG = {"offsets.topic.num.partitions": "2", "group.initial.rebalance.delay.ms": "0"}


def _tenant_topic(world, namespace, name, **spec):
    return topic(name, bootstrapServers=world.bootstrap, **spec) | {
        "metadata": {"namespace": namespace, "name": name}
    }


def _await_reason(world, kind, reason, text="", name="main"):
    def matches(cluster):
        found = condition(cluster, kind)
        return found.get("reason") == reason and text in found["message"]

    return world.until("Cluster", name, matches, f"{reason}: {text}", LONG)


def _credential_ids(world):
    marks = (world.ready("User", u["metadata"]["name"], LONG)["metadata"]["annotations"] for u in USERS)
    return [mark["dohle.dev/credential"].split("/")[2:] for mark in marks]


@pytest.fixture(scope="module")
def storage(tmp_path_factory):
    return {
        "url": Directory(tmp_path_factory.mktemp("store")).url,
        "encryption": {"secretName": "keys", "key": "first"},
        "backup": {"intervalSeconds": 1, "retentionDays": 30},
    }


@pytest.fixture(scope="module")
def world(module_world, storage):
    module_world.write("users.yaml", secret("keys", KEYS), *USERS)
    module_world.write("leaver.yaml", user("leaver", "scram"))
    tenants = [_tenant_topic(module_world, name, name) for name in ("red", "blue")]
    return module_world.up(ORDERS, topic("ticks"), *tenants, brokers=3, config=CONFIG, objectStorage=storage)


@pytest.fixture
def other(tmp_path):
    """Yields a second World, which has nothing but the key."""
    with contextlib.closing(LocalWorld(tmp_path)) as created:
        created.write("keys.yaml", secret("keys", KEYS))
        created.base_spec = {"config": CONFIG}
        yield created.start()


def test_backup_reports_its_period(world, storage):
    status = _await_reason(world, "BackupReady", "Healthy")["status"]["backup"]
    await_restore_point(world)
    for field in ("firstRestorePoint", "lastRestorePoint"):
        check_time(status[field], world.started, field)
    pods = pod_uids(world)
    world.edit(objectStorage={"url": storage["url"], "backup": {"intervalSeconds": 1}}, restore={})
    _await_reason(world, "Restored", "SettingIgnored", "main-authorities")
    effective = cluster_ready(world)["status"]["effective"]["objectStorage"]
    equal(30, effective["backup"]["retentionDays"], "the omitted retention")
    equal(storage["encryption"], effective.get("encryption"), "the omitted encryption")
    equal(pods, pod_uids(world), "the Pods")


def test_backup_restores_a_topic_once(world):
    world.produce("orders", range(100))
    world.kcat("-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "orders")
    before = await_restore_point(world)
    world.produce("orders", ["bad"])
    restore = {"topicName": "orders", "time": before, "groupOffsets": True}
    world.write("copy.yaml", topic("copy", restore=restore | {"time": "2020-01-01T00:00:00Z"}))
    world.not_ready("copy", "RestoreFailed")
    equal(0, world.partitions("copy"), "the partitions after a failure")
    world.write("copy.yaml", topic("copy", restore=restore))
    world.write("lost.yaml", topic("lost", restore=restore))
    status = world.ready("Topic", "copy", LONG)["status"]
    check(status["restore"]["complete"] and status["restore"]["point"] > 0, f"the status is {status}")
    equal((before[:19], "Created"), (status["restore"]["time"][:19], status["origin"]), "the origin")
    world.await_records("copy", range(100))
    equal(
        "", world.kcat("-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "copy")[1], "unread records"
    )
    tool = Tool(world.scratch, world.bootstrap)
    contains(tool("topic", "describe", "copy"), "dohle.retention.hold.until.ms", "the settings")

    world.ready("Topic", "lost", LONG)
    tool("topic", "delete", "lost", "--yes")
    contains(world.not_ready("lost", "RestoreFailed"), "no longer exists", "the message")
    world.await_partitions("lost", 0)
    world.delete("lost.yaml")

    world.produce("taken", ["kept"])
    world.write(
        "taken.yaml", topic("taken", restore=restore, deletionPolicy="Delete", deletionGracePeriodSeconds=0)
    )
    contains(world.not_ready("taken", "AdoptionRefused"), "already exists", "the message")
    world.delete("taken.yaml")
    world.await_records("taken", ["kept"])


def test_backup_separates_tenants(world):
    world.produce("red", ["private"])
    await_restore_point(world)
    sources = ("red", "blue", "orders", "absent")
    world.write(
        "tenant.yaml",
        *(_tenant_topic(world, "red", f"from-{name}", restore={"topicName": name}) for name in sources),
    )
    refusals = {world.not_ready(f"from-{name}", "RestoreFailed").replace(name, "") for name in sources[1:]}
    equal(1, len(refusals), f"the number of different refusals in {refusals}")
    world.ready("Topic", "from-red", LONG)
    world.await_records("from-red", ["private"])
    world.delete("tenant.yaml")


def test_backup_is_cloned_next_to_the_original(world, storage):
    _credential_ids(world)
    secrets = {name: world.secret(name) for name in ("app", "batch", "main-authorities")}
    world.write("wrong.yaml", secret("wrong", WRONG_KEYS))
    port = free_port()
    for keys, reason, text in (("wrong", "RestoreFailed", "first"), ("keys", "RestoreComplete", "")):
        equal(
            None, world.get("Secret", "clone-authorities") or world.get("Pod", "clone-broker-0"), "an object"
        )
        source = {"url": storage["url"], "encryption": {"secretName": keys}}
        listeners = [{"name": "internal", "port": port}]
        world.write(
            "clone.yaml", world.cluster("clone", listeners=listeners, config=CONFIG, restore={"from": source})
        )
        clone = _await_reason(world, "Restored", reason, text, "clone")
    omissions = "\n".join(clone["status"]["restore"]["omissions"])
    for skipped in ("Topic default/orders", "User default/app", "Topic red/red"):
        contains(omissions, skipped, "the omissions")
    world.ready("Cluster", "clone", LONG)
    world.produce("red", ["cloned"], "-b", f"localhost:{port}")
    equal(
        ["private", "cloned"],
        world.kcat("-b", f"localhost:{port}", "-C", "-t", "red", "-e", "-q")[1].split(),
        "the clone",
    )
    world.delete("clone.yaml")
    world.await_records("red", ["private"])
    equal(secrets, {name: world.secret(name) for name in secrets}, "the Secrets of the original")
    await_restore_point(world)


def test_backup_source_settings_reach_the_plan(other):
    identity = {"azure.workload.identity/client-id": "id"}
    source = {
        "url": "s3://acme/main",
        "endpoint": f"https://127.0.0.1:{free_port()}",
        "region": "eu-west-1",
        "credentialsSecretName": "store",
        "caSecretName": "store",
        "serviceAccountAnnotations": identity,
        "encryption": {"secretName": "keys", "key": "first"},
    }
    other.edit(restore={"from": source, "allowPartial": True})
    _await_reason(other, "Degraded", "StepFailed", "the Secret store")
    other.write("store.yaml", secret("store", {"ca.crt": "none"}))
    pod = other.until("Pod", "main-restore-plan", bool, "it exists")
    for setting in (
        "endpoint=https",
        "region=eu-west-1",
        "credentials.dir=/",
        "ca.file=/",
        "allow.partial=true",
    ):
        contains(" ".join(pod["spec"]["containers"][0]["args"]), f"restore.{setting}", "the arguments")
    equal(identity, other.get("ServiceAccount", "main-broker")["metadata"]["annotations"], "the identity")
    _await_reason(other, "Degraded", "RestoreFailed")
    equal([], other.objects("PersistentVolumeClaim"), "the claims")


def test_backup_restores_the_cluster(world, other, storage):
    owner, identities = cluster_ready(world)["status"]["objectStorage"]["owner"], _credential_ids(world)
    secrets = {name: world.secret(name) for name in ("app", "batch", "main-authorities")}
    world.delete("leaver.yaml")
    world.event("main", "UsersRevoked")
    await_restore_point(world)
    world.stop()

    # Git has applied some of the resources first, and only one tenant has consented.
    consent = {"name": "red", "annotations": {"dohle.dev/restore-topics-from": "default/main"}}
    other.write(
        "git.yaml", {"apiVersion": "v1", "kind": "Namespace", "metadata": consent}, ORDERS, *USERS[1:]
    )
    other.not_ready("partner", "ClusterNotFound", kind="User")
    other.port = world.port
    other.base_spec |= {
        "brokers": 2,
        "objectStorage": storage,
        "controllers": {"mode": "Dedicated", "replicas": 1},
    }
    other.edit(restore={})
    _await_reason(other, "Restored", "WaitingForApproval", f"spec.restore.takeOverFrom to {owner}")
    equal([], other.objects("PersistentVolumeClaim"), "the claims before the consent")
    other.base_spec["restore"] = {"takeOverFrom": owner}
    other.edit()
    for kind, name in (("User", "app"), ("Pod", "main-broker-1")):
        other.until(kind, name, bool, "it exists", LONG)
        other.kill()
        other.start()
    status = other.cluster_until(lambda c: condition(c)["status"] == "True", "it is ready")["status"][
        "restore"
    ]
    check(status["complete"] and status["point"] > 0, f"the Cluster is ready with {status}")
    check_time(status["time"], world.started, "the restore point")
    contains(
        "\n".join(status["omissions"]), "blue/blue was not restored, because its namespace", "the omissions"
    )
    for name in ("orders", "copy", "red"):
        other.ready("Topic", name, LONG)
    equal(identities, _credential_ids(other), "the identities of the Users")
    equal(secrets, {name: other.secret(name) for name in secrets}, "the Secrets")
    equal(
        None,
        other.get("User", "leaver") or other.get("Topic", "blue") or other.get("Topic", "from-red"),
        "a resource",
    )

    other.produce("orders", ["new"])
    await_restore_point(other)
    other.delete("cluster.yaml")
    eventually(lambda: not other.objects("Pod"), "the Pods are deleted", LONG)
    other.edit()
    _await_reason(other, "Restored", "SettingIgnored")
    cluster_ready(other)
    other.await_records("orders", [*range(100), "bad", "new"])
