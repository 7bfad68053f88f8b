"""Runs the README's two commands in a fresh clone on systems that hold only git and make.

These tests compile the whole tree. Follow their progress in build/install-logs/readme-debian*.log.
"""

import socket

import pytest

from harness import packages
from harness.process import run
from harness.scenario import eventually
from install.client import ADDRESS, Client
from install.system import BUILD_TIMEOUT_S, host_ccache

CLONE = "/src/dohle"
NOT_NEEDED_TO_RUN = {
    "libasio-dev",
    "libjemalloc-dev",
    "libjemalloc2",
    "libgtest-dev",
    "libgmock-dev",
    "libbenchmark-dev",
    "librapidcheck-dev",
    "default-jdk-headless",
    "maven",
    "kcat",
}


def check_address_is_free():
    host, port = ADDRESS.split(":")
    with socket.socket() as probe:
        assert probe.connect_ex((host, int(port))) != 0, (
            f"Stop the program that listens on {ADDRESS}. `make run` needs that address."
        )


@pytest.mark.story
class ReadmeCommands:
    """Holds the steps for one release.

    Each release has a subclass, so that a failure does not skip the other.
    """

    release = None

    @pytest.fixture(scope="class")
    @classmethod
    def system(cls, new_system):
        system = new_system(cls.release, f"readme-debian{cls.release}")
        system.mounts["/ccache"] = host_ccache()
        system.environment["CCACHE_DIR"] = "/ccache"
        run(
            ["git", "clone", "--no-local", "--single-branch", packages.ROOT, system.path(CLONE)],
            timeout_s=600,
        )
        return system

    def test_make_run_serves_a_real_client(self, system):
        assert not system.installed_packages() & {"g++", "cmake", "python3"}
        check_address_is_free()
        # The system shares the host's network, because make installs packages.
        with system.start("make", "run", cwd=CLONE) as make:

            def started():
                make.check_running()
                return system.path(f"{CLONE}/dohle-local").exists()

            eventually(started, "make has built the programs", BUILD_TIMEOUT_S, interval_s=1)
            client = Client(make).wait_until_ready(["orders", "clicks"])
            client.produce("orders", "hello")
            assert client.consume("orders") == ["hello"]
            # The data directory proves that the client did not reach another broker on the host.
            assert any(
                b"hello" in log.read_bytes()
                for log in system.path(f"{CLONE}/dohle-local").rglob("orders-*/*.log")
            )
            make.stop()

    def test_make_run_installed_no_test_dependencies(self, system):
        assert system.installed_packages() & NOT_NEEDED_TO_RUN == set()

    def test_make_test_passes(self, system):
        system.call("make", "test", cwd=CLONE, timeout_s=BUILD_TIMEOUT_S)


class TestDebian12(ReadmeCommands):
    release = "12"


class TestDebian13(ReadmeCommands):
    release = "13"
