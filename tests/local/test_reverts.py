"""Tests that mistakes with volumes and Pods cost no data, and that reverting them always works."""

from local.operations import damage_volume
from local.world import LONG, condition, topic

CLAIM = "PersistentVolumeClaim"
DATA = {"name": "data", "size": "1Gi"}
TYPO = {"storageClassName": "fsat"}
RECORDS = [str(number) for number in range(30)]
# Local mode accepts every class until one is defined.
STANDARD = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "provisioner": "local",
    "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
}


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


def _intact(world):
    world.ready("Cluster", "main", LONG)
    world.await_records("single", RECORDS)


def test_new_cluster_with_missing_class_can_be_corrected(world):
    world.write("class.yaml", STANDARD)
    world.write("cluster.yaml", world.cluster(brokers=3, storage={"volumes": [DATA | TYPO]}))
    world.start()
    _degraded(world, "StorageClassNotFound")
    _apply(world)
    world.ready("Cluster", "main", LONG)


def test_damaged_volume_is_replaced_on_request(world):
    world.up(topic("single", partitions=3, replicas=3), brokers=3)
    world.produce("single", RECORDS)
    before = _uids(world, CLAIM)
    damage_volume(world, 2)
    _degraded(world, "DataDamaged")
    _apply(world, {"dohle.dev/replace-volumes-2": before["data-main-2"]})
    _replaced(world, CLAIM, "data-main-2", before)
    _intact(world)
