"""Tests that Topics and Clusters scale with the load of real clients.

No record may be lost, and the status must explain a refusal to scale.
"""

import re
import time

import pytest

from harness.process import Child
from harness.scenario import check, contains, equal, eventually
from harness.world import CLIENTS, topic
from local.clients import start_load
from local.operations import await_scaled
from local.world import LONG

SIZE = 1000  # The size of a record in bytes, including its number.
TARGET = "200k"  # The target throughput of a partition in bytes per second.
CALM, BURST = 100, 2400  # The rates in records per second. The burst needs 12 partitions.
REFRESH_MS = 1000  # The producer's metadata refresh interval, which is 5 minutes by default.


@pytest.fixture(scope="module")
def shared_world(module_world):
    return module_world.up(scaled("bursting"), scaled("ordered", keyOrder="Strict"))


def scaled(name, max_partitions=16, **autoscaling):
    return topic(
        name,
        partitions=4,
        autoscaling={
            "maxPartitions": max_partitions,
            "targetBytesPerSecondPerPartition": TARGET,
            "keyOrder": "Relaxed",
            **autoscaling,
        },
    )


def _load(world, name, rate, *options):
    """Starts a producer of numbered records of SIZE bytes."""
    refresh = f"topic.metadata.refresh.interval.ms={REFRESH_MS}"
    return start_load(world, name, rate, "-X", refresh, *options, size=SIZE)


def new_partitions_used(world, name):
    """Returns how many of the partitions after the fourth have records."""
    queries = [word for p in range(4, world.partitions(name)) for word in ("-t", f"{name}:{p}:-1")]
    ends = re.findall(r"offset (\d+)", world.kcat("-Q", *queries)[1]) if queries else []
    return sum(int(end) > 0 for end in ends)


def test_autoscaling_strict_key_order_prevents_growth(shared_world):
    """A topic with keys and a strict key order does not grow.

    Its status reports how many partitions the load needs.
    """
    world = shared_world
    world.produce("ordered", ["customer:order"], "-K:")
    load = _load(world, "ordered", BURST)
    try:
        contains(world.event("ordered", "PartitionsNotGrown", LONG), "keyOrder is Strict", "the event")
        held = world.until(
            "Topic",
            "ordered",
            lambda t: (t["status"].get("autoscaling") or {}).get("reason") == "KeyOrderStrict",
            "held up",
        )
        check(held["status"]["autoscaling"]["desired"] > 4, held["status"])
        equal(4, world.partitions("ordered"), "the number of partitions")
    finally:
        load.end()


def test_autoscaling_burst_adds_partitions(shared_world):
    """A burst adds partitions, the producer uses them, and every record arrives once."""
    world = shared_world
    load = _load(world, "bursting", CALM)
    try:
        world.until(
            "Topic",
            "bursting",
            lambda t: (t["status"].get("autoscaling") or {}).get("reason") == "WithinTargets",
            "the autoscaler reports WithinTargets",
        )
        equal(4, world.partitions("bursting"), "the number of partitions before the burst")
        load.rate = BURST
        began = time.monotonic()
        note = world.event("bursting", "PartitionsGrown", LONG)
        decided = time.monotonic()
        contains(note, "from 4 to ", "the event")
        contains(note, "Producers have written", "the event")
        eventually(lambda: world.partitions("bursting") >= 6, "partitions are added")
        eventually(lambda: new_partitions_used(world, "bursting") >= 2, "the producer uses new partitions")
        used = time.monotonic()
        print(f"autoscaling_burst: {note}", flush=True)
        print(
            f"autoscaling_burst: decided {decided - began:.1f} s after the burst began, new partitions used "
            f"{used - decided:.1f} s later",
            flush=True,
        )
        world.until(
            "Topic",
            "bursting",
            lambda t: t["status"]["autoscaling"].get("lastChange", {}).get("reason") == "BytesPerSecond",
            "the status reports the reason",
        )
    finally:
        sent = load.end()
    numbers = sorted(int(line) for line in world.consume("bursting"))
    equal(sent, len(numbers), "the number of records")
    equal(list(range(sent)), numbers, "the sorted record numbers")
    partitions = world.partitions("bursting")
    check(6 <= partitions <= 16, f"the topic has {partitions} partitions instead of 6 to 16")
    # After a restart, the operator must accept that the topic has more partitions than spec.partitions.
    world.stop()
    world.start_again()
    ready = world.ready("Topic", "bursting", LONG)
    equal(
        partitions, ready["status"]["partitions"], "the number of partitions after a restart of the operator"
    )


class TestLag:
    def test_autoscaling_lag_adds_partitions(self, world):
        """The topic grows when each partition has a consumer that is too slow, and others are idle."""
        world.up(
            topic(
                "lagging",
                partitions=2,
                autoscaling={"maxPartitions": 4, "targetLagSeconds": 1, "keyOrder": "Relaxed"},
            )
        )
        load = _load(world, "lagging", 150)
        readers = Child(
            [world.python, CLIENTS / "readers.py", world.bootstrap, "lagging", "slow", 4, 25],
            world.scratch / "readers.err",
        )
        try:
            note = world.event("lagging", "PartitionsGrown", LONG)
            contains(note, "from 2 to 4", "the event")
            contains(note, "group slow is ", "the event")
            contains(note, "with 4 consumers", "the event")

            def checked(thing):
                return thing["status"]["autoscaling"].get("lastChange", {}).get("outcome") == "Helped"

            status = world.until("Topic", "lagging", checked, "the growth has helped", LONG)["status"]
            change = status["autoscaling"]["lastChange"]
            equal("slow", change["group"], "the group of the last change")
            contains(change["message"], "With 4 partitions and as many consumers", "the last change")
            equal(4, world.partitions("lagging"), "the number of partitions")
        finally:
            load.end()
            readers.process.stdin.close()
            readers.finish()


class TestBrokers:
    def test_autoscaling_brokers_follow_the_load(self, world):
        """A Cluster gains a fourth broker under load and loses it afterwards, and clients see no error."""
        autoscaling = {
            "minBrokers": 3,
            "maxBrokers": 4,
            "targetBytesPerSecondPerBroker": "100k",
            "scaleOutStabilizationSeconds": 10,
            "scaleInStabilizationSeconds": 15,
        }
        topics = topic("loaded", partitions=12), topic("kept", partitions=6, replicas=2)
        world.up(*topics, brokers=3, autoscaling=autoscaling)
        stream = world.start_stream("steady", "kept", 6)
        load = _load(world, "loaded", 10 * CALM)
        try:
            contains(world.event("main", "ScaledOut", LONG), "Scaled from 3 to 4 brokers", "the event")
            await_scaled(world, [0, 1, 2, 3])
        finally:
            sent = load.end()
        contains(world.event("main", "ScaledIn", LONG), "Scaled from 4 to 3 brokers", "the event")
        await_scaled(world, [0, 1, 2])
        equal(sent, len(world.consume("loaded")), "the number of records")
        world.finish_streams(stream)
