"""Imports a Strimzi cluster of three brokers, and follows the result with `kubectl get` and `kubectl dohle
status`.

The status commands run as a user who has only a viewer's rights in the namespace.
"""

import os
import pty
import re
import select
import subprocess
import time

import pytest

from e2e import deadlines
from e2e.world import HERE
from harness.maintenance import timestamp
from harness.process import Child, die_with_parent
from harness.scenario import check, contains, equal, eventually

pytestmark = pytest.mark.story

PLACE, CLUSTER = "migration", "main"
SOURCE = HERE / "strimzi.yaml"
KINDS = ("Kafka", "KafkaNodePool", "KafkaTopic")
RECORDS = 6000
STALE_S = 120  # The plugin reports a stopped operator after this time.


def strimzi_crd(kind):
    """Returns a CRD that stores any resource of this kind.

    It serves only v1beta2, so the plugin has to fall back to that.
    """
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.kafka.strimzi.io"},
        "spec": {
            "group": "kafka.strimzi.io",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1beta2", "served": True, "storage": True, "schema": schema}],
        },
    }


@pytest.fixture(scope="module")
def viewer(world, all_nodes):
    """Yields the command `kubectl dohle status` of a user with the role `view`."""
    world.listener, path = "outside", world.kubeconfig_with_role("viewer", "view")
    yield ["kubectl", "dohle", "status", CLUSTER, "-n", PLACE, "--kubeconfig", str(path)]
    world.kubectl(
        "delete",
        "crd",
        "--ignore-not-found",
        "--wait=false",
        *(strimzi_crd(kind)["metadata"]["name"] for kind in KINDS),
    )


@pytest.fixture
def watch(world, viewer):
    """Yields `kubectl dohle status --watch` with its output in a pipe, once it has printed the status."""
    child = Child([*viewer, "--watch"], world.scratch / "watch.log")
    child.wait_for(
        lambda lines: any(line.startswith("Plan:") for line in lines), "the first status", deadlines.REQUEST
    )
    yield child
    child.kill()
    print("\n".join(child.lines))
    check(
        not any("\x1b" in line or "\r" in line for line in child.lines),
        "The output in a pipe has control characters.",
    )


def logged(watch, pattern, timeout_s):
    """Waits for a line about a change, which starts with the time."""
    watch.wait_for(
        lambda lines: any(re.match(r"\S+Z  " + pattern, line) for line in lines), pattern, timeout_s
    )


def row(world, kind):
    """Returns the first row of `kubectl get` as a dictionary. Cells are separated by several spaces."""
    header, first = world.kubectl("get", f"{kind}.dohle.dev")[1].splitlines()[:2]
    return dict(zip(header.split(), re.split(" {2,}", first)))


def test_import_reads_files_lists_and_the_cluster(world, viewer):
    code, _, error = world.kubectl("dohle", "resource", "convert", "strimzi", check=False)
    equal(1, code, "the exit code without Strimzi")
    contains(error, "Strimzi's resources are not installed", "the error without Strimzi")
    world.apply(*[strimzi_crd(kind) for kind in KINDS])
    eventually(
        lambda: world.apply(SOURCE.read_text(), check=False)[0] == 0,
        "Strimzi's resources are stored",
        deadlines.CHANGE_SEEN,
    )

    _, manifests, report = world.kubectl(
        "dohle", "resource", "convert", "strimzi", "legacy", "--name", CLUSTER
    )
    print(manifests + report)
    for path in (
        "spec.kafka.listeners[1].port",
        'spec.kafka.config["client.quota.callback.class"]',
        'spec.config["message.format.version"]',
    ):
        contains(report, path, "the report")
    equal(
        manifests,
        world.dohle("resource", "convert", "strimzi", "-f", SOURCE, "--name", CLUSTER),
        "the import of a file",
    )
    listed = world.kubectl("get", "kafkas,kafkanodepools,kafkatopics", "-o", "yaml")[1]
    equal(
        manifests,
        world.kubectl("dohle", "resource", "convert", "strimzi", "-f", "-", "--name", CLUSTER, stdin=listed)[
            1
        ],
        "the import of a List",
    )
    secured = SOURCE.read_text().replace("    config:\n", "    authorization: {type: custom}\n    config:\n")
    equal(
        (1, ""),
        world.kubectl("dohle", "resource", "convert", "strimzi", "-f", "-", stdin=secured, check=False)[:2],
        "the result for a cluster with another authorizer",
    )
    world.apply(manifests)


def test_import_gives_a_working_cluster(world, viewer):
    status = world.ready("Cluster", CLUSTER)["status"]
    equal(
        ["plain", "secure", "outside"],
        [listener["name"] for listener in status["listeners"]],
        "the listeners",
    )
    equal(True, status["maintenance"]["restarts"]["open"], "the state of the maintenance window")
    topic = world.ready("Topic", "orders")["status"]
    equal((4, 2), (topic["partitions"], topic["replicas"]), "the partitions and replicas")
    pod = world.broker_pod(2)
    equal(
        ("checkout", 1001),
        (pod["metadata"]["labels"]["team"], pod["spec"]["securityContext"]["runAsUser"]),
        "the label and the user of a Pod",
    )
    check(
        {"name": "REGION", "value": "north"} in pod["spec"]["containers"][0]["env"],
        "The broker lacks the template's variable.",
    )
    equal(
        "number-2",
        world.get("Service", f"{CLUSTER}-outside-2")["metadata"]["annotations"]["example.com/broker"],
        "a Service's annotation",
    )
    world.kcat("-P", "-t", "orders", "-K", ":", stdin="".join(f"{i}:{'x' * 1000}\n" for i in range(RECORDS)))
    equal(RECORDS, len(world.consume("orders")), "the number of records")


def test_get_shows_throughput_lag_and_brokers(world, viewer):
    equal("3/3", row(world, "clusters")["BROKERS"], "the column BROKERS")
    world.kcat(
        "-G",
        "slow",
        "-X",
        "auto.offset.reset=earliest",
        "-X",
        "enable.auto.offset.store=true",
        "-c",
        "10",
        "-q",
        "orders",
    )

    def shows_load():
        world.kcat("-P", "-t", "orders", stdin=f"{'x' * 1000}\n" * 20)
        cells = row(world, "topics")
        return (
            re.fullmatch(r"[\d.]+ [KM]iB/s", cells["IN"])
            and cells["OUT"].endswith("B/s")
            and re.fullmatch(r"[1-9]\d*[sm](\d+s)?", cells["LAG"])
        )

    eventually(
        shows_load,
        "`kubectl get topics` shows the throughput and the lag",
        deadlines.METRICS_AGREE,
        interval_s=1,
    )
    print(world.kubectl("get", "clusters.dohle.dev,topics.dohle.dev", "-o", "wide")[1])


def test_watch_follows_a_rolling_restart(world, viewer, watch):
    controller, terminal = pty.openpty()
    process = subprocess.Popen(
        [*viewer, "-w"], stdout=terminal, env={**os.environ, "TERM": "xterm"}, preexec_fn=die_with_parent
    )
    screen = bytearray()

    def shows(text):
        while select.select([controller], [], [], 0)[0]:
            screen.extend(os.read(controller, 65536))
        return text in screen

    try:
        eventually(lambda: shows(b"\x1b[H"), "the terminal shows the status", deadlines.REQUEST)
        world.dohle("restart", CLUSTER, "all")
        eventually(
            lambda: shows(b"66%, 2 of 3 restarts"), "the terminal shows the last restart", deadlines.ROLLED
        )
    finally:
        process.kill()
        process.wait()
        os.close(controller)
        os.close(terminal)
    logged(watch, r"Rolling restart \[######-{14}\] 33%, 1 of 3 restarts", deadlines.REQUEST)
    logged(watch, "Phase Ready, brokers: 3 of 3 ready", deadlines.ROLLED)


def test_watch_follows_a_reassignment(world, watch):
    world.patch("Cluster", CLUSTER, {"balance": {"throttle": "200k"}})
    world.ready("Cluster", CLUSTER)
    world.patch("Topic", "orders", {"replicas": 3})
    logged(watch, r"Moving replicas \[#+-+\] \d+%, \d+ of \d+ replicas?, .* of [\d.]+ MiB", deadlines.SCALED)
    world.patch("Cluster", CLUSTER, {"balance": {"throttle": "Disabled"}})
    world.cluster_until(lambda c: "progress" not in c["status"], "the reassignment has ended")


def test_status_lists_stopped_brokers_and_sizes(world, viewer):
    world.dohle("stop", CLUSTER, "2")
    eventually(
        lambda: row(world, "clusters")["BROKERS"] == "2/3",
        "two of three brokers are ready",
        deadlines.POD_BACK,
    )
    text = " ".join(world.kubectl(*viewer[1:])[1].split())
    contains(text, "Stopped node 2", "the status")
    check(
        re.search(r"0 main-broker-0 \S+ yes \d+ \d+ [\d.]+ MiB .* 2 \S+ \S+ stopped", text),
        f"The table of brokers is wrong: {text}",
    )
    check("Warning" not in text, f"The status is reported as stale: {text}")


def test_status_warns_when_the_operator_has_stopped(world, viewer, watch):
    replicas = len(world.operator_pods())
    world.scale_operator(0)
    try:
        # The watch must notice without another event that the remaining ten seconds have passed.
        world.patch_status("Cluster", CLUSTER, {"lastHeartbeatTime": timestamp(time.time() - STALE_S + 10)})
        logged(watch, "Warning: The status is stale", deadlines.CHANGE_SEEN)
        world.patch("Cluster", CLUSTER, {"balance": {"throttle": "Auto"}})
        text = world.kubectl(*viewer[1:])[1]
        contains(text, "Warning: The status is stale", "the status")
        contains(text, "The operator has not processed generation", "the status")
    finally:
        world.scale_operator(replicas)
    logged(watch, "The status is up to date", deadlines.TAKE_OVER)
    world.remove("Cluster", CLUSTER)
    equal(
        (0, f"The Cluster {PLACE}/{CLUSTER} was deleted."),
        (watch.finish(deadlines.REQUEST), watch.lines[-1]),
        "the end of the watch",
    )
