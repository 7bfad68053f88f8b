"""Tests spec.rack.zones in local mode."""

import json
import urllib.request

from demo.processes import http_get
from harness.scenario import contains, equal
from harness.world import topic
from local.test_page import await_page

ZONES = ["a", "b", "c"]


def test_zones_become_racks(world):
    """Running brokers get the listed zones as racks, and the status, the tool and the page report them."""
    world.change(brokers=3, internalTls=False)
    world.write("topics.yaml", topic("orders"))
    world.start("--ui").await_up(topic("orders"))
    world.change(brokers=3, internalTls=False, rack={"topologyKey": "zone", "zones": ZONES})
    world.cluster_until(lambda c: "zones" in c["status"]["faultTolerance"], "the status lists the zones")
    world.ready("Cluster", "main", world.long_s)
    equal({"0": "a", "1": "b", "2": "c"}, world.admin("racks"), "the racks that a client sees")

    def survives(cluster):
        return all(zone.get("survivesLoss") for zone in cluster["status"]["faultTolerance"]["zones"])

    status = world.cluster_until(survives, "the Cluster survives the loss of each zone")["status"]
    equal(ZONES, [broker["rack"] for broker in status["brokers"]], "the racks in the status")
    zone = status["faultTolerance"]["zones"][1]
    equal(([{"id": 1}], 1, 1), (zone["nodes"], zone["brokers"], zone["readyBrokers"]), "the second zone")
    for name in ("brokers", "brokers_ready", "loss_survivable"):
        equal(1, world.metric(f"dohle_cluster_zone_{name}", zone="b"), f"the metric {name} of that zone")
    contains(world.command("status", "main"), "QUORUM SURVIVES LOSS", "the output of dohle status")

    origin, token = await_page(world)
    request = urllib.request.Request(f"{origin}/api/snapshot", headers={"Authorization": f"Bearer {token}"})
    shown = json.loads(http_get(request))["operator"]["data"]["zones"]
    equal(ZONES, [zone["name"] for zone in shown], "the zones on the page")
