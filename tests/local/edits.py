"""Edits a Cluster field by field, for the scenarios that check the promises of docs/crd-reference.md."""

import datetime
import time

from harness.scenario import check
from local.world import LONG


def start_editable(world, *topics, **base_spec):
    """Starts a Cluster with `base_spec`, to which every later edit adds its fields."""
    world.base_spec, world.edits, world.started = base_spec, 0, time.time()
    return world.up(*topics, **base_spec)


def edit_cluster(world, annotations=None, **spec):
    """Writes the Cluster with the base spec and these fields, and waits until the operator has read it."""
    cluster = world.cluster(**{**world.base_spec, **spec})
    world.edits += 1
    cluster["metadata"]["annotations"] = {"example.com/edit": str(world.edits), **(annotations or {})}
    world.write("cluster.yaml", cluster)
    return cluster_until(
        world,
        lambda c: (
            c["metadata"].get("annotations", {}).get("example.com/edit") == str(world.edits)
            and c.get("status", {}).get("observedGeneration") == c["metadata"]["generation"]
        ),
        "the operator has read the edit",
    )


def cluster_until(world, predicate, what):
    return world.until("Cluster", "main", predicate, what, LONG)


def cluster_ready(world):
    return world.ready("Cluster", "main", LONG)


def planned_step(world, action, blocked_by):
    """Waits until status.plan has a step with this action that is blocked by this text, and returns
    the step.
    """

    def find(cluster):
        return next(
            (
                s
                for s in cluster["status"].get("plan", [])
                if s["action"] == action and blocked_by in s.get("blockedBy", "")
            ),
            None,
        )

    return find(cluster_until(world, find, f"the step {action} is blocked by {blocked_by!r}"))


def check_time(text, earliest, what):
    """Checks that a timestamp of the status lies between `earliest` and now.

    Such timestamps have whole seconds.
    """
    stamp = datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
    check(
        int(earliest) <= stamp <= time.time(),
        f"{what} is {text}, which is not within the last {time.time() - earliest:.0f} s",
    )
