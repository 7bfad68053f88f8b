"""Tests a Cluster whose only broker is killed or hangs for a while."""

import signal

import pytest

from harness.scenario import equal, eventually
from harness.world import condition, topic

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("ledger", partitions=3))


def test_broker_killed_restarts_with_all_records(world):
    """After SIGKILL, the broker is restarted and has every record that it acknowledged."""
    world.produce("ledger", range(500))
    old = world.signal_broker(signal.SIGKILL)
    new = eventually(
        lambda: world.broker_pid() not in (None, old) and world.broker_pid(), "a new broker process runs"
    )
    world.wait_for_log("ended with signal 9")
    world.answering()
    world.ready("Cluster", "main")
    equal(500, len(world.consume("ledger")), "the number of records after the kill")
    world.produce("ledger", range(500, 600))
    world.await_records("ledger", range(600))
    equal(new, world.broker_pid(), "the broker's process id")


def test_broker_silent_is_reported(world):
    """The status reports a broker that does not respond, and it reports the recovery."""
    pid = world.signal_broker(signal.SIGSTOP)
    try:
        cluster = world.until("Cluster", "main", lambda c: condition(c).get("status") != "True", "not Ready")
        world.not_ready_reason = condition(cluster)["reason"]
    finally:
        world.signal_broker(signal.SIGCONT)
    world.ready("Cluster", "main")
    world.ready("Topic", "ledger")
    equal(600, len(world.consume("ledger")), "the number of records")
    equal(
        "BrokerUnreachable",
        world.not_ready_reason,
        f"the reason of the Ready condition while process {pid} was suspended",
    )
