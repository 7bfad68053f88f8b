"""Tests tiered topics while the object store is unreachable, damaged or not the cluster's own."""

import shutil

import pytest

from harness import java
from harness.object_stores import Directory, Minio
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from interop import tools
from tiering.tiered_cluster import LAST_TIERED, LOCAL_START, PROMPT, START, TieredCluster


def java_consumer(topic):
    """Returns a command that prints the numbers of all records, and fails instead of resetting its offset."""
    return [
        *(*java.with_kafka(), tools.CONSOLE_CONSUMER, "--bootstrap-server", topic.cluster.bootstrap),
        *("--topic", topic.name, "--partition", 0, "--offset", 0),
        *("--max-messages", topic.count, "--command-property", "auto.offset.reset=none"),
        *("--formatter-property", "print.key=true", "--formatter-property", "print.value=false"),
    ]


@pytest.mark.parametrize("kind", [Directory, Minio])
@pytest.mark.parametrize("client", ["librdkafka", "java"])
def test_consumer_waits_out_an_outage(tmp_path, kind, client):
    with kind(tmp_path / "store") as store, TieredCluster(tmp_path, store) as cluster:
        topic = cluster.start().topic("orders").produce().await_remote()
        local_start = topic.offset(LOCAL_START)
        store.stop()
        topic.produce().check_records(local_start)
        program, *words = java_consumer(topic) if client == "java" else topic.client("consume", 0, 1)
        consumer = cluster.dohle.start(*words, program=program)
        eventually(
            lambda: cluster.metric("kafka_server_brokertopicmetrics_remotefetcherrors_total") >= 3,
            "the consumer has retried",
        )
        topic.await_unreadable()
        eventually(lambda: cluster.metric("dohle_object_storage_problem"), "the outage is reported")
        equal(local_start, topic.offset(LOCAL_START), "the local start offset during the outage")
        store.start()
        equal(0, consumer.finish(120), f"the consumer's exit code\n{consumer.log_tail()}")
        equal(list(range(topic.count)), [int(line) for line in consumer.lines], "the consumed records")
        topic.await_remote()
        eventually(
            lambda: cluster.metric("dohle_object_storage_healthy") == 3, "the brokers are healthy", 120
        )


def test_brokers_restart_and_heal_during_an_outage(cluster):
    topic = cluster.start().topic("orders", replicas=[1, 2]).produce().await_remote()
    local_start = topic.offset(LOCAL_START)
    cluster.store.stop()
    cluster.roll({})
    topic.reassign([3])
    eventually(lambda: topic.leader().node_id == 3, "the new replica leads")
    topic.produce().check_records(local_start)
    equal(0, topic.offset(START), "the start offset")
    topic.await_unreadable()
    cluster.store.start()
    topic.await_remote().check_records()


@pytest.mark.parametrize("damage", ["flipped", "truncated", "missing", "swapped"])
def test_damaged_object_is_never_served(shared, damage):
    topic = shared.topic(damage).produce().await_remote()
    first, second, *_ = (shared.store.path / key for key in sorted(shared.store.objects(topic.prefix())))
    intact = first.read_bytes()
    first.unlink()
    if damage != "missing":
        flipped = intact[:500] + bytes([intact[500] ^ 1]) + intact[501:]
        first.write_bytes(
            {"flipped": flipped, "truncated": intact[:500], "swapped": second.read_bytes()}[damage]
        )
    topic.await_unreadable()
    shared.await_problem("ArchiveDamaged")
    topic.check_records(200)
    first.write_bytes(intact)
    topic.check_records()


def test_damaged_object_is_replaced_from_the_local_copy(shared):
    topic = shared.topic("repaired", {"local.retention.bytes": 1 << 30}).produce()
    eventually(lambda: len(shared.store.objects(topic.prefix())) > 2, "the segments are uploaded")
    first, second, *_ = (shared.store.path / key for key in sorted(shared.store.objects(topic.prefix())))
    first.unlink()
    intact = second.read_bytes()
    second.write_bytes(intact[:500] + bytes([intact[500] ^ 1]) + intact[501:])
    topic.alter("local.retention.bytes=1")
    topic.await_remote().check_records()


def test_move_loses_no_records_of_a_damaged_object(cluster):
    cluster.overrides |= {
        "follower.fetch.last.tiered.offset.enable": "true",
        "log.local.retention.bytes": None,
    }
    topic = cluster.start().topic("orders", replicas=[1]).produce()
    eventually(lambda: topic.offset(LAST_TIERED) > 300, "the segments are uploaded")
    second = cluster.store.path / sorted(cluster.store.objects(topic.prefix()))[1]
    intact = second.read_bytes()
    second.write_bytes(intact[:500] + bytes([intact[500] ^ 1]) + intact[501:])
    topic.reassign([2])
    eventually(lambda: topic.leader().node_id == 2, "the new replica leads")
    cluster.nodes[1].stop()  # A scale-in removes the old broker at once.
    check(topic.offset(LOCAL_START) > 0, "The new replica has not skipped the intact object.")
    topic.check_records()
    cluster.nodes[1].start()
    eventually(lambda: not list(cluster.nodes[1].data.glob("orders-0*")), "the old copy is removed", 60)


def test_lost_segment_does_not_block_the_uploads(cluster):
    topic = cluster.start().topic("orders", {"segment.bytes": 1 << 20}, replicas=[1], tiered=False)
    for _ in range(3):
        topic.produce(1000)
    node = cluster.nodes[1]
    node.stop()
    _, lost, following, *_ = topic.segments(node)
    lost.unlink()
    node.start()
    cluster.await_whole()
    topic.alter("remote.storage.enable=true")
    expected = [*range(int(lost.stem)), *range(int(following.stem), topic.count)]
    equal(expected, topic.await_remote().read(), "the remaining records")


def test_wrong_bucket_is_refused(cluster, tmp_path):
    topic = cluster.start().topic("orders").produce().await_remote()
    local_start, wrong = topic.offset(LOCAL_START), Directory(tmp_path / "wrong")
    cluster.roll(wrong.properties())
    topic.produce().await_unreadable()
    cluster.await_problem("WrongBucket")
    check(cluster.metric("dohle_object_storage_problem", wrong.url), "The problem does not name the bucket.")
    equal((0, local_start), (topic.offset(START), topic.offset(LOCAL_START)), "the start offsets")
    equal({}, wrong.objects(), "the objects in the wrong bucket")
    cluster.roll(cluster.store.properties())
    topic.await_remote().check_records()


def test_upload_to_another_bucket_does_not_count(cluster, tmp_path):
    topic = cluster.start().topic("orders", replicas=[1]).produce().await_remote()
    local_start, node = topic.offset(LOCAL_START), cluster.nodes[1]
    node.overrides |= Directory(tmp_path / "wrong").properties()
    cluster.restart(node)  # Another node is now the active controller.
    topic.produce()
    cluster.await_problem("WrongBucket")
    equal(local_start, topic.offset(LOCAL_START), "the local start offset")
    node.overrides |= cluster.store.properties()
    cluster.restart(node)
    topic.await_remote().check_records()


@pytest.mark.parametrize("volumes", ["empty", "cloned"])
def test_second_cluster_on_the_prefix_changes_nothing(cluster, tmp_path, volumes):
    topic = cluster.start().topic("orders").produce().await_remote()
    cluster.stop()
    before = cluster.store.objects()
    owner = {"dohle.object.storage.owner": "clone"} if volumes == "cloned" else {}
    with TieredCluster(tmp_path / "second", cluster.store, PROMPT | owner) as second:
        if volumes == "cloned":
            for node in second.brokers():
                shutil.copytree(cluster.nodes[node.node_id].data, node.data)
                node.program.format = lambda *_: None
        second.start()
        if volumes == "cloned":
            second.state.delete_topic("orders")
        other = second.topic("other").produce()
        second.await_problem("OwnedByAnotherCluster")
        other.check_records()
        equal(0, other.offset(LOCAL_START), "the local start offset in the second cluster")
    equal(before, cluster.store.objects(), "the objects")
    cluster.start().await_whole()
    topic.produce().await_remote().check_records()


def test_filling_volume_drops_uploaded_records(cluster):
    """Needs root, because it mounts a small volume."""
    small = cluster.nodes[2]
    small.data.mkdir()
    run(["mount", "-t", "tmpfs", "-o", "size=64m", "none", small.data])
    try:
        cluster.overrides |= {
            "log.local.retention.bytes": None,
            "dohle.object.storage.segment.bytes": 1 << 20,
        }
        topic = cluster.start().topic("orders", {"min.insync.replicas": 3})
        while topic.count < 80_000:
            topic.produce(4000)
            eventually(
                lambda: topic.offset(LAST_TIERED) > topic.count - 1100, "the closed segments are uploaded"
            )
        check(topic.offset(LOCAL_START, small) > 0, "The small volume has dropped nothing.")
        refusal = cluster.dohle.run("topic", "recall", "orders", "--yes", code=1).err
        contains(refusal, f"{small.data} on broker 2, but only", "the error of a recall that does not fit")
        topic.alter("min.insync.replicas=2")  # Otherwise the next leader cannot advance its high watermark.
        cluster.nodes[1].stop()
        eventually(lambda: topic.leader() is small, "the broker with the small volume leads")
        topic.check_records()
    finally:
        small.close()
        run(["umount", small.data])
