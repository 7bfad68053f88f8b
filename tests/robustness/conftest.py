"""The fixtures of the robustness suite."""

import contextlib

import pytest

from harness.cluster import Cluster, combined
from interop.conftest import testbed  # noqa: F401


@pytest.fixture
def new_cluster(broker_kind, tmp_path):
    """Returns a function that creates a cluster of combined nodes.

    The test starts it, and the fixture kills it.
    """
    with contextlib.ExitStack() as clusters:

        def create(size=3, name="cluster", **options):
            nodes = combined(broker_kind, size)
            return clusters.enter_context(Cluster(tmp_path / name, nodes, **options))

        yield create
