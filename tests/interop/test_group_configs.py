"""Tests that the settings of single groups, which kafka-configs.sh stores, take effect on their
coordinators.
"""

from harness.scenario import check, contains, equal, eventually
from interop import tools
from interop.ground import Ground

# Only the lower limit differs from Kafka's default, so that a session can expire within seconds.
SETTINGS = {
    "group.consumer.session.timeout.ms": "45000",
    "group.consumer.min.session.timeout.ms": "1000",
    "group.consumer.heartbeat.interval.ms": "5000",
    "group.consumer.min.heartbeat.interval.ms": "200",
}


def new_ground(testbed):
    return Ground(testbed, "group-configs", **SETTINGS)


def _ask_coordinator(ground, group, api, body):
    found = ground.state.ask(ground.cluster.brokers()[0], "FindCoordinator", 3, {"key": group, "keyType": 0})
    equal(0, found["errorCode"], "the error of FindCoordinator")
    return ground.state.ask(ground.nodes[found["nodeId"]], api, 1, body)


def _join(ground, group, topic):
    """Joins the group, or rejoins it, and returns the response once the member has a partition."""

    def joined():
        response = _ask_coordinator(
            ground,
            group,
            "ConsumerGroupHeartbeat",
            {
                "groupId": group,
                "memberId": "member",
                "memberEpoch": 0,
                "rebalanceTimeoutMs": 60000,
                "subscribedTopicNames": [topic],
                "topicPartitions": [],
            },
        )
        equal(0, response["errorCode"], "the error of the heartbeat")
        return response["assignment"]["topicPartitions"] and response

    return eventually(joined, f"a member of {group} gets a partition")


def _await_interval(ground, group, topic, expected_ms):
    def steady():
        body = {
            "groupId": group,
            "memberId": "member",
            "memberEpoch": _join(ground, group, topic)["memberEpoch"],
        }
        equal(
            expected_ms,
            _ask_coordinator(ground, group, "ConsumerGroupHeartbeat", body)["heartbeatIntervalMs"],
            "the heartbeat interval",
        )
        return True

    eventually(steady, f"the members of {group} get the interval {expected_ms}")


def _members(ground, group):
    described = _ask_coordinator(ground, group, "ConsumerGroupDescribe", {"groupIds": [group]})["groups"][0]
    equal(0, described["errorCode"], "the error of ConsumerGroupDescribe")
    return len(described["members"])


def test_settings_of_a_running_group(ground):
    topic = ground.topic("configured", 1)
    for group in ("tuned", "plain"):
        _await_interval(ground, group, topic, 5000)
    ground.tools.ask(
        tools.CONFIG,
        "--group",
        "tuned",
        "--alter",
        "--add-config",
        "consumer.heartbeat.interval.ms=700,consumer.session.timeout.ms=3000,"
        "share.isolation.level=read_committed",
    )
    _await_interval(ground, "tuned", topic, 700)
    _await_interval(ground, "plain", topic, 5000)
    eventually(lambda: _members(ground, "tuned") == 0, "the shorter session expires", 20)
    equal(1, _members(ground, "plain"), "the members of the group without settings")
    eventually(
        lambda: (
            "consumer.session.timeout.ms=3000"
            in ground.tools.ask(tools.CONFIG, "--entity-type", "groups", "--describe")
        ),
        "the tool lists the group with its settings",
    )

    ground.tools.ask(
        tools.CONFIG,
        "--group",
        "tuned",
        "--alter",
        "--delete-config",
        "consumer.heartbeat.interval.ms,consumer.session.timeout.ms",
    )
    _await_interval(ground, "tuned", topic, 5000)
    contains(
        ground.tools.ask(tools.CONFIG, "--group", "tuned", "--describe"),
        "share.isolation.level=read_committed",
        "the remaining settings",
    )


def test_invalid_settings_are_rejected(ground):
    for settings, message in (
        (
            "consumer.session.timeout.ms=60001",
            "consumer.session.timeout.ms must be in the range 1000 to 60000",
        ),
        ("consumer.session.timeout.ms=5000", "must be greater than consumer.heartbeat.interval.ms"),
    ):
        contains(
            ground.tools.ask(
                tools.CONFIG, "--group", "invalid", "--alter", "--add-config", settings, ok=False
            ),
            message,
            "the error",
        )
    check(
        "consumer.session" not in ground.tools.ask(tools.CONFIG, "--group", "invalid", "--describe"),
        "a rejected setting was stored",
    )
