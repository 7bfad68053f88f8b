"""Tests that the lag and throughput in statuses and metrics match the activity of the clients."""

import pytest

from e2e import deadlines
from e2e.world import sum_of
from harness.scenario import equal, eventually

pytestmark = pytest.mark.usefixtures("quickstart")

WRITTEN, READ = 1000, 400
LAG = "kafka_consumergroup_lag"


def test_metrics_lag_is_published_by_the_broker(world):
    world.topic("measured", partitions=3)
    world.produce("measured", range(WRITTEN))
    world.admin("consume", "measured", "readers", str(READ))

    def in_status(thing):
        found = thing["status"].get("largestLag") or {}
        return (found.get("group"), found.get("records")) == ("readers", WRITTEN - READ) and found.get(
            "seconds", 0
        ) > 0

    world.until(
        "topics",
        "measured",
        in_status,
        f"the status shows a lag of {WRITTEN - READ}",
        deadlines.METRICS_AGREE,
    )

    broker = world.broker_pod()["status"]["podIP"]
    eventually(
        lambda: (
            sum_of(world.scrape(broker), LAG, consumergroup="readers", topic="measured") == WRITTEN - READ
        ),
        "the broker publishes the correct lag",
        deadlines.METRICS_AGREE,
    )
    for pod in world.operator_pods():
        equal(
            None,
            sum_of(world.scrape(pod["status"]["podIP"]), LAG),
            "the lag that the operator publishes in addition to the brokers",
        )


def test_metrics_bytes_appear_in_the_status(world):
    world.topic("weighed")
    world.produce("weighed", ["x" * 1000] * 1000)
    world.until(
        "topics",
        "weighed",
        lambda t: t["status"].get("bytes", 0) > 1_000_000,
        "the Topic's status shows a megabyte of data",
        deadlines.METRICS_AGREE,
    )
    world.until(
        "clusters",
        "quickstart",
        lambda c: c["status"]["brokers"][0].get("bytes", 0) > 1_000_000,
        "the Cluster's status shows a megabyte on the broker",
        deadlines.METRICS_AGREE,
    )
