"""Tests the election of a leader after all replicas have crashed, and two of them have lost their records."""

import shutil

import pytest

from harness.scenario import equal, eventually
from robustness.test_repair import create_topic, fill, stored

UNCLEAN = 1


def crash_and_start_empty_replicas(cluster):
    """Leaves node 3 stopped with the only copy of the topic orders, and returns the bytes of that copy."""
    create_topic(cluster, [1, 2, 3])
    fill(cluster)
    *empty, intact = nodes = cluster.brokers()
    records = stored(intact)
    for node in nodes:
        node.pause()  # No node may notice that another one dies first.
    for node in nodes:
        node.kill()
    for node in empty:
        shutil.rmtree(node.partition_directory("orders", 0))
        node.launch()
    for node in empty:
        node.await_answer()
    eventually(lambda: any("no leader for orders-0" in line and "on broker 3." in line
                           for node in empty for line in node.log_path.read_text().splitlines()),
               "the controller reports that it waits for broker 3", 60)
    return records


@pytest.mark.quick
def test_election_waits_for_the_only_intact_replica(new_cluster):
    cluster = new_cluster().start()
    records = crash_and_start_empty_replicas(cluster)
    cluster.brokers()[-1].start()
    cluster.await_whole("orders")
    for node in cluster.brokers():
        equal(records, stored(node), f"the log of node {node.node_id}")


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
