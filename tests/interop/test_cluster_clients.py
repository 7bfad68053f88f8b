"""Produces and consumes with the Java client and kcat on a cluster of three brokers."""

import pytest

from harness.scenario import equal
from interop import drivers
from interop.ground import Ground


@pytest.mark.quick
def test_produce_and_consume_on_three_brokers(testbed):
    """Both clients read what both have written, and all three replicas contain the same bytes."""
    with Ground(testbed, "clients") as ground, drivers.Work(ground.cluster, drivers.JAVA) as work:
        topic = ground.topic("round", 3)
        equal(
            {1, 2, 3},
            {p.leader for p in ground.state.partitions(topic).values()},
            "the leaders of the partitions",
        )
        work.produce(topic, "lz4", 0, 200, client=drivers.JAVA)
        work.produce(topic, "none", 200, 400, client=drivers.KCAT)
        members = [work.member(topic, client.name, client) for client in (drivers.JAVA, drivers.KCAT)]
        for member in members:
            drivers.await_records(member, 400)
            work.leave(member)
        by_java, by_kcat = (drivers.records(member.lines) for member in members)
        equal(
            sorted((drivers.key(i), drivers.value(i)) for i in range(400)),
            sorted(record[2:] for record in by_java),
            "the keys and values",
        )
        equal(sorted(by_java), sorted(by_kcat), "the records that kcat read")
        drivers.check_order(by_java, keys=False)
        for partition in range(3):
            ground.check_replicas(topic, partition)
        ground.cluster.check_alive()
