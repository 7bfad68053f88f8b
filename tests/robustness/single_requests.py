"""Sends single requests without retries, for tests that check which requests a cluster still accepts."""

import time

from harness import wire
from harness.scenario import check

TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32
# These overrides remove the short intervals and the other values that the harness sets.
DEFAULT_SETTINGS = dict.fromkeys(
    [
        "log.segment.delete.delay.ms",
        "log.retention.check.interval.ms",
        "offsets.topic.num.partitions",
        "transaction.state.log.num.partitions",
        "auto.leader.rebalance.enable",
    ]
)


def batch_of(size, key=None, **fields):
    return wire.batch([wire.record(0, key, bytes(size))], time.time_ns() // 1_000_000, **fields)


def produce(cluster, topic, records, node=None, acks=-1, transactional_id=None):
    """Writes to partition 0 on `node`, which defaults to the leader. Returns the error code."""
    node = node or cluster.state.leader(topic)
    check(node, f"{topic} has no leader")
    body = {
        "transactionalId": transactional_id,
        "acks": acks,
        "timeoutMs": 2000,
        "topicData": [{"name": topic, "partitionData": [{"index": 0, "records": records}]}],
    }
    return cluster.state.ask(node, "Produce", 9, body)["responses"][0]["partitionResponses"][0]["errorCode"]


def alter(cluster, resource_type, names, key, value):
    """Sets a key of several resources, or deletes it if `value` is None.

    Returns the first resource's result.
    """
    configs = [{"name": key, "configOperation": int(value is None), "value": value}]
    body = {
        "resources": [
            {"resourceType": resource_type, "resourceName": name, "configs": configs} for name in names
        ]
    }
    return cluster.state.ask(cluster.brokers()[0], "IncrementalAlterConfigs", 1, body)["responses"][0]
