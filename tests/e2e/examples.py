"""Applies the YAML of the how-to guides to a Cluster named `main`, and checks that Cluster with
real clients.
"""

from e2e import deadlines
from harness.guide_yaml import guide_yaml
from harness.scenario import check, contains, equal, eventually
from harness.world import condition

NAME = "main"
BUSYBOX = "localhost/kubelab/busybox:1"


def example(guide, heading):
    """Returns the YAML of a guide, with its image replaced by one that the lab has."""
    return guide_yaml(guide, heading).replace("busybox:1.37", BUSYBOX)


def as_cluster(fragment):
    """Turns YAML that begins with `spec:` into a complete Cluster."""
    return f"apiVersion: dohle.dev/v1alpha1\nkind: Cluster\nmetadata: {{name: {NAME}}}\n{fragment}"


def merge(world, fragment):
    """Merges YAML that begins with `spec:` into the Cluster."""
    world.kubectl("patch", "clusters.dohle.dev", NAME, "--type=merge", "-p", fragment)


def degraded(world, reason, text):
    """Waits until the present spec is Degraded with this reason and text, and until an event has
    the reason.
    """

    def reported(cluster):
        found = condition(cluster, "Degraded")
        current = found.get("observedGeneration") == cluster["metadata"]["generation"]
        return current and found.get("reason") == reason and text in found["message"]

    world.cluster_until(reported, f"Degraded with {reason}: {text}")
    world.event(NAME, reason, type="Warning")


def advertised(world, address):
    """Returns the address that each broker advertises to a client of `address`, by broker id."""
    return {b["id"]: b["name"] for b in world.metadata(address=address)["brokers"]}


def round_trip(world, address, topic, brokers):
    """Writes and reads a record in every partition, after waiting until each of `brokers` leads one
    of them.
    """

    def partitions():
        found = next(t for t in world.metadata("-t", topic, address=address)["topics"])["partitions"]
        return found if {p["leader"] for p in found} == set(brokers) else None

    numbers = [
        p["partition"]
        for p in eventually(
            partitions, f"each of the brokers {list(brokers)} leads a partition", deadlines.SCALED, 1
        )
    ]
    before = world.consume(topic, address=address)
    for number in numbers:
        world.produce(topic, [f"{len(before)}-{number}"], "-p", number, address=address)
    after = world.consume(topic, address=address)
    equal(
        sorted(before + [f"{len(before)}-{number}" for number in numbers]),
        sorted(after),
        f"the records of {topic}",
    )
    return len(after)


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
