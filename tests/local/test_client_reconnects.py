"""Tests that the operator gives clients time to reconnect between the restarts of brokers."""

from harness.scenario import check, equal, eventually
from local.world import LONG


def test_restarts_wait_for_clients_of_brokers_that_have_just_started(module_world):
    def pids():
        return {world.broker_pid(broker=broker) for broker in (0, 1)}

    def request_restart(seconds):
        spec = {"config": {"queued.max.requests": "401"}, "roll": {"clientReconnectSeconds": seconds}}
        world.write("cluster.yaml", world.cluster(brokers=2, **spec))

    def waits(cluster):
        return any(
            "time to reconnect" in step.get("blockedBy", "") for step in cluster["status"].get("plan", [])
        )

    world = module_world.up(brokers=2)
    before = pids()
    request_restart(3600)
    world.until("Cluster", "main", waits, "the plan explains the wait")
    equal(before, pids(), "the process ids during the wait")
    request_restart(1)
    eventually(lambda: not pids() & (before | {None}), "both brokers restart", LONG)
    check(not waits(world.ready("Cluster", "main", LONG)), "the plan still waits")
