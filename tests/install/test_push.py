"""Tests `make push` against a local registry."""

import os
import re
import shlex

import pytest

from harness import packages
from harness.broker import free_port
from harness.process import run
from install.commands import ALL_IMAGES, IMAGES, VERSION, Image, make


@pytest.mark.parametrize(
    "arguments, message",
    [
        ([], "REGISTRY is not set"),
        (["REGISTRY=https://registry.example.com", "ENGINE=docker"], "is not HOST[:PORT][/PATH]"),
        (["REGISTRY=team", "ENGINE=docker"], "is not HOST[:PORT][/PATH]"),
    ],
    ids=["missing", "url", "no_host"],
)
def test_rejects_an_invalid_registry(arguments, message):
    code, output, errors = make("push", *arguments, check=False)
    assert (code, output) == (2, "")
    assert message in errors


def test_uses_the_helm_on_the_path_and_reports_its_failure(tmp_path):
    for name, code in {"docker": 0, "helm": 1}.items():
        (tmp_path / name).write_text(f'#!/bin/sh\necho "called {name} $*"\nexit {code}\n')
        (tmp_path / name).chmod(0o755)
    address = f"localhost:{free_port()}"
    code, output, errors = make(
        "push",
        f"REGISTRY={address}",
        "ENGINE=docker",
        "PLAIN_HTTP=1",
        check=False,
        environment={"PATH": f"{tmp_path}:{os.environ['PATH']}"},
    )
    assert f"called docker push {address}/dohle-broker:{VERSION}\n" in errors
    assert "called helm package" in errors
    assert code != 0 and "helm install" not in output


class TestPublished:
    @pytest.fixture(scope="class")
    @classmethod
    def command(cls, registry, helm):
        """Publishes everything and returns the words of the printed command."""
        return shlex.split(make("push", f"REGISTRY={registry}/team", "PLAIN_HTTP=1")[1].splitlines()[-1])

    @pytest.mark.parametrize("program", ALL_IMAGES)
    def test_image_can_be_pulled_and_run(self, command, registry, tmp_path, program):
        pulled = Image(f"docker://{registry}/team/{program}:{VERSION}", tmp_path / "pulled")
        built = Image(f"oci-archive:{packages.ROOT}/build/image/{program}.tar", tmp_path / "built")
        assert (pulled.config, pulled.files) == (built.config, built.files)
        assert pulled.version() == f"{program.replace('kafka', 'broker')} {VERSION}"

    def test_printed_command_uses_the_published_images(self, command, registry, helm):
        assert command[:2] == ["helm", "install"]
        manifests = run([helm, "template", *command[2:], "--kube-version=1.30.0"], timeout_s=600)[1]
        assert set(re.findall(r"image(?:: |=)(\S+/\S+)", manifests)) == {
            f"{registry}/team/{name}:{VERSION}" for name in IMAGES
        }

    def test_cluster_chart_uses_the_published_image(self, command, registry, helm):
        manifests = run(
            [
                helm,
                "template",
                "example",
                f"oci://{registry}/team/charts/dohle-cluster",
                "--version",
                VERSION,
                "--plain-http",
                "--kube-version=1.30.0",
            ],
            timeout_s=600,
        )[1]
        assert set(re.findall(r"image: (\S+)", manifests)) == {f"{registry}/team/dohle-operator:{VERSION}"}
