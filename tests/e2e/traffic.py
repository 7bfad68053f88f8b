"""Runs idempotent producers and consumer groups during the tests, and checks their histories at the end."""

import re
import time

from e2e import deadlines
from e2e.world import ROOT
from harness import history
from harness.scenario import check, eventually

STREAM = ROOT / "tests/interop/clients/python/stream.py"
RATE = 100  # The records per second of each producer.
NAMES = ("blue", "green")
# The commit errors that are acceptable because a retry succeeds. They are Kafka's retriable errors and
# librdkafka's own.
RETRIABLE = {
    "NOT_COORDINATOR",
    "COORDINATOR_NOT_AVAILABLE",
    "COORDINATOR_LOAD_IN_PROGRESS",
    "REQUEST_TIMED_OUT",
    "NETWORK_EXCEPTION",
    "REBALANCE_IN_PROGRESS",
    "_TRANSPORT",
    "_TIMED_OUT",
    "_WAIT_COORD",
    "_TIMED_OUT_QUEUE",
}
# A short session would expire whenever a loaded machine delays the move of a group coordinator.
SESSION_TIMEOUT_MS = 30000


class Traffic:
    """Runs librdkafka clients with a 5 s request timeout.

    By default, they would wait a minute for a hung node.
    """

    def __init__(self, world, bootstrap, topic, partitions):
        self.world, self.bootstrap, self.topic, self.partitions = world, bootstrap, topic, partitions
        self.ended = False
        command = ["env", f"SESSION_TIMEOUT_MS={SESSION_TIMEOUT_MS}", world.python, STREAM]
        self.streams = [
            history.Stream(
                command,
                bootstrap,
                topic,
                partitions,
                name,
                world.directory / f"stream-{name}.log",
                rate=RATE,
                group=f"readers.{name}",
                hasty=True,
            )
            for name in NAMES
        ]
        self._since_us = _now_us()
        # The number of each stream's errors that have already been checked.
        self._known = {stream.name: 0 for stream in self.streams}

    def progress(self, what, forgiven=frozenset()):
        """Waits until all clients make progress in every partition, and checks their new errors.

        Only commits may have failed, and only with a code in RETRIABLE or `forgiven`.
        """
        for stream in self.streams:
            stream.await_progress(what, deadlines.POD_BACK)
        gaps = [history.longest_gap_ms(stream.acks(), self._since_us) for stream in self.streams]
        self._since_us = _now_us()
        self.world.note(f"{what}: longest gap of a producer {max(gaps):.0f} ms")
        self._judge(RETRIABLE | forgiven)

    def _judge(self, passing):
        errors = []
        for stream in self.streams:
            reported = stream.errors()
            errors += [
                line
                for line in reported[self._known[stream.name] :]
                if not (line.startswith("uncommitted ") and _code(line) in passing)
            ]
            self._known[stream.name] = len(reported)
        check(not errors, f"the clients received errors: {errors[:5]}")

    def _read_partition(self, partition):
        """Returns the (offset, value) of every record in the partition."""
        out = self.world.kcat(
            self.bootstrap,
            "-C",
            "-t",
            self.topic,
            "-p",
            str(partition),
            "-o",
            "beginning",
            "-e",
            "-q",
            "-f",
            "%o %s\n",
        )
        return [(int(offset), value) for offset, value in (line.split(" ") for line in out.splitlines())]

    def end(self):
        """Stops the clients.

        Checks that every acknowledged record is stored once and in order, and that both groups have read it.
        """
        self.ended = True
        for stream in self.streams:
            stream.drain(deadlines.POD_BACK)
        logs = {partition: self._read_partition(partition) for partition in range(self.partitions)}
        places = {(p, o) for p, found in logs.items() for o, _ in found}
        for stream in self.streams:
            eventually(
                lambda s=stream: places <= s.positions_read(),
                f"group {stream.group} reads to the end",
                deadlines.POD_BACK,
                0.5,
            )
            stream.end()
        history.check_history(self.streams, logs)
        self._judge(RETRIABLE)
        passing = sum(len(stream.errors()) for stream in self.streams)
        self.world.note(
            f"{sum(len(s.acks()) for s in self.streams)} acknowledged, {len(places)} in the logs, {passing} "
            "commits done again"
        )

    def kill(self):
        for stream in self.streams:
            stream.kill()


def _code(line):
    match = re.search(r"code=(\w+)", line)
    return match.group(1) if match else line


def _now_us():
    return time.monotonic_ns() // 1000
