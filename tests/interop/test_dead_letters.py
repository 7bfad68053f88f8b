"""Tests the dead letters of share groups (KIP-1191) with the Java client on three default brokers.

The expected letters are those of Apache Kafka, as `-- --broker apache` shows.
"""

import collections
import contextlib

import pytest

from harness.process import Child
from harness.scenario import check, equal, eventually
from harness.share_consumer import ShareConsumer
from interop import jvm
from interop.ground import Ground
from interop.test_consumer_protocol import DEFAULTS

_PARTITIONS, _LETTER_PARTITIONS = 3, 2
_VERDICTS = ("ACCEPT", "REJECT", "ACCEPT", "RELEASE", "REJECT")
# Maps a verdict to the delivery count and the message in its letter.
_CAUSES = {
    "REJECT": (1, "Offset rejected by client."),
    "RELEASE": (5, "Offset delivery count exceeded the threshold."),
}
Line = collections.namedtuple("Line", "partition offset headers key value")


def new_ground(testbed):
    return Ground(testbed, "dead-letters", **DEFAULTS)


def _read(ground, topic):
    printed = ("print.partition=true", "print.offset=true", "print.headers=true", "key.separator=|")
    words = [word for one in printed for word in ("--formatter-property", one)]
    lines = ground.tools.consume(topic, sum(ground.tools.offsets(topic)), "--from-beginning", *words)
    fields = (line.split("|") for line in lines if line.startswith("Partition:"))
    return [Line(int(p.split(":")[1]), int(o.split(":")[1]), *rest) for p, o, *rest in fields]


class FailingQueue:
    """Holds a topic with `count` records, its share group, its dead-letter topic and a running worker."""

    def __init__(self, ground, count, copies):
        self.ground, self.copies = ground, copies
        self.topic = ground.topic("jobs", _PARTITIONS)
        self.letters = ground.topic(
            "dlq.jobs", _LETTER_PARTITIONS, **{"errors.deadletterqueue.group.enable": "true"}
        )
        self.admin = ShareConsumer(ground.cluster.bootstrap, self.topic, [self.topic])
        self.admin.configure(
            auto_offset_reset="earliest",
            errors_deadletterqueue_topic_name=self.letters,
            errors_deadletterqueue_copy_record_enable=str(copies).lower(),
        )
        ground.tools.produce(self.topic, [f"key{i}:{_VERDICTS[i % len(_VERDICTS)]}" for i in range(count)])
        command = [
            *jvm.command("FailingWorker", options=["-Xmx64m"]),
            ground.cluster.bootstrap,
            *[self.topic] * 2,
        ]
        self.worker = Child(command, ground.directory / f"{self.topic}.log")

    def close(self):
        self.worker.kill()
        self.admin.disconnect()

    def compare(self):
        """Waits until the queue is finished. Returns the expected and the written letters, sorted."""
        eventually(
            lambda: [lag for _, lag in self.admin.offsets().values()] == [0] * _PARTITIONS,
            "the lag is 0",
            120,
        )
        expected = []
        for record in (r for r in _read(self.ground, self.topic) if r.value in _CAUSES):
            names = ("topic", "partition", "offset", "group", "delivery.count", "message")
            values = (self.topic, record.partition, record.offset, self.topic, *_CAUSES[record.value])
            headers = [f"__dlq.errors.{name}:{value}" for name, value in zip(names, values)]
            payload = (record.key, record.value) if self.copies else ("null", "null")
            expected.append((record.partition % _LETTER_PARTITIONS, *payload, *headers))
        written = [
            (r.partition, r.key, r.value, *r.headers.split(",")) for r in _read(self.ground, self.letters)
        ]
        return sorted(expected), sorted(written)


@pytest.mark.parametrize("copies", [False, True])
def test_each_failed_record_gets_one_letter(ground, copies):
    with contextlib.closing(FailingQueue(ground, 50, copies)) as queue:
        expected, written = queue.compare()
    equal(30, len(expected), "the number of failing records")
    equal(expected, written, "the dead letters")


def test_no_letter_is_lost_with_a_leader(ground):
    with contextlib.closing(FailingQueue(ground, 300, copies=True)) as queue:
        leader = ground.state.leader(queue.topic, 0)
        eventually(lambda: len(queue.worker.lines) >= 5, "the worker makes progress", 90, 0.005)
        leader.kill()
        check(len(queue.worker.lines) < 50, "the worker may have finished before the kill")
        leader.start()
        ground.cluster.await_whole()
        expected, written = queue.compare()
    print(f"{len(written)} letters for {len(expected)} records")
    # The kill can repeat a letter, and can add a delivery, which changes the last two headers.
    equal({letter[:-2] for letter in expected}, {letter[:-2] for letter in written}, "the dead letters")
