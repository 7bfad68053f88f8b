"""Runs the Makefile's targets and reads back what they publish."""

import http.client
import json
import os
import re
import tarfile

from harness import packages
from harness.process import run
from install.system import TIMEOUT_S

VERSION = re.search(r"project\(dohle VERSION (\S+)", (packages.ROOT / "CMakeLists.txt").read_text()).group(1)
IMAGES = ["dohle-broker", "dohle-operator"]
ALL_IMAGES = [*IMAGES, "dohle-kafka"]
PROGRAMS = [*IMAGES, "dohle"]


def make(*arguments, check=True, environment=None, timeout_s=TIMEOUT_S):
    """Runs make on the programs that are already built. Returns the exit code, the output and the errors."""
    inherited = {
        name: value
        for name, value in os.environ.items()
        if name not in ("MAKEFLAGS", "MAKELEVEL", "REGISTRY", "ENGINE", "ARCHS", "KEY")
    }
    return run(
        ["make", "--old-file=shipped-programs", "PRESET=release", *arguments],
        cwd=packages.ROOT,
        env={**inherited, **(environment or {})},
        timeout_s=timeout_s,
        check=check,
    )


def registry_responds(address):
    connection = http.client.HTTPConnection(address, timeout=60)
    try:
        connection.request("GET", "/v2/")
        return connection.getresponse().status == 200
    except OSError:
        return False
    finally:
        connection.close()


class Image:
    """Copies an image from `source` with skopeo.

    `config` holds its settings, and `root` its unpacked files.
    """

    def __init__(self, source, directory, architecture=None):
        self.root = directory / "root"
        self.root.mkdir(parents=True)
        blobs = directory / "blobs"
        platform = [f"--override-arch={architecture}"] if architecture else []
        run(
            ["skopeo", *platform, "copy", "--src-tls-verify=false", source, f"dir:{blobs}"],
            timeout_s=TIMEOUT_S,
        )
        manifest = json.loads((blobs / "manifest.json").read_text())
        config, *layers = (
            blobs / blob["digest"].removeprefix("sha256:")
            for blob in [manifest["config"], *manifest["layers"]]
        )
        self.config = json.loads(config.read_text())["config"]
        self.files = {}  # Maps each path to its mode, owner and group.
        for layer in layers:
            run(
                ["tar", "--extract", "--numeric-owner", "--file", layer, "--directory", self.root],
                timeout_s=TIMEOUT_S,
            )
            with tarfile.open(layer) as tar:
                self.files.update(
                    {os.path.normpath(f"/{m.name}"): (oct(m.mode & 0o7777), m.uid, m.gid) for m in tar}
                )

    def version(self):
        """Runs the entry point, or else Kafka's start script, with --version as the image's user."""
        return run(
            [
                "chroot",
                f"--userspec={self.config['User']}",
                self.root,
                *(self.config.get("Entrypoint") or ["/opt/kafka/bin/kafka-server-start.sh"]),
                "--version",
            ]
        )[1].strip()
