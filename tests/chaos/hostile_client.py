"""Attacks every listener of a cluster continuously, with valid and invalid requests.

The attacks run in their own process at a low priority, because a real attacker does not take processor time
away from the brokers. hostile_requests.py explains what the client may send.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import socket
import struct
import sys
import threading

from chaos.hostile_requests import OWN_TOPICS, HostileRequests
from harness import wire
from harness.compression_bombs import bomb
from harness.huge_requests import served_apis
from harness.process import Child
from harness.scenario import check

_TESTS = pathlib.Path(__file__).parents[1]
_PAUSE_S = 0.01  # The pause of each thread between two attacks.
_HELD_CONNECTIONS = 20  # The number of connections that each thread keeps open without using them.


class HostileClient:
    """Controls the attacking process, which starts paused.

    As a context manager, it kills the process on exit.
    """

    def __init__(self, cluster, seed, log_path):
        for topic in OWN_TOPICS:
            cluster.state.create_topic(
                topic, 1, configs={"retention.bytes": 1 << 20, "segment.bytes": 1 << 20}
            )
        settings = {
            "seed": seed,
            "cluster_id": cluster.state.metadata([])["clusterId"],
            "brokers": [(node.host, node.port) for node in cluster.brokers()],
            "controllers": [(node.host, node.controller_port) for node in cluster.controllers()],
        }
        environment = {**os.environ, "PYTHONPATH": f"{_TESTS}:{_TESTS / 'support'}"}
        self._child = Child(
            [sys.executable, "-B", "-m", __name__, json.dumps(settings)], log_path, env=environment
        )
        self._command("pause")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._child.kill()

    def attack(self):
        self._command("attack")

    def pause(self):
        """Stops attacking and closes all connections. Returns how often each attack has run so far."""
        return self._command("pause")

    def finish(self):
        """Pauses, and checks that every attack has run."""
        counts = self.pause()
        print(f"hostile client: {counts}", flush=True)
        check(all(counts.values()), f"Some attacks have never run: {counts}\n{self._child.log_tail()}")

    def _command(self, word):
        self._child.send(word)
        line = self._child.next_line(300)
        check(line, f"The hostile client has ended.\n{self._child.log_tail()}")
        return json.loads(line)


class _Listener:
    """Holds the address of one listener and the APIs that it advertises."""

    def __init__(self, protocol, address):
        self.host, self.port = address
        with contextlib.closing(self.connect(60)) as connection:
            self.apis = served_apis(protocol, connection)

    def connect(self, timeout_s):
        return wire.Connection(self.port, timeout_s, self.host)


class _Attacks:
    """Performs the attacks of one thread. Each attack method targets a randomly chosen listener."""

    def __init__(self, target, rng):
        self._target, self._rng = target, rng
        self._held = collections.deque()

    def random_requests(self):
        listener = self._rng.choice(self._target.listeners)
        requests = self._requests(listener)
        self._exchange(listener, [requests.well_formed() for _ in range(3)], timeout_s=0.2)

    def damaged_request(self):
        listener = self._rng.choice(self._target.listeners)
        self._exchange(listener, [self._requests(listener).damaged()], timeout_s=0.2)

    def other_protocol(self):
        greeting = self._rng.choice(
            [b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", b"GET / HTTP/1.1\r\n\r\n", b"\xff" * 64]
        )
        self._hold(self._rng.choice(self._target.listeners), greeting)

    def unfinished_request(self):
        announced = struct.pack(">i", self._rng.choice([1000, 1 << 20, 100 << 20]))
        self._hold(self._rng.choice(self._target.listeners), announced + bytes(self._rng.choice([8, 900])))

    def unread_responses(self):
        request = self._target.protocol.request(
            "DescribeConfigs",
            4,
            {
                "resources": [
                    {"resourceType": 2, "resourceName": topic, "configurationKeys": None}
                    for topic in OWN_TOPICS
                ]
            },
        )
        self._hold(self._rng.choice(self._target.brokers), (struct.pack(">i", len(request)) + request) * 10)

    def expensive_request(self):
        # A random request may have deleted the topic, and a batch for a missing topic costs the broker
        # nothing.
        create = self._target.protocol.request(
            "CreateTopics",
            5,
            {
                "timeoutMs": 1000,
                "topics": [
                    {
                        "name": OWN_TOPICS[0],
                        "numPartitions": 1,
                        "replicationFactor": -1,
                        "assignments": [],
                        "configs": [],
                    }
                ],
            },
        )
        self._exchange(
            self._rng.choice(self._target.brokers),
            [create, self._rng.choice(self._target.expensive_requests)],
            timeout_s=10,
        )

    def close(self):
        while self._held:
            self._held.popleft().close()

    def _requests(self, listener):
        return HostileRequests(self._target.protocol, listener.apis, self._target.cluster_id, self._rng)

    def _exchange(self, listener, requests, timeout_s):
        """Sends the requests one after another. The node may close the connection or let the client wait."""
        with (
            contextlib.closing(listener.connect(timeout_s)) as connection,
            contextlib.suppress(socket.timeout, ConnectionError),
        ):
            for request in requests:
                connection.send(request)
                if connection.receive() is None:
                    return

    def _hold(self, listener, data):
        """Sends the bytes and leaves the connection open for a while."""
        self._held.append(listener.connect(0.2))
        if len(self._held) > _HELD_CONNECTIONS:
            self._held.popleft().close()
        self._held[-1].send_raw(data)


def _expensive_requests(protocol):
    """Returns requests that cost a naive broker much more than they cost the client."""

    def produce(batch):
        partitions = [{"index": 0, "records": batch}]
        return protocol.request(
            "Produce",
            9,
            {
                "acks": 1,
                "timeoutMs": 1000,
                "topicData": [{"name": OWN_TOPICS[0], "partitionData": partitions}],
            },
        )

    names = [f"zz-{number}" for number in range(100_000)]
    return [
        produce(bomb("zstd", value_bytes=1 << 30)),
        produce(bomb("gzip", empty_headers=5_000_000)),
        protocol.request(
            "Metadata", 9, {"topics": [{"name": name} for name in names], "allowAutoTopicCreation": False}
        ),
        protocol.request(
            "OffsetCommit",
            8,
            {"groupId": "zz-hostile-a", "topics": [{"name": name, "partitions": [{}]} for name in names]},
        ),
        protocol.request("DescribeGroups", 5, {"groups": names}),
        protocol.request(
            "DescribeConfigs",
            4,
            {"resources": [{"resourceType": 4, "resourceName": "1", "configurationKeys": None}] * 10_000},
        ),
    ]


class _Attacker:
    """Runs the attacking threads. Each list in _THREADS names the attacks among which one thread chooses."""

    _THREADS = [
        ["random_requests"],
        ["random_requests", "damaged_request"],
        ["other_protocol", "unfinished_request", "unread_responses"],
        ["expensive_request"],
    ]

    def __init__(self, settings):
        self.protocol = wire.Protocol()
        self.cluster_id = settings["cluster_id"]
        self.brokers = [_Listener(self.protocol, address) for address in settings["brokers"]]
        self.listeners = self.brokers + [
            _Listener(self.protocol, address) for address in settings["controllers"]
        ]
        self.expensive_requests = _expensive_requests(self.protocol)
        self.counts = {name: 0 for names in self._THREADS for name in names}
        self._rngs = [
            random.Random(f"{settings['seed']} hostile {number}") for number in range(len(self._THREADS))
        ]
        self._pausing = threading.Event()
        self._threads = []

    def attack(self):
        self._pausing.clear()
        self._threads = [
            threading.Thread(target=self._run, args=pair, daemon=True)
            for pair in zip(self._THREADS, self._rngs)
        ]
        for thread in self._threads:
            thread.start()

    def pause(self):
        self._pausing.set()
        while self._threads:
            self._threads.pop().join()

    def _run(self, names, rng):
        with contextlib.closing(_Attacks(self, rng)) as attacks:
            while not self._pausing.wait(_PAUSE_S):
                name = rng.choice(names)
                with contextlib.suppress(OSError):  # A fault may have stopped the node or cut its network.
                    getattr(attacks, name)()
                    self.counts[name] += 1


def _exit_on_error(arguments):
    threading.__excepthook__(arguments)
    os._exit(1)


def main():
    threading.excepthook = _exit_on_error
    attacker = _Attacker(json.loads(sys.argv[1]))
    os.nice(10)
    for line in sys.stdin:
        {"attack": attacker.attack, "pause": attacker.pause}[line.strip()]()
        print(json.dumps(attacker.counts), flush=True)


if __name__ == "__main__":
    main()
