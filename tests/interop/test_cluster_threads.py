"""Checks that clients and followers notice nothing when the event loops of a broker move between threads."""

import os
import pathlib

import pytest

from harness import packages
from harness.cluster import combined
from harness.process import run
from harness.scenario import check, equal, eventually
from interop.ground import Ground

BURSTS = 3
# Small batches are compressed on the event loop, which keeps the loop much busier than the producer.
EXPENSIVE_TOPIC = {"compression.type": "gzip", "compression.gzip.level": 9}


def _turns_of_second_thread(node):
    """Returns how often the second thread for event loops has been scheduled."""
    tasks = pathlib.Path(f"/proc/{node.pid}/task").iterdir()
    [task] = [task for task in tasks if (task / "comm").read_text() == "loop-1\n"]
    return int((task / "schedstat").read_text().split()[2])


@pytest.mark.ci
@pytest.mark.skipif(
    len(os.sched_getaffinity(0)) < 2, reason="A broker with one core has only one event loop."
)
def test_bursts_move_the_event_loops_without_breaking_a_connection(testbed):
    nodes = combined()
    with Ground(testbed, "threads", nodes, **{"dohle.event.loops": None}) as ground:
        topic = ground.topic("steady")
        ground.stream("librdkafka", topic)
        ground.progress("at first")
        node = ground.nodes[1]
        ground.state.create_topic(
            "burst", 1, assignment={0: [1]}, configs={"min.insync.replicas": 1, **EXPENSIVE_TOPIC}
        )
        lines = "".join(f"{n * 7919 % 1000:b}" * 100 + "\n" for n in range(2000))
        producer = [
            packages.command("kcat", "kcat"),
            "-P",
            "-b",
            node.bootstrap,
            "-t",
            "burst",
            "-X",
            "batch.size=16000",
        ]
        history = []

        def second_thread_rests():
            history.append(_turns_of_second_thread(node))
            return len(history) > 10 and history[-1] == history[-10]

        def burst_wakes_second_thread():
            run(producer, stdin=lines)
            return _turns_of_second_thread(node) > history[-1]

        eventually(second_thread_rests, "one thread serves the light load", 60, 0.1)
        logged_bytes = node.log_path.stat().st_size
        for _ in range(BURSTS):
            eventually(burst_wakes_second_thread, "a second thread serves the burst", 120)
            eventually(second_thread_rests, "one thread serves the light load again", 60, 0.1)
            ground.progress("after a burst")
        log = node.log_path.read_bytes()[logged_bytes:].decode()
        check("Cannot replicate" not in log, f"A follower has lost its connection:\n{log}")
        equal([], ground.settle(topic), "the records that failed")
