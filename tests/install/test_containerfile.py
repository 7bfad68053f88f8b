"""Builds the Containerfile with Buildah, publishes the images, and compares them with those of
`make image`.
"""

import os
import shutil
import subprocess

import pytest

from harness import packages
from harness.process import die_with_parent, run
from install.commands import ALL_IMAGES, PROGRAMS, VERSION, Image, make
from install.system import BUILD_TIMEOUT_S, host_ccache, host_release


def context_with_prebuilt_programs(directory):
    """Returns a build context in which make copies the programs of build/bin instead of compiling them."""
    shutil.copytree(
        packages.ROOT,
        directory,
        symlinks=True,
        ignore=shutil.ignore_patterns(".git", "build", "build-*", "dohle-data", "dohle-local"),
    )
    (directory / "prebuilt").mkdir()
    run(["cp", *(packages.ROOT / "build/bin" / program for program in PROGRAMS), directory / "prebuilt"])
    # make prefers GNUmakefile to Makefile.
    (directory / "GNUmakefile").write_text("shipped-programs:\n\tmkdir build && mv prebuilt build/bin\n")
    return directory


@pytest.fixture(scope="class")
def storage(tmp_path_factory):
    """Returns the environment variables that give Buildah its own image storage."""
    directory = tmp_path_factory.mktemp("buildah")
    config = directory / "storage.conf"
    config.write_text(
        f'[storage]\ndriver = "overlay"\ngraphroot = "{directory}/graph"\nrunroot = "{directory}/run"\n'
        '[storage.options.overlay]\nskip_mount_home = "true"\n'
    )
    yield {"CONTAINERS_STORAGE_CONF": str(config), "TMPDIR": str(directory), "BUILDAH_ISOLATION": "chroot"}
    shutil.rmtree(directory)


@pytest.mark.story
class TestContainerfile:
    def test_builds_all_images(self, new_system, storage, tmp_path):
        base = new_system(host_release() or "12", "containerfile")
        context = packages.ROOT
        if os.environ.get("DOHLE_INSTALL_PREBUILT"):
            context = context_with_prebuilt_programs(tmp_path / "context")

        def buildah(*arguments):
            # The mounts of Buildah disappear with the namespace, even if the test is interrupted.
            with open(base.log, "a") as log:
                result = subprocess.run(
                    ["unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "buildah", *arguments],
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    env={**os.environ, **storage},
                    timeout=BUILD_TIMEOUT_S,
                    preexec_fn=die_with_parent,
                    check=False,
                )
            assert result.returncode == 0, (
                f"{base.log} ends with:\n{base.log.read_text(errors='replace')[-6000:]}"
            )

        buildah("from", "--name=base", "scratch")
        buildah("add", "base", base.root, "/")
        buildah("config", "--env=CCACHE_DIR=/ccache", f"--env=PATH={base.environment['PATH']}", "base")
        buildah("commit", "--rm", "base", "localhost/base")
        for program in ALL_IMAGES:
            buildah(
                "build",
                "--layers",
                "--network=host",
                f"--volume={host_ccache()}:/ccache",
                "--build-arg=BASE_IMAGE=localhost/base",
                f"--build-arg=JOBS={os.environ.get('JOBS', '')}",
                f"--target={program}",
                f"--tag=localhost/{program}:{VERSION}",
                "--build-arg=PRESET=release",
                context,
            )

    def test_push_publishes_them(self, registry, storage, helm):
        output = make("push", f"REGISTRY={registry}", "ENGINE=buildah", "PLAIN_HTTP=1", environment=storage)[
            1
        ]
        assert output.splitlines()[-1].startswith(f"helm install dohle oci://{registry}/charts/dohle ")

    def test_they_match_the_images_of_make_image(self, registry, tmp_path):
        make("image")
        for program in ALL_IMAGES:
            actual = Image(f"docker://{registry}/{program}:{VERSION}", tmp_path / program / "actual")
            expected = Image(
                f"oci-archive:{packages.ROOT}/build/image/{program}.tar", tmp_path / program / "expected"
            )
            assert actual.version() == f"{program.replace('kafka', 'broker')} {VERSION}"
            for setting in [
                "User",
                "Entrypoint",
                "Cmd",
                "WorkingDir",
                "Env",
                "ExposedPorts",
                "Volumes",
                "StopSignal",
            ]:
                assert (actual.config.get(setting) or None) == (expected.config.get(setting) or None), setting
            # Another distribution has other versions of the shared libraries.
            if host_release():
                assert actual.files == expected.files
