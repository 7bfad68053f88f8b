"""Tests manifests/samples/tiered-storage.yaml with MinIO as its object store."""

import pytest

from e2e.world import EXTERNAL, LAB_HOST, SAMPLES
from harness.object_stores import Minio, minio_program
from harness.scenario import contains
from harness.world import condition, secret

NAME, PARTITIONS = "tiered", 6
SEGMENT_BYTES = 65536
RECORDS = [f"{number:01000}" for number in range(12000)]
TOTAL_BYTES = sum(map(len, RECORDS))


@pytest.fixture
def store(world, tmp_path):
    with world.outer_network():
        minio_program()
    with Minio(tmp_path, LAB_HOST) as started:
        yield started


def _create(world, store):
    cluster, events = world.parse((SAMPLES / "tiered-storage.yaml").read_text())
    spec = cluster["spec"]
    spec["objectStorage"] |= {"url": store.url, "endpoint": store.endpoint}
    spec["listeners"] = [{"name": "internal"}, EXTERNAL]
    spec["config"] = {"dohle.object.storage.segment.bytes": SEGMENT_BYTES, "offsets.topic.num.partitions": 2}
    world.name = NAME
    world.apply(secret("store", store.credentials), cluster)
    world.ready("Cluster", NAME)
    world.apply(events)
    world.ready("Topic", "events")
    world.add_topic("history", partitions=PARTITIONS, replicas=3)
    world.cluster_until(lambda c: condition(c, "ObjectStorageReady")["status"] == "True", "the store works")


def _is_uploaded(cluster):
    status = cluster["status"]["objectStorage"]
    return status.get("remoteBytes", 0) > 0.9 * TOTAL_BYTES and status["uploadBacklogBytes"] == 0


def test_tiering_sample_uploads_its_records(world, store):
    _create(world, store)
    for partition in range(PARTITIONS):
        world.produce("history", RECORDS[partition::PARTITIONS], "-p", partition, "-X", "batch.size=16384")
    world.cluster_until(_is_uploaded, "the records are uploaded")
    contains(world.dohle("status", NAME), "MiB remote", "the status")
    world.await_records("history", RECORDS)
