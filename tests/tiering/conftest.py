"""Provides clusters with a directory as their object store."""

import pytest

from harness.object_stores import Directory
from tiering.tiered_cluster import TieredCluster


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """Returns the running cluster of a module. A test must undo its changes to the brokers and the store."""
    directory = tmp_path_factory.mktemp("tiering")
    with TieredCluster(directory, Directory(directory / "store")) as cluster:
        yield cluster.start()
        cluster.check_alive()


@pytest.fixture
def cluster(tmp_path):
    """Returns a cluster of the test's own, which has not been started."""
    with TieredCluster(tmp_path, Directory(tmp_path / "store")) as own:
        yield own
        own.check_alive()
