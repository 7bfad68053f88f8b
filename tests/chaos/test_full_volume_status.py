"""Checks the statuses while a real file system has only its reserve left. Mounting it needs root."""

import contextlib
import shutil

import pytest

from harness.process import run
from harness.scenario import check, contains
from harness.world import topic
from local.world import LONG, LocalWorld

CAPACITY_BYTES = 64 << 20
RESERVE_BYTES = CAPACITY_BYTES // 4


@pytest.fixture
def world(tmp_path):
    with contextlib.ExitStack() as cleanup:
        world = LocalWorld(tmp_path)
        volumes = world.state / "volumes"
        volumes.mkdir(parents=True)
        run(["mount", "-t", "tmpfs", "-o", f"size={CAPACITY_BYTES}", "tmpfs", volumes])
        cleanup.callback(run, ["umount", "--lazy", volumes])
        cleanup.callback(world.close)
        world.up(topic("orders", partitions=3), brokers=3)
        yield world


def _fill(world):
    """Uses all space except for the reserve, and returns the file that does so."""
    ballast = world.state / "volumes/ballast"
    ballast.write_bytes(bytes(shutil.disk_usage(ballast.parent).free - RESERVE_BYTES))
    return ballast


def _check_accepts_records(world):
    world.ready("Cluster", "main", LONG)
    world.ready("Topic", "orders", LONG)
    world.produce("orders", ["yes"])


def test_a_full_volume_is_named(world):
    ballast = _fill(world)
    contains(world.not_ready("main", "VolumeFull", LONG, kind="Cluster"), "spec.storage", "the message")
    contains(world.not_ready("orders", "PartitionsUnwritable", LONG), "full volume", "the Topic's message")
    code = world.kcat("-P", "-t", "orders", "-X", "message.timeout.ms=2000", stdin="no\n", check=False)[0]
    check(code != 0, "the cluster accepts records although its status denies that")
    ballast.unlink()
    _check_accepts_records(world)


@pytest.mark.parametrize("remedy", ["retention.ms", "deletionGracePeriodSeconds"])
def test_the_advice_for_a_full_volume_frees_space(world, remedy):
    world.write("logs.yaml", topic("logs", partitions=1))
    world.ready("Topic", "logs", LONG)
    world.produce("logs", ["x" * 10_000] * 800)
    _fill(world)
    advice = world.not_ready("main", "VolumeFull", LONG, kind="Cluster")
    contains(advice, "The largest topic on this broker is logs.", "the advice")
    contains(advice, remedy, "the advice")
    if remedy == "retention.ms":
        world.write("logs.yaml", topic("logs", partitions=1, config={remedy: "1000"}))
    else:
        world.write("logs.yaml", topic("logs", partitions=1, deletionGracePeriodSeconds=0))
        world.until("Topic", "logs", lambda found: remedy in found["spec"], "the grace period is set")
        world.delete("logs.yaml")
    _check_accepts_records(world)
