"""Checks what producers and groups find after a restore."""

import pytest

from backup.backup_cluster import BackupCluster, backup_to, restore_from
from backup.test_disturbed_restores import FREQUENT
from harness.object_stores import Directory
from harness.scenario import check, equal, eventually
from harness.share_consumer import ShareConsumer

PRODUCER_FENCED = 90


@pytest.fixture
def store(tmp_path):
    return Directory(tmp_path / "store")


def init_producer(cluster, **previous):
    def attempt():
        node = cluster.nodes[1]
        cluster.state.ask(node, "FindCoordinator", 3, {"key": "shop", "keyType": 1})
        request = {"transactionalId": "shop", "transactionTimeoutMs": 60_000} | previous
        response = cluster.state.ask(node, "InitProducerId", 4, request)
        check(response["errorCode"] in (0, PRODUCER_FENCED), f"InitProducerId: {response}")
        return response

    response = eventually(attempt, "the coordinator responds")
    return response["errorCode"], {name: response[name] for name in ("producerId", "producerEpoch")}


def test_fenced_producer_stays_fenced(store, tmp_path):
    with BackupCluster(tmp_path / "old", backup_to(store) | FREQUENT, 1) as old:
        _, zombie = init_producer(old.start())
        init_producer(old)
        equal(PRODUCER_FENCED, init_producer(old, **zombie)[0], "the error before the restore")
        old.await_point()
    with BackupCluster(tmp_path / "new", restore_from(store), 1) as new:
        new.start().await_restored()
        equal(PRODUCER_FENCED, init_producer(new, **zombie)[0], "the error after the restore")
        _, successor = init_producer(new)
        equal(0, init_producer(new, **successor)[0], "the error of a new producer that continues")


def test_recreated_share_group_receives_all_records(store, tmp_path):
    def offsets(cluster):
        with ShareConsumer(cluster.bootstrap, "workers", ["jobs"]) as worker:
            return [record.offset for record in worker.take(20, timeout_s=20)]

    with BackupCluster(tmp_path / "old", backup_to(store) | FREQUENT, 1) as old:
        old.start().topic("jobs", 1).produce("jobs", 0, 20)
        with ShareConsumer(old.bootstrap, "workers", ["jobs"]) as former:
            # The first record stays unfinished, so both groups have the same start offset and state epoch.
            records = former.configure(auto_offset_reset="earliest").take(20)
            equal(19, len(former.acknowledge(records[1:])), "the confirmed acknowledgements")
            # The member leaves without closing its session, which keeps the state of the partition's leader.
            coordinator = old.state.group_coordinator("workers")
            leave = {"groupId": "workers", "memberId": former.member_id, "memberEpoch": -1}
            old.state.ask(coordinator, "ShareGroupHeartbeat", 1, leave)
            old.dohle("group", "delete", "workers", "--yes")
            topics = [{"topicName": "jobs", "partitions": [{"partitionIndex": 0, "startOffset": 0}]}]
            old.state.ask(coordinator, "AlterShareGroupOffsets", 0, {"groupId": "workers", "topics": topics})
            equal(list(range(20)), offsets(old), "the records of the new group")
        old.await_point()
    with BackupCluster(tmp_path / "new", restore_from(store), 1) as new:
        equal(list(range(20)), offsets(new.start().await_restored()), "the records after the restore")
