"""Tests unusual spellings of config values, and the keys and synonyms that DescribeConfigs returns
for them.
"""

from conformance.wire.scenarios.asking import scenario

TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32
SET, DELETE = 0, 1


def _resource(kind, name, keys=None):
    return [{"resourceType": kind, "resourceName": name, "configurationKeys": keys}]


def _alter(t, kind, name, operation, values):
    """Changes the settings and waits until the broker describes the change."""
    t.ask(
        "IncrementalAlterConfigs",
        1,
        resources=[
            {
                "resourceType": kind,
                "resourceName": name,
                "configs": [
                    {"name": key, "configOperation": operation, "value": value}
                    for key, value in values.items()
                ],
            }
        ],
    )
    source = {BROKER: 2 if name else 3, CLIENT_METRICS: 7, GROUP: 8}[kind]
    t.settle(
        "DescribeConfigs",
        4,
        resources=_resource(kind, name, list(values)),
        done=lambda a: (
            any(c["configSource"] == source for c in a["results"][0]["configs"]) == (operation == SET)
        ),
    )


@scenario
def topic_config_spellings(t):
    values = {
        "cleanup.policy": " compact , compact",
        "retention.ms": "+0100000",
        "min.cleanable.dirty.ratio": "0x1p-2d",
        "min.insync.replicas": "\u0661",
        "unclean.leader.election.enable": "FALSE\t",
        "leader.replication.throttled.replicas": "0:1,,0:1",
    }
    t.topic("spelled", configs=list(values.items()))
    t.ask("DescribeConfigs", 4, resources=_resource(TOPIC, "spelled", list(values)), includeSynonyms=True)
    t.ask("DescribeConfigs", 4, resources=_resource(TOPIC, "spelled", ["retention.ms", "retention.ms"]) * 2)


@scenario
def describe_dynamic_configs(t):
    t.topic("inherits")
    changes = [
        (
            BROKER,
            "",
            {
                "log.roll.ms": " 7200000",
                "log.cleanup.policy": " delete",
                "log.flush.interval.ms": "+900000",
            },
        ),
        (
            BROKER,
            "1",
            {
                "log.roll.ms": "3600000",
                "listener.name.plaintext.max.connections": "5000",
                "my.plugin.setting": "x",
                "leader.replication.throttled.rate": "1000000000",
            },
        ),
        (GROUP, "configured", {"consumer.session.timeout.ms": "50000"}),
        (CLIENT_METRICS, "configured", {"metrics": "a,a"}),
    ]
    for kind, name, values in changes:
        _alter(t, kind, name, SET, values)
    broker_keys = [
        *changes[0][2],
        *changes[1][2],
        "log.roll.hours",
        "max.connections",
        "log.flush.scheduler.interval.ms",
    ]
    for kind, name, keys in (
        (BROKER, "1", broker_keys),
        (BROKER, "", broker_keys),
        (TOPIC, "inherits", None),
        (GROUP, "configured", None),
        (CLIENT_METRICS, "configured", None),
    ):
        answer = t.ask(
            "DescribeConfigs",
            4,
            quiet=True,
            resources=_resource(kind, name, keys),
            includeSynonyms=True,
            includeDocumentation=True,
        )
        t.note(f"resource {kind} {name!r}")
        for config in sorted(answer["results"][0]["configs"], key=lambda c: c["name"]):
            t.lines.append(str({**config, "documentation": bool(config["documentation"])}))
    for kind, name, values in changes:
        _alter(t, kind, name, DELETE, values)


@scenario
def invalid_client_metrics_and_group_settings(t):
    for kind, name, key, value in (
        (CLIENT_METRICS, "refused", "unknown", "1"),
        (CLIENT_METRICS, "refused", "interval.ms", "5"),
        (CLIENT_METRICS, "", "interval.ms", "1000"),
        (GROUP, "", "consumer.session.timeout.ms", "50000"),
    ):
        t.ask(
            "IncrementalAlterConfigs",
            1,
            resources=[
                {
                    "resourceType": kind,
                    "resourceName": name,
                    "configs": [{"name": key, "configOperation": 0, "value": value}],
                }
            ],
        )
