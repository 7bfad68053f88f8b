"""Runs Podman with Docker's API, in namespaces and a storage of its own."""

import contextlib
import os
import pathlib
import subprocess
import sys
import threading

from harness import network, packages
from harness.process import die_with_parent, run
from harness.scenario import eventually

sys.path.insert(0, str(packages.ROOT / "packaging"))
import architectures
import image

BROKER_IMAGE, KAFKA_IMAGE = (
    f"localhost/{name}:{image.version()}" for name in ("dohle-broker", "dohle-kafka")
)
PROMETHEUS_IMAGE = "localhost/prometheus:debian"
SOCKET = pathlib.Path("/run/docker.sock")
# The limits are explicit, because Podman's defaults need CAP_SYS_RESOURCE. The other settings avoid systemd.
SETTINGS = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
http_proxy = false
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
"""


def images():
    """Yields the archives of the broker's images, and of Debian's Prometheus in place of the official one."""
    for name in ("dohle-broker", "dohle-kafka"):
        yield image.build(
            image.PROGRAMS[name], [packages.ROOT / "build/bin/dohle-broker"], f"localhost/{name}"
        )
    program, native = pathlib.Path(packages.command("prometheus", "prometheus")), architectures.native()
    files = {"/prometheus": program, **native.libraries(program)}
    yield image.make_archive(
        PROMETHEUS_IMAGE,
        {"Entrypoint": ["/prometheus", "--config.file=/etc/prometheus/prometheus.yml"]},
        {native: {path: (0o755, 0, file.read_bytes()) for path, file in files.items()}},
    )


class Engine:
    """Sends commands to the Podman of started(). Docker's clients find it through `environment`."""

    def __init__(self, directory):
        self._compose = packages.conda_program("docker-compose", "5.5.1")
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(directory),
            "CONTAINERS_CONF": str(directory / "containers.conf"),
            "CONTAINERS_STORAGE_CONF": str(directory / "storage.conf"),
            "DOCKER_HOST": f"unix://{SOCKET}",
            "DOHLE_IMAGE": KAFKA_IMAGE,
            "PROMETHEUS_IMAGE": PROMETHEUS_IMAGE,
            "TESTCONTAINERS_CONNECTION_MODE": "docker_host",
            "TESTCONTAINERS_HOST_OVERRIDE": "127.0.0.1",
            # Both features would pull an image.
            "TESTCONTAINERS_CHECKS_DISABLE": "true",
            "TESTCONTAINERS_RYUK_DISABLED": "true",
        }
        (directory / "containers.conf").write_text(SETTINGS)
        (directory / "storage.conf").write_text(
            f'[storage]\ndriver = "overlay"\ngraphroot = "{directory}/storage"\nrunroot = "/run/storage"\n'
        )

    def podman(self, *arguments, **options):
        """Returns the exit code, the output and the errors."""
        return run(["podman", f"--url=unix://{SOCKET}", *arguments], env=self.environment, **options)

    def compose(self, file, *arguments, **options):
        """Returns the output of Docker Compose."""
        return run([self._compose, "--file", file, *arguments], env=self.environment, **options)[1]

    def clear(self):
        """Prints the logs of all containers, and removes the containers with their volumes and networks."""
        for name in self.podman("ps", "--all", "--format={{.Names}}")[1].split():
            print(f"=== {name}", *self.podman("logs", "--tail=40", name, check=False)[1:], sep="\n")
        self.podman("rm", "--all", "--force", "--time=0")
        self.podman("system", "prune", "--force", "--volumes")

    def run_health_checks(self, stopped):
        """Takes the place of the systemd timers with which Podman starts health checks."""
        while not stopped.wait(1):
            for name in self.podman("ps", "--quiet", "--filter=health=starting", check=False)[1].split():
                self.podman("healthcheck", "run", name, check=False)


@contextlib.contextmanager
def started(directory):
    """Yields an Engine. Until then the caller can download packages, and afterwards it has only loopback."""
    network.check_privileges()
    engine = Engine(directory)
    with network.private_namespaces(), contextlib.ExitStack() as stack:
        for path in ("/run", "/dev/shm"):
            run(["mount", "-t", "tmpfs", "none", path])
        # The bridge of Debian 12's Podman can take another MAC address when a container joins. Unless the
        # bridge announces that, the earlier containers lose their name server. Later versions have a fix:
        # https://github.com/containers/netavark/pull/833
        pathlib.Path("/proc/sys/net/ipv4/conf/all/arp_notify").write_text("1")
        # All containers end with the PID namespace, even if the test is killed.
        command = [
            "unshare",
            "--pid",
            "--mount-proc",
            "--kill-child",
            "bash",
            "-c",
            f"podman system service --time=0 unix://{SOCKET} & wait",
        ]
        log = stack.enter_context(open(directory / "podman.log", "w"))
        service = stack.enter_context(
            subprocess.Popen(
                command, env=engine.environment, stdout=log, stderr=log, preexec_fn=die_with_parent
            )
        )
        stack.callback(service.kill)
        eventually(lambda: engine.podman("version"), f"Podman answers (see {log.name})")
        for archive in images():
            (directory / "image.tar").write_bytes(archive)
            engine.podman("load", "--input", directory / "image.tar")
        stopped = threading.Event()
        checker = threading.Thread(target=engine.run_health_checks, args=[stopped])
        checker.start()
        stack.callback(checker.join)
        stack.callback(stopped.set)
        yield engine


def kcat(port, *arguments, properties=None, **options):
    settings = [f"-X{key}={value}" for key, value in (properties or {}).items()]
    return run(["kcat", "-b", f"127.0.0.1:{port}", *settings, *arguments], **options)


def write(port, text, properties=None):
    kcat(port, "-P", "-t", "orders", properties=properties, stdin=text)


def read(port, properties=None):
    return kcat(port, "-C", "-t", "orders", "-e", "-q", properties=properties)[1].split()
