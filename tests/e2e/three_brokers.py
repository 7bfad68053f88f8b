"""Creates and observes the Cluster that test_three_brokers.py changes and damages under load.

The Cluster is manifests/samples/three-brokers.yaml on three nodes, each of which is its own zone. traffic.py
provides the load.
"""

import time

from e2e import deadlines
from e2e.world import EXTERNAL, SAMPLES
from harness.local_operator import ready
from harness.scenario import eventually

# With six partitions, a fourth broker would not relieve the busiest one, so the autoscaler would add none.
CLUSTER, TOPIC, PARTITIONS = "three-brokers", "ledger", 12
ZONE = "topology.kubernetes.io/zone"
KEEPS_S = 10  # The time in seconds after which the operator replaces a lost volume.


# --- Observing the brokers


def metadata(world, address):
    return world.metadata("-m", "2", address=address)


def partitions(world, address, topic=TOPIC):
    return next((t["partitions"] for t in metadata(world, address)["topics"] if t["topic"] == topic), [])


def ids(replicas):
    return sorted(r["id"] for r in replicas)


def addresses(world, without=None):
    """Returns {broker id: address} for the brokers' Pods, except for the broker `without`."""
    pods = world.pods().values()
    found = {int(p["metadata"]["labels"]["dohle.dev/broker-id"]): p["status"].get("podIP") for p in pods}
    return {broker: f"{ip}:9092" for broker, ip in found.items() if ip and broker != without}


def led_again(world, began, survivors):
    """Waits until all survivors report a survivor as the leader of every partition, including internal ones.

    `survivors` maps broker ids to addresses. Returns the seconds since `began`.
    """

    def led():
        return all(
            p["leader"] in survivors
            for address in survivors.values()
            for t in metadata(world, address)["topics"]
            for p in t["partitions"]
        )

    eventually(led, "all partitions have a leader", deadlines.LED_AGAIN, interval_s=0.02)
    return time.monotonic() - began


def whole(world, brokers):
    """Waits until the Cluster is Ready with exactly these brokers, and all replicas are in sync."""
    wanted = list(brokers)
    world.cluster_until(
        lambda c: (
            ready(c)
            and [b["id"] for b in c["status"]["brokers"]] == wanted
            and not c["status"].get("underReplicatedPartitions")
            and not c["status"].get("offlinePartitions")
        ),
        f"the Cluster is Ready with brokers {wanted}, and all replicas are in sync",
    )


def in_sync(world):
    """Waits until both a client and the status show three brokers whose replicas are all in sync."""
    eventually(
        lambda: (
            [ids(p["isrs"]) for p in partitions(world, next(iter(addresses(world).values())))]
            == [[0, 1, 2]] * PARTITIONS
        ),
        "each partition has three in-sync replicas",
        deadlines.POD_BACK,
        interval_s=0.2,
    )
    whole(world, range(3))


# --- The Cluster


def form(world):
    """Creates the Cluster and its Topic, and waits until all replicas are in sync."""
    world.name = CLUSTER
    cluster, topic = world.parse((SAMPLES / "three-brokers.yaml").read_text())
    topic["spec"]["partitions"] = PARTITIONS
    cluster["spec"]["listeners"].append(EXTERNAL)
    cluster["spec"].update(
        {
            "rack": {"topologyKey": ZONE},
            "healing": {"replaceAfterSeconds": KEEPS_S},
            "upgrade": {"soakSeconds": 3600},
            # An older release leaves feature levels to raise.
            "config": {"dohle.release.version": "4.2"},
        }
    )
    started = time.monotonic()
    world.apply(cluster)
    world.ready("Cluster", CLUSTER)
    # Create the topic only now, because a broker that is still fenced would lead none of its partitions.
    world.apply(topic)
    world.ready("Topic", TOPIC)
    print(f"three brokers, from apply to Ready with a topic: {time.monotonic() - started:.1f} s")
    in_sync(world)


def pods(world):
    """Returns the UIDs of the three brokers' Pods, in the order of the broker ids."""
    return [world.broker_pod(i)["metadata"]["uid"] for i in range(3)]
