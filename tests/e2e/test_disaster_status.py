"""Tests that the status names the cause of a disaster, and that it claims nothing that was not observed."""

import collections
import datetime
import json
import pathlib
import time

from e2e import deadlines
from e2e.disaster import CLUSTER, TOPIC
from e2e.world import OPERATOR_NAMESPACE, condition
from harness.process import run
from harness.scenario import check, contains, equal, eventually

SURVIVOR = "main-broker-0"


def _eviction_error(site, pod):
    """Tries to evict the Pod in a dry run. Returns the error, or "" if the eviction is allowed."""
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    path = f"/api/v1/namespaces/{site.namespace}/pods/{pod}/eviction?dryRun=All"
    return site.kubectl("create", "--raw", path, "-f", "-", stdin=json.dumps(body), check=False)[2]


def _check_log(world, log):
    check("error code" not in log, f"the log has the number of an error instead of its name:\n{log}")
    line, count = collections.Counter(line.split(" ", 2)[-1] for line in log.splitlines()).most_common(1)[0]
    world.note(f"Of {len(log.splitlines())} lines, {count} are: {line}")
    check(count < 100, f"the log has {count} copies of: {line}")


def _exhaust_memory(pod):
    """Allocates memory in the control group of the broker, which the kernel then chooses as its victim."""
    container = pod["status"]["containerStatuses"][0]["containerID"].split("//")[1]
    groups = pathlib.Path("/sys/fs/cgroup").rglob(container)
    group = next(group for group in groups if (group / "memory.stat").exists())
    run(["sh", "-c", f"echo $$ > {group}/cgroup.procs && head -c 400M /dev/zero | tail | wc -c"], check=False)


def test_evictions_wait_while_clients_reconnect(world, site):
    def await_eviction():
        eventually(
            lambda: not _eviction_error(site, SURVIVOR), "an eviction is allowed", deadlines.POD_BACK, 1
        )

    wait_s = 30  # It is longer than the time that the broker needs to catch up.
    site.start(roll={"clientReconnectSeconds": wait_s})
    await_eviction()
    old = site.get("pods", "main-broker-1")
    site.kubectl("delete", "pod", "main-broker-1")
    returned = condition(world.broker_ready(CLUSTER, 1, site.namespace, unlike=old), "Ready")
    contains(_eviction_error(site, SURVIVOR), "disruption budget", "the error of the eviction")
    await_eviction()
    waited_s = time.time() - datetime.datetime.fromisoformat(returned["lastTransitionTime"]).timestamp()
    check(waited_s >= wait_s, f"an eviction was allowed {waited_s:.0f} s after the return of a broker")


def test_status_of_lost_quorum(world, site):
    site.start()
    eventually(lambda: not _eviction_error(site, SURVIVOR), "an eviction is allowed", deadlines.CHANGE_SEEN)
    site.lose_volumes(1, 2)
    contains(site.degraded("NoQuorum", "QuorumLost"), "kubectl dohle recover-quorum", "the message")
    found = site.get("clusters", CLUSTER)
    equal(
        ["False", "Unknown"],
        [condition(found, kind)["status"] for kind in ("Ready", "FaultTolerant")],
        "Ready and FaultTolerant",
    )
    world.until(
        "topics",
        TOPIC,
        lambda t: condition(t, "Ready")["status"] == "Unknown",
        "Ready is Unknown",
        deadlines.POD_BACK,
        site.namespace,
    )
    world.until(
        "pods",
        "main-broker-2",
        lambda p: p["status"]["phase"] == "Running" and "deletionTimestamp" not in p["metadata"],
        "the empty broker runs",
        deadlines.POD_BACK,
        site.namespace,
    )
    text = site.kubectl("dohle", "status", CLUSTER)[1]
    world.note(text + site.kubectl("get", "topics.dohle.dev,pdb")[1])
    contains(text, "Unknown offline", "the status")
    for claim in ("no problem", " 0 B", "nothing to do"):
        check(claim not in text, f"the status claims '{claim}':\n{text}")
    contains(_eviction_error(site, SURVIVOR), "disruption budget", "the error of the eviction")
    for pod in (SURVIVOR, "main-broker-2"):
        _check_log(world, site.kubectl("logs", pod, "-c", "broker")[1])
    _check_log(world, world.kubectl("logs", "-n", OPERATOR_NAMESPACE, "deploy/dohle-operator")[1])

    # Without a quorum, the survivor does not become ready again after a restart.
    world.signal(site.get("pods", SURVIVOR), "broker")
    site.until(lambda c: c["status"]["readyReplicas"] == 0, "the survivor is not ready")
    contains(_eviction_error(site, SURVIVOR), "disruption budget", "the error of the eviction")


def test_status_of_memory_kill_and_node_down(world, site):
    site.start(resources={"requests": {"memory": "16Mi"}, "limits": {"memory": "128Mi"}})
    pod = site.get("pods", "main-broker-1")
    _exhaust_memory(pod)
    site.degraded("OutOfMemory")
    world.broker_ready(CLUSTER, 1, site.namespace, unlike=pod)
    site.until(lambda c: c["status"]["readyReplicas"] == 3, "the killed broker serves again")
    contains(site.degraded("OutOfMemory"), "limit of 128Mi", "the message")
    site.edit(resources={"limits": {"memory": "256Mi"}})
    site.healthy()

    # The last of the brokers' Nodes runs no shared Pods.
    node, broker = max((site.get("pods", f"main-broker-{i}")["spec"]["nodeName"], i) for i in range(3))
    world.lab.cut_off(node)
    try:
        world.lab.stop_pods(node)
        contains(
            site.degraded("NodeDown"), f"Node {node} is down, which affects broker {broker}", "the message"
        )
        site.until(lambda c: condition(c, "Ready")["status"] == "True", "the other brokers serve")
        world.note(site.kubectl("dohle", "status", CLUSTER)[1])
    finally:
        world.lab.power_on(node)
    site.recovered()
