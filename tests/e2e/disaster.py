"""Runs a Cluster of three brokers under counted load, for a test that causes a disaster.

The load is an idempotent producer. It may see errors during a disaster, but every record that was
acknowledged must be in the topic afterwards, once and in order.

    disaster.start(world)
    world.kubectl("delete", "pod", "main-broker-1")
    disaster.recovered(world)
"""

import signal

from harness import history
from harness.world import topic

CLUSTER, TOPIC, PARTITIONS = "main", "ledger", 3
_RATE = 30  # The records per second of the load.


def ledger(**spec):
    """Returns the manifest of the load's Topic."""
    return topic(TOPIC, partitions=PARTITIONS, replicas=3, **spec)


def start(world, **spec):
    """Creates the Cluster with these additional fields, creates its Topic, and starts the load."""
    world.change(brokers=3, **spec)
    world.healthy()
    world.apply(ledger())
    world.ready("Topic", TOPIC)
    start_load(world)
    return world


def start_load(world):
    """Starts a producer unless one runs, and waits for new acknowledgements in every partition."""
    if world.streams and world.streams[-1].child.process.poll() != -signal.SIGKILL:
        world.streams[-1].await_progress("under load", world.soon_s)
    else:
        name = f"load{len(world.streams)}"
        world.start_stream(name, TOPIC, PARTITIONS, rate=_RATE, group=None, hasty=True)


def stop_load(world):
    """Kills the producer. A test calls this after it has deleted the Services, whose node ports change."""
    world.streams[-1].kill()


def recovered(world):
    """Waits until the Cluster is healthy and accepts writes. Then stops the load and checks its records."""
    world.healthy()
    start_load(world)
    stop_load(world)
    history.check_producers(world.streams, world.await_logs(world.streams))
    print(
        f"All {sum(stream.count('acked') for stream in world.streams)} acknowledged records are in the topic."
    )


def lose_volumes(world, *brokers):
    """Deletes the claims and the Pods of `brokers`, and their volumes, which the operator might save."""
    claims = [f"data-{CLUSTER}-{broker}" for broker in brokers]
    volumes = [world.get("PersistentVolumeClaim", name)["spec"]["volumeName"] for name in claims]
    world.kubectl(
        "delete",
        "--wait=false",
        *(f"pv/{name}" for name in volumes),
        *(f"pvc/{name}" for name in claims),
        *(f"pod/{CLUSTER}-broker-{broker}" for broker in brokers),
    )


def remove_finalizers(world, *claims):
    """Lets the deletion of `claims` erase their volumes. The Cluster must be paused."""
    world.kubectl("patch", "pvc", *claims, "--type=merge", "-p", '{"metadata":{"finalizers":null}}')
