"""Tests that a replica which has just moved away serves its records again if its successor loses them."""

import shutil

from harness import packages
from harness.cluster import BOTH, BROKER, DOHLE
from harness.process import run
from harness.scenario import equal, eventually
from interop.ground import Ground


def test_former_replica_has_the_last_copy(testbed):
    with Ground(testbed, "former", {1: (DOHLE, BOTH), 2: (DOHLE, BROKER), 3: (DOHLE, BROKER)}) as ground:
        cluster, former, successor = ground.cluster, ground.nodes[2], ground.nodes[3]
        cluster.create_topic("orders", 0, assignment={0: [2]})
        values = [str(number) for number in range(100)]
        kcat = [packages.command("kcat", "kcat"), "-b", cluster.bootstrap, "-P", "-t", "orders"]
        run(kcat, stdin="\n".join(values))
        cluster.dohle("cluster", "reassign", "orders", "--partition", "0", "--replicas", "3", "--yes")
        eventually(lambda: list(former.data.glob("orders-0.*-delete")), "the replica moves")

        successor.kill()
        shutil.rmtree(successor.data)
        successor.forget()
        successor.start()

        def has_returned():
            state = ground.state.partitions("orders")[0]
            return (state.leader, state.replicas) == (3, [3])

        eventually(lambda: "orders" in cluster.dohle("cluster", "losses", code=None), "the loss is reported")
        eventually(has_returned, "the successor leads alone")
        equal({0: list(enumerate(values))}, ground.read_all("orders", 1), "the records")
