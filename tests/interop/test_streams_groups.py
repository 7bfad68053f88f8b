"""Tests streams groups (KIP-1071) with Kafka Streams on three brokers with default settings.

test_exactly_once.py runs the same application through kills.
"""

import re

from harness.scenario import check, contains, equal, eventually
from interop import migration, tools
from interop.applications import WordCountAndJoin
from interop.ground import Ground
from interop.test_consumer_protocol import DEFAULTS

GROUP = WordCountAndJoin.GROUP


def _internal_topics(ground):
    return sorted(name for name in ground.state.topics() if name.startswith(GROUP))


def _tasks(member, role):
    return {(ids["subtopologyId"], p) for ids in member["assignment"][role] for p in ids["partitions"]}


def _describe(ground):
    node = ground.state.group_coordinator(GROUP)
    return ground.state.ask(node, "StreamsGroupDescribe", 1, {"groupIds": [GROUP]})["groups"][0]


def _check_standbys(ground):
    group = _describe(ground)
    equal(("Stable", 2), (group["groupState"], len(group["members"])), "the state and the size of the group")
    stateful = {
        part["subtopologyId"] for part in group["topology"]["subtopologies"] if part["stateChangelogTopics"]
    }
    for member, other in (group["members"], reversed(group["members"])):
        expected = {task for task in _tasks(other, "activeTasks") if task[0] in stateful}
        equal(expected, _tasks(member, "standbyTasks"), "the standby tasks")
    return stateful


def test_standbys_internal_topics_and_kafka_streams_groups_sh(testbed):
    def streams_groups(*words):
        return ground.tools.ask(migration.STREAMS_GROUP, "--group", GROUP, *words)

    with Ground(testbed, "streams-groups", **DEFAULTS) as ground, WordCountAndJoin(ground, "streams") as app:
        app.await_output("at first")
        eventually(lambda: _check_standbys(ground), "each stateful task has a standby", 60)
        topics = _internal_topics(ground)
        kinds = sorted(name.rpartition("-")[2] for name in topics)
        equal(["changelog"] * 3 + ["repartition"] * 3, kinds, "the internal topics")
        described = ground.tools.ask(tools.TOPIC, "--describe", "--topic", topics[0])
        check(re.search(r"PartitionCount: 2\s+ReplicationFactor: 3.*cleanup.policy", described), described)
        contains(ground.tools.ask(migration.STREAMS_GROUP, "--list", "--state", "stable"), GROUP, "the list")
        contains(streams_groups("--describe", "--state", "--verbose"), "Stable", "the state")
        contains(streams_groups("--describe", "--members"), "STANDBY", "the members")
        app.finish()
        contains(streams_groups("--describe", "--offsets"), app.left, "the offsets")
        app.stop()
        eventually(lambda: "Empty" in streams_groups("--describe", "--state"), "the group is empty", 90)
        streams_groups("--reset-offsets", "--input-topic", app.left, "--to-earliest", "--execute")
        equal(0, ground.state.committed_offset(GROUP, app.left), "the offset after the reset")
        contains(streams_groups("--delete", "--delete-all-internal-topics"), "was successful", "the deletion")
        eventually(lambda: not _internal_topics(ground), "the internal topics are deleted")
        check(GROUP not in ground.tools.ask(tools.GROUPS, "--list"), "the deleted group is still listed")


def test_a_static_member_restarts_without_a_rebalance(testbed):
    def tasks(group):
        return {member["instanceId"]: member["assignment"] for member in group["members"]}

    def member_ids(group):
        return {member["memberId"] for member in group["members"]}

    with (
        Ground(testbed, "streams-static", **DEFAULTS) as ground,
        WordCountAndJoin(ground, "streams", static=True) as app,
    ):
        app.await_output("at first")
        eventually(lambda: _check_standbys(ground), "each stateful task has a standby", 60)
        before = _describe(ground)
        app.restart(0)
        app.wait_until(
            lambda: member_ids(_describe(ground)) != member_ids(before), "the successor has joined"
        )
        app.finish()
        after = _describe(ground)
        equal(
            (before["groupEpoch"], tasks(before)),
            (after["groupEpoch"], tasks(after)),
            "the epoch and the tasks",
        )
        check(
            any(member["taskOffsets"] for member in after["members"]),
            "no member has reported its task offsets",
        )
