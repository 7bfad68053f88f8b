"""Tests that with `balance.mode: Approve` a plan waits until an annotation approves it by its id.

`kubectl dohle approve` sets the same annotation.
"""

from harness.scenario import equal, eventually
from local.clients import finish_stream, start_stream
from local.operations import await_scaled, replicas_of
from local.world import LONG, topic

PARTITIONS = 8


def _write(world, brokers, approved=None, **spec):
    cluster = world.cluster(brokers=brokers, balance={"mode": "Approve"}, **spec)
    cluster["metadata"]["annotations"] = {"dohle.dev/approve": approved} if approved else {}
    world.write("cluster.yaml", cluster)


def _waiting_plan(world):
    """Returns the id of the plan that waits for approval."""

    def waits(cluster):
        return any(
            "it waits for approval" in step.get("blockedBy", "") for step in cluster["status"].get("plan", [])
        )

    return world.until("Cluster", "main", waits, "a plan waits for approval", LONG)["status"]["balance"][
        "plan"
    ]


def test_balancing_approval_precedes_any_move(world):
    """A new broker gets replicas only after the right plan is approved, and clients see no error."""
    _write(world, 3)
    world.write("topics.yaml", topic("weighed", partitions=PARTITIONS, replicas=3))
    world.start()
    world.ready("Topic", "weighed", LONG)
    stream = start_stream(world, "weighed", "weighed", PARTITIONS)
    _write(world, 4)
    await_scaled(world, [0, 1, 2, 3])
    plan = _waiting_plan(world)
    # The accompanying config change shows when the operator has processed the approval of the wrong id.
    _write(world, 4, approved="another", config={"log.retention.ms": "7200000"})
    world.until(
        "Cluster",
        "main",
        lambda c: "log.retention.ms" in c["spec"].get("config", {}),
        "the file is read",
        LONG,
    )
    await_scaled(world, [0, 1, 2, 3])
    equal(plan, _waiting_plan(world), "the id of the waiting plan")
    equal([[0, 1, 2]] * PARTITIONS, replicas_of(world, "weighed"), "the replicas before the approval")
    _write(world, 4, approved=plan, config={"log.retention.ms": "7200000"})
    world.wait_for_log(f"ReassignPartitions .*plan {plan} is approved", LONG)
    world.until(
        "Cluster",
        "main",
        lambda c: c["status"].get("balance", {}).get("finished") == plan,
        "the plan is finished",
        LONG,
    )

    def moved():
        replicas = replicas_of(world, "weighed")
        return all(len(p) == 3 for p in replicas) and any(3 in p for p in replicas)

    eventually(moved, "the new broker has replicas and all reassignments are complete", LONG)
    finish_stream(world, stream, "weighed", PARTITIONS)
