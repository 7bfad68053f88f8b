"""Checks that replicas are spread over racks, and that consumers fetch from a replica in their rack
(KIP-392).
"""

from harness.cluster import BOTH, BROKER
from harness.scenario import check, equal, eventually
from interop.ground import Ground

RACKS = {1: "a", 2: "a", 3: "b"}


def new_ground(testbed):
    nodes = {i: (testbed.nodes[i - 1], BOTH if i == 1 else BROKER) for i in RACKS}
    ground = Ground(
        testbed,
        "racks",
        nodes,
        **{"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"},
    )
    for i, rack in RACKS.items():
        ground.nodes[i].overrides["broker.rack"] = rack
    return ground


def test_placement_spreads_replicas_over_racks(ground):
    """With two racks and two replicas, each partition has one replica in each rack."""
    topic = ground.topic("placed", 12, 2)
    equal(
        {("a", "b")},
        {tuple(sorted(RACKS[i] for i in p.replicas)) for p in ground.state.partitions(topic).values()},
        "the racks of each partition's replicas",
    )
    equal(
        {broker["nodeId"]: broker["rack"] for broker in ground.state.metadata([])["brokers"]},
        RACKS,
        "the racks in the Metadata response",
    )


def test_closest_replica_serves_the_consumer(ground):
    """The leader redirects a consumer to the follower in its rack, which serves the committed records."""
    topic = "closest"
    ground.state.create_topic(topic, 0, assignment={0: [1, 3]})
    ground.cluster.await_whole(topic)
    ground.tools.produce(topic, [f"k{i}:v{i}" for i in range(20)])
    leader, follower = ground.nodes[1], ground.nodes[3]
    # The leader only suggests a follower that has fetched recently.
    eventually(
        lambda: ground.state.fetch(leader, topic, 0, rack="b").get("preferredReadReplica") == 3,
        "the leader redirects the consumer to the follower",
    )
    check(
        ground.state.fetch(leader, topic, 0, rack="a").get("preferredReadReplica", -1) in (-1, 1),
        "a consumer in the leader's rack was redirected",
    )
    check(
        ground.state.fetch(leader, topic, 0).get("preferredReadReplica", -1) == -1,
        "a consumer without a rack was redirected",
    )
    # A follower learns the high watermark from the response to its next fetch.
    eventually(
        lambda: _high_watermark_with_records(ground.state.fetch(follower, topic, 0, rack="b")) == 20,
        "the follower serves all records",
    )
    lines = ground.tools.consume(topic, 20, "--from-beginning", "--command-property", "client.rack=b")
    equal(
        [f"k{i}:v{i}" for i in range(20)],
        lines,
        "the records that the Java consumer read in the follower's rack",
    )


def _high_watermark_with_records(answer):
    return answer["highWatermark"] if answer["errorCode"] == 0 and answer["records"] else None
