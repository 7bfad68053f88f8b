"""Starts nodes with a wrong value of log.dirs, and checks that the mistake is reported and can be undone."""

import base64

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
        cluster.state.create_topic("orders", 1, 1)
        cluster.await_whole("orders")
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


def test_omitted_log_directory_causes_a_warning(new_cluster, tmp_path):
    """A broker warns when it recreates a replica whose directory is no longer listed."""
    cluster = new_cluster(size=1)
    node = cluster.nodes[1]
    node.overrides["log.dirs"] = f"{node.data},{tmp_path / 'second'}"
    cluster.start().state.create_topic("orders", 2, 1)
    eventually(lambda: list((tmp_path / "second").glob("orders-*")), "the second directory has a replica")
    [metadata_log] = node.data.glob("__cluster_metadata-0/*.log")
    second_id = next(
        line
        for line in (tmp_path / "second/meta.properties").read_text().splitlines()
        if line.startswith("directory.id=")
    )
    raw_id = base64.urlsafe_b64decode(second_id.partition("=")[2] + "==")
    # The broker's registration names the directory once, and the assignment of the replica names it again.
    eventually(
        lambda: metadata_log.read_bytes().count(raw_id) >= 2,
        "the controller knows the directory of the replica",
    )
    node.stop()
    node.overrides["log.dirs"] = str(node.data)
    node.start()
    eventually(
        lambda: "is not in log.dirs" in node.log_path.read_text(),
        "the broker warns about the missing directory",
    )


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
