"""Tests that consumers with client.rack read from their own zone, and that the brokers count the traffic."""

import json
import signal

from harness import packages
from harness.process import Child
from harness.scenario import check, equal, eventually
from harness.world import topic

ZONES = ["a", "b", "c"]
RECORDS = [f"{number:04}" + "x" * 1000 for number in range(600)]


def test_consumers_read_from_their_own_zone(world):
    rack = {"topologyKey": "topology.kubernetes.io/zone", "zones": ZONES}
    world.up(topic("orders", partitions=6, replicas=3), brokers=3, rack=rack)
    world.produce("orders", RECORDS, "-X", "sticky.partitioning.linger.ms=0")
    zone_of = {b["id"]: b["rack"] for b in world.get("Cluster", "main")["status"]["brokers"]}
    equal(ZONES, sorted(zone_of.values()), "the zones of the brokers")

    def counted(reader, location):
        return world.broker_total("dohle_rack_bytes_out_total", reader=reader, location=location)

    for zone in ZONES:
        # A follower learns the high watermark late, so the client stops at a count instead of the end.
        words = ["-C", "-t", "orders", "-o", "beginning", "-c", str(len(RECORDS)), "-q", "-J"]
        # It names the broker from which it has received each record.
        lines = world.kcat(*words, "-X", f"client.rack={zone}")[1].splitlines()
        records = [json.loads(line) for line in lines]
        equal(RECORDS, sorted(r["payload"] for r in records), f"the records in zone {zone}")
        far = sum(zone_of[r["broker"]] != zone for r in records)
        check(
            far < len(RECORDS) / 100, f"the consumer in zone {zone} has read {far} records from other zones"
        )

    size = sum(map(len, RECORDS))
    same, other = counted("consumer", "same"), counted("consumer", "other")
    check(same >= 3 * size and other < same / 100, f"{same} bytes stayed in their zone, and {other} left it")
    check(counted("follower", "other") >= 2 * size, "the replication between the zones is not counted")
    world.consume("orders")
    eventually(lambda: counted("consumer", "unknown") >= size, "a consumer without client.rack is counted")


def test_consumer_leaves_a_follower_that_is_out_of_sync(world):
    rack = {"topologyKey": "topology.kubernetes.io/zone", "zones": ZONES}
    throttled = {"leader.replication.throttled.replicas": "*"}
    orders = topic("orders", partitions=1, replicas=3, config=throttled)
    world.up(orders, brokers=3, rack=rack, controllers={"mode": "Dedicated", "replicas": 1})

    def partition():
        return world.metadata("-t", "orders")["topics"][0]["partitions"][0]

    leader = partition()["leader"]
    follower = (leader + 1) % 3
    world.command("cluster", "config", "set", "--broker", str(leader), "leader.replication.throttled.rate=1")
    words = [
        "-C",
        "-t",
        "orders",
        "-o",
        "beginning",
        "-q",
        "-u",
        "-J",
        "-X",
        f"client.rack={ZONES[follower]}",
    ]
    consumer = Child(
        [packages.command("kcat", "kcat"), "-b", world.bootstrap, *words], world.scratch / "kcat.log"
    )
    world.cleanup.callback(consumer.kill)

    def sources():
        return [json.loads(line)["broker"] for line in consumer.lines]

    world.produce("orders", ["first"])
    eventually(lambda: sources() == [follower], "the consumer reads from the follower in its zone")
    world.signal_broker(signal.SIGSTOP, broker=follower)
    try:
        eventually(lambda: len(partition()["isrs"]) == 2, "the follower leaves the ISR")
        # The throttle lets the follower copy only its first fetch, which has at most 1 MiB.
        world.produce("orders", RECORDS * 8)
    finally:
        world.signal_broker(signal.SIGCONT, broker=follower)
    eventually(
        lambda: len(sources()) == 1 + 8 * len(RECORDS), "the consumer receives all records", interval_s=1
    )
    equal(leader, sources()[-1], "the broker that has served the last record")
