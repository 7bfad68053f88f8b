"""Tests that a replica which has just moved away serves its records again if its successor loses them."""

import shutil

from harness.cluster import BOTH, BROKER, DOHLE
from harness.scenario import equal, eventually
from interop.ground import Ground

NODES = {1: (DOHLE, BOTH), 2: (DOHLE, BROKER), 3: (DOHLE, BROKER)}


def _move_and_lose(ground):
    """Moves the only replica of "orders" from node 2 to node 3, and then erases the disk of node 3."""
    cluster, former, successor = ground.cluster, ground.nodes[2], ground.nodes[3]
    cluster.dohle("cluster", "reassign", "orders", "--partition", "0", "--replicas", "3", "--yes")
    eventually(lambda: list(former.data.glob("orders-0.*-delete")), "the replica moves")
    ground.progress("after the move")
    successor.kill()
    shutil.rmtree(successor.data)
    successor.forget()
    successor.start()

    def has_returned():
        state = ground.state.partitions("orders")[0]
        return (state.leader, state.replicas) == (3, [3])

    eventually(lambda: "orders" in cluster.dohle("cluster", "losses", code=None), "the loss is reported")
    eventually(has_returned, "the successor leads alone")


def test_former_replica_has_the_last_copy(testbed):
    """The records from before the move return, and librdkafka's idempotent producer continues."""
    with Ground(testbed, "former", NODES) as ground:
        ground.cluster.create_topic("orders", 0, assignment={0: [2]})
        stream = ground.stream("librdkafka", "orders", 1)
        ground.progress("at first")
        earlier = {(ack.offset, ack.value) for ack in stream.acks()}
        _move_and_lose(ground)
        ground.progress("after the loss")
        equal([], stream.refused(), "the records whose sending failed")
        stream.drain()
        equal(set(), earlier - set(ground.read_all("orders", 1)[0]), "the missing records")
