"""Producers fill the volumes of three brokers with default settings.

Every way to free space must still work.
"""

import contextlib
import shutil

import pytest

from chaos.faults import SmallDisk
from harness.cluster import BOTH, DOHLE, Cluster, combined
from harness.scenario import check, equal, eventually
from interop.admin_endpoint import Admin
from robustness.single_requests import DEFAULT_SETTINGS, GROUP, TOPIC, alter, batch_of, produce

POLICY_VIOLATION, KAFKA_STORAGE_ERROR = 44, 56
TRANSACTIONAL = 0x10
RECORD_BYTES = 500_000


@pytest.fixture
def cluster(tmp_path):
    with contextlib.ExitStack() as cleanup:
        cluster = Cluster(tmp_path, combined(), overrides=DEFAULT_SETTINGS)
        for node in cluster.brokers():
            cleanup.callback(SmallDisk(node).close, keep=False)
        cleanup.enter_context(cluster).start()
        for topic in ("bulk", "orders"):
            cluster.state.create_topic(topic, 1, assignment={0: [1, 2, 3]})
        cluster.await_whole("bulk", "orders")
        yield cluster
        cluster.check_alive()


def fill(cluster, acks=-1):
    for records in (batch_of(RECORD_BYTES, b"key"), batch_of(5000, b"key")):
        eventually(
            lambda: all(
                produce(cluster, "bulk", records, acks=acks) == KAFKA_STORAGE_ERROR for _ in range(20)
            ),
            "the leader refuses records",
            interval_s=0.005,
        )


def await_space(cluster):
    eventually(
        lambda: all(
            Admin(node).scrape().get("dohle_log_dir_available_bytes", logDirectory=str(node.data)) > 10 << 20
            for node in cluster.brokers()
        ),
        "all brokers have space",
        40,
        0.5,
    )
    records = batch_of(RECORD_BYTES)
    eventually(lambda: produce(cluster, "orders", records) == 0, "records are accepted again")


def shorten_retention(cluster):
    equal(
        0, alter(cluster, TOPIC, ["bulk"], "retention.ms", "1")["errorCode"], "the error code of the change"
    )


def delete_records(cluster):
    body = {
        "topics": [{"name": "bulk", "partitions": [{"partitionIndex": 0, "offset": -1}]}],
        "timeoutMs": 10000,
    }
    response = cluster.state.ask(cluster.state.leader("bulk"), "DeleteRecords", 2, body)
    equal(0, response["topics"][0]["partitions"][0]["errorCode"], "the error code of DeleteRecords")


def delete_topic(cluster):
    cluster.state.delete_topic("bulk")


def ask_transaction_coordinator(cluster, api, **body):
    def ask():
        found = cluster.state.ask(cluster.nodes[1], "FindCoordinator", 3, {"key": "copier", "keyType": 1})
        equal(0, found["errorCode"], "the error code of FindCoordinator")
        response = cluster.state.ask(cluster.nodes[found["nodeId"]], api, 1, body)
        equal(0, response.get("errorCode", 0), f"the error code of {api}")
        return response

    return eventually(ask, f"{api} succeeds")


def commit_offset(cluster):
    body = {
        "groupId": "billing",
        "topics": [{"name": "bulk", "partitions": [{"partitionIndex": 0, "committedOffset": 7}]}],
    }
    return cluster.state.ask(cluster.state.group_coordinator("billing"), "OffsetCommit", 8, body)["topics"][
        0
    ]["partitions"][0]["errorCode"]


@pytest.mark.parametrize("free_space", [shorten_retention, delete_records, delete_topic])
def test_full_volumes_leave_a_way_out(cluster, free_space):
    started = ask_transaction_coordinator(
        cluster, "InitProducerId", transactionalId="copier", transactionTimeoutMs=600_000
    )
    producer = {key: started[key] for key in ("producerId", "producerEpoch")}
    ask_transaction_coordinator(
        cluster,
        "AddPartitionsToTxn",
        v3AndBelowTransactionalId="copier",
        v3AndBelowProducerId=started["producerId"],
        v3AndBelowProducerEpoch=started["producerEpoch"],
        v3AndBelowTopics=[{"name": "orders", "partitions": [0]}],
    )
    records = batch_of(
        10,
        attributes=TRANSACTIONAL,
        producer_id=started["producerId"],
        producer_epoch=started["producerEpoch"],
        base_sequence=0,
    )
    equal(
        0,
        produce(cluster, "orders", records, transactional_id="copier"),
        "the error code of the transactional record",
    )

    fill(cluster)
    for node in cluster.brokers():
        # With 10 MiB left, a follower refuses ordinary records too.
        (node.data / "foreign").write_bytes(bytes(shutil.disk_usage(node.data).free - (10 << 20)))
    eventually(lambda: commit_offset(cluster) == 0, "the first offset of the cluster is committed")
    for stop in ("stop", "kill"):
        for node in cluster.brokers():
            getattr(node, stop)()
        cluster.start().await_whole("bulk", "orders")
    ask_transaction_coordinator(cluster, "EndTxn", transactionalId="copier", committed=True, **producer)
    eventually(
        lambda: cluster.state.last_stable_offset("orders", 0) == 2, "the transaction marker is replicated"
    )
    eventually(lambda: commit_offset(cluster) == 0, "an offset is committed after the restarts")
    groups = [f"{index}" + "x" * 30_000 for index in range(200)]
    equal(
        POLICY_VIOLATION,
        alter(cluster, GROUP, groups, "consumer.session.timeout.ms", "50000")["errorCode"],
        "the error for 6 MB of metadata",
    )

    free_space(cluster)
    await_space(cluster)


@pytest.mark.parametrize("free_space", [shorten_retention, delete_topic])
def test_records_that_were_set_aside_do_not_keep_a_volume_full(cluster, free_space):
    for node in cluster.brokers():
        stray = node.data / f"bulk-0.{'0' * 32}-stray"
        stray.mkdir()
        (stray / "dohle-set-aside").touch()
        (stray / f"{0:020}.log").write_bytes(bytes(44 << 20))
    fill(cluster)
    free_space(cluster)
    await_space(cluster)


def test_leadership_settles_if_all_volumes_are_full(cluster):
    """Each replica hands over the leadership at most once while the log does not grow."""
    fill(cluster)
    cluster.await_whole("bulk")
    first_epoch = cluster.state.partitions("bulk")[0].epoch
    records = batch_of(RECORD_BYTES)
    for _ in range(12):
        cluster.await_whole("bulk")
        check(produce(cluster, "bulk", records) != 0, "a full broker has accepted a record")
    changes = cluster.state.partitions("bulk")[0].epoch - first_epoch
    check(changes <= 3, f"the leader has changed {changes} times")


def test_followers_that_fill_up_first_free_space_too(cluster):
    for node_id, size in ((2, 15 << 20), (3, 25 << 20)):
        (cluster.nodes[node_id].data / "foreign").write_bytes(bytes(size))
    fill(cluster, acks=1)
    eventually(lambda: commit_offset(cluster) == 0, "an offset is committed")
    shorten_retention(cluster)
    await_space(cluster)
    cluster.await_whole("bulk")


def test_compaction_uses_the_reserve(cluster):
    equal(
        0,
        alter(cluster, TOPIC, ["bulk"], "segment.bytes", str(4 << 20))["errorCode"],
        "the error code of the change",
    )
    fill(cluster)
    equal(
        0,
        alter(cluster, TOPIC, ["bulk"], "cleanup.policy", "compact")["errorCode"],
        "the error code of the change",
    )
    await_space(cluster)


def test_move_pauses_at_the_reserve(tmp_path):
    with contextlib.ExitStack() as cleanup:
        cluster = Cluster(tmp_path, {1: (DOHLE, BOTH)}, overrides=DEFAULT_SETTINGS)
        node, large = cluster.nodes[1], tmp_path / "large"
        node.overrides["log.dirs"] = f"{node.data},{large}"
        cleanup.callback(SmallDisk(node).close, keep=False)
        cleanup.enter_context(cluster).start().state.create_topic("bulk", 1, 1)

        def move_to(path):
            cluster.state.ask(
                node,
                "AlterReplicaLogDirs",
                2,
                {"dirs": [{"path": str(path), "topics": [{"name": "bulk", "partitions": [0]}]}]},
            )

        move_to(large)
        eventually((large / "bulk-0").exists, "the replica is on the large volume")
        records = batch_of(RECORD_BYTES)
        equal({0}, {produce(cluster, "bulk", records) for _ in range(60)}, "the error codes of Produce")
        (node.data / "foreign").write_bytes(bytes(40 << 20))
        move_to(node.data)
        eventually(lambda: "bytes are reserved" in node.log_path.read_text(), "the move pauses")
        check(shutil.disk_usage(node.data).free > 15 << 20, "the move has used the reserve")
        (node.data / "foreign").unlink()
        eventually((node.data / "bulk-0").exists, "the move finishes")
