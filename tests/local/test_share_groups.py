"""Tests that the operator reports share groups (KIP-932), and that they skip no record when a topic grows."""

import contextlib

from harness.cluster import APACHE, BOTH, Cluster
from harness.scenario import check, contains, equal, eventually
from harness.share_consumer import RELEASE, ShareConsumer
from harness.world import topic
from local.clients import await_topic_on_all_brokers
from local.world import LONG


def _await_status(world, name, members, field, /, **expected):
    """Keeps `members` in their group until a field of the Topic's status has the expected values."""

    def reported():
        for member in members:
            equal([], member.poll(1, 0), "the records that a member received")
        found = world.get("Topic", name)["status"].get(field, {})
        check(expected.items() <= found.items(), f"status.{field} is {found}")
        return True

    eventually(reported, f"status.{field} has {expected}", LONG)


def _await_start_offsets(members, partitions):
    """Waits until the group has a position in every partition."""

    def positioned():
        for member in members:
            member.poll(1, 0)
        return sum(start >= 0 for start, _ in members[0].offsets().values()) == partitions

    eventually(positioned, "the group has its start offsets", LONG)


def _values(records):
    return sorted(int(record.value) for record in records)


def test_queue_is_reported_and_grows(world):
    """Three members share one partition. The group starts at the latest offset, which is the default."""
    world.up(topic("jobs", partitions=1, replicas=3), brokers=3)
    await_topic_on_all_brokers(world, "jobs", 1)
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(ShareConsumer(world.bootstrap, "workers", ["jobs"])) for _ in range(3)]
        worker = members[0].configure(delivery_count_limit=2)
        _await_start_offsets(members, 1)

        # The worker keeps the first record, gives up the second, keeps two more and accepts the rest.
        world.produce("jobs", range(10))
        records = worker.take(10)
        worker.acknowledge(records[4:])
        worker.acknowledge(records[1:2], RELEASE)
        worker.acknowledge(worker.take(1), RELEASE)
        lag = {"group": "workers", "records": 3, "members": 3}
        _await_status(world, "jobs", members, "largestLag", **lag)
        world.await_broker_total("dohle_sharegroup_redeliveries_total", 1, topic="jobs")
        world.await_broker_total("dohle_sharegroup_delivery_limit_reached_total", 1, topic="jobs")
        world.await_broker_total("kafka_consumergroup_lag_sum", 3, consumergroup="workers", topic="jobs")
        world.await_broker_total("kafka_consumergroup_members", 3, consumergroup="workers")
        world.await_broker_total("dohle_consumergroup_info", 1, consumergroup="workers", type="share")
        world.await_broker_total(
            "kafka_server_group_coordinator_metrics_share_group_count", 1, state="Stable"
        )
        equal(3, world.metric("dohle_topic_largest_lag_records", topic="jobs"), "the operator's metric")
        equal(3, len(worker.acknowledge([records[0], *records[2:4]])), "the confirmed acknowledgements")
        _await_status(world, "jobs", members, "largestLag", records=0, seconds=0)

        # The records arrive in the new partitions before any member has learned of them.
        for member in members[1:]:
            member.leave()
        world.write("topics.yaml", topic("jobs", partitions=3, replicas=3))
        await_topic_on_all_brokers(world, "jobs", 3)
        for partition in (1, 2):
            world.produce("jobs", range(10 * partition, 10 * partition + 10), "-p", partition)
        _await_status(world, "jobs", [], "largestLag", records=20)
        equal(list(range(10, 30)), _values(worker.take(20)), "the records of the new partitions")
    equal(
        [], [e["note"] for e in world.objects("Event") if e["reason"] == "ConsumerGroupsAtRisk"], "warnings"
    )


def test_share_groups_of_apache_kafka(world, tmp_path):
    """The operator publishes the lag itself. It can protect only a group without members during a growth."""
    topics = ("offsets.topic", "share.coordinator.state.topic")
    settings = {f"{name}.replication.factor": 1 for name in topics}
    settings |= dict.fromkeys(("min.insync.replicas", "share.coordinator.state.topic.min.isr"), 1)
    with (
        Cluster(tmp_path / "brokers", {1: (APACHE, BOTH)}, overrides=settings) as cluster,
        contextlib.ExitStack() as stack,
    ):
        cluster.start()
        spec = {"bootstrapServers": cluster.bootstrap, "replicas": 1}
        world.write("guest.yaml", topic("guest", partitions=1, **spec))
        world.start()
        world.ready("Topic", "guest", LONG)
        world.kcat("-b", cluster.bootstrap, "-P", "-t", "guest", stdin="1\n2\n3\n4\n5\n")
        active, stopped = (
            stack.enter_context(ShareConsumer(cluster.bootstrap, group, ["guest"])).configure(
                auto_offset_reset="earliest"
            )
            for group in ("active", "stopped")
        )
        stopped.acknowledge(stopped.take(5))
        stopped.leave()
        active.acknowledge(active.take(5)[2:])
        _await_status(world, "guest", [active], "largestLag", records=2, members=1)
        equal(2, world.metric("kafka_consumergroup_lag_sum", consumergroup="active"), "the published lag")
        equal(1, world.metric("dohle_consumergroup_info", consumergroup="active", type="share"), "the kind")

        world.write("guest.yaml", topic("guest", partitions=2, **spec))
        contains(world.event("guest", "ConsumerGroupsAtRisk", LONG), "at risk: active.", "the warning")
        equal(0, stopped.offsets()["guest", 1][0], "the start offset of the stopped group")
