"""Measures the recovery from a lost broker or disk, with `dohle-operator --local` and three brokers."""

import contextlib
import os
import shutil
import signal
import time

from bench.engine.benchmark import Row
from bench.engine.servers import Door
from bench.rows.operator_basics import CLIENT_ERRORS, operator_benchmark, until
from bench.rows.operator_scale import BALANCE, CLUSTER, LONG_S, THROTTLE_MB, Brokers, fill
from harness import history
from harness.broker import free_port
from harness.cluster_state import ClusterState
from harness.local_operator import LocalOperator, node_pid
from harness.process import Failure
from harness.scenario import eventually
from interop.ground import stream_argv

MB = 10**6
HEALING = "  healing: {replaceAfterSeconds: 10}\n"
PARTITIONS = 24
LED_PARTITIONS = 300
LOST = 1  # The id of the broker that fails.


class ThreeBrokers:
    """Starts three brokers with topics of three replicas, and waits until all replicas are in sync.

    `more` continues the spec of the Cluster, and `configs` has further settings for the topics.
    """

    def __init__(self, base, more=BALANCE + HEALING, configs=None, **topics):
        self._more = more
        self.port = free_port()
        self._folder = base / f"operator-{time.monotonic_ns()}"
        self.operator = LocalOperator(self._folder / "manifests", self._manifests(3))
        self.brokers = Brokers(self.operator)
        self.brokers.settled([0, 1, 2])
        self.state = ClusterState(Door(self.port))
        for topic, partitions in topics.items():
            self.state.create_topic(
                topic, partitions, 3, configs={"min.insync.replicas": 2, **(configs or {})}
            )
        self.topics = list(topics)
        eventually(self.whole, "all replicas are in sync", LONG_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.operator.stop()
        shutil.rmtree(self._folder, ignore_errors=True)

    def _manifests(self, brokers):
        return CLUSTER.format(name="bench", brokers=brokers, port=self.port, more=self._more)

    def resize(self, brokers):
        self.operator.write(self._manifests(brokers))

    def lose_disk(self):
        """Kills a broker, wipes its disk, and waits until all replicas are in sync again.

        Returns the seconds since the kill, and those since the first write to the empty disk.
        """
        pid = self.pid(LOST)
        os.kill(pid, signal.SIGSTOP)
        for path in self.volume(LOST).iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        began = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        until(lambda: _lacks(self), LONG_S, 0.05)
        until(
            lambda: self.pid(LOST) not in (None, pid) and any(self.volume(LOST).glob("**/*-0")), LONG_S, 0.05
        )
        refill_s = until(lambda: _is_whole(self), LONG_S, 0.1)
        return time.monotonic() - began, refill_s

    def whole(self):
        """Returns True if a broker reports all replicas of the topics in sync, and raises Failure
        otherwise.
        """
        return self.state.whole(self.topics)

    def stream(self, topic, partitions):
        stream = history.Stream(
            stream_argv("librdkafka"),
            f"localhost:{self.port}",
            topic,
            partitions,
            topic,
            self._folder / "stream.log",
            rate=200,
        )
        stream.await_progress("at first", LONG_S)
        return stream

    def pid(self, broker):
        return node_pid(self.operator.directory / ".dohle", f"bench-broker-{broker}")

    def volume(self, broker):
        return next(self.operator.directory.glob(f".dohle/volumes/*/data-bench-{broker}"))


def _end(stream):
    """Stops the stream, and returns its number of failed records and its longest outage."""
    stream.drain()
    return {"errors": len(stream.refused()), "gap_ms": history.longest_gap_ms(stream.acks())}


def refill(base, replica_bytes):
    """Kills a broker that holds `replica_bytes`, wipes its disk, and measures the recovery.

    `share` is the time from the first write to the empty disk until all replicas are in sync, divided by the
    time that copying the bytes takes at the throttle rate.
    """
    with ThreeBrokers(base, filled=PARTITIONS, timed=6) as three:
        fill(three.port, "filled", replica_bytes)
        eventually(three.whole, "all replicas are in sync", LONG_S)
        stream = three.stream("timed", 6)
        with contextlib.ExitStack() as stack:
            stack.callback(stream.kill)
            held = three.brokers.held([b for b in range(3) if b != LOST]) / 2
            total, refill_s = three.lose_disk()
            return {
                "share": refill_s / (held / (THROTTLE_MB * MB)),
                "refill_s": refill_s,
                "total_s": total,
                "gb": held / 1e9,
                **_end(stream),
            }


def _is_whole(three):
    with contextlib.suppress(Failure):
        return three.whole()
    return False


def _lacks(three):
    return not _is_whole(three)


def broker_loss(base):
    """Kills a broker that leads a third of the partitions, as a forced deletion of its Pod would.

    Measures the time until clients see new leaders for all partitions, and a producer's longest gap between
    acknowledgements.
    """
    with ThreeBrokers(base, led=LED_PARTITIONS, timed=6) as three:
        stream = three.stream("timed", 6)
        with contextlib.ExitStack() as stack:
            stack.callback(stream.kill)
            led = [p for p, partition in three.state.partitions("led").items() if partition.leader == LOST]
            began = time.monotonic()
            os.kill(three.pid(LOST), signal.SIGKILL)
            until(lambda: _led_by_others(three), LONG_S, 0.01)
            led_s = time.monotonic() - began
            until(lambda: _is_whole(three), LONG_S, 0.1)
            return {
                "led_s": led_s,
                "led_before": len(led),
                "whole_s": time.monotonic() - began,
                **_end(stream),
            }


def _led_by_others(three):
    with contextlib.suppress(Failure):
        topics = three.state.topics(three.topics)
        return all(
            p.leader >= 0 and LOST not in p.isr and p.leader != LOST
            for partitions in topics.values()
            for p in partitions.values()
        )
    return False


_PRODUCER = [Row("The producer's longest pause", "gap_ms", "ms"), CLIENT_ERRORS]
BENCHMARKS = [
    operator_benchmark(
        "refill",
        lambda base, sizes: refill(base, sizes.refilled_bytes),
        [
            Row("Refill a lost disk of 1 GB, relative to a copy at the throttle", "share", "", limit=1.5),
            Row("Time from the kill until the disk is refilled", "total_s", "s"),
            *_PRODUCER,
        ],
    ),
    operator_benchmark(
        "loss",
        lambda base, _: broker_loss(base),
        [
            Row("Time until 300 partitions have leaders after a broker is killed", "led_s", "s", limit=1),
            *_PRODUCER,
        ],
    ),
]
