"""Scaling out gives high availability, and the Cluster's status and events describe the operation truthfully."""

import json
import re

from harness import packages
from harness.process import run as run_program
from harness.scenario import check, contains, equal, eventually
from harness.status_watch import StatusWatch
from world import ROOT, condition, topic

from .scaling import CLIENTS, LONG, _has, _replicas, _scale

OFFSETS = "__consumer_offsets"
GROUPS = [f"readers-{number}" for number in range(4)]
MOST_EVENTS = 8  # This is the limit for one scaling operation.


def _admin(world, *arguments):
    return json.loads(run_program([packages.python_venv(CLIENTS / "requirements.txt"), ROOT / "tests/e2e/clients/admin.py", world.bootstrap,
                                   *arguments], timeout_s=LONG)[1])


def _at_risk(world, names):
    """Waits until the status and the metric report exactly these topics as being at risk."""
    def reported(cluster):
        return [t["name"] for t in cluster["status"].get("faultTolerance", {}).get("topics", [])] == names
    cluster = world.until("Cluster", "main", reported, f"the topics at risk are {names}", LONG)
    equal("False" if names else "True", condition(cluster, "FaultTolerant")["status"], "the condition FaultTolerant")
    eventually(lambda: world.metric("dohle_cluster_topics_at_risk", dohle_cluster="main") == len(names), "the metric agrees")
    return cluster


def _cluster_events(world):
    return {e["metadata"]["name"]: f"{e['reason']}: {e['note']}" for e in world.objects("Event") if e["regarding"]["kind"] == "Cluster"}


def _scale_healthily(world, brokers, **spec):
    """Scales the Cluster, which must stay Ready and emit only a few events. Returns the watch of its status."""
    before = _cluster_events(world)
    with StatusWatch(lambda: world.get("Cluster", "main")) as watch:
        _scale(world, brokers, **spec)
        _has(world, list(range(brokers)))
        world.until("Cluster", "main", lambda c: condition(c, "Progressing")["status"] == "False", "all work is done", LONG)
    watch.check_always_healthy()

    def finished():
        events = [text for name, text in _cluster_events(world).items() if name not in before]
        return any(text.startswith("OperationFinished") for text in events) and events
    events = eventually(finished, "an event reports the end of the operation")
    check(len(events) <= MOST_EVENTS, f"too many events: {events}")
    return watch


def one_broker_is_at_risk(world):
    world.produce("orders", range(10))
    for group in GROUPS:
        equal(10, len(_admin(world, "consume", "orders", group, "10")), "records before scaling")
    _at_risk(world, [OFFSETS, "orders"])


def scale_out_replicates_everything(world):
    _scale_healthily(world, 3)
    for name in (OFFSETS, "orders"):
        eventually(lambda n=name: {tuple(p) for p in _replicas(world, n)} == {(0, 1, 2)}, f"{name} has three replicas")
    _at_risk(world, [])
    equal("2", _admin(world, "effective", "orders", "min.insync.replicas"), "min.insync.replicas")


def groups_survive_the_first_broker(world):
    """Every group resumes at its committed offset while the broker that once held the only copy is stopped."""
    cluster = world.cluster(brokers=3)
    cluster["metadata"]["annotations"] = {"dohle.dev/fence": "0"}
    with StatusWatch(lambda: world.get("Cluster", "main")) as watch:
        world.write("cluster.yaml", cluster)
        eventually(lambda: world.broker_pid(broker=0) is None, "broker 0 has stopped", LONG)
        _at_risk(world, [OFFSETS, "orders"])
        world.produce("orders", range(10, 20))
        for group in GROUPS:
            equal(set(map(str, range(10, 20))), set(_admin(world, "consume", "orders", group, "10")), f"the records of {group}")
        _scale(world, 3)
        _has(world, [0, 1, 2])
    watch.check_always_ready()


def single_replica_is_reported(world):
    world.write("fragile.yaml", topic("fragile", replicas=1), topic("strict", replicas=2))
    risks = _at_risk(world, ["fragile", "strict"])["status"]["faultTolerance"]["topics"]
    contains(risks[0]["message"], "only one replica", "the risk of one replica")
    contains(risks[1]["message"], "min.insync.replicas=2", "the risk of two replicas")
    world.write("wide.yaml", topic("wide", replicas=5))
    contains(world.not_ready("wide", "TooFewBrokers", LONG), "the cluster has 3 brokers", "the condition")
    world.remove("wide.yaml")
    world.remove("fragile.yaml")
    _at_risk(world, [])


def draining_shows_progress(world):
    _scale_healthily(world, 5)
    world.write("heavy.yaml", topic("heavy", partitions=10))
    world.ready("Topic", "heavy", LONG)
    world.produce("heavy", ["x" * 100_000] * 200, "-X", "sticky.partitioning.linger.ms=0")
    messages = _scale_healthily(world, 3, balance={"throttle": "1M"}).messages("Progressing", "True")
    progress = r"Draining brokers 3 and 4: \d+ replicas and [\d.]+ MiB left, about \d+ s"
    check(any(re.search(progress, message) for message in messages), f"no message shows the progress: {messages}")
    world.remove("heavy.yaml")


def scale_in_lowers_internal_topics(world):
    """The internal topics do not prevent a return to one broker, and the groups keep their offsets."""
    world.write("topics.yaml", topic("orders", partitions=2, replicas=1))
    eventually(lambda: {len(p) for p in _replicas(world, "orders")} == {1}, "orders has one replica", LONG)
    eventually(lambda: not world.places("heavy"), "the topic heavy is deleted", LONG)
    _scale(world, 1)
    _has(world, [0])
    equal({(0,)}, {tuple(p) for p in _replicas(world, OFFSETS)}, f"the replicas of {OFFSETS}")
    equal("1", _admin(world, "effective", "orders", "min.insync.replicas"), "min.insync.replicas")
    world.produce("orders", ["last"])
    equal(["last"], _admin(world, "consume", "orders", GROUPS[0], "1"), "the record after the committed offset")


def waking_with_more_brokers_raises_the_minimum(world):
    """No broker runs with the settings of the smaller cluster, so the operator must go by the stored value."""
    _scale(world, 1, hibernated=True)
    world.until("Cluster", "main", lambda c: c["status"]["phase"] == "Hibernated", "Hibernated", LONG)
    _scale(world, 3)
    _has(world, [0, 1, 2])
    eventually(lambda: _admin(world, "effective", "orders", "min.insync.replicas") == "2", "min.insync.replicas is 2", LONG, 1)
    eventually(lambda: {len(p) for p in _replicas(world, OFFSETS)} == {3}, f"{OFFSETS} has three replicas", LONG)


def run(session):
    world = session.world().up(topic("orders", partitions=2), timeout_s=LONG, brokers=1)
    for scenario in (one_broker_is_at_risk, scale_out_replicates_everything, groups_survive_the_first_broker, single_replica_is_reported,
                     draining_shows_progress, scale_in_lowers_internal_topics, waking_with_more_brokers_raises_the_minimum):
        session.run(f"availability_{scenario.__name__}", scenario, world)
