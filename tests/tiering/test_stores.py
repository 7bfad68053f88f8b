"""Follows a tiered topic from its creation to its deletion, with each kind of object store."""

import shutil

import pytest

from harness.object_stores import Azurite, Directory, Minio, SeaweedFs
from harness.scenario import check, equal, eventually
from tiering.tiered_cluster import LAST_TIERED, LOCAL_START, NEWEST, RECORDS_PER_SEGMENT, START, TieredCluster


def read_from_any_offset_and_time(topic):
    local_start = topic.offset(LOCAL_START)
    equal((0, local_start - 1), (topic.offset(START), topic.offset(LAST_TIERED)), "the remote offsets")
    for offset in (201, local_start - 1, 0):
        topic.check_records(offset)
    for number in (*range(0, topic.count, 13), local_start - 1, local_start):
        equal(number, topic.offset(topic.origin_ms + number), "the offset for a time")
    equal(topic.count - 1, topic.offset(NEWEST), "the offset of the newest record")


def lose_the_leader_and_its_disk(cluster, topic):
    node = topic.leader()
    node.kill()
    shutil.rmtree(node.data)
    node.forget()
    topic.produce().await_remote().check_records()
    node.start()
    cluster.await_whole()
    check(topic.offset(LOCAL_START, node) >= topic.count - RECORDS_PER_SEGMENT, "Remote records were copied.")
    cluster.state.elect_preferred()
    eventually(lambda: topic.leader() is node, "the replaced node leads again")
    topic.produce().await_remote().check_records()


def free_the_objects(cluster, topic):
    prefix = topic.prefix()
    check(sum(cluster.store.objects(prefix).values()) > 1_000_000, "The store lacks the records.")
    topic.alter("retention.bytes=300000")
    eventually(lambda: sum(cluster.store.objects(prefix).values()) < 400_000, "retention frees objects")
    start = topic.offset(START)
    check(0 < start <= topic.count - 290, f"Retention has kept the offsets from {start} to {topic.count}.")
    topic.check_records(start)
    cluster.state.delete_topic(topic.name)
    eventually(lambda: not cluster.store.objects(prefix), "the deletion frees all objects")


@pytest.mark.quick
def test_remote_records_survive_a_lost_disk(cluster):
    """Omits the last step of the next test, which has to wait for the garbage collection."""
    topic = cluster.start().topic("orders").produce().await_remote()
    read_from_any_offset_and_time(topic)
    lose_the_leader_and_its_disk(cluster, topic)


@pytest.mark.parametrize("kind", [Directory, pytest.param(Minio, marks=pytest.mark.ci), SeaweedFs, Azurite])
def test_life_of_a_tiered_topic(tmp_path, kind):
    with kind(tmp_path / "store") as store, TieredCluster(tmp_path, store) as cluster:
        topic = cluster.start().topic("orders").produce().await_remote()
        read_from_any_offset_and_time(topic)
        lose_the_leader_and_its_disk(cluster, topic)
        free_the_objects(cluster, topic)
        cluster.check_alive()
