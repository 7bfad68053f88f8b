"""Measures a consumer group (KIP-848) with 1,000 members and 2,000 partitions on a single node.

Both brokers have their default settings. Each simulated member has its own connection, and behaves like the
Java client: it waits for the interval in the last response, but acknowledges a new assignment at once.
"""

import contextlib
import heapq
import itertools
import random
import selectors
import socket
import struct
import time

from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import load
from harness import wire
from harness.process import Failure

GROUP = TOPIC = "bench"
MEMBERS, PARTITIONS = 1000, 2000
# This many further members join one by one. Any member can give up a partition for them. In a slightly
# smaller group, only the few members with three partitions could, and a join would take up to one heartbeat
# interval.
TIMED_JOINS = 3
INTERVAL_S = 5
IN_FLIGHT = 50  # The number of members that send a heartbeat at the same time while its cost is measured.
DEADLINE_S = 180
_COORDINATOR_NOT_READY = (14, 15, 16)


class Member:
    def __init__(self, protocol, port, member_id):
        self._protocol, self._id = protocol, member_id
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.epoch, self.partitions = 0, 0
        self.unacknowledged = None  # The assignment that the next heartbeat reports.

    def request(self):
        """Returns the next heartbeat with its size prefix."""
        body = {
            "groupId": GROUP,
            "memberId": self._id,
            "memberEpoch": self.epoch,
            "topicPartitions": self.unacknowledged,
        }
        if self.epoch == 0:
            body.update(rebalanceTimeoutMs=300_000, subscribedTopicNames=[TOPIC], topicPartitions=[])
        data = self._protocol.request("ConsumerGroupHeartbeat", 1, body)
        return struct.pack(">i", len(data)) + data

    def receive(self):
        """Returns the bytes of the next response."""
        size = self.socket.recv(4, socket.MSG_WAITALL)
        if len(size) < 4:
            raise Failure(f"the broker closed the connection of {self._id}")
        return self.socket.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)

    def handle(self, data):
        """Applies a response, and returns the seconds until the next heartbeat."""
        response = self._protocol.response("ConsumerGroupHeartbeat", 1, data)[1]
        if response["errorCode"] in _COORDINATOR_NOT_READY and self.epoch == 0:
            return 0.5
        if response["errorCode"]:
            raise Failure(f"the heartbeat of {self._id} failed: {response}")
        self.epoch = response["memberEpoch"]
        self.unacknowledged = response["assignment"] and response["assignment"]["topicPartitions"]
        if self.unacknowledged is None:
            return response["heartbeatIntervalMs"] / 1000
        self.partitions = sum(len(topic["partitions"]) for topic in self.unacknowledged)
        return 0


class Group:
    """Sends the heartbeats of all members from one thread."""

    def __init__(self, server):
        self._server, self._protocol = server, wire.Protocol()
        load("create", server.port, topic=TOPIC, partitions=PARTITIONS)
        self._selector = selectors.DefaultSelector()
        self._due = []  # A heap of (time, number, member). A member with a request in flight has no entry.
        self._numbers = itertools.count()
        self._random = random.Random(1)
        self.members = []
        # This creates __consumer_offsets.
        with contextlib.closing(wire.Connection(server.port, 60)) as connection:
            connection.send(self._protocol.request("FindCoordinator", 3, {"key": GROUP}))
            connection.receive()

    def close(self):
        for member in self.members:
            member.socket.close()
        self._selector.close()

    def _schedule(self, member, delay_s):
        heapq.heappush(self._due, (time.monotonic() + delay_s, next(self._numbers), member))

    def add(self, delay_s):
        member = Member(self._protocol, self._server.port, f"member-{next(self._numbers)}")
        self._selector.register(member.socket, selectors.EVENT_READ, member)
        self.members.append(member)
        self._schedule(member, delay_s)
        return member

    def _run_until(self, done, idle=True):
        """Runs until done() is true.

        With `idle`, it also waits for a moment at which no request is in flight.
        """
        deadline = time.monotonic() + DEADLINE_S
        while (idle and len(self._due) < len(self.members)) or not done():
            if time.monotonic() > deadline:
                raise Failure(f"the group on {self._server.name} did not settle within {DEADLINE_S} s")
            while self._due and self._due[0][0] <= time.monotonic():
                member = heapq.heappop(self._due)[2]
                member.socket.sendall(member.request())
            for key, _ in self._selector.select(
                max(0, self._due[0][0] - time.monotonic()) if self._due else 1
            ):
                self._schedule(key.data, key.data.handle(key.data.receive()))

    def settle(self):
        """Waits until all members have the same epoch and have acknowledged all partitions."""
        members = self.members
        self._run_until(
            lambda: (
                all(
                    m.epoch == members[0].epoch and m.partitions and m.unacknowledged is None for m in members
                )
                and sum(m.partitions for m in members) == PARTITIONS
            )
        )

    def spread(self):
        """Distributes the heartbeats evenly over the interval, and lets each member send one."""
        self._due.clear()
        for member in self.members:
            self._schedule(member, self._random.uniform(0, INTERVAL_S))
        end = time.monotonic() + INTERVAL_S
        self._run_until(lambda: time.monotonic() > end)

    def timed_join(self):
        """Adds a member, and returns the time until it has its whole share of the partitions."""
        member, began, cpu_s = self.add(0), time.monotonic(), self._server.cpu_s()
        self._run_until(lambda: member.partitions >= PARTITIONS // len(self.members), idle=False)
        result = {"join_ms": (time.monotonic() - began) * 1000}
        self.settle()
        return {**result, "rebalance_cpu_s": self._server.cpu_s() - cpu_s}

    def timed_heartbeats(self, seconds):
        """Sends heartbeats that change nothing as fast as possible, and returns their cost."""
        requests = [(member, member.request()) for member in self.members]
        count, began, cpu_s = 0, time.monotonic(), self._server.cpu_s()
        while time.monotonic() < began + seconds:
            for first in range(0, len(requests), IN_FLIGHT):
                for member, request in requests[first : first + IN_FLIGHT]:
                    member.socket.sendall(request)
                for member, _ in requests[first : first + IN_FLIGHT]:
                    data = member.receive()
                    if data[9:11] != b"\0\0":  # The error code follows the header and the throttle time.
                        member.handle(data)
            count += len(requests)
        return {
            "cpu_us": (self._server.cpu_s() - cpu_s) * 1e6 / count,
            "per_s": count / (time.monotonic() - began),
        }


def _large_group(trial):
    with trial.new_node() as node:
        node.start()
        with contextlib.closing(Group(node)) as group:
            for index in range(MEMBERS):
                group.add(index * INTERVAL_S / MEMBERS)
            group.settle()
            warmup = trial.warm_up(
                lambda: group.timed_heartbeats(2)["cpu_us"], [node.pid], 6 if trial.sizes.quick else 30
            )
            group.spread()
            joins = [group.timed_join() for _ in range(TIMED_JOINS)]
            return [{**join, **group.timed_heartbeats(2), **warmup} for join in joins]


BENCHMARKS = [
    Benchmark(
        "large-group",
        _large_group,
        "groups",
        [
            Row("A group of 1,000 members: CPU time of a heartbeat", "cpu_us", "µs", to_apache=1 / 4),
            Row(
                "A group of 1,000 members: time until a new member has its partitions",
                "join_ms",
                "ms",
                to_apache=1 / 2,
            ),
            Row("A group of 1,000 members: CPU time of the rebalance after a join", "rebalance_cpu_s", "s"),
        ],
    )
]
