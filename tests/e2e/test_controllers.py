"""Tests manifests/samples/dedicated-controllers.yaml under load.

One controller is killed, one is fenced, and then all of them move to smaller volumes.
"""

import json

import pytest

from e2e import deadlines
from e2e.world import ROOT, is_ready
from harness import packages
from harness.numbered_producer import NumberedProducer
from harness.scenario import check, equal, eventually

CLUSTER, TOPIC = "dedicated", "entries"
PLACE = "controllers"  # The namespace of the Cluster.
VOTERS = [1000, 1001, 1002]


def pod(controller):
    return f"{CLUSTER}-controller-{controller}"


def claims(world):
    """Returns {name: UID} for the controllers' claims."""
    found = world.api.list("persistentvolumeclaims", PLACE, f"dohle.dev%2Fcluster%3D{CLUSTER}")
    return {
        c["metadata"]["name"]: c["metadata"]["uid"] for c in found if "-controller-" in c["metadata"]["name"]
    }


def votes(world, timeout_s=deadlines.ROLLED):
    """Waits until the Cluster is Ready and all three controllers are voters, and returns the Cluster."""
    return world.until(
        "clusters",
        CLUSTER,
        lambda c: (
            is_ready(c) and [v["id"] for v in c["status"].get("controllers", []) if v.get("votes")] == VOTERS
        ),
        f"the Cluster is Ready with the voters {VOTERS}",
        timeout_s,
        PLACE,
    )


def metadata_is_written(world, name):
    """Creates a Topic, which succeeds only if a majority of the voters is available."""
    world.topic(name, CLUSTER, PLACE, partitions=2, replicas=3)


@pytest.fixture(scope="module")
def dedicated_cluster(world, all_nodes):
    """Creates the Cluster of the sample, with an additional external listener."""
    world.namespace(PLACE)
    cluster, topic = world.objects((ROOT / "manifests/samples/dedicated-controllers.yaml").read_text())
    cluster["spec"]["listeners"].append({"name": "external", "port": 9094, "type": "NodePort"})
    world.apply([cluster, topic], PLACE)
    votes(world, deadlines.CLUSTER_READY)
    world.ready("topics", TOPIC, deadlines.TOPIC_READY, PLACE)
    yield
    world.leave(PLACE)


@pytest.fixture(scope="module", autouse=True)
def check_records(world, dedicated_cluster):
    """Produces during all tests of the module.

    Returns a function that stops the producer and checks that no record is lost.

    The fixture calls that function at the end if no test has done so.
    """
    # With -E, kcat continues when it cannot reach any broker for a moment.
    producer = NumberedProducer(
        [packages.command("kcat", "kcat")],
        world.bootstrap("external", CLUSTER, PLACE),
        TOPIC,
        world.directory / "controllers-producer.err",
        "-E",
        "-X",
        "message.timeout.ms=60000",
    )
    checked = False

    def stop_and_check():
        nonlocal checked
        checked = True
        sent = producer.end()
        check(sent > 0, "the producer sent no records")
        out = world.kcat(
            world.bootstrap("external", CLUSTER, PLACE), "-C", "-t", TOPIC, "-o", "beginning", "-e", "-q"
        )
        equal(sorted(map(str, range(sent))), sorted(out.splitlines()), "the records")

    yield stop_and_check
    if not checked:
        stop_and_check()


def test_controllers_alone_vote(world):
    """Clients see only the brokers, and only the controllers vote."""
    status = world.api.get("clusters", CLUSTER, PLACE)["status"]
    equal([0, 1, 2], [b["id"] for b in status["brokers"]], "the brokers in the status")
    seen = json.loads(world.inside(f"kcat -b {CLUSTER}-bootstrap.{PLACE}.svc:9092 -L -J"))
    equal([0, 1, 2], sorted(b["id"] for b in seen["brokers"]), "the brokers in a client's metadata")


def test_controllers_replace_a_killed_leader(world):
    """When the active controller is killed, another one takes over, and the killed one restarts."""
    active = next(c["id"] for c in votes(world)["status"]["controllers"] if c.get("active"))
    before = world.api.get("pods", pod(active), PLACE)
    world.signal(before, before["spec"]["containers"][0]["name"])
    metadata_is_written(world, "after-killed")
    world.until(
        "pods",
        pod(active),
        lambda p: p["status"]["containerStatuses"][0]["restartCount"] > 0,
        "restarted",
        deadlines.POD_BACK,
        PLACE,
    )
    votes(world)


def test_controllers_stop_while_fenced(world):
    """The fence annotation stops one of three controllers, which restarts when the annotation is removed."""
    fence = f"clusters.dohle.dev/{CLUSTER}", "-n", PLACE, "--overwrite"
    world.kubectl("annotate", *fence, "dohle.dev/fence=1001")
    eventually(
        lambda: world.api.get("pods", pod(1001), PLACE) is None,
        "controller 1001 is stopped",
        deadlines.POD_BACK,
    )
    metadata_is_written(world, "while-fenced")
    world.kubectl("annotate", *fence, "dohle.dev/fence-")
    votes(world)


def test_controllers_move_to_smaller_volumes(world):
    """The controllers move to smaller volumes. Each one returns on a new claim and votes again."""
    before = claims(world)
    equal(3, len(before), "the number of controller claims")
    world.patch("cluster", CLUSTER, {"controllers": {"mode": "Dedicated", "storage": {"size": "5Gi"}}}, PLACE)

    def new():
        now = claims(world)
        return len(now) == 3 and not set(before.values()) & set(now.values())

    eventually(new, "all claims are replaced", 2 * deadlines.ROLLED)
    votes(world)
    metadata_is_written(world, "after-renewed")


def test_controllers_nothing_lost(world, check_records):
    eventually(
        lambda: world.kcat(
            world.bootstrap("external", CLUSTER, PLACE),
            "-C",
            "-t",
            TOPIC,
            "-o",
            "beginning",
            "-c",
            "1",
            "-e",
            "-q",
        ),
        "the producer has started",
        deadlines.CHANGE_SEEN,
    )
    check_records()
