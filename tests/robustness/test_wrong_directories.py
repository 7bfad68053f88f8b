"""Starts nodes with a wrong value of log.dirs, and checks that the mistake is reported and can be undone."""

import re
import subprocess

import pytest

from harness.cluster import BROKER, CONTROLLER, DOHLE, Cluster
from harness.scenario import check, contains, equal, eventually
from harness.wire import crc32c


def test_controller_with_an_empty_directory(tmp_path):
    """A broker stops instead of following a controller that has forgotten the cluster, and recovers
    with it.
    """
    with Cluster(tmp_path / "cluster", {1: (DOHLE, CONTROLLER), 2: (DOHLE, BROKER)}).start() as cluster:
        controller, broker = cluster.nodes[1], cluster.nodes[2]
        cluster.create_topic("orders", 1, 1)
        eventually(broker.partition_directory("orders", 0).is_dir, "the replica has a directory")
        broker.stop()
        controller.stop()

        controller.overrides["log.dirs"] = str(tmp_path / "typo")
        controller.forget()
        controller.start()
        broker.launch()
        eventually(lambda: not broker.alive(), "the broker stops")
        contains(broker.log_path.read_text(), "lacks the committed records", "the broker's log")
        check(broker.partition_directory("orders", 0).is_dir(), "The replica was renamed as a stray log.")

        controller.stop()
        controller.overrides["log.dirs"] = str(controller.data)
        controller.start()
        broker.start()
        cluster.await_whole("orders")
        equal([0], list(cluster.state.partitions("orders")), "the partitions")


def test_omitted_log_directory(new_cluster, tmp_path):
    """The only replica waits for a directory that is no longer listed, and the advice in the log works."""
    cluster = new_cluster(size=1)
    node = cluster.nodes[1]
    second = tmp_path / "second"
    both = node.overrides["log.dirs"] = f"{node.data},{second}"
    cluster.start().state.create_topic("orders", 2, 1)
    [directory] = eventually(lambda: list(second.glob("orders-*")), "the second directory has a replica")
    partition = int(directory.name.rpartition("-")[2])

    def is_served():
        return cluster.state.fetch(node, "orders", partition, 0)["errorCode"] == 0

    def restart(log_dirs):
        node.stop()
        node.overrides["log.dirs"] = log_dirs
        node.start()
        eventually(cluster.state.metadata, "the broker responds")

    restart(str(node.data))
    advice = eventually(
        lambda: re.search(r"`dohle-broker (storage .*) -c ", node.log_path.read_text()),
        "the broker explains why the replica is offline",
    )
    check(not is_served(), "The partition is served without its records.")
    restart(both)
    eventually(is_served, "the partition is served from its directory")

    restart(str(node.data))
    node.stop()
    properties = node.directory / "server.properties"
    subprocess.run([node.program.command(properties)[0], *advice[1].split(), "-c", properties], check=True)
    node.start()
    eventually(is_served, "the partition is served after its directory was given up")


def _raise_format_level(data):
    (data / "dohle-format-level").write_text("1\n")


def _damage_format_level(data):
    (data / "dohle-format-level").write_text("")


def _raise_manifest_version(data):
    manifest = data / "dohle-log-manifest"
    body = (1000).to_bytes(2, "big") + manifest.read_bytes()[6:]
    manifest.write_bytes(crc32c(body).to_bytes(4, "big") + body)


@pytest.mark.parametrize("upgrade", [_raise_format_level, _damage_format_level, _raise_manifest_version])
def test_newer_format_is_refused_and_left_unchanged(new_cluster, upgrade):
    cluster = new_cluster(size=1)
    node = cluster.nodes[1]
    cluster.start().state.create_topic("orders", 1, 1)
    eventually(node.partition_directory("orders", 0).is_dir, "the replica has a directory")
    node.stop()
    upgrade(node.data)

    def files():
        return {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()}

    before = files()
    node.launch()
    eventually(lambda: not node.alive(), "the broker stops")
    contains(node.log_path.read_text(), "A newer version of Dohle has written", "the broker's log")
    after = files()
    equal([], [path.name for path in before if after.get(path) != before[path]], "the changed files")
