"""Checks that a cluster with default timeouts replaces a node that is cut off, but not a node that is only
slow.
"""

import contextlib
import os
import pathlib
import random
import subprocess
import sys
import time

import pytest

from chaos.faults import FAULTS
from harness import packages
from harness.network import Namespaces
from harness.scenario import check, equal
from harness.silent_failure import await_pings, cut_off, frozen, logged
from interop.ground import Ground
from interop.test_cluster_silence import THREE, check_failover

# The value 0 suits a machine that other work already overloads.
BUSY_PROCESSES_PER_CORE = int(os.environ.get("DOHLE_BUSY_PROCESSES_PER_CORE", 4))
SLOWEST_DISK_MS = 300
LONGEST_PAUSE_S = 0.8


@pytest.mark.parametrize("is_controller", [False, True], ids=["leader", "leader_and_controller"])
def test_cut_off_node_is_replaced_quickly(testbed, is_controller):
    with Ground(testbed, "cut-off", THREE, network=Namespaces()) as ground:
        check_failover(ground, cut_off, leads=True, is_controller=is_controller)


@contextlib.contextmanager
def _overloaded_cores():
    # The loop ends if the test is killed.
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: pass"
    with contextlib.ExitStack() as stack:
        for _ in range(BUSY_PROCESSES_PER_CORE * os.cpu_count()):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", spin])).kill)
        yield


def _pause_at_random(nodes, chance, seconds):
    """Pauses one node, two nodes or all nodes every few seconds, and yields the measured length of each pause
    in seconds.
    """
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        began = time.monotonic()
        with contextlib.ExitStack() as stack:
            for node in chance.sample(nodes, chance.choice([1, 1, 1, 2, len(nodes)])):
                stack.enter_context(frozen(node))
            time.sleep(chance.uniform(0.1, LONGEST_PAUSE_S))
        length = time.monotonic() - began
        time.sleep(chance.uniform(1, 8))
        yield length


def _count_elections(nodes):
    return sum(
        node.log_path.read_text().count("has become the leader of the metadata quorum") for node in nodes
    )


@pytest.mark.alone
def test_no_false_failover(testbed):
    """Overloaded cores, slow disks and short pauses cause no leader change for --chaos-seconds."""
    ground = Ground(testbed, "slow", THREE, **{"dohle.event.loops": None})
    slow_disk = ground.directory / "slow-disk"
    nodes, library = list(ground.nodes.values()), packages.c_library(FAULTS / "slow_disk.c")
    for node in nodes:
        node.environment.update({"LD_PRELOAD": str(library), "SLOW_DISK": str(slow_disk)})
    with ground:
        for node in nodes:  # The dynamic linker only warns if it cannot load the library.
            check(
                library.name in pathlib.Path(f"/proc/{node.pid}/maps").read_text(),
                f"node {node.node_id} has not loaded {library}",
            )
        topic = ground.topic("steady")
        ground.load(topic, rate=50)
        await_pings(ground.cluster)
        ground.cluster.await_whole()
        before, epoch = ground.state.topics(), ground.state.quorum().epoch
        elections, pauses = _count_elections(nodes), []
        slow_disk.write_text(f"{SLOWEST_DISK_MS}\n")
        with _overloaded_cores():
            for length in _pause_at_random(nodes, random.Random(testbed.seed), testbed.seconds):
                pauses.append(length)
                # A long run stops at the first failover. On an overloaded machine, a pause can last longer
                # than intended.
                when = f"after pause {len(pauses)}, which lasted {length:.2f} s"
                check(
                    not logged(ground.cluster, "has stopped sending pings"),
                    f"a node was mistaken for a failed one {when}",
                )
                equal(
                    elections,
                    _count_elections(nodes),
                    f"the number of elections in the metadata quorum {when}",
                )
        slow_disk.unlink()
        print(
            f"seed {testbed.seed}: {len(pauses)} pauses of up to {max(pauses, default=0):.2f} s in "
            f"{testbed.seconds} s, load average {os.getloadavg()[0]:.1f}"
        )
        # The brokers close idle connections after ten minutes, so the next requests must use new ones.
        ground.state.close()
        equal(before, ground.state.topics(), "the leaders, leader epochs and in-sync replicas")
        equal(epoch, ground.state.quorum().epoch, "the epoch of the metadata quorum")
        print("no leader has changed")
        equal([], ground.settle(topic), "the records whose sending failed")
        # The checks above would also pass if the detection had stopped working.
        check_failover(ground, frozen, leads=True, is_controller=False)


def test_paused_cluster_blames_no_node(testbed):
    """All nodes are paused for longer than a session, as when their machine is suspended.

    The only controller stays active.
    """
    nodes = {i: (kind, roles if i == 1 else "broker") for i, (kind, roles) in THREE.items()}
    with Ground(testbed, "suspended", nodes) as ground:
        ground.topic("steady")
        await_pings(ground.cluster)
        before = ground.state.topics()
        with frozen(ground.nodes[2]), frozen(ground.nodes[3]), frozen(ground.nodes[1]):
            time.sleep(10)
        time.sleep(4)  # A wrong verdict would come within this time.
        equal(before, ground.state.topics(), "the leaders, leader epochs and in-sync replicas")
