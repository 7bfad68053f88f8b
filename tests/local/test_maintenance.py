"""Tests that restarts and rebalancing wait for their maintenance windows, and that repairs do not."""

import signal
import time

import pytest

from harness.local_operator import ready
from harness.maintenance import HOUR_S, minute_after, timestamp, weekly_window
from harness.scenario import check, contains, equal, eventually
from local.clients import finish_stream, start_stream
from local.edits import cluster_ready, cluster_until, edit_cluster, planned_step, start_editable
from local.operations import await_in_sync, await_scaled, replicas_of, uid_of
from local.world import LONG, condition, topic

PARTITIONS = 8
OPEN_UNTIL = "dohle.dev/open-window-until"
BLOCKER = "the next maintenance window opens on"
SHORT_WINDOW_S = 15
TOMORROW = minute_after(time.time() + 24 * HOUR_S)


@pytest.fixture
def started(world):
    return start_editable(world, topic("orders", partitions=PARTITIONS, replicas=3), brokers=3)


def _pods(world):
    return [uid_of(world, "Pod", f"main-broker-{broker}") for broker in range(3)]


def _await_waiting(world, what):
    """Waits until the Cluster is idle and reports `what` as waiting. Checks that no alert could fire."""
    cluster = cluster_until(
        world,
        lambda c: (
            c["status"]["phase"] == "Ready"
            and condition(c, "Progressing")["status"] == "False"
            and what in condition(c, "MaintenancePending").get("message", "")
        ),
        f"the status says: {what}",
    )
    equal(
        ("True", "False"),
        (condition(cluster)["status"], condition(cluster, "Degraded")["status"]),
        "Ready and Degraded",
    )
    eventually(
        lambda: world.metric("dohle_cluster_plan_steps") == 0, "no step counts for the alert DohlePlanStuck"
    )
    return cluster


def _close_window_after(world, action, **spec):
    """Opens the window briefly, and suspends the operator from its first `action` until the window has
    closed.
    """
    closes_s, since = int(time.time()) + SHORT_WINDOW_S, len(world.operator.lines)
    cluster = world.cluster(**{**world.base_spec, **spec})
    cluster["metadata"]["annotations"] = {OPEN_UNTIL: timestamp(closes_s)}
    world.write("cluster.yaml", cluster)
    world.wait_for_log(f"Cluster .*main: {action} ", since=since)
    world.operator.process.send_signal(signal.SIGSTOP)
    try:
        eventually(lambda: time.time() > closes_s, "the window has closed")
    finally:
        world.operator.process.send_signal(signal.SIGCONT)


class TestRestarts:
    def test_maintenance_restarts_wait_for_a_window(self, started):
        """A change reaches one broker in a short window, and the others in the regular one, even after a
        repair.
        """
        world, before = started, _pods(started)
        stream = start_stream(world, "orders", "orders", PARTITIONS)
        change = {"config": {"queued.max.requests": 400}}
        closed = weekly_window(TOMORROW, appliesTo="Restarts")
        edit_cluster(world, {OPEN_UNTIL: "soon"}, maintenance=closed, **change)
        cluster = _await_waiting(world, "The restart of 3 Pods waits")
        equal(
            {
                "restarts": {
                    "open": False,
                    "opensAt": timestamp(TOMORROW),
                    "closesAt": timestamp(TOMORROW + HOUR_S),
                },
                "rebalancing": {"open": True},
            },
            cluster["status"]["maintenance"],
            "status.maintenance",
        )
        equal(
            ("Serving", "WaitingForWindow"),
            (condition(cluster)["reason"], condition(cluster, "Progressing")["reason"]),
            "the reasons",
        )
        contains(
            planned_step(world, "RestartBroker", BLOCKER)["reason"],
            "queued.max.requests",
            "the reason of the restart",
        )
        contains(world.event("main", "WaitingForWindow"), f"{OPEN_UNTIL} is ignored", "the event")
        equal(before, _pods(world), "the Pods while the window is closed")

        _close_window_after(world, "RestartBroker", maintenance=closed, **change)
        contains(world.event("main", "WindowOpened"), "restarts", "the event")
        _await_waiting(world, "The restart of 2 Pods waits")
        outdated = [broker for broker, uid in enumerate(_pods(world)) if uid in before]
        equal(2, len(outdated), "the number of brokers that were not restarted")

        world.signal_broker(signal.SIGSTOP, broker=outdated[0])
        world.wait_for_log(f"Pod/main-broker-{outdated[0]}: the Pod returns with the last revision", LONG)
        world.until(
            "Pod",
            f"main-broker-{outdated[0]}",
            lambda pod: condition(pod).get("status") == "True",
            "the repaired broker is ready",
            LONG,
        )
        _await_waiting(world, "The restart of 2 Pods waits")
        equal(
            [before[outdated[1]]],
            [uid for uid in _pods(world) if uid in before],
            "the old Pods after the repair",
        )

        opens_s = minute_after(time.time() + 5)
        edit_cluster(world, maintenance=weekly_window(opens_s), **change)
        eventually(lambda: not set(before) & set(_pods(world)), "the last broker is restarted", LONG)
        check(time.time() >= opens_s, "the last broker was restarted before the window opened")
        cluster = cluster_until(
            world, lambda c: ready(c) and not condition(c, "MaintenancePending"), "nothing waits"
        )
        equal(
            {"open": True, "closesAt": timestamp(opens_s + HOUR_S)},
            cluster["status"]["maintenance"]["restarts"],
            "the open window",
        )
        finish_stream(world, stream, "orders", PARTITIONS)


class TestRebalancing:
    def test_maintenance_rebalancing_waits_for_a_window(self, started):
        """A new broker starts at once but gets replicas only within a window. Its removal does not wait."""
        world, before = started, _pods(started)
        stream = start_stream(world, "orders", "orders", PARTITIONS)
        spec = {"maintenance": weekly_window(TOMORROW), "balance": {"maxMovesInFlight": 1}}

        def replicas_on_new_broker():
            return sum(
                3 in replicas
                for name in ("orders", "__consumer_offsets")
                for replicas in replicas_of(world, name)
            )

        edit_cluster(world, brokers=4, **spec)
        await_scaled(world, [0, 1, 2, 3])
        cluster = _await_waiting(world, "Rebalancing waits")
        equal(
            {"open": False, "opensAt": timestamp(TOMORROW), "closesAt": timestamp(TOMORROW + HOUR_S)},
            cluster["status"]["maintenance"]["rebalancing"],
            "the window for rebalancing",
        )
        planned_step(world, "ReassignPartitions", BLOCKER)
        equal(0, replicas_on_new_broker(), "the replicas on the new broker while the window is closed")

        _close_window_after(world, "ReassignPartitions", brokers=4, **spec)
        _await_waiting(world, "Rebalancing waits")
        await_in_sync(world)
        # The operator may have been suspended in a pass that had already planned the second of about 40
        # moves.
        moved = replicas_on_new_broker()
        check(
            moved in (1, 2), f"{moved} replicas were moved, although the window closed after the first move"
        )

        edit_cluster(world, **spec)
        await_scaled(world, [0, 1, 2])
        equal(before, _pods(world), "the Pods of the first brokers")
        finish_stream(world, stream, "orders", PARTITIONS)

        cluster = edit_cluster(world, maintenance={**spec["maintenance"], "timeZone": "Europe/Berlim"})
        contains(
            condition(cluster, "Stalled")["message"],
            "Europe/Berlim",
            "the condition for an unknown time zone",
        )
        edit_cluster(world)
        check(
            "maintenance" not in cluster_ready(world)["status"],
            "status.maintenance remains without spec.maintenance",
        )
