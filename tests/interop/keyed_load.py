"""Drives the keyed producers and the groups of one client library, and judges the order of their keys.

clients/README.md describes the drivers. All times come from this process, so they include the pipes.
"""

import collections
import dataclasses
import itertools
import math
import os
import signal
import threading
import time

from harness.process import Child
from harness.scenario import check, eventually

KEY_COUNT = 120


@dataclasses.dataclass
class Send:
    producer: "Producer"
    value: str
    sent_s: float
    answered_s: float = math.inf
    partition: int | None = None  # It is None unless the record was acknowledged.
    error: str | None = None


class Driver:
    """Controls one process. `sends`, `reads` and `errors` fill in the background."""

    def __init__(self, argv, bootstrap, log_path):
        environment = {**os.environ, "BOOTSTRAP": bootstrap, "PYTHONDONTWRITEBYTECODE": "1"}
        self.child = Child(argv, log_path, env=environment)
        self.sends = {}  # The keys are the values.
        self.reads = collections.defaultdict(dict)  # Maps a group to the time of each value's first delivery.
        self.errors = []  # The errors that the members have reported.
        self._left = set()
        self._lock = threading.Lock()
        threading.Thread(target=self._listen, daemon=True).start()

    def step(self, *words):
        with self._lock:
            self.child.send(" ".join(words))

    def leave(self, member):
        self.step("leave", member)
        eventually(lambda: member in self._left, f"{member} has left its group", 60)

    def freeze(self):
        self.child.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.child.process.send_signal(signal.SIGCONT)

    def _listen(self):
        while (line := self.child.next_line(3600)) is not None:
            kind, subject, rest = [*line.split(" ", 2), ""][:3]
            if kind == "read":
                self.reads[rest].setdefault(subject, time.monotonic())
            elif kind == "acked":
                self.sends[subject].partition = int(rest)
            elif kind == "refused":
                self.sends[subject].error = rest
            elif kind == "left":
                self._left.add(subject)
            else:
                self.errors.append(line)
            if kind in ("acked", "refused"):
                self.sends[subject].answered_s = time.monotonic()


class Producer:
    """Sends the keys in turn. `keeps_order` is true if the library keeps the order of its own records."""

    def __init__(self, driver, name, topic, kind, keeps_order):
        self.driver, self.name, self.kind, self.keeps_order = driver, name, kind, keeps_order
        self.sends = []
        self._numbers = itertools.count()
        driver.step("producer", name, topic, kind)

    def send(self, count):
        numbers = itertools.islice(self._numbers, count)
        sends = [Send(self, f"key{n % KEY_COUNT}:{self.name}:{n}", time.monotonic()) for n in numbers]
        self.driver.sends.update({send.value: send for send in sends})
        self.sends += sends
        self.driver.step("send", self.name, *(send.value for send in sends))

    def pending(self):
        return sum(send.answered_s == math.inf for send in self.sends)

    def await_answers(self):
        eventually(lambda: not self.pending(), f"all sends of {self.name} have ended", 120)

    def partitions(self):
        return {send.partition for send in self.sends} - {None}

    def errors(self):
        return collections.Counter(send.error for send in self.sends if send.error)


class Pacer:
    """Keeps producers busy until it is closed. A transactional producer has one transaction at a time."""

    def __init__(self, producers, interval_s=0.25):
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(producers, interval_s), daemon=True)
        self._thread.start()

    def close(self):
        self._closed.set()
        self._thread.join()

    def _run(self, producers, interval_s):
        while not self._closed.wait(interval_s):
            for producer in producers:
                if producer.kind != "transactional" or not producer.pending():
                    producer.send(3)


def check_order(sends, received, group):
    """Checks the guarantee of docs/how-to/add-partitions.md. `received` maps the values to their times."""
    earlier = collections.defaultdict(list)
    for second in sorted((send for send in sends if send.partition is not None), key=lambda s: s.sent_s):
        firsts = earlier[second.value.split(":")[0]]
        for first in firsts:
            in_turn = first.producer is second.producer and first.producer.keeps_order
            if in_turn or first.answered_s < second.sent_s:
                check(
                    received[first.value] <= received[second.value],
                    f"{group} has received {second.value} from partition {second.partition} before "
                    f"{first.value} from partition {first.partition}",
                )
        firsts.append(second)
