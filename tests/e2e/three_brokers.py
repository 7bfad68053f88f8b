"""The Cluster that is under load (traffic.py) while scenarios change and hurt it: manifests/samples/three-brokers.yaml on three nodes, each a zone of
its own; and what its brokers and its status say."""

import json
import time

from e2e import deadlines
from e2e.world import ROOT, is_ready
from harness.scenario import eventually

CLUSTER, TOPIC, PARTITIONS = "three-brokers", "ledger", 6
PLACE = "replicated"  # the namespace
SAMPLES = ROOT / "manifests/samples"
ZONE = "topology.kubernetes.io/zone"
KEEPS_S = 10  # how long a lost volume has to come back


# --- what the brokers say

def metadata(world, address):
    return json.loads(world.kcat(address, "-L", "-J", "-m", "2"))


def partitions(world, address, topic=TOPIC):
    return next((t["partitions"] for t in metadata(world, address)["topics"] if t["topic"] == topic), [])


def ids(replicas):
    return sorted(r["id"] for r in replicas)


def addresses(world, without=None):
    """Of the brokers' own ports, by id."""
    pods = world.api.list("pods", PLACE, f"dohle.dev%2Fcluster%3D{CLUSTER}")
    found = {int(p["metadata"]["labels"]["dohle.dev/broker-id"]): p["status"].get("podIP") for p in pods}
    return {broker: f"{ip}:9092" for broker, ip in found.items() if ip and broker != without}


def led_again(world, began, survivors):
    """Seconds from `began` until each survivor (address by id) says of every partition, the groups' own among them, that a survivor leads it."""
    def led():
        return all(p["leader"] in survivors for address in survivors.values() for t in metadata(world, address)["topics"] for p in t["partitions"])
    eventually(led, "all partitions have a leader", deadlines.LED_AGAIN, interval_s=0.02)
    return time.monotonic() - began


def whole(world, brokers, timeout_s):
    """Ready with these brokers and no others, which hold all replicas, in sync."""
    wanted = list(brokers)
    world.until("clusters", CLUSTER, lambda c: is_ready(c) and [b["id"] for b in c["status"]["brokers"]] == wanted
                and not c["status"].get("underReplicatedPartitions") and not c["status"].get("offlinePartitions"),
                f"Ready with brokers {wanted}, all replicas in sync", timeout_s, PLACE)


def in_sync(world):
    """All replicas of all partitions of three brokers, by what a client is told and by the status."""
    eventually(lambda: [ids(p["isrs"]) for p in partitions(world, next(iter(addresses(world).values())))] == [[0, 1, 2]] * PARTITIONS,
               "three replicas in sync of each partition", deadlines.POD_BACK, interval_s=0.2)
    whole(world, range(3), deadlines.POD_BACK)


# --- The Cluster

def form(world):
    """Creates the Cluster and its Topic, and waits until all replicas are in sync."""
    cluster, topic = world.objects((SAMPLES / "three-brokers.yaml").read_text())
    cluster["spec"]["listeners"].append({"name": "external", "port": 9094, "type": "nodePort"})
    cluster["spec"].update({"rack": {"topologyKey": ZONE}, "healing": {"replaceAfterSeconds": KEEPS_S}, "upgrade": {"soakSeconds": 3600},
                            "config": {"dohle.release.version": "4.2"}})  # as one of an older release was made: its feature levels can be raised
    started = time.monotonic()
    world.apply([cluster], PLACE)
    world.ready("clusters", CLUSTER, deadlines.CLUSTER_READY, PLACE)
    world.apply([topic], PLACE)  # a broker that is still fenced when a topic is made leads none of it
    world.ready("topics", TOPIC, deadlines.TOPIC_READY, PLACE)
    world.note(f"three brokers, from apply to Ready with a topic: {time.monotonic() - started:.1f} s")
    in_sync(world)


def pods(world):
    """UIDs of the three brokers' Pods, by id."""
    return [world.broker_pod(CLUSTER, i, PLACE)["metadata"]["uid"] for i in range(3)]
