"""Checks on three brokers that consumer groups lose records and catch up when the recording rules
predict it.
"""

import math
import time

import pytest

from demo.clients import RECORD, Client
from harness.scenario import check, equal, eventually
from harness.world import topic
from local.estimates import check_prediction, predicted_time, start_prometheus, time_of
from local.world import LONG

pytestmark = pytest.mark.story

MIB = 1 << 20
# Without the granularity of segments, the estimates for "aging" and "filling" would be 25 seconds too early.
CONFIGS = {
    "aging": {"retention.ms": "60000", "segment.ms": "25000"},
    "filling": {"retention.bytes": str(2 * MIB), "segment.bytes": str(MIB)},
    "idle": {"retention.ms": "85000"},
    "idle-and-full": {"retention.ms": "-1", "retention.bytes": "1000"},
    "compacted": {"cleanup.policy": "compact", "retention.ms": "1000"},
    "backlog": {},
}
LOSING, SAFE = ("aging", "filling", "idle"), ("idle-and-full", "compacted")


@pytest.fixture(scope="module")
def world(module_world):
    """Returns a cluster in which the group "stopped" has read the first record of some topics, and no later
    one.
    """
    world = module_world.up(
        *(topic(name, partitions=1, config=config) for name, config in CONFIGS.items()),
        brokers=3,
        config={"log.retention.check.interval.ms": "1000"},
    )
    world.produce("backlog", [RECORD.decode().strip()] * 6000)
    for name in LOSING + SAFE:
        world.produce(name, ["key:read"], "-K:")
    world.kcat("-G", "stopped", "-c", len(LOSING + SAFE), "-X", "auto.offset.reset=earliest", *LOSING, *SAFE)
    for name in ("idle", *SAFE):
        world.produce(name, ["key:" + "unread" * 500], "-K:")
    for name in ("aging", "filling"):
        world.cleanup.callback(Client.producer(world.bootstrap, name, 36, world.scratch).stop)
    return world


@pytest.fixture(scope="module")
def prometheus(world):
    return start_prometheus(world)


def first_offset(world, name):
    return int(world.kcat("-Q", "-t", f"{name}:0:-2")[1].split()[-1])


def test_a_stopped_group_loses_records_at_the_predicted_time(world, prometheus):
    eventually(
        lambda: len(prometheus.query("dohle_consumergroup:lag_seconds:max > 40")) == len(LOSING + SAFE),
        "the group is 40 seconds behind in all topics",
        LONG,
        0.5,
    )
    made = time.time()
    predicted = {
        name: predicted_time(prometheus, f'dohle_consumergroup:time_to_loss:seconds{{topic="{name}"}}')
        for name in LOSING
    }
    equal(
        [],
        prometheus.query("dohle_consumergroup:lost_records:sum > 0"),
        "the lost records before the predicted time",
    )
    lost = {}

    def all_lost():
        lost.update(
            {name: time.time() for name in LOSING if name not in lost and first_offset(world, name) > 1}
        )
        return len(lost) == len(LOSING)

    eventually(all_lost, "retention deletes unread records", LONG, 0.5)
    for name in LOSING:
        check_prediction(f"The loss in topic {name}", made, predicted[name], lost[name])
    eventually(
        lambda: (
            {row.labels["topic"] for row in prometheus.query("dohle_consumergroup:lost_records:sum > 0")}
            == set(LOSING)
        ),
        "the lost records are reported",
    )


def test_topics_that_delete_nothing_are_not_at_risk(world, prometheus):
    for name in SAFE:
        rows = prometheus.query(f'dohle_consumergroup:time_to_loss:seconds{{topic="{name}"}}')
        equal([math.inf], [row.value for row in rows], f"the time to loss in topic {name}")
        check(first_offset(world, name) <= 1, f"topic {name} has lost an unread record")


def test_a_slow_group_catches_up_at_the_predicted_time(world, prometheus):
    world.cleanup.callback(Client.consumer(world.bootstrap, "slow", "backlog", 100, world.scratch).stop)
    lag = 'dohle_consumergroup:lag_records:sum{consumergroup="slow"}'
    made = time_of(lambda: prometheus.query(f"{lag} < 3000"), "the group has read half of the backlog")
    predicted = predicted_time(
        prometheus, 'dohle_consumergroup:time_to_catch_up:seconds{consumergroup="slow"}'
    )
    check_prediction(
        "The end of the lag",
        made,
        predicted,
        time_of(lambda: prometheus.query(f"{lag} == 0"), "the group catches up"),
    )
