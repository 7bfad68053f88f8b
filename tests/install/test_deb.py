"""Tests the Debian package."""

import configparser
import shlex

import pytest

from harness.process import run
from install.client import Client
from install.commands import PROGRAMS, VERSION
from install.system import TIMEOUT_S, host_release

CONFIG = "/etc/dohle/server.properties"
UNIT = "/lib/systemd/system/dohle-broker.service"


@pytest.fixture(scope="module")
def deb(package_directory):
    (path,) = package_directory.glob("*.deb")
    return path


def test_checksums_match(package_directory):
    assert run(["sha256sum", "--check", "SHA256SUMS"], cwd=package_directory)[1].count(": OK") == 2


def test_lintian_reports_no_errors_or_warnings(deb):
    # The project has no mailbox, so the package has no address unless its builder sets DEBEMAIL.
    no_address = "--suppress-tags=malformed-contact,bogus-mail-host-in-debian-changelog"
    run(["lintian", "--fail-on=error,warning", no_address, deb], timeout_s=TIMEOUT_S)


def start_service(system):
    """Starts the unit's command with the unit's user and working directory, without running systemd."""
    unit = configparser.ConfigParser(interpolation=None)
    unit.read(system.path(UNIT))
    service = unit["Service"]
    return system.start(
        "setpriv",
        f"--reuid={service['User']}",
        f"--regid={service['Group']}",
        "--init-groups",
        "--inh-caps=-all",
        "--ambient-caps=-all",
        *shlex.split(service["ExecStart"]),
        cwd=service["WorkingDirectory"],
        private_network=True,
    )


@pytest.mark.story
class TestLifeCycle:
    @pytest.fixture(scope="class")
    @classmethod
    def system(cls, new_system, deb):
        if not host_release():
            pytest.skip(
                "The package depends on the libraries of the host, which is neither Debian 12 nor Debian 13."
            )
        system = new_system(host_release(), "deb")
        system.mounts["/packages"] = deb.parent
        return system

    def test_installs_into_a_minimal_system(self, system, deb):
        system.apt("update")
        system.apt("install", f"/packages/{deb.name}")
        for program in PROGRAMS:
            assert system.run(program, "--version") == f"{program} {VERSION}\n"
        assert system.run("stat", "--format=%U:%G %a", "/var/lib/dohle") == "dohle:dohle 750\n"
        assert 0 < int(system.run("id", "-u", "dohle")) < 1000
        assert system.run("dpkg-query", "--show", "--showformat=${Conffiles}", "dohle").split()[0] == CONFIG

    def test_contains_manuals_and_completions(self, system):
        expected = {
            "/usr/bin/kubectl-dohle",
            "/usr/bin/kubectl_complete-dohle",
            "/usr/share/doc/dohle/copyright",
            "/usr/share/doc/dohle/CHANGELOG.md.gz",
        }
        for program in PROGRAMS:
            expected |= {
                f"/usr/share/man/man1/{program}.1.gz",
                f"/usr/share/bash-completion/completions/{program}",
                f"/usr/share/zsh/vendor-completions/_{program}",
                f"/usr/share/fish/vendor_completions.d/{program}.fish",
            }
        assert expected - set(system.run("dpkg-query", "--listfiles", "dohle").splitlines()) == set()

    def test_unit_is_valid_and_enabled(self, system):
        assert system.run("sh", "-c", f"systemd-analyze verify --man=no {UNIT} 2>&1") == ""
        assert system.run("systemctl", "is-enabled", "dohle-broker") == "enabled\n"

    def test_first_start_accepts_a_record(self, system):
        with start_service(system) as broker:
            client = Client(broker).wait_until_ready()
            client.produce("greetings", "hello")
            assert client.consume("greetings") == ["hello"]
            assert broker.stop() == 0

    def test_removal_keeps_the_configuration(self, system):
        system.apt("remove", "dohle")
        assert not system.path("/usr/bin/dohle-broker").exists()
        assert system.path(CONFIG).exists()

    def test_data_survives_a_purge_and_a_new_installation(self, system, deb):
        system.apt("purge", "dohle")
        assert not system.path(CONFIG).exists()
        system.apt("install", f"/packages/{deb.name}")
        with start_service(system) as broker:
            assert Client(broker).wait_until_ready(["greetings"]).consume("greetings") == ["hello"]
