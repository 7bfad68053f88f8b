"""Tests what the status, the events and the metrics report while a topic grows in the order of its keys."""

import contextlib

import pytest

from harness.process import Child, run
from harness.scenario import contains, equal, eventually
from harness.world import topic
from local.world import LONG, executable

pytestmark = pytest.mark.slow

# The coordinator waits 90 seconds for the first commit of a group.
WITHOUT_OFFSETS_S = 150


def test_key_order_status_follows_a_growth(world):
    """One group is stopped before the growth, and another one never commits."""
    world.up(brokers=1)

    def apply(partitions):
        spec = {"partitions": partitions, "preserveKeyOrder": {}}
        world.write("orders.yaml", topic("orders", **spec))

    def await_status(timeout_s=LONG, **expected):
        def matches(resource):
            return resource.get("status", {}).get("keyOrder", {}).items() >= expected.items()

        world.until("Topic", "orders", matches, f"status.keyOrder has {expected}", timeout_s)

    def produce(*flags):
        lines = "\n".join(f"key-{i}:value" for i in range(200))
        run(["kcat", "-b", world.bootstrap, "-P", "-t", "orders", "-K:", *flags], stdin=lines)

    def consumer(group, *flags):
        return [
            "kcat",
            "-b",
            world.bootstrap,
            "-X",
            "auto.offset.reset=earliest",
            *flags,
            "-G",
            group,
            "orders",
        ]

    apply(2)
    await_status(phase="Verifying")
    produce()
    await_status(phase="Ready", partitioner="CRC32")
    run(consumer("stopped", "-e"))
    produce()

    apply(4)
    waiting = [{"group": "stopped", "partition": parent + 2, "waitsFor": parent} for parent in (0, 1)]
    await_status(phase="Draining", waiting=waiting)
    world.await_broker_total(
        "dohle_consumergroup_withheld_partition", 1, consumergroup="stopped", partition="3"
    )
    eventually(
        lambda: world.metric("dohle_topic_key_order_phase", topic="orders") == 5, "the metric has the phase"
    )

    with contextlib.ExitStack() as stack:
        cache = Child(consumer("cache", "-X", "enable.auto.offset.store=false"), world.scratch / "cache.err")
        stack.callback(cache.kill)
        run(consumer("stopped", "-e"))
        await_status(WITHOUT_OFFSETS_S, phase="Ready", groupsWithoutOffsets=["cache"])
        world.await_broker_total("dohle_consumergroup_released_without_offset", 2, consumergroup="cache")

    # The offsets of the groups stay below the barriers, but deleted records count as read.
    produce()
    apply(8)
    await_status(phase="Draining")
    world.command("topic", "trim", "orders", "--offset", "end")
    await_status(phase="Ready")

    produce("-p", "0", "-X", "client.id=stubborn")
    contains(world.event("orders", "LateRecords", LONG), "The producer stubborn at ", "the warning")
    steps = {"PartitionerAdopted", "KeysSwitched", "KeyOrderNotGuaranteed", "GroupsCaughtUp", "LateRecords"}
    eventually(
        lambda: steps <= {event["reason"] for event in world.objects("Event")}, "each step has an event"
    )
    equal(8, world.get("Topic", "orders")["status"]["partitions"], "the number of partitions")


def test_a_new_latest_group_skips_nothing_although_it_waits(world):
    def apply(partitions):
        world.write("orders.yaml", topic("orders", partitions=partitions, preserveKeyOrder={}))

    def await_order(condition, what):
        world.until(
            "Topic", "orders", lambda t: condition(t.get("status", {}).get("keyOrder", {})), what, LONG
        )

    def produce(prefix):
        values = [f"{prefix}-{i}" for i in range(200)]
        lines = "\n".join(f"key-{i}:{value}" for i, value in enumerate(values))
        run(["kcat", "-b", world.bootstrap, "-P", "-t", "orders", "-K:"], stdin=lines)
        return values

    world.up(brokers=1)
    apply(2)
    await_order(lambda order: order.get("phase") == "Verifying", "the brokers examine the keys")
    produce("before")
    await_order(lambda order: order.get("partitioner") == "CRC32", "the partitioner is adopted")
    apply(4)
    world.event("orders", "KeysSwitched")
    produce("history")

    log = world.scratch / "consumer.err"
    consumer = Child(["kcat", "-b", world.bootstrap, "-u", "-G", "new", "orders"], log)
    world.cleanup.callback(consumer.kill)
    eventually(
        lambda: "Reached end of topic" in log.read_text(), "the member has found the end of a parent", LONG
    )
    expected = produce("after")
    equal(
        sorted(expected),
        sorted(consumer.next_line(LONG).strip() for _ in expected),
        "the records of the group",
    )


def test_a_reader_without_a_group_that_misses_the_new_partitions_is_named(world):
    def ready():
        conditions = world.get("Topic", "orders")["status"]["conditions"]
        return next(condition for condition in conditions if condition["type"] == "Ready")

    world.up(brokers=1)
    world.write("orders.yaml", topic("orders", partitions=2))
    world.event("orders", "TopicCreated")
    log = world.scratch / "reader.err"
    reader = Child(["kcat", "-b", world.bootstrap, "-C", "-t", "orders", "-X", "client.id=fixed"], log)
    world.cleanup.callback(reader.kill)
    eventually(
        lambda: "Reached end of topic" in log.read_text(), "the reader has listed the partitions", LONG
    )
    world.write("orders.yaml", topic("orders", partitions=4))
    contains(world.event("orders", "PartitionsUnread", LONG), "the consumer fixed at ", "the warning")
    eventually(lambda: ready()["reason"] == "PartitionsUnread", "the condition names the reader")
    reader.kill()
    eventually(lambda: ready()["reason"] == "Ready", "the report ends with the reader", LONG)


def test_the_tools_producer_follows_a_growth_while_it_is_idle(world):
    def apply(partitions):
        order = {"partitioner": "Murmur2"}
        world.write("orders.yaml", topic("orders", partitions=partitions, preserveKeyOrder=order))

    world.up(brokers=1)
    apply(2)
    world.event("orders", "TopicCreated")
    words = ["topic", "produce", "orders", "--key-separator", ":", "--local", world.directory]
    writer = Child([executable().with_name("dohle"), *words], world.scratch / "writer.err")
    world.cleanup.callback(writer.kill)
    lines = "\n".join(f"key-{i}:value" for i in range(200))
    writer.send(lines)
    apply(4)
    world.event("orders", "KeysSwitched", LONG)
    writer.send(lines)
    writer.process.stdin.close()
    equal(0, writer.finish(), f"the producer's exit code ({writer.log_tail()})")


def test_autoscaling_spares_producers_at_risk(world):
    """kcat does not wait for acknowledgements here, so a disconnect could lose its records."""
    world.up(brokers=1)

    def apply(annotations):
        autoscaling = {"maxPartitions": 4, "targetBytesPerSecondPerPartition": "1k"}
        resource = topic("orders", partitions=2, preserveKeyOrder={}, autoscaling=autoscaling)
        resource["metadata"]["annotations"] = annotations
        world.write("orders.yaml", resource)

    def produce_until(what, condition):
        def produced():
            flags = ["-K:", "-X", "acks=0", "-X", "client.id=hasty", "-X", "batch.num.messages=20"]
            lines = "\n".join(f"key-{i}:{'x' * 100}" for i in range(200))
            run(["kcat", "-b", world.bootstrap, "-P", "-t", "orders", *flags], stdin=lines)
            return condition(world.get("Topic", "orders")["status"])

        eventually(produced, what, LONG, 0.5)

    apply({})
    world.until("Topic", "orders", lambda t: "keyOrder" in t.get("status", {}), "the topic exists")
    produce_until(
        "the producer is named", lambda status: status["keyOrder"].get("producersAtRisk") == ["hasty"]
    )
    produce_until(
        "growth is blocked",
        lambda status: status.get("autoscaling", {}).get("reason") == "PartitionCountInUse",
    )
    contains(world.event("orders", "PartitionsNotGrown"), "the producer hasty cannot follow", "the warning")
    equal(2, world.partitions("orders"), "the number of partitions")

    apply({"dohle.dev/approve-partitions": "4"})
    produce_until("the topic has grown", lambda status: status["partitions"] == 4)
