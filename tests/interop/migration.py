"""Runs `dohle-broker migrate check` and the commands that it or the guide prints, and creates
foreign groups.
"""

import collections
import os

from harness import broker as brokers
from harness import packages, tool
from harness.cluster_state import ClusterState
from harness.process import PATIENCE, run
from harness.scenario import check, equal, eventually
from interop import tools

SHARE_GROUP = "org.apache.kafka.tools.consumer.group.ShareGroupCommand"
STREAMS_GROUP = "org.apache.kafka.tools.streams.StreamsGroupCommand"
CLIENT_METRICS = "org.apache.kafka.tools.ClientMetricsCommand"
_SHARE_CONSUMER = "org.apache.kafka.tools.consumer.ConsoleShareConsumer"

Report = collections.namedtuple("Report", "code text problems")
Problem = collections.namedtuple("Problem", "text commands")


def migrate_check(bootstrap, *words, environment=None):
    """Runs the check. The text of the report includes the standard error."""
    code, out, err = run(
        [brokers.dohle_executable(), "migrate", "check", "--bootstrap-server", bootstrap, *words],
        env={**os.environ, **(environment or {})},
        check=False,
    )
    problems = [
        Problem(
            " ".join(paragraph.split()),
            [line.strip() for line in paragraph.splitlines() if line.startswith("    ")],
        )
        for paragraph in out.split("\n\n")
        if paragraph.startswith("Problem: ")
    ]
    return Report(code, out + err, problems)


def await_no_problem(bootstrap, *words, environment=None):
    def passes():
        report = migrate_check(bootstrap, *words, environment=environment)
        check(report.code == 0, report.text)
        return report

    return eventually(passes, "the check finds no problem", interval_s=0.5)


def shell(kafka_tools, command):
    """Runs one command with bash in the directory of the broker or cluster, and returns its output.

    If `dohle` asks for a confirmation, the answer is yes.
    """
    functions = 'dohle-broker() { "$0" "$@"; }\ndohle() { "$TOOL" "$@"; }'
    return run(
        [packages.command("bash", "bash"), "-euc", f"{functions}\n{command}", brokers.dohle_executable()],
        stdin="yes\n",
        env={**os.environ, "TOOL": str(tool.DOHLE)},
        cwd=kafka_tools.broker.directory,
    )[1]


def ask(broker, api, version, body):
    """Sends one request to a single broker, and returns the response."""
    state = ClusterState(None)
    try:
        return state.ask(
            collections.namedtuple("Address", "node_id host port")(1, "localhost", broker.port),
            api,
            version,
            body,
        )
    finally:
        state.close()


def share_consume(kafka_tools, group, topic, count):
    """Reads and acknowledges `count` records as a member of a share group, and returns their values."""
    kafka_tools.ask(
        tools.CONFIG,
        "--alter",
        "--entity-type",
        "groups",
        "--entity-name",
        group,
        "--add-config",
        "share.auto.offset.reset=earliest",
    )
    return kafka_tools.apart(
        _SHARE_CONSUMER,
        "--bootstrap-server",
        kafka_tools.broker.bootstrap,
        "--group",
        group,
        "--topic",
        topic,
        "--max-messages",
        count,
        "--timeout-ms",
        round(60000 * PATIENCE),
    ).split()


def commit_offset(broker, group, topic, offset):
    """Commits an offset for partition 0 in a group that has no members."""
    body = {
        "groupId": group,
        "topics": [{"name": topic, "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}],
    }
    eventually(
        lambda: ask(broker, "OffsetCommit", 9, body)["topics"][0]["partitions"][0]["errorCode"] == 0,
        f"{group} commits an offset",
    )


def committed_offset(broker, group, topic):
    def fetch():
        answer = ask(
            broker, "OffsetFetch", 7, {"groupId": group, "topics": [{"name": topic, "partitionIndexes": [0]}]}
        )
        equal(0, answer["errorCode"], "the error of OffsetFetch")
        return answer["topics"][0]["partitions"]

    return eventually(fetch, f"the coordinator of {group} responds")[0]["committedOffset"]


def create_streams_group(broker, group, topic, offset):
    """Leaves a streams group on Apache Kafka as a stopped application would, with an offset for
    partition 0.
    """
    ask(broker, "FindCoordinator", 3, {"key": group})
    member = {"groupId": group, "memberId": "member"}
    join = {
        **member,
        "memberEpoch": 0,
        "rebalanceTimeoutMs": 60000,
        "processId": "process",
        "activeTasks": [],
        "standbyTasks": [],
        "warmupTasks": [],
        "topology": {"epoch": 0, "subtopologies": [{"subtopologyId": "0", "sourceTopics": [topic]}]},
    }
    for body in (join, {**member, "memberEpoch": -1}):
        eventually(
            lambda b=body: ask(broker, "StreamsGroupHeartbeat", 0, b)["errorCode"] == 0,
            f"{group} accepts a heartbeat",
        )
    commit_offset(broker, group, topic, offset)


def group_types(broker):
    """Returns the type of each group of a single broker."""

    def listed():
        answer = ask(broker, "ListGroups", 5, {})
        equal(0, answer["errorCode"], "the error of ListGroups")
        return {group["groupId"]: group["groupType"].lower() for group in answer["groups"]}

    return eventually(listed, "the broker lists its groups")
