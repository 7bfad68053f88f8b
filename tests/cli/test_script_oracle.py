"""Compares the tool, under the names of Kafka's scripts, with Apache's own tools on the same cluster."""

import contextlib
import re
import shlex

import pytest

from harness.scenario import equal, eventually
from interop import tools

from .librdkafka import librdkafka

_CLASSES = {
    "kafka-features": tools.FEATURES,
    "kafka-configs": tools.CONFIG,
    "kafka-consumer-groups": tools.GROUP,
}


@pytest.fixture(scope="module")
def java_tools():
    """Returns a function that returns the Tools of a cluster, so that the module starts few JVMs."""
    with contextlib.ExitStack() as stack:
        started = {}

        def of(cluster):
            if cluster not in started:
                started[cluster] = stack.enter_context(contextlib.closing(tools.Tools(cluster)))
            return started[cluster]

        yield of


def _facts(text):
    """Drops what the two tools may print differently: the order of lines and items, padding, and warnings."""
    lines = re.sub(r"Epoch: \d+", "Epoch:", text).splitlines()
    kept = (line for line in lines if line.strip() and not re.match(r"WARN|Warn|Consumer group '", line))
    return sorted(sorted(line.replace(", ", " ").split()) for line in kept)


@pytest.fixture
def ours(dohle, cluster):
    """Returns a function that runs a script's command line with the tool, and returns its standard output."""

    def run(line, code=0):
        script, words = line.split(" ", 1)
        return dohle.shell(
            f"exec -a {script} dohle --bootstrap-server {cluster.bootstrap} {words}", code=code
        ).out

    return run


@pytest.fixture
def compare(ours, cluster, java_tools):
    """Returns a function that runs a command line with both tools. The line must be safe to repeat."""

    def run(line, ok=True):
        script, *words = shlex.split(line)

        def agree():
            printed = ours(line, code=0 if ok else 1)
            theirs = java_tools(cluster).ask(_CLASSES[script], *words, ok=ok)
            equal(_facts(theirs) if ok else [], _facts(printed), line)
            return True

        # The two tools may ask different brokers, of which one has not yet seen the latest change.
        eventually(agree, f"both tools print the same for {line}", timeout_s=10)

    return run


def test_endpoints(dohle, cluster, java_tools):
    for words in (
        f"--bootstrap-server {cluster.bootstrap}",
        f"-b {cluster.bootstrap} --include-fenced-brokers",
        f"--bootstrap-controller {cluster.bootstrap_controllers}",
        f"-C {cluster.bootstrap_controllers}",
    ):
        theirs = java_tools(cluster).call(tools.CLUSTER, "list-endpoints", *words.split())
        printed = dohle.shell(f"exec -a kafka-cluster.sh dohle list-endpoints {words}").out
        equal(_facts(theirs), _facts(printed), words)


def test_features(compare, ours):
    compare("kafka-features describe")
    compare("kafka-features upgrade --feature transaction.version=1", ok=False)
    try:
        compare("kafka-features downgrade --feature transaction.version=1")
        compare("kafka-features downgrade --feature transaction.version=2", ok=False)
        compare("kafka-features disable --feature transaction.version")
        compare("kafka-features describe")
    finally:
        ours("kafka-features upgrade --release-version 4.4")
    compare("kafka-features upgrade --feature transaction.version=2 --feature group.version=1")


def test_users_and_quotas(compare, ours, unique):
    name = unique("limited")
    both = f"--entity-type users --entity-type clients --entity-name {name} --entity-default"
    owners = {
        f"--user {name}": "producer_byte_rate=1024,consumer_byte_rate=20971520,request_percentage=12.5",
        both: "producer_byte_rate=10000000",
        f"--entity-type clients --entity-name {name}": "consumer_byte_rate=7",
        "--ip 127.0.0.9": "connection_creation_rate=70",
    }
    compare(f"kafka-configs --alter --user {name} --add-config 'SCRAM-SHA-256=[password=secret]'")
    for owner, quotas in owners.items():
        compare(f"kafka-configs --alter {owner} --add-config {quotas}")
        compare(f"kafka-configs --describe {owner}")
    for entities in ("users", "clients", "users --entity-default", "users --entity-name nobody"):
        compare(f"kafka-configs --describe --entity-type {entities}")
    for owner, quotas in [*owners.items(), (f"--user {name}", "SCRAM-SHA-256")]:
        remove = f"kafka-configs --alter {owner} --delete-config {re.sub('=[^,]*', '', quotas)}"
        ours(remove)
        compare(remove, ok=False)
    compare("kafka-configs --alter --entity-type users --add-config producer_byte_rate=1", ok=False)


def test_settings_of_brokers_and_groups(compare, unique):
    group = f"--entity-type groups --entity-name {unique('workers')}"
    for entity, key, value in (
        ("--broker 1", "log.cleaner.backoff.ms", 14000),
        ("--entity-type brokers --entity-default", "log.cleaner.backoff.ms", 13000),
        (group, "share.auto.offset.reset", "earliest"),
    ):
        compare(f"kafka-configs --alter {entity} --add-config {key}={value}")
        for described in (entity, f"{entity} --all", "--entity-type brokers"):
            compare(f"kafka-configs --describe {described}")
        compare(f"kafka-configs --alter {entity} --delete-config {key}")
    for missing in ("--broker 7", "--group missing"):
        compare(f"kafka-configs --describe {missing}")


def test_offsets_of_groups(compare, ours, cluster, new_topic, unique, tmp_path):
    topic, group, other = new_topic(2), unique("group"), unique("group")
    reset = f"kafka-consumer-groups --reset-offsets --group {group}"
    (tmp_path / "plan.csv").write_text(f"{topic},0,2\n{topic},1,99\n")
    with librdkafka(cluster, tmp_path) as client:
        client("produce", topic, [5, 5])
        ours(f"{reset} --topic {topic}:0 --to-offset 3 --execute")
        for words in (
            "--all-topics --shift-by -1",
            "--all-topics --to-current --export --dry-run",
            f"--topic {topic} --to-datetime 2020-01-01T00:00:00.000 --dry-run",
            f"--topic {topic} --by-duration PT1H --dry-run",
            f"--topic {topic} --group {other} --to-earliest --export --dry-run",
            f"--from-file {tmp_path}/plan.csv --dry-run",
        ):
            compare(f"{reset} {words}")
        compare(f"{reset} --to-earliest --execute", ok=False)
        ours(f"{reset} --topic {topic} --topic zero --to-earliest --execute", code=1)
        equal(3, cluster.state.committed_offset(group, topic, 0), "the offset after the dry runs")
        compare(f"{reset} --topic {topic} --to-latest --execute")
        client("join", group, topic, "classic")
        compare(f"{reset} --all-topics --to-earliest --execute")
        compare(f"kafka-consumer-groups --describe --group {group}")
        described = ours("kafka-consumer-groups --describe --all-groups").splitlines()
        equal(
            ["5", "5"], [line.split()[3] for line in described if line.startswith(f"{group} ")], "the offsets"
        )
