"""Starts the single nodes that the benchmarks measure: Dohle, Apache Kafka and the bare loop of load/bare.h.

Each runs in its own directory on free loopback ports. The variables DOHLE_BROKER and DOHLE_LOAD select other
executables than those in build/bin.
"""

import contextlib
import functools
import json
import os
import pathlib
import signal
import subprocess
import time

from bench.engine import machine
from harness import certificates
from harness.broker import CLUSTER_ID, free_port
from harness.packages import ROOT
from harness.process import Child, Failure, die_with_parent, run

LOAD = pathlib.Path(os.environ.get("DOHLE_LOAD") or ROOT / "build/bin/dohle-load")
START_DEADLINE_S = 180
LOAD_DEADLINE_S = 600


def load_command(mode, port, **flags):
    words = [word for name, value in flags.items() for word in ("--" + name.replace("_", "-"), str(value))]
    return [str(LOAD), mode, "--port", str(port), *words]


def load(mode, port, **flags):
    """Runs the load generator and returns its results. Raises Failure if it fails."""
    output = run(load_command(mode, port, **flags), timeout_s=LOAD_DEADLINE_S)[1]
    return json.loads(output) if output.strip() else {}


@contextlib.contextmanager
def background_load(mode, directory, **flags):
    """Runs the load generator while the context is active, unless a limit in `flags` ends it earlier.

    Yields a dictionary that receives the results at the end. Raises Failure if the load fails.
    """
    result = {}
    child = Child(load_command(mode, **{"seconds": LOAD_DEADLINE_S, **flags}), directory / f"{mode}.log")
    try:
        yield result
        child.process.send_signal(signal.SIGINT)
        if child.finish() != 0:
            raise Failure(f"The load '{mode}' failed:\n{child.log_tail()}")
        result.update(json.loads(child.lines[-1]))
    finally:
        child.kill()


def tls_settings(directory):
    """Returns the properties that add the listeners EC and RSA, which differ in the type of their key."""
    authority = certificates.Authority(directory)
    listeners = "PLAINTEXT://127.0.0.1:{port},EC://127.0.0.1:{ec_port},RSA://127.0.0.1:{rsa_port}"
    return {
        "listeners": listeners + ",CONTROLLER://127.0.0.1:{controller_port}",
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EC:SSL,RSA:SSL",
        "ssl.keystore.type": "PEM",
        **{
            f"listener.name.{key}.ssl.keystore.location": str(authority.issue(key, key=key).pem)
            for key in ("ec", "rsa")
        },
    }


class Door:
    """Lets ClusterState use one listener both as the cluster and as its only node."""

    node_id = -1

    def __init__(self, port, host="localhost"):
        self.port, self.host = port, host

    def serves(self):
        return True

    def brokers(self):
        return [self]


def properties(data, port, controller_port, extra):
    """Returns the text of a server.properties that works for both brokers."""
    lines = {
        "process.roles": "broker,controller",
        "node.id": 1,
        "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller_port}",
        "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}",
        "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "log.dirs": data,
        "auto.create.topics.enable": "false",
        "offsets.topic.replication.factor": 1,
        "transaction.state.log.replication.factor": 1,
        "transaction.state.log.min.isr": 1,
        "log.segment.delete.delay.ms": 1000,
        # With the default of 50, opening thousands of connections takes minutes of retransmissions.
        "socket.listen.backlog.size": 4096,
        **extra,
    }
    return "".join(f"{key}={value}\n" for key, value in lines.items())


class Server:
    """Controls a server process. start() may be called again after kill(), and keeps the data."""

    name = ""

    def __init__(self, directory, settings=None):
        # Further properties of a broker. A value may name a port, such as {port}.
        self.settings = settings or {}
        self.directory = pathlib.Path(directory)
        self.process = None
        self.port = None

    @property
    def pid(self):
        return self.process.pid

    def cpu_s(self):
        return machine.cpu_s([self.pid])

    def prepare(self):
        """Does the setup that precedes the first start and must not be timed."""

    def command(self):
        raise NotImplementedError

    def start(self, topic=None, partition=0):
        """Starts the server and returns the seconds from exec to the first successful request.

        That request is a Produce request to `topic` if a topic is given, and otherwise a Metadata request.
        """
        flags = ["--topic", topic, "--partition", str(partition)] if topic else []
        first = subprocess.Popen(
            [str(LOAD), "first", "--port", str(self.port), *flags],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        try:
            first.stdout.readline()
            with open(self.directory / "output", "ab") as output:
                began = time.monotonic_ns()
                self.process = subprocess.Popen(
                    self.command(),
                    stdout=output,
                    stderr=output,
                    cwd=self.directory,
                    stdin=subprocess.DEVNULL,
                    preexec_fn=die_with_parent,
                )
            deadline = time.monotonic() + START_DEADLINE_S
            while True:
                try:
                    out, err = first.communicate(timeout=0.5)
                    break
                except subprocess.TimeoutExpired:
                    if self.process.poll() is not None or time.monotonic() > deadline:
                        raise Failure(f"{self.name} did not start: {self.tail()}") from None
        finally:
            first.kill()
            first.wait()
        if not out.strip():
            raise Failure(f"{self.name}: {err.strip()} {self.tail()}")
        return (json.loads(out)["monotonic_ns"] - began) * 1e-9

    def tail(self):
        path = self.directory / "output"
        return path.read_text(errors="replace")[-1500:] if path.exists() else ""

    def kill(self):
        if self.process and self.process.poll() is None:
            self.process.kill()
        if self.process:
            self.process.wait()


class Broker(Server):
    extra = {}

    def prepare(self):
        names = ("port", "controller_port", "metrics_port", "ec_port", "rsa_port")
        self.ports = {name: free_port() for name in names}
        self.port, self.metrics_port = self.ports["port"], self.ports["metrics_port"]
        self.config = self.directory / "server.properties"
        extra = {key: value.format(**self.ports) for key, value in {**self.extra, **self.settings}.items()}
        self.config.write_text(
            properties(self.directory / "data", self.port, self.ports["controller_port"], extra)
        )


class Dohle(Broker):
    name = "dohle"
    binary = pathlib.Path(os.environ.get("DOHLE_BROKER") or ROOT / "build/bin/dohle-broker")
    extra = {"metrics.port": "{metrics_port}"}

    @classmethod
    def preset(cls):
        """Returns the CMake preset of the executable, as the name of its build directory shows."""
        return cls.binary.resolve().parents[1].name.removeprefix("build").removeprefix("-") or "release"

    def prepare(self):
        super().prepare()
        run([self.binary, "storage", "format", "--standalone", "-t", CLUSTER_ID, "-c", self.config])

    def command(self):
        return [str(self.binary), str(self.config)]


class Baseline(Dohle):
    """Runs another build of Dohle's broker. The option --baseline sets `binary`."""

    name = "baseline"


@functools.cache
def class_path():
    return subprocess.run(
        [ROOT / "tests/support/kafka_jars.sh"], check=True, capture_output=True, text=True
    ).stdout.strip()


def java_of_apache(*arguments):
    """Returns a java command with the options of Apache Kafka's start script: a heap of 1 GB and G1."""
    return [
        "java",
        "-server",
        "-Xms1g",
        "-Xmx1g",
        "-XX:+UseG1GC",
        "-XX:MaxGCPauseMillis=20",
        "-XX:InitiatingHeapOccupancyPercent=35",
        "-XX:+ExplicitGCInvokesConcurrent",
        "-XX:MaxInlineLevel=15",
        "-Djava.awt.headless=true",
        "-cp",
        class_path(),
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
        *arguments,
    ]


class Apache(Broker):
    """Runs Apache Kafka 4.4.0 with the JVM options of its own start script."""

    name = "apache"

    def prepare(self):
        super().prepare()
        run(
            java_of_apache(
                "kafka.tools.StorageTool", "format", "--standalone", "-t", CLUSTER_ID, "-c", self.config
            )
        )

    def command(self):
        return java_of_apache("kafka.Kafka", str(self.config))


class Bare(Server):
    """Runs the bare loop of load/bare.h, which has no topics."""

    name = "bare"
    record_bytes = 1024

    def start(self, topic=None, partition=0):
        (self.directory / "data").mkdir(exist_ok=True)
        self.process = subprocess.Popen(
            [
                str(LOAD),
                "bare",
                "--directory",
                str(self.directory / "data"),
                "--record-bytes",
                str(self.record_bytes),
            ],
            stdout=subprocess.PIPE,
            text=True,
            preexec_fn=die_with_parent,
        )
        line = self.process.stdout.readline()
        if not line:
            raise Failure("the bare loop did not start")
        self.port = json.loads(line)["port"]
        return 0.0


KINDS = {kind.name: kind for kind in (Dohle, Apache, Bare, Baseline)}
