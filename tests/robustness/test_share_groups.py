"""A share group receives its records even if the logs that it depends on disagree after a power failure."""

import os
import time

import pytest

from harness import wire
from harness.broker import Dohle
from harness.scenario import equal, eventually
from harness.share_consumer import ShareConsumer

ONE_PARTITION = {"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1"}


class Queue:
    """A single broker with the topic "jobs", which the share group "workers" reads."""

    def __init__(self, cluster):
        self.cluster, self.node = cluster, cluster.nodes[1]
        cluster.state.create_topic("jobs", 1, 1)
        with self.worker() as worker:
            worker.configure(auto_offset_reset="earliest")

    def worker(self):
        return ShareConsumer(self.node.bootstrap, "workers", ["jobs"])

    def write(self, prefix, count):
        """Writes each job in its own batch, and returns the values."""
        values = [f"{prefix} {number}".encode() for number in range(count)]
        for value in values:
            eventually(lambda v=value: self._produce(v) == 0, "the broker accepts a job")
        return values

    def _produce(self, value):
        partitions = [
            {"index": 0, "records": wire.batch([wire.record(0, None, value)], int(time.time() * 1000))}
        ]
        body = {"acks": -1, "timeoutMs": 10000, "topicData": [{"name": "jobs", "partitionData": partitions}]}
        response = self.cluster.state.ask(self.node, "Produce", 9, body)
        return response["responses"][0]["partitionResponses"][0]["errorCode"]

    def check_receives(self, values, unfinished=()):
        """A new worker must receive `values`. It accepts those that are not in `unfinished`."""
        with self.worker() as worker:
            records = sorted(worker.take(len(values)), key=lambda record: record.offset)
            equal(values, [record.value for record in records], "the delivered jobs")
            finished = [record for record in records if record.value not in unfinished]
            equal(finished, worker.acknowledge(finished), "the confirmed jobs")
            worker.leave()

    def segment(self, topic):
        return self.node.partition_directory(topic, 0) / f"{0:020}.log"

    def cut_power(self, topic, written_bytes):
        """Restarts the broker with only the first `written_bytes` of the topic's log."""
        self.node.kill()
        os.truncate(self.segment(topic), written_bytes)
        self.node.start()


@pytest.fixture
def queue(new_cluster):
    cluster = new_cluster(1, overrides=ONE_PARTITION)
    if not isinstance(cluster.nodes[1].program, Dohle):
        pytest.skip("Apache Kafka does not reconcile these logs.")
    yield Queue(cluster.start())
    cluster.check_alive()


@pytest.mark.parametrize("new_jobs", [2, 15])
@pytest.mark.parametrize("unfinished", [0, 1])
def test_queue_delivers_the_records_that_reuse_lost_offsets(queue, new_jobs, unfinished):
    early = queue.write("early", 5)
    written_bytes = queue.segment("jobs").stat().st_size
    queue.check_receives(early + queue.write("lost", 5), unfinished=early[:unfinished])
    queue.cut_power("jobs", written_bytes)
    queue.check_receives(early[:unfinished] + queue.write("new", new_jobs))


def test_queue_repeats_nothing_after_a_crash_without_a_loss(queue):
    for name in ("first", "second", "third"):
        queue.check_receives(queue.write(name, 3))
        queue.cut_power("jobs", queue.segment("jobs").stat().st_size)


def test_queue_starts_again_if_its_state_is_lost(queue):
    jobs = queue.write("early", 3)
    queue.check_receives(jobs, unfinished=jobs[1:])
    with queue.worker() as worker:
        worker.configure(auto_offset_reset="latest")
    queue.cut_power("__share_group_state", 0)
    queue.check_receives(jobs)
