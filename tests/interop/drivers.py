"""Runs the client libraries through their driver programs, which clients/README.md describes."""

import os
import pathlib
import sys

from harness import packages
from harness.process import Child
from harness.process import run as run_process
from harness.scenario import check, equal
from interop import jvm

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
ALL_CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


def python_command(name):
    """Returns the command that runs a script in clients/python with the pinned client libraries."""
    return [packages.python_venv(CLIENTS / "python/requirements.txt"), CLIENTS / f"python/{name}.py"]


def _kcat():
    packages.command("kcat", "kcat")
    return [sys.executable, CLIENTS / "python/kcat.py"]


def _node():
    return ["node", packages.node_modules(CLIENTS / "node") / "driver.js"]


class Client:
    """Describes how to start the driver of a client library, and which features the library lacks."""

    def __init__(self, name, argv, codecs=None, reports_offsets=True, makes_topics=True, alone=True):
        self.name = name
        self._argv = argv
        self.codecs = codecs or ALL_CODECS
        self.reports_offsets = reports_offsets
        self.makes_topics = makes_topics
        self.alone = alone  # If False, the client only takes part in the tests that combine clients.

    def command(self, *words):
        return [*self._argv(), *words]


KCAT = Client("kcat", _kcat, reports_offsets=False, makes_topics=False)
LIBRDKAFKA = Client("librdkafka_c", lambda: [packages.c_program(CLIENTS / "c/driver.c", ["rdkafka"])])
CONFLUENT = Client("confluent_kafka", lambda: python_command("confluent"))
JAVA = Client("java_driver_43", lambda: jvm.command("Driver"), alone=False)
# It is not part of ALL.
SARAMA = Client("sarama", lambda: [packages.go_program(CLIENTS / "sarama")], makes_topics=False)
ALL = [
    KCAT,
    LIBRDKAFKA,
    CONFLUENT,
    Client("kafka_python", lambda: python_command("kafkapython")),
    Client("aiokafka", lambda: python_command("aio")),
    Client("franz_go", lambda: [packages.go_program(CLIENTS / "go")]),
    Client("kafkajs", _node, codecs=["none", "gzip"], reports_offsets=False),
    Client("java_driver_39", lambda: jvm.command("Driver", packages.OLD_CLIENTS_VERSION), alone=False),
    JAVA,
]
# These are the clients whose drivers have the command `transact`.
TRANSACTIONAL = [*(client for client in ALL if client not in (KCAT, LIBRDKAFKA)), SARAMA]


class Work:
    """Runs drivers against a broker or a cluster.

    As a context manager, it kills the remaining consumers on exit.
    """

    _count = 0

    def __init__(self, broker, client):
        self._directory = broker.directory
        self.client = client
        self.environment = {**os.environ, "BOOTSTRAP": broker.bootstrap, "PYTHONDONTWRITEBYTECODE": "1"}
        self._members = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for member in self._members:
            member.kill()

    def name(self, hint):
        Work._count += 1
        return f"{self.client.name}-{hint}-{Work._count}"

    def drive(self, *words, client=None):
        return run_process((client or self.client).command(*words), env=self.environment)[1].splitlines()

    def topic(self, partitions):
        topic = self.name("topic")
        self.drive(
            "create", topic, str(partitions), client=self.client if self.client.makes_topics else CONFLUENT
        )
        return topic

    def produce(self, topic, codec, first, end, client=None):
        """Returns [(partition, offset, key)], or None if the client does not report offsets."""
        client = client or self.client
        lines = self.drive("produce", topic, codec, str(first), str(end), client=client)
        if not client.reports_offsets:
            return None
        sent = [line.split()[1:] for line in lines if line.startswith("sent ")]
        equal(end - first, len(sent), "the number of acknowledged records")
        return [(int(p), int(o), k) for p, o, k in sent]

    def member(self, topic, group, client=None):
        client = client or self.client
        member = Child(
            client.command("member", topic, group),
            self._directory / f"{client.name}.log",
            env=self.environment,
        )
        self._members.append(member)
        return member

    def leave(self, member):
        member.process.stdin.close()
        equal(0, member.finish(120), "the exit code of a member that left its group")


def key(i):
    return f"k{i % 10}"


def value(i):
    return f"v-{i}-{'x' * (i % 50)}"


def records(lines):
    """Returns [(partition, offset, key, value)] in the order of arrival."""
    result = []
    for line in lines:
        if line.startswith("record "):
            _, p, o, k, v = line.split(" ", 4)
            result.append((int(p), int(o), k, v))
    return result


def await_records(member, count, timeout_s=120):
    """Waits for at least `count` records.

    To detect surplus records, check the member's lines after it has left.
    """
    member.wait_for(lambda lines: len(records(lines)) >= count, f"{count} records", timeout_s)
    return records(member.lines)


def assignment(member):
    """Returns the member's current partitions, or None before its first assignment."""
    for line in reversed(member.lines):
        if line.startswith("assigned"):
            return sorted(int(p) for p in line[8:].split(",") if p.strip())
    return None


def check_order(got, keys=True):
    """Checks that offsets are consecutive and, with `keys`, that the values of each key are in the order of
    sending.
    """
    next_offset, last_of_key = {}, {}
    for partition, offset, k, v in got:
        equal(next_offset.get(partition, offset), offset, f"the next offset in partition {partition}")
        next_offset[partition] = offset + 1
        i = int(v.split("-")[1])
        check(not keys or i > last_of_key.get(k, -1), f"value {i} of key {k} came after {last_of_key.get(k)}")
        last_of_key[k] = i
