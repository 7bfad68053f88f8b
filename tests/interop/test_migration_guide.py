"""Runs docs/how-to/migrate-from-kafka.md on three Apache Kafka nodes with default settings, and back.

Classic, consumer, share and streams groups, and transactional producers, are active throughout.
"""

import contextlib
import json
import re
import textwrap

import pytest

from harness import history, packages
from harness.cluster import APACHE, DOHLE, combined
from harness.scenario import check, contains, equal, eventually
from interop import drivers, migration, tools, transactions
from interop.admin_endpoint import Admin
from interop.applications import WordCountAndJoin
from interop.ground import Ground, stream_argv
from interop.queues import Queue

pytestmark = pytest.mark.slow

GUIDE = (packages.ROOT / "docs/how-to/migrate-from-kafka.md").read_text()
PROPERTIES = "/etc/kafka/server.properties"
# These keys undo the harness's tuning.
DEFAULTS = dict.fromkeys(
    [
        "auto.create.topics.enable",
        "auto.leader.rebalance.enable",
        "group.consumer.heartbeat.interval.ms",
        "group.consumer.min.heartbeat.interval.ms",
        "group.consumer.min.session.timeout.ms",
        "group.consumer.session.timeout.ms",
        "group.initial.rebalance.delay.ms",
        "group.min.session.timeout.ms",
        "log.retention.check.interval.ms",
        "log.segment.delete.delay.ms",
        "min.insync.replicas",
        "offsets.topic.num.partitions",
        "transaction.state.log.num.partitions",
    ]
)
TEAM = "team"  # The group with several members.


def _blocks(heading, language="sh"):
    section = GUIDE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [
        textwrap.dedent(block).strip()
        for block in re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)
    ]


def _run(ground, command, node=None):
    command = command.replace("host-1:9092", ground.cluster.bootstrap)
    if node:
        command = command.replace(PROPERTIES, str(node.directory / "server.properties"))
    if ":9404" in command:
        packages.command("curl", "curl")
        command = command.replace(":9404", f":{Admin(node.program).port}")
    return migration.shell(ground.tools, command)


def _replace(ground, node, kind):
    """Follows the numbered steps of the guide for one node."""
    check_node, health, start, probe, describe_quorum, elect = "\n".join(
        _blocks("Replace the nodes")
    ).splitlines()
    if kind == DOHLE:
        contains(
            _run(ground, check_node, node), "The check found no problem.", f"the check of node {node.node_id}"
        )
    eventually(lambda: _run(ground, health), "the cluster is healthy")
    node.stop()
    equal(f"dohle-broker {PROPERTIES}", start, "the guide's command, which the harness runs in the same form")
    node.become(kind).start()
    if kind == DOHLE:
        eventually(lambda: [_run(ground, probe, node)], f"node {node.node_id} is ready")
    ground.cluster.await_brokers()
    ground.cluster.await_whole(timeout_s=120)
    eventually(
        lambda: (
            [row["lag"] for row in json.loads(_run(ground, f"{describe_quorum} -o json"))["nodes"]] == [0] * 3
        ),
        "the quorum has caught up",
    )
    eventually(lambda: [_run(ground, elect)], "the preferred leaders are elected")


def _coordinator(ground, key):
    found = ground.state.ask(
        next(node for node in ground.nodes.values() if node.serves()), "FindCoordinator", 3, {"key": key}
    )
    equal(0, found["errorCode"], f"the error of FindCoordinator for {key}")
    return ground.nodes[found["nodeId"]]


def _stable_group(ground, group, size):
    """Waits until a consumer group is stable.

    Returns the kind of its coordinator, and its epoch and assignment.
    """

    def describe():
        node = _coordinator(ground, group)
        found = ground.state.ask(node, "ConsumerGroupDescribe", 1, {"groupIds": [group]})["groups"][0]
        equal(
            (0, "Stable", size),
            (found["errorCode"], found["groupState"], len(found["members"])),
            f"the state of {group}",
        )
        owned = {
            m["memberId"]: sorted(
                p for topic in m["assignment"]["topicPartitions"] for p in topic["partitions"]
            )
            for m in found["members"]
        }
        equal([0, 1, 2], sorted(sum(owned.values(), [])), f"the assigned partitions of {group}")
        return node.kind, (found["groupEpoch"], owned)

    return eventually(describe, f"{group} is stable with {size} members", 90)


def _consumer(ground, client, topic, name, group):
    return history.Stream(
        stream_argv(client, {"group.protocol": "consumer"}),
        ground.cluster.bootstrap,
        topic,
        3,
        name,
        ground.directory / f"{name}.log",
        rate=10,
        group=group,
    )


def _check_cluster(ground):
    """Runs the first command of the guide, whose output must be the one that the guide shows."""

    def without_details(text):
        """Removes the first line and the addresses."""
        return re.sub(r"--bootstrap-server \S+", "", " ".join(text.strip().split("\n", 1)[1].split()))

    command, expected = _blocks("Check the cluster")[0], _blocks("Check the cluster", "text")[0]
    equal(without_details(expected), without_details(_run(ground, command)), "the output of the check")


def _feature_levels(ground):
    return dict(
        re.findall(
            r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", ground.tools.ask(tools.FEATURES, "describe")
        )
    )


def test_guide_migrates_a_cluster_and_back(testbed):
    with (
        Ground(testbed, "guide", combined(APACHE), **DEFAULTS) as ground,
        contextlib.ExitStack() as stack,
    ):
        live, shared, written = (ground.topic(name) for name in ("live", "shared", "written"))
        levels = _feature_levels(ground)
        equal(
            ["1", "1", "2", "1", "2"],
            [
                levels[f"{name}.version"]
                for name in ("eligible.leader.replicas", "group", "share", "streams", "transaction")
            ],
            "the default feature levels",
        )
        ground.streams += [
            _consumer(ground, client, live, client, f"readers.{client}") for client in testbed.streams
        ]
        ground.stream("librdkafka", live, rate=10)  # This consumer uses the classic protocol.
        queue = stack.enter_context(Queue(ground, "jobs", records_per_s=15))
        queue.join("java")
        queue.join("franz_go")
        application = stack.enter_context(WordCountAndJoin(ground, "streams"))
        team = []

        def join():
            team.append(_consumer(ground, "librdkafka", shared, f"member{len(team)}", TEAM))
            stack.callback(team[-1].kill)

        join()
        join()
        load = stack.enter_context(
            transactions.Load(ground, [drivers.JAVA, drivers.CONFLUENT], [(written, p) for p in range(3)])
        )

        def await_progress(what):
            ground.progress(what, 120)
            load.await_progress(what)
            queue.await_progress(what, 120)
            application.await_output(what)

        await_progress("at first")
        _check_cluster(ground)

        # The coordinator of the team is replaced first, so that it also changes its kind in a shortened run.
        first = eventually(lambda: _coordinator(ground, TEAM), "the team has a coordinator")
        nodes = sorted(ground.nodes.values(), key=lambda node: node is not first)[: testbed.replacements]
        for kind in (DOHLE, APACHE):
            before = _stable_group(ground, TEAM, len(team))[1]
            for node in nodes:
                _replace(ground, node, kind)
                await_progress(f"with node {node.node_id} as {kind}")
                equal(
                    (kind, before),
                    _stable_group(ground, TEAM, len(team)),
                    "the team, which no move of its coordinator may rebalance",
                )
            # Each program also writes a rebalance, and Apache Kafka must load the one that Dohle has written.
            join() if kind == DOHLE else team.pop().end()
            check(_stable_group(ground, TEAM, len(team))[1] != before, "the team has not rebalanced")

        equal(levels, _feature_levels(ground), "the feature levels after the return")
        load.finish()
        application.finish()
        queue.finish(allow_repeats=True)
        equal([], ground.settle(live), "the records whose sending failed")
        for name in ("__consumer_offsets", "__transaction_state", "__share_group_state"):
            eventually(
                lambda n=name: ground.check_internal_replicas(n) is None,
                f"the replicas of {name} are identical",
            )
        ground.check_metadata_logs()
