"""Produces and consumes records at a chosen rate with kcat."""

import json
import subprocess
import threading
import time

from .processes import DemoError, Process, find_program

RECORD = b"x" * 1023 + b"\n"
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


class Client:
    """Runs kcat, and passes `rate` records of 1 KiB through its pipe each second.

    `rate` may be changed at any time.
    """

    def __init__(self, process, transfer, rate):
        self.process = process
        self.rate = rate
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._pace, args=(transfer,), daemon=True)
        self._thread.start()

    @classmethod
    def producer(cls, bootstrap, topic, rate, logs, partition=-1):
        """Starts a producer. With the partition -1, it spreads its records over all partitions."""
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
            ],
            logs,
            stdin=subprocess.PIPE,
            bufsize=0,
        )
        return cls(process, lambda count: process.popen.stdin.write(RECORD * count), rate)

    @classmethod
    def consumer(cls, bootstrap, group, topic, rate, logs):
        """Starts a member of `group`. A full pipe blocks kcat, which makes it a slow consumer."""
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
                topic,
            ],
            logs,
            stdout=subprocess.PIPE,
        )
        return cls(process, lambda count: process.popen.stdout.read(len(RECORD) * count), rate)

    def stop(self):
        """Ends kcat.

        A consumer commits its position and leaves its group. It is safe to call more than once.
        """
        self.process.stop(timeout_s=5)
        self._stopped.set()
        self._thread.join()

    def _pace(self, transfer):
        due, last = 0.0, time.monotonic()
        while not self._stopped.wait(0.1):
            now = time.monotonic()
            # A client that was blocked makes up for one second at most.
            due, last = due + self.rate * min(now - last, 1), now
            try:
                transfer(int(due))
            except BrokenPipeError:
                return
            due %= 1
