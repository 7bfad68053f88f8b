"""Cross-compiles and packages the programs for arm64, and runs the broker under qemu."""

import platform
import random
import subprocess

import pytest

from harness import packages
from harness.process import die_with_parent, run
from install.client import Client
from install.commands import IMAGES, PROGRAMS, VERSION, Image, make
from install.system import BUILD_TIMEOUT_S, TIMEOUT_S, Process, host_release

pytestmark = pytest.mark.skipif(
    platform.machine() != "x86_64" or not host_release(), reason="Cross-compiling needs Debian on x86-64."
)


@pytest.fixture(scope="module")
def qemu():
    return packages.command("qemu-aarch64-static", "qemu-user-static")


@pytest.fixture(scope="module")
def programs():
    make("deps-cross", "programs-for-arm64", timeout_s=BUILD_TIMEOUT_S)


def produce_and_consume(sandbox_arguments, log_path):
    """Starts a broker with bubblewrap in its own network, and checks that it returns what it has received."""
    # kcat computes the checksums on x86-64, so the broker refuses a batch if its own CRC-32C differs.
    records = ["grüß dich", random.Random(1).randbytes(50_000).hex()]
    command = ["bwrap", "--unshare-net", "--unshare-pid", "--die-with-parent", *sandbox_arguments]
    with open(log_path, "w") as log:
        sandbox = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=die_with_parent)
    try:
        broker = Process(sandbox, log_path)
        client = Client(broker).wait_until_ready()
        for record in records:
            client.produce("greetings", record)
        assert client.consume("greetings") == records
        assert broker.stop() == 0, broker.output()
    finally:
        sandbox.kill()
        sandbox.wait()


class TestImages:
    @pytest.fixture(scope="class")
    @classmethod
    def pull(cls, programs, registry, helm, tmp_path_factory):
        """Publishes the multi-platform images, and provides pull(program, architecture)."""
        make("push", "ARCHS=amd64 arm64", f"REGISTRY={registry}", "PLAIN_HTTP=1")
        return lambda program, architecture: Image(
            f"docker://{registry}/{program}:{VERSION}", tmp_path_factory.mktemp("image"), architecture
        )

    @staticmethod
    def container(image, qemu):
        """Returns the arguments with which bubblewrap runs the entry point among the image's own files."""
        mounts = ["--bind", image.root, "/", "--proc", "/proc", "--dev", "/dev", "--ro-bind", qemu, "/qemu"]
        return [*mounts, "--chdir", image.config["WorkingDir"], "/qemu", *image.config["Entrypoint"]]

    @pytest.mark.parametrize("program", IMAGES)
    def test_one_tag_runs_on_both_platforms(self, pull, qemu, program):
        assert pull(program, "amd64").version() == f"{program} {VERSION}"
        image = pull(program, "arm64")
        assert run(["bwrap", *self.container(image, qemu), "--version"])[1] == f"{program} {VERSION}\n"
        (openssl,) = image.root.glob("var/lib/dpkg/status.d/libssl3*")
        assert "\nArchitecture: arm64\n" in openssl.read_text()

    def test_variant_has_utilities_for_its_platform(self, pull, qemu):
        root = pull("dohle-kafka", "arm64").root
        for program in ("/bin/sh", "/bin/ls", "/opt/kafka/bin/kafka-topics.sh"):
            run(["bwrap", "--bind", root, "/", "--ro-bind", qemu, "/qemu", "/qemu", program, "--help"])

    def test_broker_returns_the_produced_records(self, pull, qemu, tmp_path):
        image = pull("dohle-broker", "arm64")
        produce_and_consume([*self.container(image, qemu), *image.config["Cmd"]], tmp_path / "broker.log")


class TestPackages:
    @pytest.fixture(scope="class")
    @classmethod
    def directory(cls, programs):
        make("package", "ARCHS=arm64")
        return packages.ROOT / "build/package"

    @pytest.fixture(scope="class")
    @classmethod
    def emulator(cls, programs, qemu):
        return [qemu, "-L", run([packages.ROOT / "packaging/sysroot.py", "arm64"])[1].strip()]

    @pytest.fixture(params=["deb", "archive"])
    def binaries(self, request, directory, tmp_path):
        """Unpacks a package and returns the directory of its programs."""
        if request.param == "deb":
            run(["dpkg-deb", "--extract", *directory.glob("*_arm64.deb"), tmp_path], timeout_s=TIMEOUT_S)
        else:
            run(["tar", "-xf", *directory.glob("*-arm64.tar.gz"), "-C", tmp_path], timeout_s=TIMEOUT_S)
        return next(tmp_path.glob("*/bin"))

    def test_deb_depends_on_the_libraries(self, directory):
        assert "libssl3" in run(["dpkg-deb", "--field", *directory.glob("*_arm64.deb"), "Depends"])[1]

    def test_every_program_starts(self, binaries, emulator):
        for program in PROGRAMS:
            assert run([*emulator, binaries / program, "--version"])[1] == f"{program} {VERSION}\n"

    def test_broker_returns_the_produced_records(self, binaries, emulator, tmp_path):
        sandbox = ["--dev-bind", "/", "/", "--proc", "/proc", "--chdir", tmp_path]
        produce_and_consume([*sandbox, *emulator, binaries / "dohle-broker"], tmp_path / "broker.log")
