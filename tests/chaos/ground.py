"""Provides the cluster into which the chaos tests and the soak test inject faults."""

import random
import time

from chaos import faults
from harness.network import Namespaces
from harness.scenario import equal, eventually
from interop.ground import Ground


class ChaosGround(Ground):
    """Runs nodes with their own network namespaces and clocks.

    With `small_disks`, their disks can be filled.
    """

    def __init__(self, testbed, name, nodes, small_disks=True, **overrides):
        super().__init__(testbed, name, nodes, network=Namespaces(), **overrides)
        self.clocks = {i: faults.Clock(node) for i, node in self.nodes.items()}
        self.disks = {i: faults.SmallDisk(node) for i, node in self.nodes.items() if small_disks}
        self.seed = testbed.seed
        self.chance = random.Random(f"{testbed.seed} {name}")
        self._started = time.monotonic()
        self._events = []

    def __exit__(self, *failure):
        failed = bool(failure and failure[0])
        if failed:
            print("\n".join(self._events))
        super().__exit__()
        for disk in self.disks.values():
            disk.close(keep=failed)

    def load(self, topic, partitions=3):
        for idempotent in (True, False):
            for client in self.testbed.streams:
                self.stream(client, topic, partitions, idempotent=idempotent, hasty=True)
        self.progress("at first", 90)

    def _record(self, what):
        self._events.append(f"{time.monotonic() - self._started:6.1f} s  {what}")
        (self.directory / "faults.txt").write_text("\n".join(self._events) + "\n")

    def begin(self, fault):
        self._record(f"begins  {fault}")
        fault.begin()

    def end(self, fault):
        self._record(f"ends    {fault}")
        fault.end()

    def inject_random_faults(
        self, seconds, possible_faults=lambda node: faults.BORNE_BY[node.kind], rest_s=(0.3, 3)
    ):
        """Begins and ends random faults.

        They usually affect a minority of the nodes at a time, and sometimes more.

        `possible_faults` returns the types of fault that a node can get. `rest_s` bounds the time between two
        events.
        """
        count = len(self.nodes)
        active, begun = {}, 0
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            max_active = self.chance.choice([count // 2] * 3 + [count])
            node = self.nodes[self.chance.randint(1, count)]
            fault = self.chance.choice(possible_faults(node))(self, node, self.chance)
            if fault.hurts not in active and len(active) < max_active and self.chance.random() < 0.7:
                active[fault.hurts] = fault
                begun += 1
                self.begin(fault)
            elif active:
                self.end(active.pop(self.chance.choice(sorted(active))))
            time.sleep(self.chance.uniform(*rest_s))
        while active:
            self.end(active.pop(self.chance.choice(sorted(active))))
        print(f"seed {self.seed}: {begun} faults in {seconds} s", flush=True)

    def settle(self, topic, partitions=3):
        # A broker that has lost packets stays fenced for a minute after its last lossy rating.
        self.cluster.await_brokers(timeout_s=120)
        self._record("the faults are over")
        self.progress("after the faults", 90)
        self._record("all clients make progress")
        self.cluster.await_whole()
        self._record("all replicas are in sync")
        refused = super().settle(topic, partitions)
        equal([], refused, "the records whose sending failed")
        eventually(
            lambda: self.check_internal_replicas() is None, "the replicas of __consumer_offsets are identical"
        )
        self.check_metadata_logs()
