"""Tests that a Cluster reports lost records until they are acknowledged, while the operator keeps working."""

import shutil

from harness.scenario import contains, equal, eventually
from harness.tool import Tool
from harness.world import condition, topic
from local.operations import uid_of, volume_of
from local.world import LONG


def _await_phase(world, phase, degraded):
    return world.cluster_until(
        lambda c: (c["status"]["phase"], condition(c, "Degraded").get("reason")) == (phase, degraded),
        f"the phase is {phase}, and Degraded has the reason {degraded}",
    )


class TestLostRecords:
    def test_the_cluster_is_degraded_until_the_loss_is_acknowledged(self, world, tmp_path):
        world.up(topic("orders", partitions=1, replicas=1), brokers=1)
        world.produce("orders", ["order"])
        world.write("cluster.yaml", world.cluster(brokers=1, hibernated=True))
        _await_phase(world, "Hibernated", "Hibernated")
        equal(None, world.broker_pid(), "the process id of the hibernated broker")
        shutil.rmtree(volume_of(world, 0) / "log/orders-0")
        world.write("cluster.yaml", world.cluster(brokers=1))
        cluster = _await_phase(world, "Degraded", "RecordsLost")
        contains(condition(cluster, "RecordsLost")["message"], "orders-0", "the message")
        equal("True", condition(cluster)["status"], "the condition Ready")
        world.event("main", "RecordsLost")

        before = uid_of(world, "Pod", "main-broker-0")
        manifest = world.cluster(brokers=1, config={"queued.max.requests": "400"})
        world.write("cluster.yaml", manifest)
        eventually(lambda: uid_of(world, "Pod", "main-broker-0") != before, "the broker is restarted", LONG)
        world.ready("Cluster", "main", LONG)
        _await_phase(world, "Degraded", "RecordsLost")

        Tool(tmp_path, world.bootstrap)("cluster", "acknowledge-loss", "--all", "--yes")
        equal({}, condition(_await_phase(world, "Ready", "Healthy"), "RecordsLost"), "the condition")
        world.event("main", "LossesAcknowledged")
