"""Defines the fixtures of the end-to-end suite.

Many tests restart the operator, stop a node or delete a CRD, so each pytest-xdist worker starts its own
Kubernetes and runs one module at a time in it. A worker takes the slow modules first, and the others in
alphabetical order. test_cluster_crd_deleted.py must run before the first use of the quickstart, and
test_uninstall.py must run last, because it removes the operator.

A module gets its own namespace from `world`. It can override that fixture with `fresh_world`, which is a
namespace for each test, or with `quickstart`.
"""

import contextlib
import itertools
import shutil
import time

import pytest

from e2e.kube.lab import Lab
from e2e.world import OPERATOR_NAMESPACE, PLUGIN, ROOT, SAMPLES, KubernetesWorld
from harness import packages
from harness.scenario import check
from harness.world import topic

IMAGES = [ROOT / f"build/image/{program}.tar" for program in ("dohle-broker", "dohle-operator")]
_NUMBERS = itertools.count(1)


@pytest.fixture(scope="package")
def kubernetes(request, worker_id):
    """Yields the World of the default namespace. The tests run inside the lab's network namespace."""
    for path in (*IMAGES, PLUGIN):
        check(path.exists(), f"{path.relative_to(ROOT)} does not exist. Run `make e2e`, which builds it.")
    config = request.config
    worker = "" if worker_id == "master" else f"-{worker_id}"
    keep = config.getoption("keep_lab")
    # After an interrupt, pytest-xdist kills a worker before its fixtures have been torn down.
    lab = Lab(config.getoption("lab_name") + worker, lasting=keep)
    directory = packages.temporary_directory("e2e")
    (directory / "default").mkdir()
    earlier_failures, passed = request.session.testsfailed, False
    with lab.reserved():
        try:
            if not keep:
                lab.down()
            world = KubernetesWorld(lab, directory / "default")
            with world.connected(config.getoption("lab_nodes"), IMAGES, config.getoption("lab_kubernetes")):
                yield world
            passed = request.session.testsfailed == earlier_failures
        finally:
            if passed:
                shutil.rmtree(directory)
            elif (lab.state / "logs").exists():
                shutil.copytree(lab.state / "logs", directory / "logs")
                print(f"The logs of Kubernetes are in {directory}/logs.")
            if not keep:
                lab.down()


@pytest.fixture(scope="package")
def operator(kubernetes):
    """Installs the chart, and waits until the operator is ready."""
    # The API server builds its OpenAPI document on the first request. On a loaded machine, that can exceed
    # Helm's fixed timeout.
    kubernetes.kubectl("get", "--raw", "/openapi/v2")
    kubernetes.at(OPERATOR_NAMESPACE).create().upgrade_operator("--install", "--reset-values")


@pytest.fixture(scope="module")
def world(request, kubernetes, operator):
    """Yields the World of a new namespace. The module's variable PLACE can choose its name."""
    name = getattr(request.module, "PLACE", request.path.stem.replace("_", "-"))
    with contextlib.closing(kubernetes.at(name).create()) as created:
        yield created


@pytest.fixture
def fresh_world(kubernetes, operator):
    """Yields the World of a new namespace for one test."""
    with contextlib.closing(kubernetes.at(f"test-{next(_NUMBERS)}").create()) as created:
        yield created


@pytest.fixture(scope="package")
def quickstart(kubernetes, operator):
    """Yields a World with manifests/samples/quickstart.yaml, which several modules share."""
    with contextlib.closing(kubernetes.at("shop").create()) as world:
        world.name, started = "quickstart", time.monotonic()
        world.apply((SAMPLES / "quickstart.yaml").read_text())
        world.await_up(topic("orders"), topic("clicks"))
        print(f"kubectl apply to Ready: {time.monotonic() - started:.1f} s")
        yield world


@pytest.fixture(scope="module")
def all_nodes(kubernetes, operator):
    """Lets the module's Pods run on every node. Otherwise, only the first two nodes accept Pods."""
    kubernetes.uncordon_all_nodes()
    yield
    kubernetes.cordon_spare_nodes()
