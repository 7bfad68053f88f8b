"""Runs idempotent producers and consumer groups during the tests, and checks their histories at the end."""

import re
import time

from e2e import deadlines
from harness import history
from harness.scenario import check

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

    def __init__(self, world, topic, partitions):
        self.world, self.ended = world, False
        session = [f"SESSION_TIMEOUT_MS={SESSION_TIMEOUT_MS}"]
        self.streams = [
            world.start_stream(name, topic, partitions, session, rate=RATE, hasty=True) for name in NAMES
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
        print(f"{what}: longest gap of a producer {max(gaps):.0f} ms")
        self._judge(RETRIABLE | forgiven)

    def _judge(self, passing):
        errors = []
        for stream in self.streams:
            reported = stream.errors()
            errors += [
                line for line in reported[self._known[stream.name] :] if commit_error(line) not in passing
            ]
            self._known[stream.name] = len(reported)
        check(not errors, f"the clients received errors: {errors[:5]}")

    def end(self):
        """Stops the clients.

        Checks that every acknowledged record is stored once and in order, and that both groups have read it.
        """
        self.ended = True
        self.world.finish_streams(*self.streams)
        self._judge(RETRIABLE)


def commit_error(line):
    """Returns the code with which librdkafka reports a failed commit, or None for any other output line."""
    match = re.match(r"uncommitted .*?code=(\w+)", line)
    return match and match.group(1)


def _now_us():
    return time.monotonic_ns() // 1000
