"""Provides the settings and the steps that the scenarios with object storage share."""

from harness.world import condition
from local.world import LONG

SEGMENT_BYTES = 65536
CONFIG = {
    "dohle.object.storage.segment.bytes": str(SEGMENT_BYTES),
    "remote.log.manager.task.interval.ms": "500",
    "log.retention.check.interval.ms": "1000",
    "log.initial.task.delay.ms": "0",
    "offsets.topic.num.partitions": "2",
}
RECORDS = [f"{number:01000}" for number in range(4000)]
TOTAL_BYTES = sum(map(len, RECORDS))


def fill(world, name, partitions=1, records=RECORDS):
    """Spreads the records over the partitions, in batches that are smaller than a segment."""
    for partition in range(partitions):
        world.produce(name, records[partition::partitions], "-p", partition, "-X", "batch.size=16384")


def await_uploaded(world, name):
    """Returns the Topic once it reports that most of RECORDS and all closed segments are remote."""

    def uploaded(thing):
        status = thing["status"]
        return status.get("remoteBytes", 0) > 0.8 * TOTAL_BYTES and status["uploadBacklogBytes"] == 0

    return world.until("Topic", name, uploaded, "the records are uploaded", LONG)


def await_store(world, reason):
    """Waits until the condition ObjectStorageReady has this reason, and returns its message."""
    cluster = world.cluster_until(
        lambda c: condition(c, "ObjectStorageReady").get("reason") == reason, reason
    )
    return condition(cluster, "ObjectStorageReady")["message"]


def pod_uids(world):
    return {pod["metadata"]["uid"] for pod in world.objects("Pod")}
