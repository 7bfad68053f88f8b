"""Scales manifests/samples/tiered-storage.yaml under load, with MinIO as its object store."""

import contextlib

import pytest

from e2e import deadlines
from e2e.three_brokers import SAMPLES
from e2e.traffic import Traffic
from e2e.world import LAB_HOST, condition, is_ready, sum_of
from harness.object_stores import Minio, minio_program
from harness.scenario import check, contains, equal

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


def _scale(world, brokers):
    def balanced(cluster):
        replicas = [broker.get("replicas") for broker in cluster["status"]["brokers"]]
        return (
            is_ready(cluster)
            and len(replicas) == brokers
            and all(replicas)
            and not cluster["status"].get("plan")
        )

    world.patch("clusters", NAME, {"brokers": brokers}, PLACE)
    _until(world, balanced, f"the replicas are spread over {brokers} brokers")


def _is_uploaded(cluster):
    status = cluster["status"]["objectStorage"]
    return status.get("remoteBytes", 0) > 0.9 * TOTAL_BYTES and status["uploadBacklogBytes"] == 0


def test_tiering_scales_under_load(world, store):
    with contextlib.ExitStack() as cleanup:
        _create(world, store)
        address = world.bootstrap("external", NAME, PLACE)
        for partition in range(PARTITIONS):
            lines = "\n".join(RECORDS[partition::PARTITIONS])
            world.kcat(
                address, "-P", "-t", "history", "-p", str(partition), "-X", "batch.size=16384", stdin=lines
            )
        _until(world, _is_uploaded, "the records are uploaded")
        contains(world.dohle("status", NAME, namespace=PLACE), "MiB remote", "the status")

        traffic = Traffic(world, address, "events", PARTITIONS)
        cleanup.callback(traffic.kill)
        traffic.progress("with three brokers")
        _scale(world, 5)
        traffic.progress("with five brokers")
        pages = [world.scrape(world.broker_pod(NAME, broker, PLACE)["status"]["podIP"]) for broker in (3, 4)]
        sizes = [sum_of(page, "kafka_log_log_size", topic="history") for page in pages]
        check(sizes != [None, None], "the new brokers have no replica of the topic")
        copied = sum(filter(None, sizes))
        world.note(f"the new brokers have copied {copied:.0f} bytes of a topic with {TOTAL_BYTES}")
        check(copied <= 2 * PARTITIONS * SEGMENT_BYTES, "the new brokers have copied uploaded records")
        _scale(world, 3)
        traffic.progress("with three brokers again")
        traffic.end()
        read = world.kcat(address, "-C", "-t", "history", "-o", "beginning", "-e", "-q")
        equal(RECORDS, sorted(read.splitlines()), "the records")
    world.leave(PLACE)
