"""Changes every setting, and compares the outcome with that of Apache Kafka (KIP-226 and KIP-339).

The keys come from lib/kafka/settings, which tests/conformance/config compares with Apache Kafka's.
"""

import contextlib

import pytest

from conformance import compare_release
from conformance.wire.transcript import Transcript
from harness.broker import KINDS
from harness.scenario import check

TRANSCRIPTS = "settings"
SET, DELETE, APPEND = 0, 1, 2
# Maps each kind of resource to its type in the protocol, and to the source of the values that it stores.
RESOURCES = {
    "broker": (4, 2),
    "default": (4, 3),
    "topic": (2, 1),
    "group": (32, 8),
    "client_metrics": (16, 7),
}
# The new values of the keys for which changed_value() cannot derive a valid one.
VALUES = {
    "cleanup.policy": "compact",
    "compression.gzip.level": "5",
    "compression.type": "lz4",
    "config.providers": "",
    "consumer.heartbeat.interval.ms": "400",
    "internal.segment.bytes": "2000000",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,UNUSED:SSL",
    "log.cleanup.policy": "compact",
    "log.message.timestamp.type": "LogAppendTime",
    "max.connections.per.ip.overrides": "192.0.2.1:5",
    "message.timestamp.type": "LogAppendTime",
    "metric.reporters": "",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "share.auto.offset.reset": "earliest",
    "share.isolation.level": "read_committed",
    "ssl.client.auth": "required",
    "ssl.enabled.protocols": "TLSv1.3",
    "ssl.protocol": "TLSv1.2",
    "ssl.engine.factory.class": "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
    "streams.assignor.name": "sticky",
}


@pytest.fixture(scope="module")
def t(protocol, broker_kind, tmp_path_factory):
    broker = KINDS[broker_kind](tmp_path_factory.mktemp("settings"), {}).start()
    with contextlib.closing(Transcript(protocol, broker)) as transcript:
        transcript.topic("1")
        yield transcript
    broker.kill()


def keys_of(resource):
    table = compare_release.dohle_tables()[compare_release.SETTINGS]
    return {key.split()[1]: facts for key, facts in sorted(table.items()) if key.split()[0] == resource}


def changed_value(key, facts):
    """Returns a value close to the default, because Apache Kafka at most doubles a number of threads."""
    kind, default = facts["type"], None if facts["default"].startswith("<") else facts["default"]
    if key in VALUES:
        return VALUES[key]
    if kind == "BOOLEAN":
        return "false" if default == "true" else "true"
    if kind == "DOUBLE":
        return "0.6" if float(default) < 1 else "1000000.0"
    if kind in ("SHORT", "INT", "LONG"):
        number = int(default or -1)
        return str(1_000_000 if number < 0 else number + 1 if number < 2**30 else number - 1)
    return default if default is not None else "x"


def describe(t, kind, key, done=lambda _: True):
    """Returns the description of `key` as soon as `done` accepts it. It is empty for a hidden key."""

    def entry(response):
        return next(iter(response["results"][0]["configs"]), {})

    resource = {"resourceType": RESOURCES[kind][0], "resourceName": name_of(kind), "configurationKeys": [key]}
    response = t.settle("DescribeConfigs", 4, lambda r: done(entry(r)), resources=[resource])
    check(response is not None, f"The description of {key} does not show the change.")
    return entry(response)


def name_of(kind):
    return "" if kind == "default" else "1"


def alter(t, kind, key, operation, value=None, **more):
    configs = [{"name": key, "configOperation": operation, "value": value}]
    resource = {"resourceType": RESOURCES[kind][0], "resourceName": name_of(kind), "configs": configs}
    return t.ask("IncrementalAlterConfigs", 1, quiet=True, resources=[resource], **more)["responses"][0]


def change(t, kind, key, value):
    """Sets and deletes a key. Returns the error codes, and the key's description while it was set."""
    source = RESOURCES[kind][1]
    if error := alter(t, kind, key, SET, value)["errorCode"]:
        return f"{kind} refuses with {error}"
    # Apache Kafka describes the new source a moment before the new value.
    entry = describe(
        t, kind, key, lambda e: e.get("configSource") == source and (e["isSensitive"] or e["value"] == value)
    )
    if error := alter(t, kind, key, DELETE)["errorCode"]:
        return f"{kind} has {entry['value']}, and refuses the deletion with {error}"
    describe(t, kind, key, lambda e: e.get("configSource") != source)
    return f"{kind} has {entry['value']}"


@pytest.mark.parametrize("resource", ["broker", "topic", "group", "client_metrics"])
def test_matches_apache_kafka_on_every_key(t, verify, resource):
    lines, kinds = [], ["broker", "default"] if resource == "broker" else [resource]
    for key, facts in keys_of(resource).items():
        value = describe(t, "broker", key)["value"] if key == "listeners" else changed_value(key, facts)
        prefix = "listener.name.plaintext." + ("plain." if key == "sasl.jaas.config" else "")
        of_listener = facts["mode"] == "per-broker" and key.startswith(("sasl.", "ssl.", "principal."))
        for name in [key, prefix + key] if of_listener else [key]:
            outcome = "; ".join(change(t, kind, name, value) for kind in kinds)
            lines += [f"> {name}", f"< {outcome.replace(value, '<same>') if key == 'listeners' else outcome}"]
    verify(lines)


def test_matches_apache_kafka_on_invalid_values(t, verify):
    lines = []
    for kind, key, value in (
        ("group", "consumer.session.timeout.ms", "100"),
        ("group", "share.delivery.count.limit", "11"),
        ("group", "streams.num.standby.replicas", "3"),
        ("group", "streams.num.warmup.replicas", "21"),
        ("group", "streams.task.offset.interval.ms", "14999"),
        ("group", "streams.acceptable.recovery.lag", "-1"),
        ("group", "streams.assignor.name", "other"),
        ("group", "streams.rack.aware.assignment.tags", "zone, zone"),
        ("group", "streams.rack.aware.assignment.tags", "zone,,rack"),
        ("topic", "max.decompressed.message.bytes", "0"),
        ("topic", "remote.copy.lag.ms", "-2"),
    ):
        result = alter(t, kind, key, SET, value, validateOnly=True)
        lines += [f"> {key}={value}", f"< {result['errorCode']} {result['errorMessage']}"]
    verify(lines)


def test_matches_apache_kafka_on_duplicate_items(t, verify):
    lines = []
    for kind, key, item in (
        ("topic", "cleanup.policy", "compact"),
        ("topic", "leader.replication.throttled.replicas", "0:1"),
        ("broker", "log.cleanup.policy", "compact"),
        ("default", "log.cleanup.policy", "compact"),
        ("broker", "sasl.enabled.mechanisms", "PLAIN"),
        ("broker", "sasl.kerberos.principal.to.local.rules", "RULE:[1:$1]"),
        ("broker", "ssl.enabled.protocols", "TLSv1.3"),
        ("broker", "ssl.cipher.suites", "TLS_AES_128_GCM_SHA256"),
        ("client_metrics", "metrics", "org.apache.kafka.producer."),
        ("client_metrics", "match", "client_id=a"),
    ):
        source = RESOURCES[kind][1]
        # Apache Kafka cannot append to any setting of a subscription.
        for operation, name in [(SET, "set")] + [(APPEND, "append")] * (kind != "client_metrics"):
            result = alter(t, kind, key, operation, f"{item},{item}")
            lines += [f"> {kind} {name} {key}={item},{item}", f"< {result['errorCode']}"]
            if result["errorCode"]:
                lines[-1] += f" {result['errorMessage']}"
            else:
                entry = describe(
                    t, kind, key, lambda e, s=source, i=item: e.get("configSource") == s and i in e["value"]
                )
                lines[-1] += f" {entry['value']}"
                alter(t, kind, key, DELETE)
                describe(t, kind, key, lambda e, s=source: e.get("configSource") != s)
    verify(lines)
