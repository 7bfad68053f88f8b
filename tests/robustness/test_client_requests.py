"""Tests that a client's requests do not suffer from other clients or from a frozen controller, and some admin
details.
"""

import contextlib
import copy
import time

import pytest

from conformance.wire.transactional_producer import NEW, OLD, TransactionalProducer
from conformance.wire.transcript import Transcript
from harness import wire
from harness.cluster import BROKER, CONTROLLER, Cluster
from harness.process import Failure
from harness.scenario import contains, equal, eventually

_BROKER_RESOURCE, _GROUP_RESOURCE = 4, 32
_NOT_LEADER, _INVALID_CONFIG, _INVALID_TXN_STATE, _UNKNOWN_PRODUCER_ID = 6, 40, 48, 59


@pytest.fixture
def t(new_cluster):
    """Yields a Transcript for a single node that has the topic "orders"."""
    cluster = new_cluster(1).start()
    with contextlib.closing(Transcript(wire.Protocol(), cluster.nodes[1])) as transcript:
        transcript.await_transaction_coordinator()
        transcript.topic("orders", 2)
        yield transcript


def _produce(producer, **options):
    """Returns the error code and the offset."""
    result = producer.produce(**options)["responses"][0]["partitionResponses"][0]
    return result["errorCode"], result["baseOffset"]


def _set(transcript, resource_type, name, key, value):
    resource = {
        "resourceType": resource_type,
        "resourceName": name,
        "configs": [{"name": key, "value": value}],
    }
    return transcript.ask("IncrementalAlterConfigs", 1, resources=[resource])["responses"][0]


@pytest.mark.quick
def test_sequence_of_an_aborted_batch_is_refused(t):
    producer = TransactionalProducer(t, "payments", "orders", OLD).start().write().finish(False)
    producer.add_partitions()
    equal((_UNKNOWN_PRODUCER_ID, -1), _produce(producer), "the result for the reused sequence number")
    producer.finish(False).init(with_ids=True)
    producer.write().finish(True)


@pytest.mark.parametrize("versions", [OLD, NEW], ids=["v1", "v2"])
def test_forged_epoch_does_not_fence_a_transactional_producer(t, versions):
    victim = TransactionalProducer(t, "payments", "orders", versions).start()
    forger = copy.copy(victim)
    forger.id, forger.epoch = None, 30_000
    for partition in (0, 1):
        equal(
            (0, 0),
            _produce(forger, partition=partition, attributes=0),
            "the result for an id that the partition does not know",
        )
    victim.add_partitions(partitions=[0, 1])
    equal((0, 1), _produce(victim), "the result of the victim")
    victim.finish(True)
    equal((_INVALID_TXN_STATE, -1), _produce(forger, attributes=0), "the result for a known transactional id")
    victim.write(partition=1).finish(True)


@pytest.mark.parametrize("epoch, coordinator_epoch", [(30_000, 0), (0, 30_000)])
def test_producer_restarts_after_its_marker_is_rejected(t, epoch, coordinator_epoch):
    victim = TransactionalProducer(t, "payments", "orders", OLD).start()
    administrator = copy.copy(victim)
    administrator.epoch = epoch
    administrator.write_marker(False, coordinator_epoch=coordinator_epoch)
    victim.add_partitions()
    victim.finish(False).start().write().finish(True)


@pytest.mark.quick
def test_data_path_does_not_wait_for_a_frozen_controller(broker_kind, tmp_path):
    nodes = {1: (broker_kind, BROKER), 9: (broker_kind, CONTROLLER)}
    with Cluster(tmp_path / "cluster", nodes, overrides={"auto.create.topics.enable": "true"}) as cluster:
        cluster.start()
        requests = [
            ("Metadata", 12, {"topics": [{"name": "unknown"}], "allowAutoTopicCreation": True}),
            ("FindCoordinator", 3, {"key": "billing", "keyType": 0}),
            ("FindCoordinator", 3, {"key": "payments", "keyType": 1}),
            ("InitProducerId", 4, {"transactionalId": None}),
        ]
        cluster.nodes[9].pause()
        # There are so many requests that even a short wait in each of them would exceed the deadline.
        pending = requests * 100
        eventually(
            lambda: cluster.state.ask(cluster.nodes[1], *pending.pop()) and not pending,
            "all requests are answered",
            20,
            0,
        )
        cluster.nodes[9].resume()
        for request in requests[1:]:
            eventually(
                lambda r=request: cluster.state.ask(cluster.nodes[1], *r)["errorCode"] == 0,
                f"{request} succeeds",
            )
        cluster.await_whole("unknown")


def test_cordon_applies_before_the_response(new_cluster):
    cluster = new_cluster().start()
    for node in cluster.brokers():
        with contextlib.closing(Transcript(wire.Protocol(), node)) as transcript:
            setting = (transcript, _BROKER_RESOURCE, str(node.node_id), "cordoned.log.dirs")
            contains(
                _set(*setting, f"*,{node.data}")["errorMessage"], "must not contain other values", "the error"
            )
            equal(0, _set(*setting, "*")["errorCode"], "the error code")
            with pytest.raises(Failure, match="cordoned"):
                cluster.state.create_topic("refused", 1, 3)
            equal(0, _set(*setting, "")["errorCode"], "the error code")
            cluster.state.create_topic(f"accepted-{node.node_id}", 1, 3)
    active = cluster.state.active_controller()
    with contextlib.closing(Transcript(wire.Protocol(), active, active.controller_port)) as transcript:
        equal(
            [_INVALID_CONFIG, 0],
            [
                _set(transcript, _BROKER_RESOURCE, "1", "cordoned.log.dirs", value)["errorCode"]
                for value in ("*", "")
            ],
            "the error codes of a controller",
        )


def test_debugging_replica_lists_offsets_at_a_follower(new_cluster):
    cluster = new_cluster().start()
    cluster.create_topic("orders", 1, assignment={0: [1, 2, 3]})
    records = wire.batch([wire.record(0, b"k", b"v")], int(time.time() * 1000))
    cluster.state.ask(
        cluster.nodes[1],
        "Produce",
        9,
        {
            "transactionalId": None,
            "acks": -1,
            "timeoutMs": 30000,
            "topicData": [{"name": "orders", "partitionData": [{"index": 0, "records": records}]}],
        },
    )

    def offset(replica_id, timestamp):
        body = {
            "replicaId": replica_id,
            "topics": [{"name": "orders", "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}],
        }
        result = cluster.state.ask(cluster.nodes[2], "ListOffsets", 7, body)["topics"][0]["partitions"][0]
        return result["errorCode"], result["offset"]

    equal(
        [(0, 1), (0, 0), (0, 0), (0, 0)],
        [offset(-2, timestamp) for timestamp in (-1, -2, -3, 0)],
        "the results of the follower",
    )
    equal((_NOT_LEADER, -1), offset(-1, -1), "the result for a consumer")


def test_group_setting_lists_its_default_as_a_synonym(t):
    key = "share.auto.offset.reset"
    _set(t, _GROUP_RESOURCE, "billing", key, "earliest")
    resource = {"resourceType": _GROUP_RESOURCE, "resourceName": "billing", "configurationKeys": [key]}
    [config] = t.ask("DescribeConfigs", 4, resources=[resource], includeSynonyms=True)["results"][0][
        "configs"
    ]
    equal(
        [("earliest", 8), ("latest", 5)],
        [(synonym["value"], synonym["source"]) for synonym in config["synonyms"]],
        "the synonyms",
    )
