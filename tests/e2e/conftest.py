"""Defines the fixtures of the end-to-end suite. All tests share one Kubernetes, which the first test starts.

The modules run in alphabetical order. test_uninstall.py must run last, because it removes the operator and
the quickstart.
"""

import contextlib
import itertools
import shutil
import time

import pytest

from e2e import deadlines
from e2e.disaster import Site
from e2e.kube.lab import Lab
from e2e.world import CHART, NAMESPACE, OPERATOR_NAMESPACE, PLUGIN, RELEASE, ROOT, World
from harness import packages
from harness.scenario import check

IMAGES = [ROOT / f"build/image/{program}.tar" for program in ("dohle-broker", "dohle-operator")]
_SITE_NUMBERS = itertools.count(1)


@pytest.fixture(scope="package")
def world(request):
    """Yields a World whose Kubernetes has Dohle's images. The tests run inside its network namespace."""
    for path in (*IMAGES, PLUGIN):
        check(path.exists(), f"{path.relative_to(ROOT)} does not exist. Run `make e2e`, which builds it.")
    config = request.config
    lab, keep = Lab(config.getoption("lab_name")), config.getoption("keep_lab")
    world = World(lab, packages.temporary_directory("e2e"))
    earlier_failures, passed = request.session.testsfailed, False
    with lab.reserved():
        try:
            if not keep:
                lab.down()
            with world.started(config.getoption("lab_nodes"), IMAGES):
                yield world
            passed = request.session.testsfailed == earlier_failures
        finally:
            if passed:
                shutil.rmtree(world.directory)
            elif (lab.state / "logs").exists():
                shutil.copytree(lab.state / "logs", world.directory / "logs")
                print(f"The logs of Kubernetes are in {world.directory}/logs.")
            if not keep:
                lab.down()


@pytest.fixture(scope="package")
def operator(world):
    """Installs the chart, and waits until the operator is ready."""
    # The API server builds its OpenAPI document on the first request. On a loaded machine, that can exceed
    # Helm's fixed timeout.
    world.kubectl("get", "--raw", "/openapi/v2", timeout_s=deadlines.HELM)
    world.helm(
        "upgrade",
        "--install",
        RELEASE,
        CHART,
        "-n",
        OPERATOR_NAMESPACE,
        "--create-namespace",
        "--reset-values",
        "--wait",
        "--timeout",
        f"{deadlines.HELM}s",
    )


@pytest.fixture(scope="package")
def quickstart(world, operator):
    """Applies manifests/samples/quickstart.yaml in the namespace NAMESPACE, and waits until everything is
    Ready.
    """
    world.namespace(NAMESPACE)
    started = time.monotonic()
    world.apply((ROOT / "manifests/samples/quickstart.yaml").read_text())
    world.ready("clusters", "quickstart", deadlines.CLUSTER_READY)
    for name in ("orders", "clicks"):
        world.ready("topics", name, deadlines.TOPIC_READY)
    world.note(f"kubectl apply to Ready: {time.monotonic() - started:.1f} s")


@pytest.fixture(scope="module")
def all_nodes(world, operator):
    """Lets the module's Pods run on every node. Otherwise, only the first two nodes accept Pods."""
    world.uncordon_all_nodes()
    yield
    world.cordon_spare_nodes()


@pytest.fixture
def site(world, all_nodes):
    """Yields a Site that is not started yet, and deletes its namespace after the test."""
    with contextlib.closing(Site(world, f"site-{next(_SITE_NUMBERS)}")) as created:
        yield created
