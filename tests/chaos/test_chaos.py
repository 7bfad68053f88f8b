"""Injects faults into real nodes while idempotent and plain librdkafka and Java clients produce and consume.

Each node has its own network namespace. Afterwards, no acknowledged record may be lost, no record of an idempotent
producer may appear twice, the order must be preserved, and consumers must have skipped nothing. All replicas and all
metadata logs must contain the same bytes.
"""

import itertools
import random
import time

import pytest

from chaos import faults
from harness.cluster import APACHE, BOTH, BROKER, DOHLE
from harness.history import longest_gap_ms
from harness.network import Namespaces
from harness.scenario import check, equal, eventually
from interop.ground import RF, Ground

LEAST_REST_S, MOST_REST_S = 0.3, 3


class ChaosGround(Ground):
    """A cluster in namespaces, the nodes' data on small disks, their clocks in our hands."""

    def __init__(self, testbed, name, nodes, **overrides):
        super().__init__(testbed, name, nodes, network=Namespaces(), **overrides)
        self.clocks = {i: faults.Clock(node) for i, node in self.nodes.items()}
        self.disks = {i: faults.SmallDisk(node) for i, node in self.nodes.items()}
        self.seed = testbed.seed
        self.chance = random.Random(f"{testbed.seed} {name}")
        self._started = time.monotonic()
        self._told = []

    def __exit__(self, *failure):
        failed = bool(failure and failure[0])
        if failed:
            print("\n".join(self._told))
        super().__exit__()
        for disk in self.disks.values():
            disk.close(keep=failed)

    def load(self, topic, partitions=3):
        for idempotent in (True, False):
            for client in self.testbed.streams:
                self.stream(client, topic, partitions, idempotent=idempotent, hasty=True)
        self.progress("at first", 90)

    def _tell(self, what):
        self._told.append(f"{time.monotonic() - self._started:6.1f} s  {what}")
        (self.directory / "faults.txt").write_text("\n".join(self._told) + "\n")

    def begin(self, fault):
        self._tell(f"begins  {fault}")
        fault.begin()

    def end(self, fault):
        self._tell(f"ends    {fault}")
        fault.end()

    def settle(self, topic, partitions=3):
        self.cluster.await_brokers()
        self._tell("the faults are over")
        self.progress("after the faults", 90)
        self._tell("everybody goes on")
        self.cluster.await_whole()
        self._tell("all replicas are in sync")
        refused = super().settle(topic, partitions)
        equal([], refused, "refused records")
        eventually(lambda: self.check_internal_replicas() is None, "the groups' topic is the same everywhere")
        self.check_metadata_logs()


def _nodes(kinds, count):
    return {i + 1: (kind, BOTH) for i, kind in zip(range(count), itertools.cycle(kinds))}


@pytest.mark.parametrize("fault, of_controller, goes_on", [
    pytest.param(faults.CutFromNodes, False, True, id="cut_from_nodes"),
    pytest.param(faults.CutFromNodes, True, True, id="cut_from_nodes_controller"),
    pytest.param(faults.CutFromAll, False, True, id="cut_from_all"),
    pytest.param(faults.Deaf, False, True, id="deaf"),
    pytest.param(faults.Deaf, True, True, id="deaf_controller"),
    pytest.param(faults.Mute, False, True, id="mute"),
    pytest.param(faults.Mute, True, True, id="mute_controller"),
    pytest.param(faults.CutFromOne, False, True, id="cut_from_one"),
    pytest.param(faults.Lossy, False, True, id="lossy"),
    pytest.param(faults.FullDisk, False, False, id="full_disk"),
    pytest.param(faults.FullDisk, True, True, id="full_disk_controller"),
    pytest.param(faults.WrongClock, True, True, id="wrong_clock"),
])
def test_single_fault(testbed, fault, of_controller, goes_on):
    """Injects one fault into the active controller or another node. With `goes_on`, clients must make progress during the fault."""
    name = f"chaos-{fault.__name__}-{'controller' if of_controller else 'broker'}"
    with ChaosGround(testbed, name, _nodes(testbed.nodes, 3)) as ground:
        topic = ground.topic("hurt", 3)
        ground.load(topic)
        controller = ground.state.active_controller()
        others = [node for node in ground.nodes.values() if node is not controller and fault in faults.BORNE_BY[node.kind]]
        victim = controller if of_controller else ground.chance.choice(others)
        hurt = fault(ground, victim, ground.chance)
        ground.begin(hurt)
        if goes_on:
            ground.progress(f"while {hurt}", 90)
        else:
            time.sleep(ground.chance.uniform(2, 8))
        ground.end(hurt)
        ground.settle(topic, 3)


def test_full_disk_hands_over(testbed):
    """A leader with a full disk hands over to an in-sync replica, and catches up without a restart once there is space."""
    # Of the partitions that it follows its leaders don't wait for that long either.
    with ChaosGround(testbed, "chaos-hands-over", _nodes([DOHLE], 3), **{"replica.lag.time.max.ms": "600000"}) as ground:
        topic = ground.topic("full", 3)
        ground.load(topic)
        controller = ground.state.active_controller()
        victim = next(node for node in ground.nodes.values() if node is not controller)
        check(victim.node_id in {p.leader for p in ground.state.partitions(topic).values()}, "it leads nothing")
        pid, hurt = victim.pid, faults.FullDisk(ground, victim, ground.chance)
        ground.begin(hurt)
        eventually(lambda: victim.node_id not in {p.leader for p in ground.state.partitions(topic).values()}, "others lead", 20)
        ground.progress(f"while {hurt}", 60)
        paused_ms = max(longest_gap_ms([ack for ack in stream.acks() if ack.partition == p]) for stream in ground.streams for p in range(3))
        print(f"no acknowledgement of a partition for at most {paused_ms:.0f} ms", flush=True)
        ground.end(hurt)
        ground.settle(topic)
        equal(pid, victim.pid, "its process")


def _everything(testbed, name, nodes, replication_factor=RF, **overrides):
    """Faults drawn from the seed begin and end, for a minority of the nodes at a time as a rule, now and then for more."""
    with ChaosGround(testbed, f"chaos-{name}", nodes, **overrides) as ground:
        chance, count = ground.chance, len(nodes)
        partitions = 2 * count
        topic = ground.topic("everything", partitions, replication_factor, **{"min.insync.replicas": replication_factor - 1})
        ground.load(topic, partitions)
        now, begun = {}, 0
        end = time.monotonic() + testbed.seconds
        while time.monotonic() < end:
            most = chance.choice([count // 2] * 3 + [count])
            node = ground.nodes[chance.randint(1, count)]
            fault = chance.choice(faults.BORNE_BY[node.kind])(ground, node, chance)
            if fault.hurts not in now and len(now) < most and chance.random() < 0.7:
                now[fault.hurts] = fault
                begun += 1
                ground.begin(fault)
            elif now:
                ground.end(now.pop(chance.choice(sorted(now))))
            time.sleep(chance.uniform(LEAST_REST_S, MOST_REST_S))
        while now:
            ground.end(now.pop(chance.choice(sorted(now))))
        print(f"seed {testbed.seed}: {begun} faults in {testbed.seconds} s", flush=True)
        ground.settle(topic, partitions)


def test_everything_of_three(testbed):
    _everything(testbed, "of-3", _nodes(testbed.nodes, 3))


def test_everything_of_five(testbed):
    _everything(testbed, "of-5", _nodes(testbed.nodes, 5))


def test_both_kinds(testbed):
    """Injects random faults into a cluster of Dohle and Apache Kafka nodes."""
    _everything(testbed, "both-kinds", _nodes([DOHLE, APACHE, DOHLE], 3))


def test_control(testbed):
    """Runs Apache Kafka alone, so a failure points to the test or to Kafka. It has only two nodes, to save memory."""
    of_two = {name: "2" for name in ("default.replication.factor", "offsets.topic.replication.factor")}
    _everything(testbed, "control", {1: (APACHE, BOTH), 2: (APACHE, BROKER)}, 2, **of_two, **{"min.insync.replicas": "1"})
