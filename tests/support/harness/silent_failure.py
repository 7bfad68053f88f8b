"""Measures how long a partition is unavailable when a node freezes or is cut off without a notice."""

import contextlib
import time

from . import wire
from .cluster import DOHLE
from .network import CLIENTS
from .scenario import check, eventually


def await_pings(cluster):
    """Waits until every Dohle controller has received a ping from every other Dohle node since the cluster
    started.

    The ping of a broker counts only if the broker had registered before it.
    """
    for voter in cluster.controllers():
        for node in cluster.nodes.values():
            if node is not voter and node.kind == voter.kind == DOHLE:
                line = (
                    f"Broker {node.node_id} will be fenced "
                    if node.is_broker()
                    else f"Watching the pings of node {node.node_id} "
                )
                eventually(
                    lambda v=voter, text=line: text in v.log_path.read_text(),
                    f"node {voter.node_id} watches node {node.node_id}",
                )


def logged(cluster, text):
    """Returns whether the log of any node contains `text`."""
    return any(text in node.log_path.read_text() for node in cluster.nodes.values())


@contextlib.contextmanager
def frozen(node):
    """Suspends the node with SIGSTOP."""
    node.pause()
    try:
        yield
    finally:
        node.resume()


@contextlib.contextmanager
def cut_off(node):
    """Drops all packets from and to the node. The cluster's network must be a network.Namespaces."""
    network = node.cluster.network
    others = [i for i in [*node.cluster.nodes, CLIENTS] if i != node.node_id]
    ways = [(node.node_id, other) for other in others] + [(other, node.node_id) for other in others]
    node.apart = True
    for way in ways:
        network.cut(*way)
    try:
        yield
    finally:
        for way in ways:
            network.mend(*way)
        node.apart = False


def place_victim(cluster, topic, leads, is_controller):
    """Creates a topic with one partition on three brokers, and returns the broker that should fail.

    That broker leads the partition if `leads` is true, and is the active controller if `is_controller` is
    true.
    """
    controller = eventually(cluster.state.active_controller, "the quorum has a leader")
    victim = (
        controller if is_controller else [node for node in cluster.brokers() if node is not controller][-1]
    )
    others = [node.node_id for node in cluster.brokers() if node is not victim][:2]
    replicas = [victim.node_id, *others] if leads else [*others, victim.node_id]
    cluster.state.create_topic(topic, 1, assignment={0: replicas}, configs={"min.insync.replicas": 2})
    cluster.await_whole(topic)
    return victim


def _write(cluster, topic):
    leader = cluster.state.leader(topic)
    check(leader is not None and leader.serves(), "the partition has no working leader")
    records = wire.batch([wire.record(0, None, b"probe")], int(time.time() * 1000))
    body = {
        "transactionalId": None,
        "acks": -1,
        "timeoutMs": 60000,
        "topicData": [{"name": topic, "partitionData": [{"index": 0, "records": records}]}],
    }
    return (
        cluster.state.ask(leader, "Produce", 9, body)["responses"][0]["partitionResponses"][0]["errorCode"]
        == 0
    )


def seconds_until_served(cluster, topic, failure):
    """Enters the context manager `failure`, and returns the time until partition 0 acknowledges a record with
    acks=all.

    The probe asks a working broker for the leader every 10 ms, so the result excludes the timeouts of a
    client.
    """
    began = time.monotonic()
    with failure:
        eventually(lambda: _write(cluster, topic), f"{topic} accepts a record again", 60, 0.01)
        return time.monotonic() - began
