"""Checks that a real file system is full when the recording rules predict it. Mounting it needs root."""

import contextlib

from demo.clients import Client
from harness.process import run
from harness.scenario import equal
from harness.world import topic
from local.estimates import check_prediction, predicted_time, start_prometheus, time_of
from local.world import LocalWorld

CAPACITY_BYTES = 48 << 20


def test_a_disk_is_full_at_the_predicted_time(tmp_path):
    with contextlib.ExitStack() as cleanup:
        world = LocalWorld(tmp_path)
        volumes = world.state / "volumes"
        volumes.mkdir(parents=True)
        run(["mount", "-t", "tmpfs", "-o", f"size={CAPACITY_BYTES}", "tmpfs", volumes])
        cleanup.callback(run, ["umount", "--lazy", volumes])
        cleanup.callback(world.close)
        world.up(topic("filling", partitions=3), brokers=3)
        world.cleanup.callback(Client.producer(world.bootstrap, "filling", 250, tmp_path).stop)
        prometheus = start_prometheus(world)

        made = time_of(
            lambda: len(prometheus.query("dohle_volume:used:ratio > 0.5")) == 3, "half of the disk is used"
        )
        predicted = predicted_time(prometheus, "dohle_volume:time_to_full:seconds")
        equal(
            [CAPACITY_BYTES] * 3,
            [row.value for row in prometheus.query("dohle_volume:capacity:bytes")],
            "the capacities",
        )
        full = time_of(lambda: prometheus.query("dohle_storage_errors_total > 0"), "a broker cannot write")
        check_prediction("The full disk", made, predicted, full)
