"""The fixtures of the robustness suite."""

import contextlib

import pytest

from harness.cluster import BOTH, Cluster
from interop.conftest import testbed  # noqa: F401


@pytest.fixture
def new_cluster(broker_kind, tmp_path):
    """Returns a function that creates a cluster of combined nodes.

    The test starts it, and the fixture kills it.
    """
    with contextlib.ExitStack() as clusters:

        def create(size=3, name="cluster", **options):
            nodes = {node_id: (broker_kind, BOTH) for node_id in range(1, size + 1)}
            return clusters.enter_context(Cluster(tmp_path / name, nodes, **options))

        yield create
