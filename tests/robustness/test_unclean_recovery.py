"""Tests the election of a leader after all replicas have crashed, and some of them are damaged."""

import shutil

import pytest

from harness.scenario import equal, eventually
from robustness.test_repair import create_topic, fill, flip, segments, stored

UNCLEAN = 1
LAST_EPOCH_BYTE = 15  # The position within a batch.


def crash(nodes):
    for node in nodes:
        node.pause()  # No node may notice that another one dies first.
    for node in nodes:
        node.kill()


def check_replicas(cluster, records):
    cluster.await_whole("orders")
    for node in cluster.brokers():
        equal(records, stored(node), f"the log of node {node.node_id}")


def crash_and_start_empty_replicas(cluster):
    """Leaves node 3 stopped with the only copy of the topic orders, and returns the bytes of that copy."""
    create_topic(cluster, [1, 2, 3])
    fill(cluster)
    *empty, intact = nodes = cluster.brokers()
    records = stored(intact)
    crash(nodes)
    for node in empty:
        shutil.rmtree(node.partition_directory("orders", 0))
        node.launch()
    for node in empty:
        node.await_answer()
    eventually(
        lambda: any(
            "no leader for orders-0" in line and "on broker 3." in line
            for node in empty
            for line in node.log_path.read_text().splitlines()
        ),
        "the controller reports that it waits for broker 3",
        60,
    )
    return records


@pytest.mark.quick
def test_election_waits_for_the_only_intact_replica(new_cluster):
    cluster = new_cluster().start()
    records = crash_and_start_empty_replicas(cluster)
    cluster.brokers()[-1].start()
    check_replicas(cluster, records)


def test_outdated_replica_with_a_damaged_epoch_is_not_elected(new_cluster):
    cluster = new_cluster().start()
    create_topic(cluster, [2, 3, 1], {"min.insync.replicas": 2})
    outdated, leader, other = cluster.brokers()
    fill(cluster, 4)
    outdated.kill()
    fill(cluster, 4, first=4)
    leader.stop()  # Epoch 1 gets a leader, but no record.
    leader.start()
    eventually(lambda: len(cluster.state.partitions("orders")[0].isr) == 2, "two replicas are in sync")
    records = stored(other)
    crash([leader, other])
    flip(segments(outdated)[0], 3 * len(records) // 8 + LAST_EPOCH_BYTE)
    check_replicas(cluster.start(), records)


def test_only_copy_with_a_damaged_epoch_is_replicated(new_cluster):
    cluster = new_cluster().start()
    create_topic(cluster, [1, 2, 3])
    fill(cluster, 4)
    only, *empty = cluster.brokers()
    records = stored(only)
    crash(cluster.brokers())
    for node in empty:
        shutil.rmtree(node.partition_directory("orders", 0))
    flip(segments(only)[0], len(records) // 4 + LAST_EPOCH_BYTE - 2)
    check_replicas(cluster.start(), records)


def test_records_are_set_aside_after_a_requested_unclean_election(new_cluster):
    cluster = new_cluster().start()
    records = crash_and_start_empty_replicas(cluster)
    first, _, intact = cluster.brokers()
    election = {"electionType": UNCLEAN, "topicPartitions": None, "timeoutMs": 30000}
    eventually(lambda: cluster.state.ask(first, "ElectLeaders", 2, election), "the election is requested")
    eventually(lambda: cluster.state.leader("orders"), "an empty replica leads")
    intact.start()
    cluster.await_whole("orders")
    equal(b"", stored(intact), "the log of the late replica")
    set_aside = sorted(intact.data.glob("orders-0.*-stray/*.log"))
    equal(records, b"".join(path.read_bytes() for path in set_aside), "the records that were set aside")
