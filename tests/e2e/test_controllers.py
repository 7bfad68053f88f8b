"""Tests manifests/samples/dedicated-controllers.yaml with a client in a Pod."""

import json

from e2e import deadlines
from e2e.world import ROOT, is_ready
from harness.scenario import equal

CLUSTER, TOPIC = "dedicated", "entries"
PLACE = "controllers"  # The namespace of the Cluster.
VOTERS = [1000, 1001, 1002]


def test_controllers_alone_vote(world, all_nodes):
    """Clients see only the brokers, and only the controllers vote."""

    def votes(cluster):
        return is_ready(cluster) and VOTERS == [
            c["id"] for c in cluster["status"]["controllers"] if c.get("votes")
        ]

    world.namespace(PLACE)
    world.apply((ROOT / "manifests/samples/dedicated-controllers.yaml").read_text(), PLACE)
    cluster = world.until(
        "clusters", CLUSTER, votes, f"the voters are {VOTERS}", deadlines.CLUSTER_READY, PLACE
    )
    world.ready("topics", TOPIC, deadlines.TOPIC_READY, PLACE)
    equal([0, 1, 2], [b["id"] for b in cluster["status"]["brokers"]], "the brokers in the status")
    kcat = f"kcat -b {CLUSTER}-bootstrap.{PLACE}.svc:9092"
    seen = json.loads(world.inside(f"{kcat} -L -J"))
    equal([0, 1, 2], sorted(b["id"] for b in seen["brokers"]), "the brokers in a client's metadata")
    world.inside(f"seq 100 | {kcat} -P -t {TOPIC} -X acks=all")
    equal(100, len(world.inside(f"{kcat} -C -t {TOPIC} -e -q").split()), "the number of records")
    world.leave(PLACE)
