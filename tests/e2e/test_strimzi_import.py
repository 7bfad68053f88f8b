"""Imports a Strimzi cluster of three brokers, and follows the result with `kubectl get` and `kubectl dohle
status`.

The status commands run as a user who has only a viewer's rights in the namespace.
"""

import json
import os
import pty
import re
import select
import subprocess
import time

import pytest

from e2e import deadlines
from e2e.world import HERE, OPERATOR, OPERATOR_NAMESPACE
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
    """Creates the namespace, and yields the command `kubectl dohle status` of a user with the role `view` in
    it.
    """
    world.namespace(PLACE)
    world.kubectl("create", "-n", PLACE, "serviceaccount", "viewer")
    world.kubectl(
        "create",
        "-n",
        PLACE,
        "rolebinding",
        "viewer",
        "--clusterrole=view",
        f"--serviceaccount={PLACE}:viewer",
    )
    config = json.loads(world.kubectl("config", "view", "--minify", "--flatten", "-o", "json")[1])
    config["users"][0]["user"] = {"token": world.kubectl("create", "-n", PLACE, "token", "viewer")[1].strip()}
    path = world.directory / "viewer.kubeconfig"
    path.write_text(json.dumps(config))
    yield ["kubectl", "dohle", "status", CLUSTER, "-n", PLACE, "--kubeconfig", str(path)]
    world.leave(PLACE)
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
    child = Child([*viewer, "--watch"], world.directory / "watch.log")
    child.wait_for(
        lambda lines: any(line.startswith("Plan:") for line in lines), "the first status", deadlines.REQUEST
    )
    yield child
    child.kill()
    world.note("\n".join(child.lines))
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
    header, first = world.kubectl("get", "-n", PLACE, f"{kind}.dohle.dev")[1].splitlines()[:2]
    return dict(zip(header.split(), re.split(" {2,}", first)))


def kcat(world, *words, stdin=None):
    return world.kcat(world.bootstrap("outside", CLUSTER, PLACE), *words, stdin=stdin)


def test_import_reads_files_lists_and_the_cluster(world, viewer):
    code, _, error = world.kubectl("dohle", "import", "-n", PLACE, check=False)
    equal(1, code, "the exit code without Strimzi")
    contains(error, "Strimzi's resources are not installed", "the error without Strimzi")
    world.apply([strimzi_crd(kind) for kind in KINDS])
    eventually(
        lambda: world.apply(SOURCE.read_text(), PLACE, check=False)[0] == 0,
        "Strimzi's resources are stored",
        deadlines.CHANGE_SEEN,
    )

    _, manifests, report = world.kubectl("dohle", "import", "legacy", "-n", PLACE, "--name", CLUSTER)
    world.note(manifests + report)
    for path in (
        "spec.kafka.listeners[1].port",
        'spec.kafka.config["client.quota.callback.class"]',
        'spec.config["message.format.version"]',
    ):
        contains(report, path, "the report")
    equal(
        manifests,
        world.dohle("import", "-f", SOURCE, "--name", CLUSTER, namespace=PLACE),
        "the import of a file",
    )
    listed = world.kubectl("get", "-n", PLACE, "kafkas,kafkanodepools,kafkatopics", "-o", "yaml")[1]
    equal(
        manifests,
        world.kubectl("dohle", "import", "-f", "-", "--name", CLUSTER, stdin=listed)[1],
        "the import of a List",
    )
    secured = SOURCE.read_text().replace("    config:\n", "    authorization: {type: custom}\n    config:\n")
    equal(
        (1, ""),
        world.kubectl("dohle", "import", "-f", "-", stdin=secured, check=False)[:2],
        "the result for a cluster with another authorizer",
    )
    world.apply(manifests, PLACE)


def test_import_gives_a_working_cluster(world, viewer):
    status = world.ready("clusters", CLUSTER, deadlines.CLUSTER_READY, PLACE)["status"]
    equal(
        ["plain", "secure", "outside"],
        [listener["name"] for listener in status["listeners"]],
        "the listeners",
    )
    equal(True, status["maintenance"]["restarts"]["open"], "the state of the maintenance window")
    topic = world.ready("topics", "orders", deadlines.TOPIC_READY, PLACE)["status"]
    equal((4, 2), (topic["partitions"], topic["replicas"]), "the partitions and replicas")
    pod = world.broker_pod(CLUSTER, 2, PLACE)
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
        world.api.get("services", f"{CLUSTER}-outside-2", PLACE)["metadata"]["annotations"][
            "example.com/broker"
        ],
        "a Service's annotation",
    )
    kcat(world, "-P", "-t", "orders", "-K", ":", stdin="".join(f"{i}:{'x' * 1000}\n" for i in range(RECORDS)))
    equal(
        RECORDS,
        len(kcat(world, "-C", "-t", "orders", "-o", "beginning", "-e", "-q", "-f", "%k\n").split()),
        "the number of records",
    )


def test_get_shows_throughput_lag_and_brokers(world, viewer):
    equal("3/3", row(world, "clusters")["BROKERS"], "the column BROKERS")
    kcat(
        world,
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
        kcat(world, "-P", "-t", "orders", stdin=f"{'x' * 1000}\n" * 20)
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
    world.note(world.kubectl("get", "-n", PLACE, "clusters.dohle.dev,topics.dohle.dev", "-o", "wide")[1])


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
        world.dohle("roll", CLUSTER, namespace=PLACE)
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
    world.patch("cluster", CLUSTER, {"balance": {"throttle": "200k"}}, PLACE)
    world.ready("clusters", CLUSTER, deadlines.CHANGE_SEEN, PLACE)
    world.patch("topic", "orders", {"replicas": 3}, PLACE)
    logged(watch, r"Moving replicas \[#+-+\] \d+%, \d+ of \d+ replicas?, .* of [\d.]+ MiB", deadlines.SCALED)
    world.patch("cluster", CLUSTER, {"balance": {"throttle": "Disabled"}}, PLACE)
    world.until(
        "clusters",
        CLUSTER,
        lambda c: "progress" not in c["status"],
        "the reassignment has ended",
        deadlines.SCALED,
        PLACE,
    )


def test_status_lists_fenced_brokers_and_sizes(world, viewer):
    world.dohle("fence", CLUSTER, "2", namespace=PLACE)
    eventually(
        lambda: row(world, "clusters")["BROKERS"] == "2/3",
        "two of three brokers are ready",
        deadlines.POD_BACK,
    )
    text = " ".join(world.kubectl(*viewer[1:])[1].split())
    contains(text, "Fenced 2", "the status")
    check(
        re.search(r"0 main-broker-0 \S+ yes \d+ \d+ [\d.]+ MiB .* 2 \S+ \S+ fenced", text),
        f"The table of brokers is wrong: {text}",
    )
    check("Warning" not in text, f"The status is reported as stale: {text}")


def test_status_warns_when_the_operator_has_stopped(world, viewer, watch):
    replicas = len(world.operator_pods())
    scale = ["scale", "-n", OPERATOR_NAMESPACE, f"deployment/{OPERATOR}"]
    world.kubectl(*scale, "--replicas=0")
    try:
        eventually(world.no_operator_left, "the operator has stopped", deadlines.GONE)
        # The watch must notice by itself that the remaining ten seconds have passed.
        heartbeat = json.dumps({"status": {"lastHeartbeatTime": timestamp(time.time() - STALE_S + 10)}})
        world.kubectl(
            "patch",
            "clusters.dohle.dev",
            CLUSTER,
            "-n",
            PLACE,
            "--subresource=status",
            "--type=merge",
            "-p",
            heartbeat,
        )
        logged(watch, "Warning: The status is stale", deadlines.CHANGE_SEEN)
        world.patch("cluster", CLUSTER, {"balance": {"throttle": "Auto"}}, PLACE)
        text = world.kubectl(*viewer[1:])[1]
        contains(text, "Warning: The status is stale", "the status")
        contains(text, "The operator has not processed generation", "the status")
    finally:
        world.kubectl(*scale, f"--replicas={replicas}")
    logged(watch, "The status is up to date", deadlines.TAKE_OVER)
    world.delete("cluster", CLUSTER, PLACE)
    equal(
        (0, f"The Cluster {PLACE}/{CLUSTER} was deleted."),
        (watch.finish(deadlines.REQUEST), watch.lines[-1]),
        "the end of the watch",
    )
