"""Tests `dohle group` with the consumers of librdkafka and with Apache Kafka's tool."""

import json
import time

import pytest

from harness.broker import free_port
from harness.cluster import BOTH, DOHLE, Cluster, combined
from harness.java import with_kafka
from harness.lag_ledger import by_labels, scrape
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.share_consumer import ShareConsumer
from harness.tool import Tool
from interop import tools

from .librdkafka import librdkafka

_START_MS = int(time.time() - 600) * 1000


@pytest.fixture
def client(cluster, tmp_path):
    with librdkafka(cluster, tmp_path) as call:
        yield call


@pytest.fixture
def topic(client, new_topic):
    """Returns a topic with ten records in each of its three partitions."""
    name = new_topic()
    client("produce", name, [10, 10, 10], _START_MS)
    return name


def commit(client, group, topic, values):
    eventually(lambda: client("commit", group, topic, values) is None, "the coordinator is ready")
    return group


@pytest.fixture
def group(client, topic, unique):
    return commit(client, unique("group"), topic, [2, 5, 10])


def offsets(cluster, group, topic):
    return [cluster.state.committed_offset(group, topic, partition) for partition in range(3)]


def listed(dohle, group):
    return next(line.split()[1:5] for line in dohle("group", "list").splitlines() if line.split()[0] == group)


def lags(description):
    return [description["lag"], *(row["lag"] for row in description["partitions"])]


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_an_active_group_is_described_and_protected(cluster, dohle, client, topic, group, protocol):
    client("join", group, topic, protocol)
    equal([protocol, "Stable", "1", "13"], listed(dohle, group), "the listing")
    described = dohle.json("group", "describe", group)
    equal([13, 8, 5, 0], lags(described), "the lags")
    equal(cluster.state.group_coordinator(group).node_id, described["coordinator"], "the coordinator")
    (member,) = described["members"]
    equal((protocol, {topic: [0, 1, 2]}), (member["protocol"], member["assignment"]), "the member")
    equal([member["member_id"]], described["partitions"][1]["members"], "the reader of a partition")
    for words in (
        ("reset", group, "--to", "end"),
        ("import", group, "-"),
        ("delete", group),
        ("delete", group, "-t", topic),
    ):
        contains(dohle.run("group", *words, "--yes", stdin=f"{topic},0,0", code=1).err, "Stop", "the advice")
    contains(dohle.run("group", "reset", group, "--to", "end", "--dry-run").err, "is active", "the warning")
    equal([2, 5, 10], offsets(cluster, group, topic), "the offsets")


def test_a_share_group_is_described_reset_and_deleted(cluster, dohle, topic, unique):
    group = unique("queue")
    with ShareConsumer(cluster.bootstrap, group, [topic]) as worker:
        worker.configure(auto_offset_reset="earliest")
        # Apache Kafka stores a start offset only with the next acknowledgement, so each record has its own.
        for record in worker.take(30):
            if record.offset not in (2, 5) or record.partition == 2:
                worker.acknowledge([record])
        equal(["share", "Stable", "1", "4"], listed(dohle, group), "the listing")
        described = dohle.json("group", "describe", group)
        equal([4, 2, 2, 0], lags(described), "the lags, which leave out the accepted records")
        equal([2, 2], [row["committed_offset"] for row in described["partitions"][:2]], "the start offsets")
        (member,) = described["members"]
        equal(
            (worker.member_id, {topic: [0, 1, 2]}), (member["member_id"], member["assignment"]), "the member"
        )
        for words in (("reset", group, "--to", "end"), ("delete", group), ("delete", group, "-t", topic)):
            contains(dohle.run("group", *words, "--yes", code=1).err, "Stop", "the advice")
        worker.leave()

        dohle("group", "reset", group, "-p", 2, "--to", 7, "--yes")
        equal([7, 2, 2, 3], lags(dohle.json("group", "describe", group)), "the lags after the reset")
        records = sorted((record.partition, record.offset) for record in worker.take(7))
        equal(
            [(0, 2), (0, 5), (1, 2), (1, 5), (2, 7), (2, 8), (2, 9)], records, "the records after the reset"
        )
        worker.leave()
        dohle("group", "delete", group, "-t", topic, "--yes")
        equal({}, worker.offsets(), "the offsets after their deletion")
    dohle("group", "delete", group, "--yes")
    dohle("group", "describe", group, code=5)


def test_a_streams_group_is_described_reset_and_deleted(cluster, dohle, topic, unique, kind):
    group = unique("application")
    eventually(lambda: cluster.state.group_coordinator(group), "the coordinator is ready")

    def heartbeat(epoch, **fields):
        body = {"groupId": group, "memberId": "member", "memberEpoch": epoch, **fields}
        response = cluster.state.ask(cluster.state.group_coordinator(group), "StreamsGroupHeartbeat", 0, body)
        equal(0, response["errorCode"], f"the error of {response}")
        return response

    topology = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": [topic]}]}
    no_tasks = {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
    responses = [
        eventually(
            lambda: heartbeat(
                0, topology=topology, processId="process", rebalanceTimeoutMs=60000, **no_tasks
            ),
            "the member joins",
        )
    ]
    eventually(
        lambda: responses[-1]["activeTasks"] or responses.append(heartbeat(responses[-1]["memberEpoch"])),
        "the member receives its tasks",
    )
    # Only Dohle's brokers know the lag of a member without a commit.
    listing = ["streams", "Stable", "1", "0" if kind == "dohle" else "-"]
    eventually(lambda: listed(dohle, group) == listing, f"the listing is {listing}")
    (member,) = dohle.json("group", "describe", group)["members"]
    equal(("streams", {topic: [0, 1, 2]}), (member["protocol"], member["assignment"]), "the member")
    contains(dohle.run("group", "delete", group, "--yes", code=1).err, "Stop", "the advice")

    heartbeat(-1)
    dohle("group", "reset", group, "-t", topic, "--to", 4, "--yes")
    equal(["streams", "Empty", "0", "18"], listed(dohle, group), "the listing after the reset")
    dohle("group", "delete", group, "--yes")
    dohle("group", "describe", group, code=5)


def test_an_unknown_lag_is_not_zero(dohle, client, topic, unique):
    group = commit(client, unique("group"), topic, [4, 10, 99])
    equal([None, 6, 0, None], lags(dohle.json("group", "describe", group)), "the lags")
    equal(">=6", listed(dohle, group)[-1], "the total")
    group = commit(client, unique("group"), topic, [10])
    equal([20, 0, 10, 10], lags(dohle.json("group", "describe", group)), "the lags without a commit")


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_the_lag_of_a_member_without_a_commit(dohle, client, topic, unique, kind, protocol):
    """The member starts at the end of the logs, which only Dohle's brokers can find out."""
    group = commit(client, unique("group"), topic, [10])
    client("join", group, topic, protocol)

    def await_lags(on_dohle, on_apache):
        wanted = on_dohle if kind == "dohle" else on_apache
        eventually(lambda: lags(dohle.json("group", "describe", group)) == wanted, f"the lags are {wanted}")

    await_lags([0, 0, 0, 0], [None, 0, None, None])
    client("produce", topic, [1, 2, 3])
    await_lags([6, 1, 2, 3], [None, 1, None, None])


def test_the_tool_and_the_metrics_agree_before_the_first_commit(tmp_path):
    port = free_port()
    settings = {"metrics.port": port}
    with (
        Cluster(tmp_path, {1: (DOHLE, BOTH)}, overrides=settings) as cluster,
        librdkafka(cluster.start(), tmp_path) as client,
    ):
        dohle = Tool(tmp_path, cluster.bootstrap)
        cluster.state.create_topic("orders", 2, 1)
        client("produce", "orders", [10, 10])
        client("join", "g", "orders", "classic")
        eventually(lambda: dohle.json("group", "describe", "g")["lag"] == 0, "the member has started")
        client("produce", "orders", [3, 4])
        shown = dohle.json("group", "describe", "g")["lag"]
        sums = by_labels(scrape(f"127.0.0.1:{port}"), "kafka_consumergroup_lag_sum", "consumergroup")
        equal({("g",): shown}, sums, "the lag in the metrics")
        check(shown >= 7, f"the lag is {shown}")


def test_a_watch_finds_a_verdict_with_any_broker(dohle, group):
    watch = dohle.start("group", "describe", group, "--watch", "--interval", "1s", "-o", "json")
    first = json.loads(watch.next_line(60))
    equal(None, first["verdict"], "the verdict on a new group")
    contains(first["explanation"], "no verdict", "the explanation")
    watch.wait_for(lambda lines: lines and json.loads(lines[-1])["verdict"] == "Stopped", "the verdict", 120)


def test_the_lag_leaves_out_open_transactions_and_markers(dohle, client, new_topic, unique):
    topic, writer = new_topic(), unique("writer")
    group = commit(client, unique("group"), topic, [0, 0, 0])

    def await_lag(end, lag):
        def measured():
            described = dohle.json("group", "describe", group)
            return (described["partitions"][0]["end_offset"], described["lag"]) == (end, lag)

        eventually(measured, f"the lag is {lag} at the end offset {end}")

    client("begin", writer, topic)
    await_lag(1, 0)
    client("end", writer, True)
    commit(client, group, topic, [1, 0, 0])
    await_lag(2, 0)


@pytest.mark.quick
def test_a_record_is_skipped(dohle, cluster, new_topic, unique):
    topic, group = new_topic(), unique("group")
    dohle("topic", "produce", topic, "-p", 1, stdin="bad\ngood\n")
    dohle("group", "describe", group, code=5)
    dohle("group", "reset", group, "-t", topic, "--to", "start", "--yes")
    equal(["classic", "Empty", "0", "2"], listed(dohle, group), "the listing")
    shown = dohle.run("group", "reset", group, "-p", 1, "--shift-by", 1, stdin="yes\n").err
    equal([topic, "1", "0", "1", "1"], shown.splitlines()[1].split(), "the plan")
    equal([0, 1, 0], offsets(cluster, group, topic), "the offsets")


def test_each_goal_of_a_reset(cluster, dohle, topic, group):
    for words, code, expected in (
        ("--to end --dry-run --yes", 0, [2, 5, 10]),
        ("--to end", 1, [2, 5, 10]),
        ("--to end --shift-by 1 --yes", 2, [2, 5, 10]),
        ("--to end -p 0,3 --yes", 5, [2, 5, 10]),
        (f"--to end -t {topic} -t missing --yes", 5, [2, 5, 10]),
        ("--shift-by -3 --yes", 0, [0, 2, 7]),
        ("--to 4 -p 0,2 --yes", 0, [4, 2, 4]),
        (f"--to-time {_START_MS + 5500} --yes", 0, [6, 6, 6]),
        ("--to-time -1s -p 1 --yes", 0, [6, 10, 6]),
        ("--to start --yes", 0, [0, 0, 0]),
        ("--to end --yes", 0, [10, 10, 10]),
    ):
        dohle("group", "reset", group, *words.split(), code=code, stdin="no\n")
        equal(expected, offsets(cluster, group, topic), f"the offsets after {words}")


@pytest.mark.parametrize("change", ["commit", "join"])
def test_a_change_during_the_question_is_noticed(cluster, dohle, client, topic, group, change):
    reset = dohle.start("group", "reset", group, "--to", "end")
    eventually(lambda: "[yes/no]" in reset.log_tail(), "the tool asks")
    client(change, group, topic, [3] if change == "commit" else "consumer")
    reset.send("yes")
    equal(1, reset.finish(), "the exit code")
    contains(reset.log_tail(), "in the meantime" if change == "commit" else "is active", "the error")
    equal(5, offsets(cluster, group, topic)[1], "the offset of another partition")


def test_exports_are_interchangeable_with_the_java_tool(cluster, dohle, topic, group, unique, tmp_path):
    file, theirs, ours = tmp_path / "offsets.csv", unique("group"), unique("group")
    file.write_text(dohle("group", "export", group, "--plain"))
    java = [*with_kafka(), tools.GROUP, "--bootstrap-server", cluster.bootstrap, "--timeout", "60000"]
    exported = run(
        [*java, "--group", theirs, "--reset-offsets", "--from-file", file, "--execute", "--export"]
    )[1]
    dohle("group", "import", ours, "-", "--yes", stdin=exported)
    dohle("group", "import", ours, "-", "--yes", stdin=f"{topic},0,0\nmissing,0,0\n", code=5)
    for copy in (theirs, ours):
        equal([2, 5, 10], offsets(cluster, copy, topic), f"the offsets of {copy}")


def test_import_refuses_the_offsets_of_another_cluster(
    cluster, dohle, client, topic, group, new_topic, unique
):
    """A topic of the same name in another cluster differs in its id, as `other` does."""
    other, copy = new_topic(), unique("group")
    client("produce", other, [10, 10, 10])
    exported = dohle("group", "export", group)
    foreign, words = exported.replace(topic, other), ("group", "import", copy, "-", "--yes")
    for text in (foreign, f"{other},0,11\n"):
        contains(dohle.run(*words, stdin=text, code=1).err, "another cluster", "the error")
    dohle("group", "describe", copy, code=5)
    dohle(*words, stdin=exported)
    dohle(*words, "--force", stdin=foreign)
    for name in (topic, other):
        equal([2, 5, 10], offsets(cluster, copy, name), f"the offsets of {name}")


def test_deletion(cluster, dohle, client, topic, group, new_topic):
    other = new_topic()
    commit(client, group, other, [0, 0, 0])
    dohle("group", "delete", group, stdin="no\n", code=1)
    dohle("group", "delete", group, "missing", "--yes", code=5)
    dohle("group", "delete", group, "--topic", other, "--yes")
    equal(
        [-1, -1, -1, 2, 5, 10], offsets(cluster, group, other) + offsets(cluster, group, topic), "the offsets"
    )
    equal({"deleted": [group]}, dohle.json("group", "delete", group, "--yes"), "the result")
    dohle("group", "describe", group, code=5)


def test_a_watch_follows_the_coordinator_and_shows_an_offline_partition(kind, tmp_path):
    with (
        Cluster(tmp_path, combined(kind)) as cluster,
        librdkafka(cluster.start(), tmp_path) as client,
    ):
        dohle = Tool(tmp_path, cluster.bootstrap)
        victim = eventually(lambda: cluster.state.group_coordinator("g"), "the group has a coordinator")
        for name, replicas in (
            ("safe", sorted(cluster.nodes, key=lambda n: n != victim.node_id)),
            ("single", [victim.node_id]),
        ):
            cluster.state.create_topic(
                name, -1, assignment={0: replicas}, configs={"min.insync.replicas": "1"}
            )
            cluster.await_whole(name)
            client("produce", name, [10])
            commit(client, "g", name, [4])
        watch = dohle.start("group", "describe", "g", "--watch", "--interval", "100ms", "-o", "json")
        try:
            equal([12, 6, 6], lags(json.loads(watch.next_line(60))), "the first lags")
            victim.stop()
            dohle("group", "reset", "g", "-t", "safe", "--to", 9, "--yes")
            watch.wait_for(
                lambda lines: lags(json.loads(lines[-1])) == [None, 1, None], "the watch shows the new lags"
            )
        finally:
            dohle.close()
        contains(dohle("group", "list", code=3), ">=1", "the total")
        dohle("group", "reset", "g", "--to", "start", "--yes", "--timeout", "2s", code=3)
        equal(9, cluster.state.committed_offset("g", "safe"), "the offset after the refused reset")


def test_the_guides(cluster, dohle, client, topic, group):
    names = {"billing": group, "GROUP": group, "orders": topic, "TOPIC": topic, "PARTITION": 0, "OFFSET": 2}
    results = dohle.run_page("docs/how-to/manage-groups.md", r"^(?!.*(--watch|delete)).*dohle \w+ \w", names)
    check(any("value-2" in result.out for result in results), "the guide did not show the blocking record")
    equal([3, 5, 10], offsets(cluster, group, topic), "the offsets after the skip, the replay and the import")
    dohle.run_page("docs/how-to/manage-groups.md", "delete.*--topic", names)
    commit(client, group, topic, [2, 5, 10])
    dohle.run_page("docs/how-to/consumer-protocol.md", " group ", names)
    contains(dohle("group", "config", "list", group), "60000", "the settings")
    dohle("group", "config", "unset", group, "consumer.session.timeout.ms")
    equal([], dohle.json("group", "config", "list", group), "the settings")
    for page in ("robustness", "runbooks/DohleConsumerLag", "runbooks/DohleUnreadRecordsExpireSoon"):
        commit(client, group, topic, [2, 5, 10])
        dohle.run_page(f"docs/{page}.md", " group ", names)
        equal([-1, -1, -1], offsets(cluster, group, topic), f"the offsets after {page}")
