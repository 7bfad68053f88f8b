"""Tests maintenance windows with the operator's image, whose time zone database the windows depend on."""

import time

import pytest

from e2e import deadlines
from e2e.traffic import Traffic
from e2e.world import cluster, condition
from harness.maintenance import HOUR_S, minute_after, timestamp, weekly_window
from harness.scenario import check, contains, equal

pytestmark = pytest.mark.usefixtures("operator")

PLACE, NAME = "windows", "main"


def _pods(world):
    return {world.broker_pod(NAME, broker, PLACE)["metadata"]["uid"] for broker in range(3)}


def _await_waiting(world):
    return world.until(
        "clusters",
        NAME,
        lambda c: "restart of 3 Pods" in (condition(c, "MaintenancePending") or {}).get("message", ""),
        "three restarts wait",
        deadlines.CHANGE_SEEN,
        PLACE,
    )


def test_maintenance_window_opened_once(world):
    opens_s = minute_after(time.time() + 24 * HOUR_S)
    world.namespace(PLACE)
    code, text = world.apply(
        [cluster(NAME, maintenance=weekly_window(opens_s, days="Saturday"))], PLACE, check=False
    )
    check(code != 0, "the API server accepted an invalid day")
    contains(text, "such as Sat, Mon-Fri", "the error for an invalid day")
    world.apply([cluster(NAME, brokers=3, maintenance=weekly_window(opens_s))], PLACE)
    world.ready("clusters", NAME, deadlines.CLUSTER_READY, PLACE)
    world.topic("orders", NAME, PLACE, partitions=3, replicas=3)
    traffic = Traffic(world, world.bootstrap("external", NAME, PLACE), "orders", 3)
    try:
        traffic.progress("before the restart")
        before = _pods(world)
        world.dohle("roll", NAME, namespace=PLACE)
        equal(
            timestamp(opens_s),
            _await_waiting(world)["status"]["maintenance"]["restarts"]["opensAt"],
            "the start of the next window",
        )
        world.event(NAME, "WaitingForWindow", PLACE)
        world.note(plan := world.dohle("plan", NAME, namespace=PLACE))
        contains(plan, "the next maintenance window opens on", "the plan")
        equal(before, _pods(world), "the Pods while the window is closed")

        contains(
            world.dohle("open-window", NAME, "30m", namespace=PLACE),
            "are open until",
            "the output of open-window",
        )
        world.event(NAME, "WindowOpened", PLACE)
        world.ready("clusters", NAME, deadlines.ROLLED, PLACE)
        equal(set(), before & _pods(world), "the Pods that were not restarted")
        traffic.progress("after the restart")
    finally:
        for stream in traffic.streams:
            stream.kill()

    world.dohle("open-window", NAME, "0", namespace=PLACE)
    world.dohle("roll", NAME, namespace=PLACE)
    _await_waiting(world)
    world.leave(PLACE)
