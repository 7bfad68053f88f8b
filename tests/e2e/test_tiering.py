"""Tests manifests/samples/tiered-storage.yaml with MinIO as its object store."""

import pytest

from e2e import deadlines
from e2e.three_brokers import SAMPLES
from e2e.world import LAB_HOST, condition
from harness.object_stores import Minio, minio_program
from harness.scenario import contains, equal

pytestmark = pytest.mark.usefixtures("operator")

PLACE, NAME, PARTITIONS = "tiering", "tiered", 6
SEGMENT_BYTES = 65536
RECORDS = [f"{number:01000}" for number in range(12000)]
TOTAL_BYTES = sum(map(len, RECORDS))


@pytest.fixture
def store(world, tmp_path):
    with world.outer_network():
        minio_program()
    with Minio(tmp_path, LAB_HOST) as started:
        yield started


def _until(world, predicate, what):
    world.until("clusters", NAME, predicate, what, deadlines.SCALED, PLACE)


def _create(world, store):
    cluster, events = world.objects((SAMPLES / "tiered-storage.yaml").read_text())
    spec = cluster["spec"]
    spec["objectStorage"] |= {"url": store.url, "endpoint": store.endpoint}
    spec["listeners"] = [{"name": "internal"}, {"name": "external", "port": 9094, "type": "NodePort"}]
    spec["config"] = {"dohle.object.storage.segment.bytes": SEGMENT_BYTES, "offsets.topic.num.partitions": 2}
    keys = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "store"},
        "stringData": store.credentials,
    }
    world.namespace(PLACE)
    world.apply([keys, cluster], PLACE)
    world.ready("clusters", NAME, deadlines.CLUSTER_READY, PLACE)
    world.apply([events], PLACE)
    world.ready("topics", "events", deadlines.TOPIC_READY, PLACE)
    world.topic("history", NAME, PLACE, partitions=PARTITIONS, replicas=3)
    _until(world, lambda c: condition(c, "ObjectStorageReady")["status"] == "True", "the store works")


def _is_uploaded(cluster):
    status = cluster["status"]["objectStorage"]
    return status.get("remoteBytes", 0) > 0.9 * TOTAL_BYTES and status["uploadBacklogBytes"] == 0


def test_tiering_sample_uploads_its_records(world, store):
    _create(world, store)
    address = world.bootstrap("external", NAME, PLACE)
    for partition in range(PARTITIONS):
        lines = "\n".join(RECORDS[partition::PARTITIONS])
        world.kcat(
            address, "-P", "-t", "history", "-p", str(partition), "-X", "batch.size=16384", stdin=lines
        )
    _until(world, _is_uploaded, "the records are uploaded")
    contains(world.dohle("status", NAME, namespace=PLACE), "MiB remote", "the status")
    read = world.kcat(address, "-C", "-t", "history", "-o", "beginning", "-e", "-q")
    equal(RECORDS, sorted(read.splitlines()), "the records")
    world.leave(PLACE)
