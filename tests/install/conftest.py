"""Defines the fixtures of the installation tests. README.md describes the suite."""

import os
import pathlib
import shutil
import subprocess

import pytest

from harness import packages
from harness.broker import free_port
from harness.process import die_with_parent, run
from harness.scenario import eventually
from install.commands import make, registry_responds
from install.system import TIMEOUT_S, System


@pytest.fixture(scope="session", autouse=True)
def root_privileges():
    if os.geteuid() != 0:
        pytest.fail(
            "The installation tests need root, because they create and enter minimal systems.", pytrace=False
        )


@pytest.fixture(scope="class")
def new_system(tmp_path_factory):
    """Provides new_system(release, name), which returns a System that is deleted after the class or
    the test.
    """
    directory = tmp_path_factory.mktemp("systems")
    yield lambda release, name: System(release, directory / name, name)
    shutil.rmtree(directory)


@pytest.fixture(scope="session")
def package_directory(tmp_path_factory):
    """Runs `make package` and returns a copy of its output, which a later run does not replace."""
    make("package")
    return shutil.copytree(packages.ROOT / "build/package", tmp_path_factory.mktemp("native") / "package")


@pytest.fixture(scope="session")
def archive(package_directory):
    (path,) = package_directory.glob("*.tar.gz")
    return path


@pytest.fixture(scope="session")
def helm():
    return shutil.which("helm") or pathlib.Path(
        run([packages.ROOT / "tests/e2e/kube/lab", "programs"], timeout_s=4 * TIMEOUT_S)[1].splitlines()[-1],
        "helm",
    )


@pytest.fixture(scope="class")
def registry(tmp_path_factory):
    """Starts an empty registry without TLS and returns its address."""
    directory = tmp_path_factory.mktemp("registry")
    address = f"127.0.0.1:{free_port()}"
    config = directory / "config.yml"
    config.write_text(
        f"version: 0.1\nstorage: {{filesystem: {{rootdirectory: {directory}}}}}\n"
        f"http: {{addr: '{address}'}}\n"
    )
    with open(directory / "log", "w") as log:
        server = subprocess.Popen(
            ["docker-registry", "serve", config], stdout=log, stderr=log, preexec_fn=die_with_parent
        )
    try:
        eventually(lambda: registry_responds(address), f"the registry responds (see {directory}/log)", 300)
        yield address
    finally:
        server.kill()
        server.wait()
