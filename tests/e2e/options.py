"""Defines the command-line options of the end-to-end suite, and how its modules are given to workers.

pytest.ini loads this module as a plugin, because pytest parses the command line before it finds conftest.py.
"""

from xdist.scheduler import LoadScopeScheduling


class _WholeModules(LoadScopeScheduling):
    """Keeps the classes of an end-to-end module in one worker, because they share the module's Cluster."""

    def _split_scope(self, nodeid):
        return nodeid.partition("::")[0] if nodeid.startswith("e2e/") else super()._split_scope(nodeid)


def pytest_xdist_make_scheduler(config, log):
    return _WholeModules(config, log) if config.getvalue("dist") == "loadscope" else None


def pytest_addoption(parser):
    group = parser.getgroup("e2e", "tests on a real Kubernetes")
    group.addoption(
        "--lab-name",
        default="e2e",
        metavar="NAME",
        help=(
            "the name of the Kubernetes lab; labs with different names can run at the same time "
            "(default: e2e)"
        ),
    )
    group.addoption(
        "--lab-nodes",
        type=int,
        default=3,
        choices=range(1, 10),
        metavar="N",
        help="the number of nodes; with fewer than three, the three_brokers tests are skipped (default: 3)",
    )
    group.addoption(
        "--lab-kubernetes",
        metavar="VERSION",
        help="the release of Kubernetes, such as 1.29.4 (default: the one in tests/e2e/kube/packages.txt)",
    )
    group.addoption(
        "--keep-lab",
        action="store_true",
        help="leave the lab running at the end, and reuse a running lab after importing the present images",
    )
    group.addoption(
        "--accident-rounds",
        type=int,
        default=1,
        metavar="N",
        help="the number of random combinations of accidents (default: 1)",
    )
