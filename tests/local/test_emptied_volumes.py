"""Empties volumes in place, as happens to local SSDs.

The Pods and the claims stay, and only the containers restart.
"""

import contextlib
import os
import re
import shutil
import signal

from harness.scenario import check, eventually
from local.operations import await_in_sync, await_scaled, volume_of
from local.world import LONG, topic

ORDERS = [f"order-{number:03}" for number in range(100)]


def _directory_id(world, broker):
    return re.search(r"directory.id=(.*)", (volume_of(world, broker) / "log/meta.properties").read_text())[1]


def _store_orders(world):
    world.write("orders.yaml", topic("orders", partitions=1, replicas=3))
    world.ready("Topic", "orders")
    world.produce("orders", ORDERS)
    await_in_sync(world)
    world.until(
        "Pod",
        "main-broker-0",
        lambda pod: not pod["metadata"]["annotations"]["dohle.dev/initial-controllers"],
        "the Pod no longer founds a quorum",
    )


@contextlib.contextmanager
def _all_brokers_killed(world):
    """Suspends the brokers for the duration of the block, and then kills them."""
    pids = [world.signal_broker(signal.SIGSTOP, broker=broker) for broker in range(3)]
    yield
    for pid in pids:
        os.kill(pid, signal.SIGKILL)


class TestEmptiedFounder:
    def test_only_initial_voter_rejoins_with_a_new_directory_id(self, world):
        world.up(brokers=1)
        world.write("cluster.yaml", world.cluster(brokers=3))
        await_scaled(world, [0, 1, 2])
        _store_orders(world)
        before = _directory_id(world, 0)
        with _all_brokers_killed(world):
            shutil.rmtree(volume_of(world, 0) / "log")
        eventually(
            lambda: list(volume_of(world, 0).glob("log/orders-0/*.log")), "the replica is recreated", LONG
        )
        await_in_sync(world)
        check(_directory_id(world, 0) != before, "the node has its old identity")
        # The quorum survives the loss of another voter only if the operator has made the node a voter again.
        eventually(
            lambda: (
                (volume_of(world, 0) / "log/metadata-progress")
                .read_text()
                .count('"voters":3,"otherVoters":2')
                == 2
            ),
            "the node is a voter again",
            LONG,
        )
        world.await_records("orders", ORDERS)
