"""Tests that groups with default settings read every record of the partitions that the operator adds.

By default, a consumer starts at the end of a partition that has no committed offset, and it looks for new
partitions only every five minutes. The scenarios therefore produce to the new partitions first. To avoid the
wait, they then start another member of each group, because a rebalance also discovers the partitions.
"""

import contextlib
import re
import signal

import pytest

from harness.scenario import check, equal, eventually
from local.clients import await_topic_on_all_brokers, start_load
from local.consumed_topic import ConsumedTopic
from local.world import LONG


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(brokers=3)


def test_growth_by_an_edit_skips_no_record(world):
    """The Topic grows three times.

    The third time, the operator and with it all coordinators are killed halfway.
    """
    with contextlib.closing(ConsumedTopic(world, "edited")) as edited_topic:
        edited_topic.apply(partitions=2, replicas=3)
        edited_topic.await_partitions(2)
        edited_topic.start_java("java")
        for group, mode in (("active", "subscribe"), ("stopped", "subscribe"), ("assigned", "assign")):
            edited_topic.start(group, mode)
        for group in ("active", "stopped", "assigned"):
            edited_topic.await_positions(group, 2)
        # The Java consumer does not report its position, so it is positioned once it has printed a record.
        eventually(
            lambda: edited_topic.produce([0]) and edited_topic.read_by("java"),
            "the Java consumer reads a record",
            LONG,
            1,
        )
        for group in ("stopped", "assigned"):
            edited_topic.await_all_read(group)
            edited_topic.stop(group)
        edited_topic.start("uncommitted")
        edited_topic.await_positions("uncommitted", 2)

        added = set()
        for before, after in ((2, 3), (3, 5)):
            edited_topic.apply(partitions=after, replicas=3)
            edited_topic.await_partitions(after)
            added |= edited_topic.produce(range(before, after))
        # The operator announces new partitions to the 50 coordinator shards in order. The test kills the
        # operator as soon as the first shard has stored the announcement.
        first_shard = next(world.state.glob("volumes/*/data-main-0/log/__consumer_offsets-0/*.log"))
        size = first_shard.stat().st_size
        edited_topic.apply(partitions=7, replicas=3)
        eventually(lambda: first_shard.stat().st_size > size, "the announcement begins", interval_s=0.001)
        world.kill()
        world.start_again()
        edited_topic.await_partitions(7)
        world.ready("Cluster", "main", LONG)
        added |= edited_topic.produce(range(5, 7))
        # This moves a third of the coordinators, and it makes the Java consumer refresh its metadata.
        world.signal_broker(signal.SIGKILL, broker=edited_topic.leaders()[0])

        for group in ("active", "uncommitted", "stopped", "late"):
            edited_topic.start(group)
        edited_topic.start("assigned", "assign")
        for group in ("active", "stopped", "assigned"):
            edited_topic.await_all_read(group)
        for group in ("uncommitted", "java"):
            edited_topic.await_all_read(group, added)
        for group in ("stopped", "assigned"):
            equal(
                len(edited_topic.produced),
                len(edited_topic.read_by(group)),
                f"the records that group {group} has read, with duplicates",
            )
        edited_topic.await_positions("late", 7)
        equal([], edited_topic.read_by("late"), "the records read by a group that started after the growth")
        equal([], edited_topic.warnings(), "the warnings")


@pytest.mark.quick
def test_growth_by_autoscaling_skips_no_record(world):
    """Autoscaling adds partitions under load, and the producer uses them long before the consumer
    knows them.
    """
    world.ready("Cluster", "main", LONG)
    with contextlib.closing(ConsumedTopic(world, "scaled")) as scaled:
        scaled.apply(
            partitions=2,
            replicas=3,
            autoscaling={
                "maxPartitions": 6,
                "targetBytesPerSecondPerPartition": "10k",
                "keyOrder": "Relaxed",
            },
        )
        scaled.await_partitions(2)
        await_topic_on_all_brokers(world, "scaled", 2)
        created = world.get("Topic", "scaled")["metadata"]["creationTimestamp"]
        scaled.start("scaled")
        scaled.await_positions("scaled", 2)
        load = start_load(world, "scaled", 200, "-X", "topic.metadata.refresh.interval.ms=1000", size=1000)
        try:
            # The load needs 20 partitions, so the topic grows to its maximum.
            scaled.await_partitions(6)
            eventually(
                lambda: re.search(r"offset [1-9]", world.kcat("-Q", "-t", "scaled:5:-1")[1]),
                "the producer uses the last partition",
                LONG,
            )
            # The status is read while the load runs, because status.autoscaling.desired falls afterwards.
            status = world.until(
                "Topic",
                "scaled",
                lambda t: t["status"].get("autoscaling", {}).get("lastChange"),
                "the status reports the growth",
            )["status"]["autoscaling"]
        finally:
            sent = load.end()
        check(
            status["desired"] >= 6 and status["reason"] and status["message"],
            f"status.autoscaling is {status}",
        )
        check(
            created <= status["lastChange"]["time"] and created <= status["since"],
            f"status.autoscaling has times before {created}: {status}",
        )
        await_topic_on_all_brokers(world, "scaled", 6)
        print(
            f"The group had read {len(scaled.read_by('scaled'))} of {sent} records when the load ended",
            flush=True,
        )
        scaled.start("scaled")
        scaled.await_all_read("scaled", {str(number) for number in range(sent)})
