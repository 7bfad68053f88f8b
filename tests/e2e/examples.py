"""Applies the YAML of the how-to guides to a Cluster named `main`, and checks that Cluster with
real clients.
"""

import json

from e2e import deadlines
from e2e.world import condition
from harness.guide_yaml import guide_yaml
from harness.scenario import check, contains, equal, eventually

NAME = "main"
BUSYBOX = "localhost/kubelab/busybox:1"


def example(guide, heading):
    """Returns the YAML of a guide, with its image replaced by one that the lab has."""
    return guide_yaml(guide, heading).replace("busybox:1.37", BUSYBOX)


def as_cluster(fragment):
    """Turns YAML that begins with `spec:` into a complete Cluster."""
    return f"apiVersion: dohle.dev/v1alpha1\nkind: Cluster\nmetadata: {{name: {NAME}}}\n{fragment}"


def merge(world, namespace, fragment):
    """Merges YAML that begins with `spec:` into the Cluster."""
    world.kubectl("patch", "clusters.dohle.dev", NAME, "-n", namespace, "--type=merge", "-p", fragment)


def node_pods(world, namespace):
    """Returns the Pods of the brokers and controllers by name."""
    return {
        p["metadata"]["name"]: p for p in world.api.list("pods", namespace, f"dohle.dev%2Fcluster%3D{NAME}")
    }


def pod_uids(world, namespace):
    return {name: pod["metadata"]["uid"] for name, pod in node_pods(world, namespace).items()}


def degraded(world, namespace, reason, text):
    """Waits until the present spec is Degraded with this reason and text, and until an event has
    the reason.
    """

    def reported(cluster):
        found = condition(cluster, "Degraded") or {}
        current = found.get("observedGeneration") == cluster["metadata"]["generation"]
        return current and found.get("reason") == reason and text in found["message"]

    world.until("clusters", NAME, reported, f"Degraded with {reason}: {text}", deadlines.POD_BACK, namespace)
    equal("Warning", world.event(NAME, reason, namespace)["type"], f"the type of the event {reason}")


def advertised(world, address):
    """Returns the address that each broker advertises to a client of `address`, by broker id."""
    return {b["id"]: b["name"] for b in json.loads(world.kcat(address, "-L", "-J"))["brokers"]}


def round_trip(world, address, topic, brokers):
    """Writes and reads a record in every partition, after waiting until each of `brokers` leads one
    of them.
    """

    def partitions():
        found = next(t for t in json.loads(world.kcat(address, "-L", "-J", "-t", topic))["topics"])[
            "partitions"
        ]
        return found if {p["leader"] for p in found} == set(brokers) else None

    numbers = [
        p["partition"]
        for p in eventually(
            partitions, f"each of the brokers {list(brokers)} leads a partition", deadlines.SCALED, 1
        )
    ]
    before = world.kcat(address, "-C", "-t", topic, "-o", "beginning", "-e", "-q").splitlines()
    for number in numbers:
        world.kcat(
            address, "-P", "-t", topic, "-p", str(number), "-X", "acks=all", stdin=f"{len(before)}-{number}\n"
        )
    after = world.kcat(address, "-C", "-t", topic, "-o", "beginning", "-e", "-q").splitlines()
    equal(
        sorted(before + [f"{len(before)}-{number}" for number in numbers]),
        sorted(after),
        f"the records of {topic}",
    )
    return len(after)


def node_port_address(world, namespace):
    """Returns the bootstrap address of the node port listener `external`."""
    return world.bootstrap("external", NAME, namespace)


def process_directory(world, pod):
    """Returns the directory in /proc of the main process of the Pod's first container."""
    container = next(
        c for c in pod["status"]["containerStatuses"] if c["name"] == pod["spec"]["containers"][0]["name"]
    )
    tasks = world.lab.ctr(pod["spec"]["nodeName"], "tasks", "list")
    identifier = container["containerID"].removeprefix("containerd://")
    contains(tasks, identifier, "the tasks of the node")
    return "/proc/" + next(line.split()[1] for line in tasks.splitlines() if line.startswith(identifier))


def user_of(world, pod):
    """Returns the user id that the kernel reports for the main process of the Pod's first container."""
    words = world.lab.shell(f"grep ^Uid: {process_directory(world, pod)}/status").split()
    check(len(words) > 1, f"the process of {pod['metadata']['name']} has no user id")
    return int(words[1])
