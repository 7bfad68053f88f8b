"""Runs a single Dohle or Apache Kafka broker in its own directory, on ports that are chosen at run time."""

import contextlib
import os
import random
import re
import signal
import socket
import struct
import subprocess
import time
import urllib.request

from . import java, packages, wire
from .process import PATIENCE, Failure, die_with_parent, run
from .scenario import eventually

CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
_TIERING_PLUGIN = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"

# The base configuration. It lowers the Kafka defaults that would only make the tests wait.
_BASE = {
    "process.roles": "broker,controller",
    "node.id": "1",
    "controller.listener.names": "CONTROLLER",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.num.partitions": "3",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "broker.heartbeat.interval.ms": "500",
    "group.initial.rebalance.delay.ms": "0",
    "group.min.session.timeout.ms": "500",
    "group.consumer.min.session.timeout.ms": "500",
    "group.consumer.session.timeout.ms": "2000",
    "group.consumer.min.heartbeat.interval.ms": "200",
    "group.consumer.heartbeat.interval.ms": "300",
    "log.segment.delete.delay.ms": "1000",
    "log.retention.check.interval.ms": "1000",
}


def held_port():
    """Returns a bound socket that reserves a random port until it is closed.

    Other calls cannot take the port. A server that sets SO_REUSEADDR, as both brokers do, can still listen on
    it.
    """
    while True:
        port = random.randrange(12000, 32000)
        holder = socket.socket()
        try:
            # Bind before setting SO_REUSEADDR, so that the call fails if another test has reserved the port.
            holder.bind(("127.0.0.1", port))
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            return holder
        except OSError:
            holder.close()


_RESERVED_PORTS = []


def free_port():
    """Returns a port for a server that a test starts.

    It stays reserved until this process ends, so no other test can take it.
    """
    _RESERVED_PORTS.append(held_port())
    return _RESERVED_PORTS[-1].getsockname()[1]


def answers(port, host="127.0.0.1", tls=None):
    """Returns whether a Kafka broker at this address responds to an ApiVersions v0 request."""
    try:
        with contextlib.closing(wire.Connection(port, 2 * PATIENCE, host, tls)) as connection:
            connection.send(struct.pack(">hhih", 18, 0, 1, -1))
            return connection.receive() is not None
    except OSError:
        return False


class Broker:
    """Controls one broker process. A restart reuses the same directory and ports.

    Subclasses implement format() and command(). `overrides` maps property names to values that replace the
    base configuration.
    """

    name = "?"
    cluster_id = CLUSTER_ID
    heap = "512m"  # The maximum heap size. It applies only to Apache Kafka.

    def __init__(self, directory, overrides=None):
        self.directory = directory
        self.data = directory / "data"
        self.log_path = directory / f"{self.name}.log"
        self.overrides = overrides or {}  # A value of None removes the property.
        self.port = self.controller_port = None
        self.listener = "PLAINTEXT"  # The name of the client listener.
        self.tls = None  # The ssl.SSLContext with which the harness connects. See certificates.py.
        self.process = None
        self.environment = {}  # Additional environment variables of the broker process.
        self.prefix = ()  # The arguments that precede the broker's command, such as nsenter.
        directory.mkdir(parents=True, exist_ok=True)

    @property
    def bootstrap(self):
        return f"localhost:{self.port}"

    def write_properties(self):
        # After a kill, Apache Kafka rejects the new registration until the old session has ended. A short
        # session saves that wait, but can expire on a busy machine, so only a restart gets one.
        is_restart = (self.data / "__cluster_metadata-0/quorum-state").exists()
        properties = {
            **_BASE,
            "broker.session.timeout.ms": "2500" if is_restart else "9000",
            "controller.quorum.bootstrap.servers": f"localhost:{self.controller_port}",
            "listeners": (
                f"{self.listener}://localhost:{self.port},CONTROLLER://localhost:{self.controller_port}"
            ),
            "advertised.listeners": f"{self.listener}://localhost:{self.port}",
            "log.dirs": str(self.data),
            **self.overrides,
        }
        path = self.directory / "server.properties"
        path.write_text("".join(f"{k}={v}\n" for k, v in properties.items() if v is not None))
        return path

    def format(self, properties, *words):
        """Formats the log directories. `words` are the storage tool's options for voters and features."""
        raise NotImplementedError

    def command(self, properties):
        raise NotImplementedError

    def launch(self, properties):
        """Starts the process without waiting for it."""
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.prefix, *self.command(properties)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.directory,
                env={**os.environ, **self.environment},
                preexec_fn=die_with_parent,
            )

    def start(self, timeout_s=120):
        """Starts the broker and waits until it answers requests."""
        if self.port is None:
            self.port, self.controller_port = free_port(), free_port()
        properties = self.write_properties()
        if not (self.data / "meta.properties").exists():
            self.format(properties, "--standalone")
        self.launch(properties)
        end = time.monotonic() + timeout_s * PATIENCE
        while self.process.poll() is None and time.monotonic() < end:
            if answers(self.port, tls=self.tls):
                return self
            time.sleep(0.02)
        if self.process.poll() is None:
            self.kill()
            raise Failure(f"{self.name} did not respond within {timeout_s} s of starting\n{self.log_tail()}")
        raise Failure(
            f"{self.name} ended with code {self.process.returncode} during startup\n{self.log_tail()}"
        )

    def stop(self, timeout_s=60):
        """Sends SIGTERM and waits for the broker to exit. Raises Failure unless it exits cleanly in time."""
        self.process.send_signal(signal.SIGTERM)
        try:
            code = self.process.wait(timeout_s * PATIENCE)
        except subprocess.TimeoutExpired:
            self.kill()
            raise Failure(
                f"{self.name} did not stop within {timeout_s} s of SIGTERM\n{self.log_tail()}"
            ) from None
        if code not in (0, 143, -signal.SIGTERM):
            raise Failure(f"{self.name} ended with code {code} after SIGTERM\n{self.log_tail()}")

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def take_over(self, other):
        """Makes the next start use the data directory and the ports of `other`, which must be stopped."""
        self.data, self.port, self.controller_port = other.data, other.port, other.controller_port
        return self

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def restart(self):
        self.stop()
        self.start()

    def kill_and_restart(self):
        self.kill()
        self.start()

    def log_tail(self, lines=30):
        with open(self.log_path, "rb") as log:
            log.seek(max(0, os.path.getsize(self.log_path) - 10000))
            text = log.read().decode(errors="replace")
        return "\n".join(text.splitlines()[-lines:])

    def describe_failure(self):
        """Returns the text that the pytest plugin adds to the report of a failed test."""
        return f"{self.log_path} ends with:\n{self.log_tail()}" if self.log_path.exists() else ""


class Apache(Broker):
    """Runs Apache Kafka from the jars on Maven Central."""

    name = "apache"
    class_path = ()  # Further entries of the class path, for plugins.

    def enable_tiering(self, path):
        """Makes the next start use the plugin LocalTieredStorage, which keeps the segments below `path`.

        The plugin's jar makes the storage tool write a log file into the current directory.
        """
        self.overrides |= {
            "remote.log.storage.system.enable": "true",
            "remote.log.storage.manager.class.name": _TIERING_PLUGIN,
            "remote.log.metadata.manager.listener.name": "PLAINTEXT",
            "rsm.config.dir": path,
        }
        for key in ("replication.factor", "min.isr", "num.partitions"):
            self.overrides[f"rlmm.config.remote.log.metadata.topic.{key}"] = 1
        jars = packages.maven_jars(
            "kafka-storage-test-fixtures",
            [f"org.apache.kafka:kafka-storage:{packages.KAFKA_VERSION}:test-fixtures"],
        )
        self.class_path = [str(jar) for jar in jars.glob("*-test-fixtures.jar")]

    def _options(self):
        logging = ("showDateTime=true", "defaultLogLevel=warn", "log.kafka.server=info")
        return [f"-Xmx{self.heap}", *(f"-Dorg.slf4j.simpleLogger.{setting}" for setting in logging)]

    def _java(self):
        java.prepare_archive()
        return java.with_kafka(*self.class_path, options=self._options())

    def format(self, properties, *words):
        run(
            [
                *self._java(),
                "kafka.tools.StorageTool",
                "format",
                *words,
                "-t",
                self.cluster_id,
                "-c",
                properties,
            ]
        )

    def command(self, properties):
        return [*self._java(), "kafka.Kafka", str(properties)]


class PreviousApache(Apache):
    """Runs the previous release of Apache Kafka, from which users migrate too."""

    def _java(self):
        return java.with_jars(packages.kafka_jars(packages.PREVIOUS_KAFKA_VERSION), options=self._options())


def dohle_executable():
    path = os.environ.get("DOHLE_BROKER") or packages.ROOT / "build/bin/dohle-broker"
    if not os.access(path, os.X_OK):
        raise Failure(f"{path} does not exist. Build it first.")
    return str(path)


class Dohle(Broker):
    """Runs build/bin/dohle-broker, or the executable that DOHLE_BROKER names."""

    name = "dohle"

    def __init__(self, directory, overrides=None):
        # By default, the event loops share a thread under a light load, which would hide their races.
        super().__init__(directory, {"metrics.port": "0", "dohle.event.loops": "2", **(overrides or {})})

    def format(self, properties, *words):
        run([dohle_executable(), "storage", "format", *words, "-t", self.cluster_id, "-c", properties])

    def command(self, properties):
        return [dohle_executable(), str(properties)]

    def metrics_port(self):
        """Returns the HTTP port, which the broker logs shortly after its first response on the Kafka port."""

        def logged():
            life = self.log_path.read_text().rpartition("listening on")[2]
            return re.findall(r"metrics and health on http://[^/]+:(\d+)/metrics", life)

        return int(eventually(logged, "the metrics port appears in the log")[-1])

    def http_get(self, path):
        with urllib.request.urlopen(f"http://localhost:{self.metrics_port()}{path}", timeout=60) as page:
            return page.read().decode()

    def samples(self, name, label=""):
        """Returns the values of a metric whose labels contain `label`."""
        found = re.findall(rf"(?m)^{name}(\{{.*\}})? (\S+)$", self.http_get("/metrics"))
        return [float(value) for labels, value in found if label in labels]


KINDS = {"apache": Apache, "dohle": Dohle}
