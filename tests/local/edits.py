"""Reads the status of the Cluster `main`, for the scenarios that edit it field by field."""

import datetime
import time

from harness.scenario import check
from local.world import LONG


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

    return find(world.cluster_until(find, f"the step {action} is blocked by {blocked_by!r}"))


def check_time(text, earliest, what):
    """Checks that a timestamp of the status lies between `earliest` and now.

    Such timestamps have whole seconds.
    """
    stamp = datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()
    check(
        int(earliest) <= stamp <= time.time(),
        f"{what} is {text}, which is not within the last {time.time() - earliest:.0f} s",
    )
