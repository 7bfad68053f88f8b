"""Checks what producers and groups find after a restore."""

import pytest

from backup.backup_cluster import BackupCluster, backup_to, restore_from
from backup.test_disturbed_restores import FREQUENT
from harness.object_stores import Directory
from harness.scenario import check, equal, eventually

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
