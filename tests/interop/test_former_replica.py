"""Tests that a replica which has just moved away is set aside if its successor loses the records."""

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

    eventually(lambda: "orders" in cluster.dohle("cluster", "losses", code=None), "the loss is reported")
    eventually(lambda: list(former.data.glob("orders-0.*-stray")), "the old log is set aside")


def test_former_replica_has_the_last_copy(testbed):
    """The records from before the move are kept, and librdkafka's idempotent producer continues."""
    with Ground(testbed, "former", NODES) as ground:
        ground.cluster.create_topic("orders", 0, assignment={0: [2]})
        stream = ground.stream("librdkafka", "orders", 1)
        ground.progress("at first")
        earlier = [ack.value for ack in stream.acks()]
        _move_and_lose(ground)
        ground.progress("after the loss")
        equal([], stream.refused(), "the records whose sending failed")
        stream.drain()
        kept = b"".join(path.read_bytes() for path in ground.nodes[2].data.glob("orders-0.*-stray/*.log"))
        equal([], [value for value in earlier if value.encode() not in kept], "the missing records")

        def brokers_with_copies():
            rows = ground.cluster.dohle.json("cluster", "log-dirs")
            return [row["broker"] for row in rows if row["set_aside"]]

        eventually(lambda: brokers_with_copies() == [2], "the tool names the broker", 90)
