"""manifests/samples/dedicated-controllers.yaml under load: the controllers vote alone, one is killed, one is kept away, all get smaller volumes."""

import json

import pytest

from e2e import deadlines
from e2e.world import ROOT, is_ready
from harness import packages
from harness.numbered_producer import NumberedProducer
from harness.scenario import check, equal, eventually

CLUSTER, TOPIC = "dedicated", "entries"
PLACE = "controllers"  # the namespace
VOTERS = [1000, 1001, 1002]


def pod(controller):
    return f"{CLUSTER}-controller-{controller}"


def claims(world):
    """{name: uid} of the controllers' claims."""
    found = world.api.list("persistentvolumeclaims", PLACE, f"dohle.dev%2Fcluster%3D{CLUSTER}")
    return {c["metadata"]["name"]: c["metadata"]["uid"] for c in found if "-controller-" in c["metadata"]["name"]}


def votes(world, timeout_s=deadlines.ROLLED):
    """Ready, and all three controllers vote. Returns the Cluster."""
    return world.until("clusters", CLUSTER, lambda c: is_ready(c) and [v["id"] for v in c["status"].get("controllers", []) if v.get("votes")] == VOTERS,
                       f"Ready with the voters {VOTERS}", timeout_s, PLACE)


def metadata_is_written(world, name):
    """A new Topic is made, which takes a majority of the voters."""
    world.topic(name, CLUSTER, PLACE, partitions=2, replicas=3)


@pytest.fixture(scope="module")
def dedicated_cluster(world, all_nodes):
    """The Cluster of the sample, with an external listener."""
    world.namespace(PLACE)
    cluster, topic = world.objects((ROOT / "manifests/samples/dedicated-controllers.yaml").read_text())
    cluster["spec"]["listeners"].append({"name": "external", "port": 9094, "type": "nodePort"})
    world.apply([cluster, topic], PLACE)
    votes(world, deadlines.CLUSTER_READY)
    world.ready("topics", TOPIC, deadlines.TOPIC_READY, PLACE)
    yield
    world.leave(PLACE)


@pytest.fixture(scope="module", autouse=True)
def check_records(world, dedicated_cluster):
    """Produces during all tests of the module. Returns a function that stops the producer and checks that no record is lost.

    The fixture calls that function at the end if no test has done so."""
    # With -E, kcat continues when it cannot reach any broker for a moment.
    producer = NumberedProducer([packages.command("kcat", "kcat")], world.bootstrap("external", CLUSTER, PLACE), TOPIC,
                                world.directory / "controllers-producer.err", "-E", "-X", "message.timeout.ms=60000")
    checked = False

    def stop_and_check():
        nonlocal checked
        checked = True
        sent = producer.end()
        check(sent > 0, "nothing was sent")
        out = world.kcat(world.bootstrap("external", CLUSTER, PLACE), "-C", "-t", TOPIC, "-o", "beginning", "-e", "-q")
        equal(sorted(map(str, range(sent))), sorted(out.splitlines()), "records")
    yield stop_and_check
    if not checked:
        stop_and_check()


def test_controllers_formed(world):
    """Clients see the brokers alone, and the controllers alone vote."""
    status = world.api.get("clusters", CLUSTER, PLACE)["status"]
    equal([0, 1, 2], [b["id"] for b in status["brokers"]], "brokers in the status")
    seen = json.loads(world.inside(f"kcat -b {CLUSTER}-bootstrap.{PLACE}.svc:9092 -L -J"))
    equal([0, 1, 2], sorted(b["id"] for b in seen["brokers"]), "brokers that a client is told")


def test_controllers_active_killed(world):
    """kill -9, of the active controller's process: another one takes over, and it comes back."""
    active = next(c["id"] for c in votes(world)["status"]["controllers"] if c.get("active"))
    before = world.api.get("pods", pod(active), PLACE)
    world.signal(before, before["spec"]["containers"][0]["name"])
    metadata_is_written(world, "after-killed")
    world.until("pods", pod(active), lambda p: p["status"]["containerStatuses"][0]["restartCount"] > 0, "restarted", deadlines.POD_BACK, PLACE)
    votes(world)


def test_controllers_fenced(world):
    """One of three is stopped by annotation, and comes back when it isn't named any more."""
    fence = f"clusters.dohle.dev/{CLUSTER}", "-n", PLACE, "--overwrite"
    world.kubectl("annotate", *fence, "dohle.dev/fence=1001")
    eventually(lambda: world.api.get("pods", pod(1001), PLACE) is None, "controller 1001 is stopped", deadlines.POD_BACK)
    metadata_is_written(world, "while-fenced")
    world.kubectl("annotate", *fence, "dohle.dev/fence-")
    votes(world)


def test_controllers_renewed(world):
    """Smaller volumes: one after the other comes back on a new claim, and votes."""
    before = claims(world)
    equal(3, len(before), "claims of controllers")
    world.patch("cluster", CLUSTER, {"dedicatedControllers": {"storage": {"size": "5Gi"}}}, PLACE)

    def new():
        now = claims(world)
        return len(now) == 3 and not set(before.values()) & set(now.values())
    eventually(new, "all claims are new", 2 * deadlines.ROLLED)
    votes(world)
    metadata_is_written(world, "after-renewed")


def test_controllers_nothing_lost(world, check_records):
    eventually(lambda: world.kcat(world.bootstrap("external", CLUSTER, PLACE), "-C", "-t", TOPIC, "-o", "beginning", "-c", "1", "-e", "-q"),
               "the producer has started", deadlines.CHANGE_SEEN)
    check_records()
