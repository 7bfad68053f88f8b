"""Runs the Apache Kafka clusters from which the tests of the link copy, and writes records into them."""

import contextlib
import hashlib
import os
import time

from harness import acls, certificates, java, packages, sasl, wire
from harness import broker as brokers
from harness.cluster import APACHE, BOTH, BROKER, Cluster
from harness.cluster_link import stored_batches
from harness.process import Child, run
from harness.scenario import equal, eventually
from interop import drivers
from interop.applications import LOGGER
from interop.ground import Ground

USER, PASSWORD = "link", "first-secret"
_SCRAM_512, _ITERATIONS = 2, 4096
_SETTINGS = {
    **acls.AUTHORIZER,
    "super.users": "User:ANONYMOUS",  # The test's own clients use the plaintext listener.
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
    "listener.name.secure.sasl.enabled.mechanisms": sasl.SCRAM_512,
    "listener.name.secure.scram-sha-512.sasl.jaas.config": sasl.jaas(sasl.SCRAM_512),
    # The link must log in again and again, so a changed password soon takes effect.
    "connections.max.reauth.ms": 15000,
    # No topic overrides these two, so the link must copy the effective values.
    "log.retention.ms": -1,
    "message.max.bytes": 3_000_000,
    "metadata.max.idle.interval.ms": 0,  # The metadata log then grows only if something changes.
    "log.initial.task.delay.ms": 0,
    "log.cleaner.backoff.ms": 500,
    "log.cleaner.dedupe.buffer.size": 2_000_000,
    "remote.log.manager.task.interval.ms": 500,
    "share.coordinator.state.topic.num.partitions": 2,
    "group.consumer.session.timeout.ms": 45000,
    "broker.session.timeout.ms": 5000,  # A killed broker cannot return before its session has ended.
    "broker.heartbeat.interval.ms": 500,
}


def now_ms():
    return int(time.time() * 1000)


def write(state, topic, records, partition=0, timestamp=None, **header):
    """Writes the (key, value) pairs as one batch with the `header` of wire.batch(). Returns its offset."""
    encoded = [wire.record(i, key, value) for i, (key, value) in enumerate(records)]
    result = state.produce(topic, partition, wire.batch(encoded, timestamp or now_ms(), **header))
    equal(0, result["errorCode"], f"the error of a write to {topic}-{partition}")
    return result["baseOffset"]


def numbered(count):
    return [(b"k%d" % i, b"v%d" % i) for i in range(count)]


def produce(bootstrap, topic, codec, count):
    """Writes records with librdkafka's idempotent producer."""
    environment = {**os.environ, "BOOTSTRAP": bootstrap, "PYTHONDONTWRITEBYTECODE": "1"}
    run(drivers.CONFLUENT.command("produce", topic, codec, 0, count), env=environment)


def read(bootstrap, topic, isolation="read_committed"):
    """Returns the sorted lines "PARTITION OFFSET TIMESTAMP KEY SIZE" that kcat reads from a topic."""
    words = ["-C", "-t", topic, "-o", "beginning", "-e", "-q", "-X", f"isolation.level={isolation}"]
    words += ["-X", "check.crcs=true", "-X", "fetch.wait.max.ms=20", "-f", "%p %o %T %k %S\n"]
    return sorted(run([packages.command("kcat", "kcat"), "-b", bootstrap, *words])[1].splitlines())


def commit(state, group, topic, offset, **fields):
    """Commits an offset for partition 0 in a group that has no members."""
    partitions = [{"partitionIndex": 0, "committedOffset": offset, **fields}]
    body = {"groupId": group, "topics": [{"name": topic, "partitions": partitions}]}

    def committed():
        answer = state.ask(state.group_coordinator(group), "OffsetCommit", 8, body)
        equal(0, answer["topics"][0]["partitions"][0]["errorCode"], "the error of OffsetCommit")
        return True

    eventually(committed, f"{group} commits an offset")


def first_offset_served(state, group, topic):
    """Returns the first offset of partition 0 that a consumer would get, which retries after errors."""
    return eventually(lambda: [state.committed_offset(group, topic)], f"{group} gets its offset", 60, 0.02)[0]


def source_batches(cluster, topic, partition):
    """Returns stored_batches() of the leader's files from the log start on, including the tiered ones."""
    directories = [
        *cluster.directory.glob(f"tiered/*/{topic}-{partition}-*"),
        cluster.state.leader(topic, partition).partition_directory(topic, partition),
    ]
    start = cluster.state.log_start_offset(topic, partition)
    return sorted({batch for path in directories for batch in stored_batches(path) if batch[1] >= start})


class SecuredSource(Ground):
    """Runs two Apache Kafka brokers with tiered storage, and with a listener that requires TLS and SCRAM.

    The user of the link has only the permissions of a consumer, and cannot even commit offsets.
    """

    def __init__(self, testbed):
        super().__init__(testbed, "source", {1: (APACHE, BOTH), 2: (APACHE, BROKER)}, **_SETTINGS)
        self.cluster.replication = dict.fromkeys(self.cluster.replication, 1)
        self._authority = certificates.Authority(self.directory / "authority")
        ports = self.cluster.add_listener("SECURE")
        self.secure_bootstrap = ",".join(f"localhost:{port}" for port in ports.values())
        self.cluster.overrides |= self._authority.issue("source").stores()
        (self.directory / "tiered").mkdir()
        for node in self.nodes.values():
            node.program.enable_tiering(self.directory / "tiered")
            node.environment["JAVA_TOOL_OPTIONS"] = (
                "-Dorg.slf4j.simpleLogger.log.kafka.authorizer.logger=info"
            )

    def start(self):
        with contextlib.chdir(self.directory):
            super().start()
        self.set_password(PASSWORD)
        self.add_acl(acls.TOPIC, "*", "READ")
        self.add_acl(acls.TOPIC, "*", "DESCRIBE_CONFIGS")
        self.add_acl(acls.GROUP, "*", "DESCRIBE")
        return self

    def client(self, password=PASSWORD):
        """Returns the properties with which the link logs in."""
        return {
            "security.protocol": "SASL_SSL",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self._authority.certificate,
            "sasl.mechanism": sasl.SCRAM_512,
            "sasl.jaas.config": sasl.jaas(sasl.SCRAM_512, username=USER, password=password),
        }

    def administer(self, api, version, **body):
        """Sends a request whose response has the list `results`, and checks that all of them succeeded."""
        results = self.state.ask(self.state.serving_broker(), api, version, body)["results"]
        equal([], [result for result in results if result["errorCode"]], f"the errors of {api}")

    def set_password(self, password):
        salt = os.urandom(16)
        salted = hashlib.pbkdf2_hmac("sha512", password.encode(), salt, _ITERATIONS)
        credential = {"name": USER, "mechanism": _SCRAM_512, "iterations": _ITERATIONS, "salt": salt}
        self.administer("AlterUserScramCredentials", 0, upsertions=[{**credential, "saltedPassword": salted}])

    def add_acl(self, kind, name, operation, **fields):
        entry = acls.acl(kind, name, operation, principal=f"User:{USER}", **fields)
        self.administer("CreateAcls", 3, creations=[entry])

    def denials(self):
        """Returns the lines in which the authorizer has logged that it refused a request of the link."""
        lines = (line for node in self.nodes.values() for line in node.log_path.read_text().splitlines())
        return [line for line in lines if f"User:{USER} is Denied" in line]

    def contents(self):
        """Returns a value that changes with the metadata, the groups, and the records of every topic."""
        topics = self.state.topics()
        del topics["__remote_log_metadata"]  # The source writes into it in the background.
        logs = {(t, p): source_batches(self.cluster, t, p) for t in topics for p in topics[t]}
        digests = {place: hashlib.sha256(b"".join(b[2] for b in logs[place])).hexdigest() for place in logs}
        return {"metadata": self.state.quorum().high_watermark, **digests}


class _ApacheWithZooKeeper(brokers.Apache):
    def _java(self):
        artifacts = [f"org.apache.kafka:kafka_2.13:{packages.OLD_CLIENTS_VERSION}", LOGGER]
        return java.with_jars(packages.maven_jars(f"kafka-{packages.OLD_CLIENTS_VERSION}", artifacts))

    def format(self, properties, *words):
        """Does nothing, because such a broker prepares its directory itself."""


@contextlib.contextmanager
def zookeeper_source(directory):
    """Yields a running Cluster of one Apache Kafka 3.9 broker that keeps its metadata in ZooKeeper."""
    port = brokers.free_port()
    settings = {
        **dict.fromkeys(("process.roles", "controller.listener.names", "controller.quorum.voters")),
        "zookeeper.connect": f"127.0.0.1:{port}",
        "zookeeper.connection.timeout.ms": 120000,
        "auto.create.topics.enable": "true",
        "log.cleaner.enable": "false",
    }
    programs = {APACHE: _ApacheWithZooKeeper}
    with Cluster(directory, {1: (APACHE, BROKER)}, overrides=settings, programs=programs) as cluster:
        config = directory / "zookeeper.properties"
        config.write_text(
            f"dataDir={directory}/zookeeper\nclientPortAddress=127.0.0.1\nclientPort={port}\n"
            "admin.enableServer=false\n"
        )
        main_class = "org.apache.zookeeper.server.ZooKeeperServerMain"
        zookeeper = Child(
            [*cluster.nodes[1].program._java(), main_class, config], directory / "zookeeper.log"
        )
        try:
            yield cluster.start()
        finally:
            zookeeper.kill()
