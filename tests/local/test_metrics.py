"""Tests that the lag and throughput in statuses and metrics match the activity of the clients."""

import time

import pytest

from harness.process import PATIENCE
from harness.prometheus import check_metrics
from harness.scenario import check, equal, eventually
from harness.world import topic
from local.world import LONG

WRITTEN, READ = 1000, 400


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("measured"), topic("streamed"))


@pytest.mark.quick
def test_metrics_lag_is_published_by_the_broker(world):
    world.produce("measured", range(WRITTEN))
    world.kcat(
        "-G",
        "readers",
        "-X",
        "auto.offset.reset=earliest",
        "-X",
        "enable.auto.offset.store=true",
        "-c",
        str(READ),
        "-q",
        "measured",
    )
    host = world.get("Pod", "main-broker-0")["status"]["podIP"] + ":9404"
    labels = {"consumergroup": "readers", "topic": "measured"}
    eventually(
        lambda: world.metric("kafka_consumergroup_current_offset", host, **labels) == READ,
        "the broker publishes the committed offset",
    )
    eventually(
        lambda: world.metric("kafka_consumergroup_lag", host, **labels) == WRITTEN - READ,
        "the broker publishes the correct lag",
    )

    def in_status(thing):
        found = thing["status"].get("largestLag") or {}
        return (found.get("group"), found.get("records")) == ("readers", WRITTEN - READ) and found.get(
            "seconds", 0
        ) > 0

    world.until("Topic", "measured", in_status, f"the status shows a lag of {WRITTEN - READ}", LONG)
    equal(None, world.metric("kafka_consumergroup_lag", **labels), "the lag that the operator publishes")


def test_metrics_conditions_are_published(world):
    equal(
        1,
        world.metric("dohle_cluster_condition", dohle_cluster="main", condition="Ready"),
        "the Cluster's condition",
    )
    equal(
        1, world.metric("dohle_topic_condition", topic="measured", condition="Ready"), "the Topic's condition"
    )
    equal(
        0,
        world.metric("dohle_cluster_offline_partitions", dohle_cluster="main"),
        "the number of offline partitions",
    )
    check_metrics(world.page("/metrics"))
    for page in ("/healthz", "/readyz"):
        check(world.page(page), page)


def test_metrics_throughput_matches_the_producer(world):
    """The published rates are close to the rate at which a client produces."""
    begin = time.monotonic()
    rates = []
    while time.monotonic() < begin + 18 * PATIENCE and len(rates) < 3:
        world.produce("streamed", ["x" * 1000] * 200)
        time.sleep(0.3)
        rate = world.metric("dohle_topic_records_in_per_second", topic="streamed")
        # The producer was mostly idle in the time of the first rate, so that rate must count only once.
        if rate and rate not in dict(rates):
            rates.append((rate, world.metric("dohle_topic_bytes_in_per_second", topic="streamed")))
    done = len(world.consume("streamed")) / (time.monotonic() - begin)
    check(rates, "the operator published no rate")
    check(
        any(done / 4 < r < done * 4 for r, _ in rates),
        f"about {done:.0f} records/s were written, but the published rates were {rates}",
    )

    def bytes_shown():
        world.produce("streamed", ["x" * 1000] * 200)  # The rate would drop to zero without further records.
        return (world.metric("dohle_topic_bytes_in_per_second", topic="streamed") or 0) > 1000

    eventually(bytes_shown, "the operator publishes the incoming byte rate")
    world.until(
        "Topic",
        "streamed",
        lambda t: t["status"].get("bytes", 0) > 100_000,
        "the Topic's status shows its size",
        LONG,
    )
    world.cluster_until(
        lambda c: c["status"]["brokers"][0].get("bytes", 0) > 100_000,
        "the Cluster's status shows the size of the broker's replicas",
    )
