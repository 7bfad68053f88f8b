"""Produces and consumes records at a chosen rate with kcat."""

import itertools
import json
import subprocess
import threading
import time

from .processes import DemoError, Process, find_program

RECORD = b"x" * 1023 + b"\n"
KEYS = 200
PIPE_RECORDS = 2000  # No pipe holds more.
# Clients notice new partitions and leaders within seconds, instead of the default five minutes.
COMMON_OPTIONS = ["-X", "topic.metadata.refresh.interval.ms=5000", "-E"]


def partitions_led_by(bootstrap, topic, broker):
    """Returns the indexes of the partitions of `topic` that `broker` leads."""
    listed = subprocess.run(
        [find_program("kcat"), "-b", bootstrap, "-L", "-J", "-m", "30", "-t", topic],
        capture_output=True,
        text=True,
    )
    if listed.returncode != 0:
        raise DemoError(f"Cannot read the metadata of topic {topic}: {listed.stderr}")
    return [
        p["partition"] for p in json.loads(listed.stdout)["topics"][0]["partitions"] if p["leader"] == broker
    ]


def numbered_records():
    """Yields lines for kcat with a key, and a value as long as RECORD. It counts the records of its key."""
    for number in itertools.count():
        count, key = divmod(number, KEYS)
        yield b"customer-%d:" % key + (b"%d %d " % (key, count)).ljust(len(RECORD) - 1, b"x") + b"\n"


class OrderCheck:
    """Checks that a group receives each key's records of numbered_records() in order, and without a gap."""

    def __init__(self):
        self.records = 0
        self.violation = None  # Describes the first record that came too early.
        self._next = [0] * KEYS

    def add(self, data):
        """Takes whole values. A value that comes again, as after a rebalance, is ignored."""
        for line in data.split(b"\n")[:-1]:
            key, count = map(int, line.split()[:2])
            if count == self._next[key]:
                self._next[key] += 1
                self.records += 1
            elif count > self._next[key] and not self.violation:
                self.violation = f"record {count} of customer-{key} before record {self._next[key]}"


class Client:
    """Runs kcat, and passes `rate` records of 1 KiB through its pipe each second.

    `rate` may be changed at any time.
    """

    def __init__(self, process, transfer, rate):
        self.process = process
        self.rate = rate
        self._transfer = transfer
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._pace, daemon=True)
        self._thread.start()

    @classmethod
    def producer(cls, bootstrap, topic, rate, logs, partition=-1, keyed=False):
        """Starts a producer. With the partition -1, it spreads its records over all partitions.

        With `keyed`, it writes numbered_records().
        """
        records = numbered_records() if keyed else itertools.repeat(RECORD)
        process = Process(
            f"producer-{topic}",
            [
                find_program("kcat"),
                "-b",
                bootstrap,
                *COMMON_OPTIONS,
                "-P",
                "-t",
                topic,
                "-p",
                partition,
                "-X",
                "enable.idempotence=true",
                "-X",
                "linger.ms=50",
                *(["-K:"] if keyed else []),
            ],
            logs,
            stdin=subprocess.PIPE,
            bufsize=0,
        )
        return cls(
            process, lambda count: process.popen.stdin.write(b"".join(itertools.islice(records, count))), rate
        )

    @classmethod
    def consumer(cls, bootstrap, group, topic, rate, logs, receive=lambda _: None, limit=None):
        """Starts a member of `group`, which passes its values to `receive`.

        A full pipe blocks kcat, which makes it a slow consumer. It ends after `limit` records.
        """
        process = Process(
            f"consumer-{group}",
            [
                find_program("kcat"),
                "-b",
                bootstrap,
                *COMMON_OPTIONS,
                "-G",
                group,
                "-u",
                "-X",
                "auto.offset.reset=earliest",
                "-X",
                "queued.max.messages.kbytes=1024",
                "-X",
                "auto.commit.interval.ms=2000",
                *(["-c", limit] if limit else []),
                topic,
            ],
            logs,
            stdout=subprocess.PIPE,
            may_finish=bool(limit),
        )
        return cls(process, lambda count: receive(process.popen.stdout.read(len(RECORD) * count)), rate)

    def stop(self):
        """Ends kcat.

        A consumer commits its position and leaves its group. It may commit one further record without
        printing it, so a consumer that must miss nothing needs a limit instead. It is safe to call this
        function more than once.
        """
        self.process.stop(timeout_s=5)
        self._stopped.set()
        self._thread.join()
        if self.process.popen.stdout:
            self._transfer(PIPE_RECORDS)  # The consumer has committed the records that are still in its pipe.

    def _pace(self):
        due, last = 0.0, time.monotonic()
        while not self._stopped.wait(0.1):
            now = time.monotonic()
            # A client that was blocked makes up for one second at most.
            due, last = due + self.rate * min(now - last, 1), now
            try:
                self._transfer(int(due))
            except BrokenPipeError:
                return
            due %= 1
