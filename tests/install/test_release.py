"""Rehearses a release with a local registry and a temporary key, and verifies it as SECURITY.md describes.

Signing with the identity of the workflow and the provenance need GitHub, so these tests do not cover them.
"""

import argparse
import json
import os
import re
import shutil
import sys
import tarfile

import pytest

from harness import packages
from harness.broker import free_port
from harness.guide_commands import shell_commands
from harness.process import run
from install.commands import ALL_IMAGES, VERSION, Image, make
from install.system import TIMEOUT_S

sys.path.append(str(packages.ROOT / "packaging"))
import image
import sign
from architectures import Architecture

# Maps a part of the C++ and C symbols of a library that is compiled in to the start of its package's name.
SYMBOLS = {
    "N4absl": "libabsl",
    "N5boost": "libboost",
    "N3CLI": "libcli11",
    "N9protozero": "libprotozero",
    "XXH": "libxxhash",
    "N8nlohmann": "nlohmann-json",
}


def documented(part):
    """Returns the only command of SECURITY.md that contains `part`."""
    (command,) = (line for line in shell_commands("SECURITY.md", inline=False) if part in line)
    return command


def owners(libraries):
    """Returns the Debian packages that hold shared libraries with these file names."""
    assert libraries
    listed = run(["dpkg-query", "--search", *(f"*-linux-gnu/{name}" for name in libraries)])[1]
    return set(re.findall(r"^([^\s:]+):\S+ /", listed, re.MULTILINE))


def assert_names_the_compiled_in_libraries(listed, *programs):
    symbols = run(["nm", *(packages.ROOT / "build/bin" / program for program in programs)], timeout_s=600)[1]
    for symbol, package in SYMBOLS.items():
        assert symbol not in symbols or any(name.startswith(package) for name in listed), package


class Release:
    """Holds a user's directory with the public key and the packages, and runs the user's commands in it."""

    def __init__(self, directory, registry):
        self.directory = directory
        self.registry = registry
        # Go's programs bypass a proxy for loopback. Every other request fails at this closed port.
        proxy = f"http://127.0.0.1:{free_port()}"
        self.offline = {
            **dict.fromkeys(["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"], proxy),
            **dict.fromkeys(["NO_PROXY", "no_proxy", "COSIGN_PASSWORD"], ""),
        }
        self.path = f"{sign.program('cosign').parent}:{os.environ['PATH']}"

    def shell(self, command, directory=None, check=True):
        """Returns the exit code, the output and the errors."""
        variables = {"PATH": self.path, "REGISTRY": self.registry, "VERSION": VERSION}
        return run(
            ["bash", "-ec", f"{documented('--key=')}\n{command}"],
            cwd=directory or self.directory,
            env={**os.environ, **self.offline, **variables},
            timeout_s=TIMEOUT_S,
            check=check,
        )

    def assert_rejects(self, command, reason, directory=None):
        code, output, errors = self.shell(command, directory, check=False)
        assert code != 0 and re.search(reason, output + errors), output + errors


VERIFY_IMAGE = documented('cosign verify $SIGNER "$REGISTRY/dohle-broker')
VERIFY_CHART = documented('cosign verify $SIGNER "$REGISTRY/charts/')
VERIFY_BILL = documented("cosign verify-attestation")
VERIFY_CHECKSUMS = documented("cosign verify-blob")
VERIFY_PACKAGES = documented("sha256sum --check")


class TestRelease:
    @pytest.fixture(scope="class")
    @classmethod
    def release(cls, registry, helm, package_directory, tmp_path_factory):
        release = Release(tmp_path_factory.mktemp("release"), f"{registry}/team")
        sign.program("syft")  # The installation needs the network.
        release.shell("cosign generate-key-pair")
        # Other tests may have replaced the packages since the fixture made its copy.
        shutil.copytree(package_directory, packages.ROOT / "build/package", dirs_exist_ok=True)
        make("push", f"REGISTRY={release.registry}", "PLAIN_HTTP=1")
        make("sign", f"KEY={release.directory}/cosign.key", "PLAIN_HTTP=1", environment=release.offline)
        shutil.copytree(packages.ROOT / "build/package", release.directory, dirs_exist_ok=True)
        return release

    @pytest.mark.parametrize("program", ALL_IMAGES)
    def test_image_is_signed_and_its_bill_names_its_libraries(self, release, program, tmp_path):
        release.shell(VERIFY_IMAGE.replace("dohle-broker", program))
        output = release.shell(f"{VERIFY_BILL.replace('dohle-broker', program)}\n{documented('jq ')}")[1]
        listed = dict(line.split() for line in output.splitlines())
        pulled = Image(f"docker://{release.registry}/{program}:{VERSION}", tmp_path)
        libraries = [os.path.basename(path) for path in pulled.files if re.search(r"/lib[^/]*\.so\.", path)]
        assert owners(libraries) <= listed.keys()
        assert listed["libc6"] == run(["dpkg-query", "--show", "--showformat=${Version}", "libc6"])[1]
        programs = ["dohle-broker", "dohle"] if program == "dohle-kafka" else [program]
        assert_names_the_compiled_in_libraries(listed, *programs)

    @pytest.mark.parametrize("chart", ["dohle", "dohle-cluster"])
    def test_chart_is_signed(self, release, chart):
        release.shell(VERIFY_CHART.replace("charts/dohle", f"charts/{chart}"))

    def test_packages_and_their_bills_are_signed(self, release):
        assert release.shell(f"{VERIFY_CHECKSUMS}\n{VERIFY_PACKAGES}")[1].count(": OK") == 4

    @pytest.mark.parametrize("kind", ["deb", "tar.gz"])
    def test_bill_of_a_package_names_its_libraries(self, release, archive, kind):
        (bill,) = release.directory.glob(f"*.{kind}.spdx.json")
        listed = {entry["name"] for entry in json.loads(bill.read_text())["packages"]}
        assert_names_the_compiled_in_libraries(listed, "dohle-broker", "dohle-operator", "dohle")
        assert "libjs-chart.js" in listed and "libc6" not in listed
        assert "pkg:deb/" in bill.read_text()  # Scanners look vulnerabilities up by these URLs.
        if kind == "tar.gz":
            with tarfile.open(archive) as tar:
                libraries = [os.path.basename(name) for name in tar.getnames() if "/lib/dohle/lib" in name]
            assert owners(libraries) <= listed

    def test_changed_package_or_checksum_is_rejected(self, release, archive, tmp_path):
        copy = shutil.copytree(release.directory, tmp_path / "copy")
        with open(copy / archive.name, "ab") as file:
            file.write(b"\0")
        release.assert_rejects(VERIFY_PACKAGES, f"{archive.name}: FAILED", copy)
        release.shell(f"sha256sum {archive.name} >SHA256SUMS\n{VERIFY_PACKAGES}", copy)
        release.assert_rejects(VERIFY_CHECKSUMS, "invalid signature|does not match", copy)

    def test_another_signer_is_rejected(self, release, tmp_path):
        release.shell(f"cosign generate-key-pair\ncp {release.directory}/SHA256SUMS* .", tmp_path)
        for command in VERIFY_IMAGE, VERIFY_CHART, VERIFY_BILL, VERIFY_CHECKSUMS:
            release.assert_rejects(command, "failed to verify|could not verify|no matching", tmp_path)

    @pytest.mark.parametrize(
        "name, other, commands",
        [
            ("dohle-broker", "dohle-operator", [VERIFY_IMAGE, VERIFY_BILL]),
            ("charts/dohle", "charts/dohle-cluster", [VERIFY_CHART]),
        ],
        ids=["image", "chart"],
    )
    def test_other_content_under_a_tag_is_rejected(self, release, name, other, commands):
        source, target = (
            f"docker://{release.registry}/{x}" for x in (f"{other}:{VERSION}", f"{name}:changed")
        )
        run(["skopeo", "copy", "--src-tls-verify=false", "--dest-tls-verify=false", source, target])
        for command in commands:
            release.assert_rejects(
                f"VERSION=changed\n{command}", "no signatures found|no matching attestations"
            )

    def test_each_platform_of_an_image_gets_its_own_bill(self, release, tmp_path, monkeypatch):
        """Uses an image without programs, so that nothing must be cross-compiled."""
        file_systems = {}
        for name in "amd64", "arm64":
            record = f"Package: lib{name}\nStatus: install ok installed\nVersion: 1\nArchitecture: {name}\n"
            files = image.inventory({f"lib{name}": record})
            file_systems[Architecture(name, "")] = {path: (0o644, 0, data) for path, data in files.items()}
        (tmp_path / "image.tar").write_bytes(image.make_archive(f"localhost/x:{VERSION}", {}, file_systems))
        repository = f"{release.registry}/platforms/dohle-broker"
        release.shell(
            "skopeo copy --all --dest-tls-verify=false --digestfile=digest "
            f"oci-archive:image.tar docker://{repository}:{VERSION}",
            tmp_path,
        )
        for name, value in release.offline.items():
            monkeypatch.setenv(name, value)
        options = argparse.Namespace(key=release.directory / "cosign.key", plain_http=True)
        sign.sign_published(repository, (tmp_path / "digest").read_text(), options)
        output = release.shell(f"REGISTRY+=/platforms\n{VERIFY_IMAGE}\n{VERIFY_BILL}\n{documented('jq ')}")[1]
        assert {"libamd64 1", "libarm64 1"} <= set(output.splitlines())
