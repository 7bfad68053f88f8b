"""Checks the statuses while a real file system has only its reserve left. Mounting it needs root."""

import contextlib
import shutil

from harness.process import run
from harness.scenario import check, contains
from local.world import LONG, World, topic

CAPACITY_BYTES = 64 << 20
RESERVE_BYTES = CAPACITY_BYTES // 4


def test_a_full_volume_is_named(tmp_path):
    with contextlib.ExitStack() as cleanup:
        world = World(tmp_path)
        volumes = world.state / "volumes"
        volumes.mkdir(parents=True)
        run(["mount", "-t", "tmpfs", "-o", f"size={CAPACITY_BYTES}", "tmpfs", volumes])
        cleanup.callback(run, ["umount", "--lazy", volumes])
        cleanup.callback(world.close)
        world.up(topic("orders", partitions=3), brokers=3)

        ballast = volumes / "ballast"
        ballast.write_bytes(bytes(shutil.disk_usage(volumes).free - RESERVE_BYTES))
        contains(world.not_ready("main", "VolumeFull", LONG, kind="Cluster"), "spec.storage", "the message")
        contains(
            world.not_ready("orders", "PartitionsUnwritable", LONG), "full volume", "the Topic's message"
        )
        code = world.kcat("-P", "-t", "orders", "-X", "message.timeout.ms=2000", stdin="no\n", check=False)[0]
        check(code != 0, "the cluster accepts records although its status denies that")

        ballast.unlink()
        world.ready("Cluster", "main", LONG)
        world.ready("Topic", "orders", LONG)
        world.produce("orders", ["yes"])
