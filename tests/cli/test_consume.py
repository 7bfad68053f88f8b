"""Tests how `dohle topic consume` selects its records, alone and as a member of a group."""

import json
import signal

import pytest

from harness.scenario import check, contains, equal, eventually
from interop import tools

from .librdkafka import librdkafka


def test_several_topics_up_to_an_offset_or_a_time(dohle, new_topic):
    topics = [new_topic(1, configs={"retention.ms": "-1"}) for _ in range(2)]
    text = "".join(json.dumps({"value": str(n), "timestamp": n * 1000}) + "\n" for n in range(4))
    for topic in topics:
        dohle("topic", "produce", topic, "--from-json", "--keep-timestamps", stdin=text)
    for flags, values in {
        "": "0123",
        "--offset 1 --until-offset 3": "12",
        "--until-offset 9": "0123",
        "--until-offset 2 --follow": "01",
        "--time 1970-01-01T00:00:01Z --until-time 1970-01-01T00:00:03Z": "12",
        "--until-time 1970-01-01T00:00:00Z": "",
        "--until-time 1970-01-01T00:00:09Z": "0123",
    }.items():
        printed = dohle("topic", "consume", *topics, topics[0], "--format", "%t:%s ", *flags.split())
        equal(sorted(f"{topic}:{n}" for topic in topics for n in values), sorted(printed.split()), flags)
    equal("", dohle("topic", "consume", topics[0], "missing", code=5), "the output if a topic is missing")


def await_shares(dohle, group, topic, sizes):
    """Waits until the members own disjoint shares of these sizes, and returns the tool's partitions."""

    def settled():
        result = dohle.run("group", "describe", group, "-o", "json", code=None)
        members = json.loads(result.out or "{}").get("members", [])
        shares = {member["client_id"]: member["assignment"].get(topic, []) for member in members}
        owned = {partition for share in shares.values() for partition in share}
        check(
            sorted(map(len, shares.values())) == sizes and len(owned) == sum(sizes), result.out + result.err
        )
        return shares

    return eventually(settled, f"the members own {sizes} partitions", timeout_s=90)["dohle"]


def test_a_member_commits_only_what_it_has_printed(cluster, dohle, new_topic, unique):
    topic, group = new_topic(1), unique("group")
    dohle("topic", "produce", topic, stdin="a\nb\nc\nd\n")
    consume = f"dohle topic consume {topic} --group {group}"
    equal("a\n", dohle.shell(f"{consume} --count 1").out, "the first record of the batch")
    contains(dohle.shell(f"{consume} >/dev/full", code=1).err, "No space left", "the error")
    equal(1, cluster.state.committed_offset(group, topic, 0), "the offset after a failed write")
    equal("b\nc\nd\n", dohle.shell(f"{consume} --offset end --idle-timeout 200ms").out, "the other records")
    equal(4, cluster.state.committed_offset(group, topic, 0), "the last offset")
    dohle.shell(f"{consume} --offset 0", code=2)


@pytest.mark.parametrize("order", ["leads", "follows", "consumer-protocol"])
def test_a_member_shares_a_group_with_librdkafka(cluster, dohle, new_topic, unique, tmp_path, order):
    topic, group = new_topic(4), unique("group")
    with librdkafka(cluster, tmp_path) as client:
        if order != "leads":
            client("join", group, topic, "classic" if order == "follows" else "consumer")
        member = dohle.start("topic", "consume", topic, "--group", group, "--format", "%p\n")
        if order == "leads":
            await_shares(dohle, group, topic, [4])
            client("join", group, topic, "classic")
        own = await_shares(dohle, group, topic, [2, 2])
        client("produce", topic, [1] * 4)
        member.wait_for(lambda lines: len(lines) == 2, "the records of two partitions")
        member.process.send_signal(signal.SIGINT)
        equal(0, member.finish(), "the exit code")
        equal(1, dohle.json("group", "describe", group)["member_count"], "the members after Ctrl-C")
        equal(sorted(own), sorted(map(int, member.lines)), "the partitions of the printed records")
        equal([1, 1], [cluster.state.committed_offset(group, topic, p) for p in own], "the offsets")


def test_a_member_leads_the_java_client_and_notices_added_partitions(cluster, dohle, new_topic, unique):
    topic, group = new_topic(2), unique("group")
    dohle.start("topic", "consume", topic, "--group", group)
    await_shares(dohle, group, topic, [2])
    java = tools.Tools(cluster).process(
        tools.CONSOLE_CONSUMER,
        "--bootstrap-server",
        cluster.bootstrap,
        "--topic",
        topic,
        "--group",
        group,
        "--from-beginning",
    )
    try:
        await_shares(dohle, group, topic, [1, 1])
        dohle("topic", "alter", topic, "--partitions", 4, "--yes")
        theirs = min({0, 1, 2, 3} - set(await_shares(dohle, group, topic, [2, 2])))
        dohle("topic", "produce", topic, "--partition", theirs, stdin="for Java\n")
        java.wait_for(lambda lines: "for Java" in lines, "the record")
    finally:
        java.kill()
