"""A running broker survives a temporary lack of descriptors or memory.

No limit of processes applies to root, so lib/env/posix/shortage_test.cc covers threads and epoll watches.
"""

import contextlib
import resource

import pytest

from harness import wire
from harness.scenario import equal, eventually
from robustness.single_requests import batch_of, produce

FREQUENT_CHECKPOINTS = {"log.initial.task.delay.ms": 0, "log.flush.offset.checkpoint.interval.ms": 100}


@contextlib.contextmanager
def exhausted(node, limit):
    before = resource.prlimit(node.pid, limit)
    resource.prlimit(node.pid, limit, (1, before[1]))
    try:
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            resource.prlimit(node.pid, limit, before)


def await_line(node, text):
    eventually(lambda: text in node.log_path.read_text() or not node.alive(), f"the broker logs '{text}'")


def check_recovers(cluster):
    cluster.check_alive()
    eventually(lambda: produce(cluster, "orders", batch_of(100)) == 0, "the broker accepts records")
    cluster.create_topic("later", 1, 1)
    equal(0, produce(cluster, "later", batch_of(100)), "the error for a new topic")


@pytest.fixture
def cluster(new_cluster):
    cluster = new_cluster(1, overrides=FREQUENT_CHECKPOINTS).start()
    cluster.create_topic("orders", 1, 1)
    equal(0, produce(cluster, "orders", batch_of(100)), "the error before the shortage")
    return cluster


def test_lack_of_descriptors(cluster):
    node = cluster.nodes[1]
    with exhausted(node, resource.RLIMIT_NOFILE), contextlib.closing(wire.Connection(node.port)):
        await_line(node, "New clients must wait")
        await_line(node, "Cannot write the checkpoint files")
    check_recovers(cluster)


def test_lack_of_memory(cluster):
    node = cluster.nodes[1]
    with (
        contextlib.closing(wire.Connection(node.port, timeout_s=2)) as connection,
        exhausted(node, resource.RLIMIT_AS),
    ):
        # The request needs more memory than the heap has in reserve.
        # The broker may stop reading it at any point.
        with contextlib.suppress(OSError):
            connection.send(bytes(90 << 20))
        await_line(node, "Cannot allocate memory, so the process waits")
    check_recovers(cluster)
