"""Tests that mistakes with volumes and Pods cost no data, and that reverting them always works."""

import pytest

from harness.scenario import check, contains, equal, eventually
from local.clients import finish_stream, start_stream
from local.operations import damage_volume
from local.world import LONG, condition, topic

CLAIM = "PersistentVolumeClaim"
DATA = {"name": "data", "size": "1Gi"}
TYPO = {"storageClassName": "fsat"}
RECORDS = [str(number) for number in range(30)]
BAD_CONFIG = {"queued.max.requests": "nonsense"}
# Local mode accepts every class until one is defined.
STANDARD = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "provisioner": "local",
    "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
}


def _start(world, **spec):
    """Starts three brokers, each of which holds the only copy of some records."""
    world.write("class.yaml", STANDARD)
    world.up(
        topic("ledger", partitions=3, replicas=3),
        topic("single", partitions=3, replicas=1),
        brokers=3,
        **spec,
    )
    for partition in range(3):
        world.produce("single", RECORDS[partition::3], "-p", partition)


def _apply(world, annotations=None, **spec):
    """Changes the spec or the annotations, and waits until the change is stored."""

    def version(cluster):
        return cluster["metadata"]["generation"], cluster["metadata"].get("annotations")

    before = version(world.get("Cluster", "main"))
    manifest = world.cluster(**{"brokers": 3, **spec})
    manifest["metadata"]["annotations"] = annotations or {}
    world.write("cluster.yaml", manifest)
    world.until("Cluster", "main", lambda found: version(found) != before, "the change is stored")


def _uids(world, kind):
    return {found["metadata"]["name"]: found["metadata"]["uid"] for found in world.objects(kind)}


def _replaced(world, kind, name, before):
    world.until(kind, name, lambda found: found["metadata"]["uid"] != before[name], "it is replaced", LONG)


def _degraded(world, reason):
    found = world.until(
        "Cluster", "main", lambda c: condition(c, "Degraded").get("reason") == reason, reason, LONG
    )
    return condition(found, "Degraded")["message"]


def _blocked(world, text):
    world.until("Cluster", "main", lambda c: text in str(c["status"].get("plan")), text, LONG)


def _intact(world):
    world.ready("Cluster", "main", LONG)
    world.await_records("single", RECORDS)


def test_missing_class_costs_neither_claim_nor_pod(world):
    _start(world)
    before = _uids(world, CLAIM), _uids(world, "Pod")
    for mistake in (
        {"storage": {"volumes": [DATA | TYPO]}},
        {"storage": {"volumes": [DATA | TYPO]}, "brokers": 5},
        {"storage": {"volumes": [DATA, DATA | TYPO | {"name": "more"}]}},
        {"controllers": {"mode": "Dedicated", "replicas": 3, "storage": TYPO}},
    ):
        _apply(world, **mistake)
        contains(_degraded(world, "StorageClassNotFound"), "fsat", "the message")
        _apply(world)
        _intact(world)
        eventually(
            lambda: (_uids(world, CLAIM), _uids(world, "Pod")) == before,
            f"the original claims and Pods are left after {mistake}",
            LONG,
        )


def test_new_cluster_with_missing_class_can_be_corrected(world):
    world.write("class.yaml", STANDARD)
    world.write("cluster.yaml", world.cluster(brokers=3, storage={"volumes": [DATA | TYPO]}))
    world.start()
    _degraded(world, "StorageClassNotFound")
    _apply(world)
    world.ready("Cluster", "main", LONG)


def test_deleted_pods_return_with_the_revision_that_worked(world):
    _start(world)
    before = _uids(world, "Pod")
    _apply(world, config=BAD_CONFIG)
    _degraded(world, "BrokerCrashLooping")
    working = [name for name, uid in _uids(world, "Pod").items() if before[name] == uid]
    equal(2, len(working), "the number of Pods with the old revision")
    world.stop()
    world.start_again()
    for name in working:
        world.command("delete", "pod", name)
    for name in working:
        _replaced(world, "Pod", name, before)
        world.until("Pod", name, lambda pod: condition(pod).get("status") == "True", "it is ready", LONG)
    world.produce("ledger", ["the quorum works"])
    _apply(world)
    _intact(world)


def test_deleted_claims_are_replaced_before_hibernation(world):
    _start(world)
    before = _uids(world, CLAIM)
    _apply(world, paused=True)
    for name in before:
        world.command("delete", "persistentvolumeclaim", name)
        world.until(CLAIM, name, lambda claim: "deletionTimestamp" in claim["metadata"], "it is deleted")
    contains(world.event("main", "ClaimDeleted"), "Do not delete the Pod", "the event")
    _apply(world, {"dohle.dev/roll": "now"}, hibernated=True)
    for name in before:
        _replaced(world, CLAIM, name, before)
    world.until("Cluster", "main", lambda c: c["status"]["phase"] == "Hibernated", "Hibernated", LONG)
    _apply(world)
    _intact(world)


def test_only_broker_keeps_its_deleted_claim_until_others_join(world):
    world.up(topic("single", partitions=1, replicas=1), brokers=1)
    world.produce("single", RECORDS)
    before = _uids(world, CLAIM)
    world.command("delete", "persistentvolumeclaim", "data-main-0")
    _degraded(world, "ClaimDeleted")
    _apply(world)
    _replaced(world, CLAIM, "data-main-0", before)
    _intact(world)


@pytest.mark.parametrize(
    "node, pod, claim, spec",
    [
        (1, "main-broker-1", "data-main-1", {}),
        (
            1001,
            "main-controller-1001",
            "data-main-controller-1001",
            {"controllers": {"mode": "Dedicated", "replicas": 3}},
        ),
    ],
    ids=["broker", "controller"],
)
def test_requests_affect_one_node(world, node, pod, claim, spec):
    _start(world, **spec)
    stream = start_stream(world, "load", "ledger", 3)
    for request, kind, name in (("restart", "Pod", pod), ("replace-volumes", CLAIM, claim)):
        before = _uids(world, kind)
        _apply(world, {f"dohle.dev/{request}-{node}": before[name]}, **spec)
        _replaced(world, kind, name, before)
        _intact(world)
        equal([name], [key for key, _ in before.items() - _uids(world, kind).items()], "the replaced objects")
    finish_stream(world, stream, "ledger", 3)


def test_damaged_volume_with_a_last_copy_is_not_replaced(world):
    _start(world)
    before = _uids(world, CLAIM)
    damage_volume(world, 2)
    _degraded(world, "DataDamaged")
    _apply(world, {"dohle.dev/replace-volumes-2": before["data-main-2"]})
    _blocked(world, "the disk may hold the last copy")
    check(before.items() <= _uids(world, CLAIM).items(), "a claim was replaced")


def test_damaged_volume_is_replaced_on_request(world):
    world.up(topic("single", partitions=3, replicas=3), brokers=3)
    world.produce("single", RECORDS)
    before = _uids(world, CLAIM)
    damage_volume(world, 2)
    _degraded(world, "DataDamaged")
    _apply(world, {"dohle.dev/replace-volumes-2": before["data-main-2"]})
    _replaced(world, CLAIM, "data-main-2", before)
    _intact(world)
