"""Tests on three brokers that lag follows the arrival of records, and that only topics without keys grow."""

import signal
import time

from harness.lag_ledger import Ledger
from harness.scenario import equal, eventually
from harness.world import topic
from local.clients import start_load
from local.operations import await_in_sync, await_scaled
from local.world import LONG, MEASURED_WITHIN_S, SOON

PROTOCOLS = ("classic", "consumer")


def _clients(world):
    ledger = Ledger(world.bootstrap, world.scratch / "clients.err")
    world.cleanup.callback(ledger.close)
    return ledger


def _restart_in_turn(world):
    for broker in range(3):
        pid = world.signal_broker(signal.SIGTERM, broker=broker)
        eventually(lambda b=broker, p=pid: world.broker_pid(broker=b) not in (None, p), "a restart", LONG)
        eventually(lambda: world.broker_total("kafka_broker_info") == 3, "all brokers serve metrics", LONG)
        await_in_sync(world)


class TestArrival:
    def test_lag_ignores_timestamps_and_survives_restarts(self, world):
        world.up(topic("events", partitions=3), brokers=3)
        ledger = _clients(world)
        now_ms = int(time.time() * 1000)
        records = [[0, now_ms - 3_600_000, 10], [1, now_ms + 3_000_000, 10], [2, -1, 10]] * 2
        arrived = ledger.call("produce", "events", records, "none")[0][2] / 1000
        eventually(lambda: time.time() > arrived + 15, "the records wait before any group exists", LONG)
        ledger.call("consume", "stuck", "events", 0, 1)

        def is_correct():
            for partition in "012":
                began = time.time()
                seconds = world.broker_total("kafka_consumergroup_lag_seconds", partition=partition)
                ledger.check_age(seconds or 0, arrived, began, time.time(), f"the lag in {partition}")
            seconds = world.metric("dohle_topic_largest_lag_seconds") or 0
            ledger.check_age(seconds, arrived, began - MEASURED_WITHIN_S, time.time(), "the operator's lag")
            equal(0, world.broker_total("dohle_consumergroup_stale_partitions"), "the stale partitions")
            return world.broker_total("dohle_consumergroup_record_age_seconds", partition="0") > 3600

        eventually(is_correct, "the lag is the time since the arrival", SOON, 0.5)
        ledger.call("move_leaders", ["events", "__consumer_offsets"])
        eventually(is_correct, "new leaders and a new coordinator know the lag", SOON, 0.5)
        world.stop()
        world.start_again()
        eventually(is_correct, "the lag survives a restart of all processes", SOON, 0.5)


class TestReassignedReplicas:
    def test_lag_counts_from_the_arrival_at_the_previous_leader(self, world):
        world.up(topic("events", partitions=3, replicas=1), brokers=3)
        ledger = _clients(world)
        records = [[partition, -1, 10] for partition in range(3)] * 2
        arrived = ledger.call("produce", "events", records, "none")[0][2] / 1000
        eventually(lambda: time.time() > arrived + 15, "the records have waited", LONG)
        world.write("cluster.yaml", world.cluster(brokers=2))
        await_scaled(world, [0, 1])
        ledger.call("consume", "stuck", "events", 0, 1)

        def is_correct():
            for partition in "012":
                began = time.time()
                seconds = world.broker_total("kafka_consumergroup_lag_seconds", partition=partition)
                ledger.check_age(seconds or 0, arrived, began, time.time(), f"the lag in {partition}")
            return True

        eventually(is_correct, "the lag includes the time before the reassignment", SOON, 0.5)


class TestNewConsumers:
    def test_lag_before_the_first_commit(self, world):
        """All consumers have the same client id, and none of them ever commits."""
        world.up(topic("quiet", partitions=2), brokers=3)
        world.produce("quiet", range(100))
        ledger = _clients(world)

        def await_lag(reset, records, largest):
            for protocol in PROTOCOLS:
                group = f"{reset}-{protocol}"
                world.await_broker_total("kafka_consumergroup_lag_sum", records, consumergroup=group)
            world.until(
                "Topic",
                "quiet",
                lambda t: t["status"].get("largestLag", {}).get("records") == largest,
                f"the status has a lag of {largest}",
                LONG,
            )

        for protocol in PROTOCOLS:
            ledger.call("join", f"latest-{protocol}", "quiet", protocol, "latest")
        await_lag("latest", 0, 0)
        world.produce("quiet", range(5))
        await_lag("latest", 5, 5)
        for protocol in PROTOCOLS:
            ledger.call("join", f"earliest-{protocol}", "quiet", protocol, "earliest")
        await_lag("earliest", 105, 105)
        ledger.call("move_leaders", ["__consumer_offsets"])
        world.write("topics.yaml", topic("quiet", partitions=3))
        ledger.call("produce", "quiet", [[2, 0, 10]] * 3, "none")
        await_lag("earliest", 108, 108)
        await_lag("latest", 8, 108)


class TestRecreatedGroup:
    def test_lag_starts_where_the_new_group_joins(self, world):
        """Only the operator scrapes the brokers."""
        world.up(topic("quiet", partitions=1), brokers=3)
        ledger = _clients(world)

        def await_lag(records):
            world.until(
                "Topic",
                "quiet",
                lambda t: t["status"].get("largestLag", {}).get("records") == records,
                f"the status has a lag of {records}",
                LONG,
            )

        for _ in range(2):
            world.produce("quiet", range(100))
            ledger.call("join", "tail", "quiet", "classic", "latest")
            await_lag(0)
            world.produce("quiet", range(5))
            await_lag(5)
            ledger.call("leave", "tail")
            await_lag(None)


def _scaled(name):
    return topic(
        name, partitions=2, autoscaling={"maxPartitions": 4, "targetBytesPerSecondPerPartition": "10k"}
    )


def _await_decision(world, name, reason, partitions):
    """Overloads a topic until the autoscaler reports `reason`, and checks the number of its partitions."""
    load = start_load(world, name, 100, size=1000)
    try:
        world.until(
            "Topic",
            name,
            lambda t: t["status"].get("autoscaling", {}).get("reason") == reason,
            f"the autoscaler reports {reason}",
            LONG,
        )
        world.await_partitions(name, partitions)
    finally:
        load.end()


class TestKeys:
    def test_only_topics_without_keys_grow(self, world):
        world.up(_scaled("keyless"), _scaled("one-key"), brokers=3)
        for name in ("keyless", "one-key"):
            world.produce(name, ["x" * 100] * 50, "-p", "0", "-z", "zstd")
            world.produce(name, range(50), "-p", "1", "-X", f"transactional.id={name}")
        world.produce("one-key", ["x" * 100, "key:value", "x" * 100], "-p", "0", "-K:", "-z", "lz4")

        def await_keys():
            for name, partition in ((n, p) for n in ("keyless", "one-key") for p in "01"):
                expected = int((name, partition) == ("one-key", "0"))
                world.await_broker_total("dohle_partition_keys", expected, topic=name, partition=partition)

        await_keys()
        _restart_in_turn(world)
        await_keys()
        # Apache Kafka writes no manifest.
        world.stop()
        manifests = list(world.state.glob("volumes/**/dohle-log-manifest"))
        equal(3, len(manifests), "the number of manifests")
        for manifest in manifests:
            manifest.unlink()
        world.start_again()
        await_keys()
        _await_decision(world, "keyless", "MaxPartitions", 4)
        _await_decision(world, "one-key", "KeyOrderStrict", 2)
