"""Promises of docs/crd-reference.md that no other scenario covers. tests/crd_coverage/fields.txt maps every field to its scenarios."""

import collections
import datetime
import json
import os
import re
import signal
import time

from harness.scenario import check, contains, equal, eventually
from world import condition, topic

from .healing import _damage, _uid, _volume
from .rolls import Door, _state
from .scaling import _replicas
from .several import _in_sync

TIMEOUT_S = 90
BROKERS = [0, 1, 2]


def _apply(world, annotations=None, **spec):
    """Writes the Cluster with the world's base spec and these fields, and waits until the operator has read it."""
    cluster = world.cluster(**{**world.base_spec, **spec})
    world.edits += 1
    cluster["metadata"]["annotations"] = {"example.com/edit": str(world.edits), **(annotations or {})}
    world.write("cluster.yaml", cluster)
    return _until(world, lambda c: c["metadata"].get("annotations", {}).get("example.com/edit") == str(world.edits)
                  and c.get("status", {}).get("observedGeneration") == c["metadata"]["generation"], "the operator has read the edit")


def _until(world, predicate, what):
    return world.until("Cluster", "main", predicate, what, TIMEOUT_S)


def _ready(world):
    return world.ready("Cluster", "main", TIMEOUT_S)


def _planned_step(world, action, blocked_by):
    """Waits until status.plan has a step with this action that is blocked by this text, and returns the step."""
    def find(cluster):
        return next((s for s in cluster["status"].get("plan", []) if s["action"] == action and blocked_by in s.get("blockedBy", "")), None)
    return find(_until(world, find, f"the step {action} is blocked by {blocked_by!r}"))


def _check_time(text, earliest, what):
    """Checks that a timestamp of the status lies between `earliest` and now. Such timestamps have whole seconds."""
    stamp = datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
    check(int(earliest) <= stamp <= time.time(), f"{what} is {text}, which is not within the last {time.time() - earliest:.0f} s")


def _partitions(world):
    return [p for t in json.loads(world.kcat("-L", "-J")[1])["topics"] for p in t["partitions"]]


# Scenarios on three brokers.

def status_matches_the_cluster(world):
    """The status of both resources agrees with the Pods and with what a client sees."""
    def brokers_match():
        partitions = _partitions(world)
        leaders = collections.Counter(p["leader"] for p in partitions)
        replicas = collections.Counter(r["id"] for p in partitions for r in p["replicas"])
        pods = [world.get("Pod", f"main-broker-{b}") for b in BROKERS]
        expected = [(b, pod["metadata"]["name"], pod["spec"]["nodeName"], True, leaders[b], replicas[b]) for b, pod in zip(BROKERS, pods)]
        reported = world.get("Cluster", "main")["status"]["brokers"]
        equal(expected, [(b["id"], b["pod"], b.get("node"), b.get("ready"), b.get("leaders", 0), b.get("replicas", 0)) for b in reported], "status.brokers")
        return True
    eventually(brokers_match, "status.brokers is up to date", TIMEOUT_S)
    cluster = _ready(world)
    status = cluster["status"]
    equal((3, 3, "Ready"), (status["replicas"], status["readyReplicas"], status["phase"]), "replicas, ready replicas and phase")
    equal([{"name": "internal", "type": "internal", "bootstrap": world.bootstrap}], status["listeners"], "status.listeners")
    equal((3, "1Gi"), (status["effective"]["brokers"], status["effective"]["storage"]["volumes"][0]["size"]), "status.effective")
    metadata = _state(world).ask(Door(world), "Metadata", 12, {"topics": None})
    equal(metadata["clusterId"], status["clusterId"], "the cluster id")
    selector = dict(pair.split("=") for pair in status["selector"].split(","))
    equal([f"main-broker-{b}" for b in BROKERS],
          sorted(p["metadata"]["name"] for p in world.objects("Pod") if selector.items() <= p["metadata"]["labels"].items()), "the selected Pods")

    named = world.ready("Topic", "named")
    expected = {"topicName": "Moved_Data", "partitions": 8, "replicas": 3, "clusterId": metadata["clusterId"], "origin": "Created", "deletionPolicy": "Delete"}
    equal(expected, {key: named["status"].get(key) for key in expected}, "the Topic's status")
    equal([BROKERS] * 8, _replicas(world, "Moved_Data"), "the replicas that a client sees")
    for resource in (cluster, named):
        equal(resource["metadata"]["generation"], resource["status"]["observedGeneration"], "the observed generation")
        for entry in resource["status"]["conditions"]:
            equal(resource["metadata"]["generation"], entry["observedGeneration"], f"the generation of the condition {entry['type']}")
            _check_time(entry["lastTransitionTime"], world.started, f"the last transition of {entry['type']}")


def status_of_a_stopped_broker(world):
    """While a broker is stopped, the status counts the partitions that are offline or under-replicated."""
    world.write("single.yaml", topic("single", partitions=1, replicas=1))
    world.ready("Topic", "single")
    broker = eventually(lambda: world.places("single"), "a client sees the topic")[0]["leader"]
    stopped = time.time()
    _apply(world, {"dohle.dev/fence": str(broker)})
    cluster = _until(world, lambda c: c["status"].get("offlinePartitions") == 1 and c["status"].get("underReplicatedPartitions", 0) >= 8
                     and c["status"]["readyReplicas"] == c["status"]["replicas"] == 2 and condition(c)["status"] == "False",
                     "one partition is offline and the others lack a replica")
    equal([b for b in BROKERS if b != broker], [b["id"] for b in cluster["status"]["brokers"] if b.get("ready")], "the ready brokers")
    _check_time(condition(cluster)["lastTransitionTime"], stopped, "the last transition of Ready")
    _apply(world)
    _in_sync(world)
    world.remove("single.yaml")
    world.gone("Topic", "single")


def number_of_voters(world):
    for voters in (1, 3):
        _apply(world, controllers=voters)
        eventually(lambda: len(_state(world).quorum().voters) == voters, f"the quorum has {voters} voters", TIMEOUT_S)
    _ready(world)


def _throttle_rate(world):
    """Returns the replication throttle that is set for all brokers, in bytes per second, or None."""
    body = {"resources": [{"resourceType": 4, "resourceName": "", "configurationKeys": None}]}
    configs = _state(world).ask(Door(world), "DescribeConfigs", 4, body)["results"][0]["configs"]
    return next((int(c["value"]) for c in configs if c["name"] == "leader.replication.throttled.rate"), None)


def _watch_moves(world, finished, what):
    """Polls until finished() holds. Returns the largest number of simultaneous reassignments, and the throttle rates that were in force."""
    counts, rates = [0], set()

    def poll():
        topics = _state(world).ask(Door(world), "ListPartitionReassignments", 0, {"timeoutMs": 10000, "topics": None})["topics"]
        counts.append(sum(bool(p["addingReplicas"]) for t in topics for p in t["partitions"]))
        rates.add(_throttle_rate(world))
        return counts[-1] == 0 and finished()
    eventually(poll, what, TIMEOUT_S)
    return max(counts), rates - {None}


def balance_limits(world):
    """A fourth broker gets replicas only when balancing is enabled, within the limits of spec.balance. Then broker 1 leaves with its claim."""
    def replicas_on(broker):
        return sum(broker in replicas for replicas in _replicas(world, "Moved_Data"))
    world.produce("Moved_Data", ["x" * 100_000] * 120, "-X", "sticky.partitioning.linger.ms=0")
    for balance in ({"mode": "Disabled"}, {"mode": "Auto", "tolerancePercent": 100}):
        _apply(world, brokers=4, balance=balance)
        _until(world, lambda c: c["status"]["readyReplicas"] == 4 and c["status"]["phase"] == "Ready" and not c["status"].get("plan"),
               "four brokers run and nothing is planned")
        equal(0, replicas_on(3), f"the replicas on the new broker with {balance}")

    _apply(world, brokers=4, balance={"maxMovesInFlight": 1, "networkBytesPerSecond": "2M"})
    most, rates = _watch_moves(world, lambda: replicas_on(3) >= 4, "the new broker gets replicas")
    equal(1, most, "the largest number of simultaneous moves")
    # The records above may still count as client traffic, which lowers the throttle as far as its floor of 1 MiB/s.
    check(rates and all(1 << 20 <= rate <= 1_600_000 for rate in rates), f"the throttle is not between 1 MiB/s and four fifths of 2 MB/s: {rates}")

    storage = {**world.cluster()["spec"]["storage"], "scaleDownPolicy": "Delete"}
    _apply(world, {"dohle.dev/remove-brokers": "1"}, storage=storage, balance={"throttle": "900k"})
    most, rates = _watch_moves(world, lambda: replicas_on(1) == 0, "broker 1 is drained")
    check(900_000 in rates, f"the fixed throttle was not set: {rates}")
    world.gone("PersistentVolumeClaim", "data-main-1", TIMEOUT_S)
    eventually(lambda: _throttle_rate(world) is None, "the throttle is removed", TIMEOUT_S)

    _apply(world, balance={"throttle": "Disabled"})
    for replicas in (2, 3):
        world.write("topics.yaml", topic("named", topicName="Moved_Data", partitions=8, replicas=replicas))
        _, rates = _watch_moves(world, lambda: {len(r) for r in _replicas(world, "Moved_Data")} == {replicas}, f"the topic has {replicas} replicas")
        equal(set(), rates, "the throttle rates while the throttle is disabled")
        world.ready("Topic", "named", TIMEOUT_S)
    equal(120, len(world.consume("Moved_Data")), "the records after all moves")


def healing_only_reports(world):
    """In the mode Report a damaged volume stays. In the mode Auto it is replaced."""
    _apply(world, healing={"mode": "Report", "replaceAfterSeconds": 10})
    _in_sync(world)
    claim, damaged = _uid(world, "PersistentVolumeClaim", "data-main-1"), time.monotonic()
    _damage(world, 1)
    step = _planned_step(world, "ReplaceClaim", "spec.healing.mode is Report")
    contains(step["object"], "data-main-1", "the object of the step")
    check(step["reason"], "the step has no reason")
    _until(world, lambda c: time.monotonic() - damaged > 12 and condition(c, "Degraded").get("status") == "True", "replaceAfterSeconds has passed")
    equal(claim, _uid(world, "PersistentVolumeClaim", "data-main-1"), "the claim in the mode Report")
    _apply(world, healing={"mode": "Auto", "replaceAfterSeconds": 10})
    eventually(lambda: _uid(world, "PersistentVolumeClaim", "data-main-1") not in (None, claim), "the claim is replaced", TIMEOUT_S)
    _in_sync(world)


def roll_times_out(world):
    """A restarted broker that hangs during its start halts the rolling restart after readyTimeoutSeconds. No canary topic is created."""
    before = [world.broker_pid(broker=b) for b in BROKERS]
    files = [_volume(world, b) / "log/meta.properties" for b in BROKERS]
    for file in files:
        # A broker reads this file only at its start, and opening a named pipe blocks it.
        file.rename(file.with_name("meta.saved"))
        os.mkfifo(file)
    started = time.monotonic()
    try:
        _apply(world, {"dohle.dev/roll": "1"}, roll={"canary": False, "readyTimeoutSeconds": 10, "maxUnavailable": "1"})
        _until(world, lambda c: condition(c, "Degraded").get("reason") == "RollHalted", "the rolling restart halts")
        check(time.monotonic() - started >= 9, "the rolling restart halted before its timeout")
        restarted = [b for b in BROKERS if world.broker_pid(broker=b) != before[b]]
        equal(1, len(restarted), "the number of restarted brokers")
    finally:
        for file in files:
            file.with_name("meta.saved").rename(file)
    world.signal_broker(signal.SIGKILL, broker=restarted[0])
    eventually(lambda: not set(before) & {world.broker_pid(broker=b) for b in BROKERS}, "all brokers are restarted", TIMEOUT_S)
    _ready(world)
    equal([], world.places("__dohle_canary"), "the partitions of the canary topic")


# Scenarios on one or two brokers with a dedicated controller.

def controller_status(world):
    status = _until(world, lambda c: c["status"]["controllers"][0].get("version") and c["status"]["brokers"][0].get("version"), "the versions are known")["status"]
    version = re.search(r"\d+\.\d+\.\d+\S*", world.command("--version"))[0]
    pod = world.get("Pod", "main-controller-1000")
    equal([{"id": 1000, "pod": "main-controller-1000", "node": pod["spec"]["nodeName"], "version": version, "ready": True, "votes": True, "active": True}],
          status["controllers"], "status.controllers")
    equal(version, status["brokers"][0]["version"], "the version of the broker")
    equal("metadata", world.get("PersistentVolumeClaim", "data-main-controller-1000")["spec"]["storageClassName"], "the controller's storage class")


def paused(world):
    """A paused Cluster keeps its status up to date, and an edit takes effect only after the pause."""
    config = {**world.base_spec["config"], "queued.max.requests": "400"}
    pod = _uid(world, "Pod", "main-broker-0")
    equal("Paused", _apply(world, paused=True, config=config)["status"]["phase"], "the phase")
    _state(world).create_topic("during-pause", 2, 1)
    _apply(world, paused=True, config=config, brokers=2)
    _until(world, lambda c: c["status"]["brokers"][0].get("replicas", 0) >= 2, "the status counts the new replicas")
    equal((pod, None), (_uid(world, "Pod", "main-broker-0"), _uid(world, "Pod", "main-broker-1")), "the Pods during the pause")
    world.base_spec["config"] = config
    _apply(world)
    eventually(lambda: _uid(world, "Pod", "main-broker-0") not in (None, pod), "the broker is restarted after the pause", TIMEOUT_S)
    _ready(world)


def features_wait_for_approval(world):
    _apply(world, upgrade={"features": "Manual", "soakSeconds": 0})
    _planned_step(world, "RaiseFeatureLevel", "approv")
    upgrade = world.get("Cluster", "main")["status"]["upgrade"]
    highest = upgrade["images"][-1]["levels"]["metadata.version"]
    check(int(upgrade["levels"]["metadata.version"]) < int(highest), f"the levels were raised without approval: {upgrade}")
    _apply(world, {"dohle.dev/approve": upgrade["plan"]}, upgrade={"features": "Manual", "soakSeconds": 0})
    _until(world, lambda c: c["status"]["upgrade"]["levels"]["metadata.version"] == highest and c["status"]["upgrade"].get("levelsOf") == upgrade["version"],
           "the levels are raised")


def default_image(world):
    """After an operator with another default image has started, Keep stays on the old image and Follow moves to the new one."""
    def pod_image():
        return world.get("Pod", "main-broker-0")["spec"]["containers"][0]["image"]
    old, new = pod_image(), "dohle-broker:next"
    world.stop()
    world.start("--broker-image", new)
    _until(world, lambda c: c["status"]["upgrade"].get("availableImage") == new and c["status"]["phase"] == "Ready", "the new image is offered")
    equal(old, pod_image(), "the image with the default policy Keep")
    followed = time.time()
    _apply(world, upgrade={"defaultImage": "Follow"})
    status = _until(world, lambda c: c["status"]["upgrade"]["image"] == new, "all brokers run the new image")["status"]
    equal((new, None), (pod_image(), status["upgrade"].get("availableImage")), "the Pod's image and the available image")
    version = status["brokers"][0]["version"]
    equal([(old, version), (new, version)], [(i["image"], i["version"]) for i in status["upgrade"]["images"]], "the images that ran")
    equal(version, status["upgrade"]["version"], "the version")
    _check_time(status["upgrade"]["since"], followed, "status.upgrade.since")
    _ready(world)


def volume_grows_by_its_own_policy(world):
    """The autoGrow of a volume takes precedence over storage.autoGrow, and both honour their percentages."""
    def await_size(size):
        world.until("PersistentVolumeClaim", "data-main-0", lambda c: c["spec"]["resources"]["requests"]["storage"] == size, f"it grows to {size}", TIMEOUT_S)
    world.write("filling.yaml", topic("filling", replicas=1))
    world.ready("Topic", "filling", TIMEOUT_S)
    world.produce("filling", ["x" * 100_000] * 50)  # These 4.8 MiB fill 30 % of the volume.
    volume = world.base_spec["storage"]["volumes"][0]
    for_all = {"maxSize": "1Gi", "whenUsedPercent": 20, "stepPercent": 100}
    _apply(world, storage={"volumes": [volume], "autoGrow": for_all})
    await_size("32Mi")
    _apply(world, storage={"volumes": [{**volume, "autoGrow": {"maxSize": "1Gi", "whenUsedPercent": 12, "stepPercent": 50}}], "autoGrow": for_all})
    await_size("48Mi")
    _apply(world, storage={"volumes": [{**volume, "autoGrow": {"maxSize": "50Mi", "whenUsedPercent": 1}}], "autoGrow": for_all})
    await_size("50Mi")
    _apply(world)


def _scaling_status(world, reason):
    return _until(world, lambda c: c["status"].get("autoscaling", {}).get("reason") == reason, f"autoscaling reports {reason}")["status"]["autoscaling"]


def autoscaling_dry_run(world):
    """The targets for disk and CPU ask for more brokers after the stabilization time, and a dry run only reports that."""
    started = time.time()
    dry_run = {"maxBrokers": 2, "dryRun": True}
    _apply(world, autoscaling={**dry_run, "targetDiskPercent": 1, "scaleOutStabilizationSeconds": 3600})
    equal(1, _scaling_status(world, "Stabilizing")["wanted"], "the brokers that are wanted during the stabilization")
    for reason, target, word in (("Disk", {"targetDiskPercent": 1}, "full"), ("Cpu", {"targetCpuPercent": 1}, "CPU")):
        _apply(world, autoscaling={**dry_run, **target, "scaleOutStabilizationSeconds": 0})
        status = _scaling_status(world, reason)
        equal((2, None), (status["wanted"], status.get("lastScaleTime")), "the brokers that are wanted, and the time of the last change")
        contains(status["message"], word, "the message")
        _check_time(status["since"], started, "status.autoscaling.since")
    world.event("main", "ScalingAdvised")
    equal(1, world.get("Cluster", "main")["spec"]["brokers"], "spec.brokers after the dry run")


def autoscaling_cooldown(world):
    """minBrokers adds a broker. It is removed again only after the cooldown and the stabilization time."""
    started = time.time()
    idle = {"minBrokers": 1, "maxBrokers": 2, "targetBytesPerSecondPerBroker": "1G", "scaleInStabilizationSeconds": 0, "cooldownSeconds": 3600}
    _apply(world, autoscaling={**idle, "minBrokers": 2})
    cluster = _until(world, lambda c: c["status"]["readyReplicas"] == 2 and c["status"].get("autoscaling", {}).get("lastScaleTime"), "a second broker runs")
    _check_time(cluster["status"]["autoscaling"]["lastScaleTime"], started, "status.autoscaling.lastScaleTime")
    _apply(world, brokers=2, autoscaling=idle)
    _scaling_status(world, "Cooldown")
    _apply(world, brokers=2, autoscaling={**idle, "cooldownSeconds": 0, "scaleInStabilizationSeconds": 3600})
    equal(2, _scaling_status(world, "WithinTargets")["wanted"], "the brokers that are wanted during the stabilization")
    _apply(world, brokers=2, autoscaling={**idle, "cooldownSeconds": 0})
    _until(world, lambda c: c["spec"]["brokers"] == 1, "the second broker is removed")


def _start(session, *topics, **base_spec):
    world = session.world()
    world.base_spec, world.edits, world.started = base_spec, 0, time.time()
    return world.up(*topics, timeout_s=TIMEOUT_S, **base_spec)


def run(session):
    world = _start(session, topic("named", topicName="Moved_Data", partitions=8, replicas=3), brokers=3)
    session.run("promises_status", status_matches_the_cluster, world)
    session.run("promises_status_of_a_stopped_broker", status_of_a_stopped_broker, world)
    session.run("promises_number_of_voters", number_of_voters, world)
    session.run("promises_healing_only_reports", healing_only_reports, world)
    session.run("promises_roll_times_out", roll_times_out, world)
    session.run("promises_balance_limits", balance_limits, world)


def run_small(session):
    # Even an idle broker uses more than 1 % of this CPU request. The old release leaves feature levels to raise.
    world = _start(session, brokers=1, resources={"requests": {"cpu": "1m"}}, config={"dohle.release.version": "4.2"},
                   storage={"volumes": [{"name": "data", "size": "16Mi"}]},
                   dedicatedControllers={"replicas": 1, "storage": {"size": "1Gi", "storageClassName": "metadata"}})
    session.run("promises_controller_status", controller_status, world)
    session.run("promises_paused", paused, world)
    session.run("promises_features_wait_for_approval", features_wait_for_approval, world)
    session.run("promises_default_image", default_image, world)
    session.run("promises_volume_policy", volume_grows_by_its_own_policy, world)
    session.run("promises_autoscaling_dry_run", autoscaling_dry_run, world)
    session.run("promises_autoscaling_cooldown", autoscaling_cooldown, world)
