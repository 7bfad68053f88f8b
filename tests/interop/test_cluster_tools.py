"""Runs Apache's command-line tools against a three-node cluster and on the files that it writes."""

import json
import re
import shutil

from harness.cluster import BOTH
from harness.scenario import check, contains, equal, eventually
from interop import tools
from interop.ground import Ground

SHELL = "org.apache.kafka.shell.MetadataShell"


def new_ground(testbed):
    # Write metadata snapshots and checkpoints often, so that the tests can inspect them.
    soon = {
        "log.flush.offset.checkpoint.interval.ms": "2000",
        "replica.high.watermark.checkpoint.interval.ms": "2000",
    }
    return Ground(testbed, "tools", **{"metadata.log.max.record.bytes.between.snapshots": "8000", **soon})


def _on_controller(ground, name, *args, **options):
    return ground.tools.call(
        name, "--bootstrap-controller", ground.cluster.bootstrap_controllers, *args, **options
    )


def test_quorum_tool_describes_all_nodes(ground):
    status = ground.tools.ask(tools.QUORUM, "describe", "--status")
    quorum = ground.state.quorum()
    equal(str(quorum.leader), re.search(r"LeaderId:\s+(\d+)", status).group(1), "LeaderId")
    equal(str(quorum.epoch), re.search(r"LeaderEpoch:\s+(\d+)", status).group(1), "LeaderEpoch")
    check(int(re.search(r"HighWatermark:\s+(\d+)", status).group(1)) > 0, status)
    voters = re.search(r"CurrentVoters:\s+(.*)", status).group(1)
    equal(
        {1, 2, 3},
        {int(x) for x in re.findall(r'"id":\s*(\d+)', voters)} or set(json.loads(voters)),
        "CurrentVoters",
    )
    rows = tools.rows(ground.tools.ask(tools.QUORUM, "describe", "--replication"), "NodeId")
    equal({"1", "2", "3"}, {row["NodeId"] for row in rows}, "the node ids")
    equal(["Follower", "Follower", "Leader"], sorted(row["Status"] for row in rows), "the roles of the nodes")
    check(all(int(row["Lag"]) < 100 for row in rows), f"a node lags far behind: {rows}")
    contains(
        _on_controller(ground, tools.QUORUM, "describe", "--status"),
        "LeaderEpoch",
        "the status from --bootstrap-controller",
    )


def test_cluster_tool_prints_the_id_and_the_nodes(ground):
    contains(
        ground.tools.call(tools.CLUSTER, "cluster-id", "--bootstrap-server", ground.cluster.bootstrap),
        "4L6g3nShT-eMCtK--X86sw",
        "the output of cluster-id",
    )
    text = ground.tools.call(tools.CLUSTER, "list-endpoints", "--bootstrap-server", ground.cluster.bootstrap)
    for node in ground.nodes.values():
        check(
            re.search(rf"^{node.node_id}\s+{re.escape(node.host)}\s+{node.port}\b", text, re.M),
            f"node {node.node_id} is missing from\n{text}",
        )
    text = ground.tools.call(
        tools.CLUSTER, "list-endpoints", "--bootstrap-controller", ground.cluster.bootstrap_controllers
    )
    for node in ground.nodes.values():
        check(
            re.search(rf"^{node.node_id}\s+{re.escape(node.host)}\s+{node.controller_port}\b", text, re.M),
            f"controller {node.node_id} is missing from\n{text}",
        )


def test_features_can_be_disabled_and_enabled(ground):
    def levels(text):
        return dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", text))

    before = levels(ground.tools.ask(tools.FEATURES, "describe"))
    equal(
        ("4.4-IV2", "1", "2"),
        (
            before["metadata.version"],
            before.get("group.version", "0"),
            before.get("transaction.version", "0"),
        ),
        "the finalized feature levels",
    )
    equal(
        "1" if ground.cluster.voters == "dynamic" else "0", before.get("kraft.version", "0"), "kraft.version"
    )
    contains(
        ground.tools.ask(tools.FEATURES, "upgrade", "--feature", "group.version=99", ok=False),
        "group.version",
        "the error for an unsupported level",
    )
    elr = "eligible.leader.replicas.version"
    ground.tools.ask(tools.FEATURES, "downgrade", "--feature", f"{elr}=0")
    eventually(
        lambda: levels(ground.tools.ask(tools.FEATURES, "describe")).get(elr, "0") == "0",
        "the feature is disabled",
    )
    ground.tools.ask(tools.FEATURES, "upgrade", "--feature", f"{elr}=1")
    eventually(
        lambda: levels(ground.tools.ask(tools.FEATURES, "describe")).get(elr) == "1", "the feature is enabled"
    )
    contains(
        _on_controller(ground, tools.FEATURES, "describe"),
        "metadata.version",
        "the features from --bootstrap-controller",
    )


def _plan(ground, topic, moves, log_dirs=False):
    path = ground.directory / f"{topic}.plan.json"
    path.write_text(
        json.dumps(
            {
                "version": 1,
                "partitions": [
                    {
                        "topic": topic,
                        "partition": p,
                        "replicas": ids,
                        **({"log_dirs": ["any"] * len(ids)} if log_dirs else {}),
                    }
                    for p, ids in moves.items()
                ],
            }
        )
    )
    return path


def _filled(ground, hint, assignment, megabytes=0, **configs):
    topic = f"{hint}.assigned"
    ground.state.create_topic(topic, 0, assignment=assignment, configs=configs)
    ground.cluster.await_whole(topic)
    if megabytes:
        ground.tools.call(
            tools.PRODUCER_PERFORMANCE,
            "--topic",
            topic,
            "--num-records",
            megabytes * 1000,
            "--record-size",
            1000,
            "--throughput",
            -1,
            "--command-property",
            f"bootstrap.servers={ground.cluster.bootstrap}",
            "acks=all",
        )
    return topic


def test_reassignment_changes_the_number_of_replicas(ground):
    """Reassigns partitions with two replicas to two, three and one replicas."""
    topic = _filled(ground, "moved", {0: [1, 2], 1: [3, 1], 2: [3, 2]}, 3)
    text = ground.tools.ask(
        tools.REASSIGN,
        "--topics-to-move-json-file",
        _topics(ground, topic),
        "--broker-list",
        "1,2,3",
        "--generate",
    )
    contains(text, "Proposed partition reassignment configuration", "the output of --generate")
    moves = {0: [3, 2], 1: [3, 1, 2], 2: [2]}
    plan = _plan(ground, topic, moves, log_dirs=True)
    contains(
        ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--execute"),
        "Successfully started partition reassignments",
        "the output of --execute",
    )
    done = [f"Reassignment of partition {topic}-{p} is completed." for p in moves]
    eventually(
        lambda: all(
            line in ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--verify")
            for line in done
        ),
        "all reassignments are complete",
        60,
        1,
    )
    contains(
        ground.tools.ask(tools.REASSIGN, "--list"), "No partition reassignments found", "the output of --list"
    )
    eventually(
        lambda: moves == {i: p.replicas for i, p in ground.state.partitions(topic).items()},
        "the partitions have the planned replicas",
    )
    ground.cluster.await_whole(topic)
    for partition in moves:
        ground.check_replicas(topic, partition)
    for partition, gone in {0: 1, 2: 3}.items():
        path = ground.nodes[gone].data / f"{topic}-{partition}"
        eventually(lambda p=path: not p.exists(), f"{path.name} is deleted from node {gone}", 30)


def _topics(ground, *names):
    path = ground.directory / f"{names[0]}.topics.json"
    path.write_text(json.dumps({"version": 1, "topics": [{"topic": name} for name in names]}))
    return path


def test_throttled_and_cancelled_reassignment_is_undone(ground):
    """A throttle delays a reassignment. Cancelling it removes the new replicas and the throttle."""
    topic = _filled(ground, "throttled", {0: [1]}, 6)
    plan = _plan(ground, topic, {0: [2, 3]})
    text = ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--execute", "--throttle", 1000)
    contains(text, "throttle limit was set to 1000 B/s", "the output of --execute")

    def describe_configs(kind, name):
        return ground.tools.ask(tools.CONFIG, "--entity-type", kind, "--entity-name", name, "--describe")

    eventually(
        lambda: "leader.replication.throttled.rate=1000" in describe_configs("brokers", "1"),
        "the leader has the throttle rate",
    )
    eventually(
        lambda: "follower.replication.throttled.replicas=" in describe_configs("topics", topic),
        "the topic lists the throttled followers",
    )
    text = ground.tools.ask(tools.REASSIGN, "--list")
    check(re.search(rf"{topic}-0: replicas: [\d,]+\. adding: 2,3\. removing: 1\.", text), text)
    contains(
        ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--verify"),
        "is still in progress",
        "the output of --verify",
    )
    contains(
        ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--cancel"),
        "Successfully cancelled partition reassignment",
        "the output of --cancel",
    )
    eventually(
        lambda: ground.state.partitions(topic)[0].replicas == [1], "the partition has its original replicas"
    )
    contains(
        ground.tools.ask(tools.REASSIGN, "--list"), "No partition reassignments found", "the output of --list"
    )
    eventually(lambda: "throttled.rate" not in describe_configs("brokers", "1"), "the throttle is removed")
    for node_id in (2, 3):
        path = ground.nodes[node_id].data / f"{topic}-0"
        eventually(lambda p=path: not p.exists(), f"{path.name} is deleted from node {node_id}", 30)
    plan = _plan(ground, topic, {0: [2, 3]})
    ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--execute")
    eventually(
        lambda: ground.state.partitions(topic)[0].replicas == [2, 3],
        "the unthrottled reassignment is complete",
        30,
    )
    ground.cluster.await_whole(topic)
    ground.check_replicas(topic, 0)


def test_throttled_leader_delays_the_copy(ground):
    """A throttle on the leader alone delays everything after the first fetch responses."""
    topic = _filled(ground, "slow", {0: [1]}, 6)
    ground.tools.ask(
        tools.CONFIG,
        "--entity-type",
        "brokers",
        "--entity-name",
        "1",
        "--alter",
        "--add-config",
        "leader.replication.throttled.rate=1000",
    )
    ground.tools.ask(
        tools.CONFIG,
        "--entity-type",
        "topics",
        "--entity-name",
        topic,
        "--alter",
        "--add-config",
        "leader.replication.throttled.replicas=*",
    )
    plan = _plan(ground, topic, {0: [2, 3]})
    ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--execute")

    def copied():
        return [
            sum(path.stat().st_size for path in (ground.nodes[i].data / f"{topic}-0").glob("*.log"))
            for i in (2, 3)
        ]

    eventually(lambda: sum(copied()) > 0, "the new replicas receive their first records", 30)
    ground.tools.produce(topic, ["k:more"])  # New records must not bypass the throttle either.
    text = ground.tools.ask(tools.REASSIGN, "--list")
    check(re.search(rf"{topic}-0: replicas: [\d,]+\. adding: 2,3\. removing: 1\.", text), text)
    check(
        all(size < 5_000_000 for size in copied()), f"the throttle did not limit the bytes copied: {copied()}"
    )
    ground.tools.ask(
        tools.CONFIG,
        "--entity-type",
        "brokers",
        "--entity-name",
        "1",
        "--alter",
        "--delete-config",
        "leader.replication.throttled.rate",
    )
    eventually(
        lambda: ground.state.partitions(topic)[0].replicas == [2, 3],
        "the unthrottled reassignment is complete",
        30,
    )
    ground.cluster.await_whole(topic)
    ground.check_replicas(topic, 0)


def test_elections_restore_the_preferred_leaders(ground):
    topic = _filled(ground, "elected", {0: [1, 2, 3], 1: [2, 3, 1], 2: [3, 1, 2]})
    ground.cluster.restart(ground.nodes[2])
    ground.cluster.await_whole(topic)
    check(ground.state.partitions(topic)[1].leader != 2, "node 2 regained the leadership without an election")
    text = ground.tools.ask(tools.LEADERS, "--election-type", "preferred", "--topic", topic, "--partition", 1)
    contains(
        text,
        f"Successfully completed leader election (PREFERRED) for partitions {topic}-1",
        "the output of the election",
    )
    eventually(lambda: ground.state.partitions(topic)[1].leader == 2, "node 2 leads")
    ground.tools.ask(tools.LEADERS, "--election-type", "preferred", "--all-topic-partitions")
    eventually(
        lambda: {i: p.leader for i, p in ground.state.partitions(topic).items()} == {0: 1, 1: 2, 2: 3},
        "all partitions have their preferred leaders",
    )


def test_unclean_election_happens_only_on_request(ground):
    """When the last in-sync replica dies, the partition has no leader until an unclean election is
    requested.
    """
    topic = _filled(ground, "unclean", {0: [2, 3]}, **{"min.insync.replicas": 1})
    controller = ground.state.active_controller().node_id
    if controller in (2, 3):
        plan = _plan(ground, topic, {0: [i for i in (1, 2, 3) if i != controller]})
        ground.tools.ask(tools.REASSIGN, "--reassignment-json-file", plan, "--execute")
        eventually(
            lambda: controller not in ground.state.partitions(topic)[0].replicas,
            "the active controller has no replica",
            30,
        )
        ground.cluster.await_whole(topic)
    first, last = (ground.nodes[i] for i in ground.state.partitions(topic)[0].replicas)
    ground.tools.produce(topic, ["k:kept"])
    first.kill()
    eventually(lambda: ground.state.partitions(topic)[0].isr == [last.node_id], "only one replica is in sync")
    ground.tools.produce(topic, ["k:known to the last alone"])
    last.kill()  # Two of three voters are now down, so there is no quorum until `first` is back.
    first.start()
    eventually(lambda: ground.state.partitions(topic)[0].leader == -1, "the partition has no leader")
    ground.tools.ask(tools.LEADERS, "--election-type", "unclean", "--topic", topic, "--partition", 0)
    eventually(
        lambda: ground.state.partitions(topic)[0].leader == first.node_id, "the out-of-sync replica leads"
    )
    ground.tools.produce(topic, ["k:after"])
    last.start()
    ground.cluster.await_whole(topic)
    equal(
        ["k:kept", "k:after"],
        ground.tools.consume(topic, 2, "--from-beginning"),
        "the records after the unclean election",
    )
    ground.check_replicas(topic, 0)


def test_log_dirs_and_topics(ground):
    topic = _filled(ground, "described", {0: [3, 1, 2], 1: [1, 2, 3]}, 1)
    text = ground.tools.ask(tools.TOPIC, "--describe", "--topic", topic)
    check(
        re.search(r"Partition: 0\tLeader: 3\tReplicas: 3,1,2\tIsr: 3,1,2\tElr: \tLastKnownElr: ", text), text
    )
    ground.tools.ask(tools.TOPIC, "--alter", "--topic", topic, "--partitions", 4)
    ground.cluster.await_whole(topic)

    def replicas():
        text = ground.tools.ask(tools.LOG_DIRS, "--describe", "--topic-list", topic)
        description = json.loads(next(line for line in text.splitlines() if line.startswith("{")))
        found = {
            (broker["broker"], int(p["partition"].rpartition("-")[2])): p["size"]
            for broker in description["brokers"]
            for d in broker["logDirs"]
            for p in d["partitions"]
        }
        return len(found) == 12 and found

    sizes = eventually(replicas, "the tool lists 12 replicas")
    for partition in range(4):
        equal(
            1,
            len({sizes[node, partition] for node in (1, 2, 3)}),
            f"the number of different replica sizes of partition {partition}",
        )
    check(
        topic not in ground.tools.ask(tools.TOPIC, "--describe", "--under-replicated-partitions"),
        "the topic is listed as under-replicated",
    )
    ground.tools.ask(tools.TOPIC, "--delete", "--topic", topic)
    for node in ground.nodes.values():
        eventually(
            lambda n=node: not list(n.data.glob(f"{topic}-*")),
            f"the topic's directories are deleted from node {node.node_id}",
            30,
        )


def _dump(ground, node, what, *args):
    text = ground.tools.call(tools.DUMP, *args, timeout_s=120)
    for fault in ("isvalid: false", "Could not", "Exception", "Mismatch", "out of order"):
        check(
            fault not in text,
            f"the dump of {what} on node {node.node_id} ({node.kind}) contains '{fault}'\n{text[-1500:]}",
        )
    return text


def test_dump_tool_reads_the_files_of_running_nodes(ground):
    """DumpLogSegments reads the logs, the metadata log and the snapshots of all running nodes."""
    topic = _filled(ground, "dumped", {0: [1, 2, 3]}, 3, **{"segment.bytes": 1048576})
    group = ground.topic("group", 1)
    ground.tools.produce(group, ["k:v"])
    ground.tools.consume(group, 1, "--from-beginning", "--group", group)
    for node in ground.nodes.values():
        copied = ground.directory / f"copy-{node.node_id}"
        shutil.copytree(
            node.data,
            copied,
            ignore=lambda _, names: [
                name for name in names if name.endswith((".lock", ".deleted", ".tmp", "-delete"))
            ],
        )
        logs = sorted(copied.glob(f"{topic}-0/*.log"))
        check(len(logs) >= 2, f"node {node.node_id} has fewer than two segments: {logs}")
        text = _dump(ground, node, "segments", "--deep-iteration", "--files", ",".join(map(str, logs)))
        equal(
            list(range(3000)),
            [int(x) for x in re.findall(r"^\| offset: (\d+)", text, re.M)],
            f"the offsets on node {node.node_id}",
        )
        _dump(
            ground,
            node,
            "indexes",
            "--index-sanity-check",
            "--files",
            ",".join(str(p.with_suffix(".index")) for p in logs),
        )
        _dump(
            ground, node, "time indexes", "--files", ",".join(str(p.with_suffix(".timeindex")) for p in logs)
        )
        offsets = ",".join(map(str, sorted(copied.glob("__consumer_offsets-*/*.log"))))
        contains(
            _dump(ground, node, "offsets", "--offsets-decoder", "--files", offsets),
            f'"group":"{group}"',
            "the dump of __consumer_offsets",
        )
        _check_metadata_dump(ground, node, copied / "__cluster_metadata-0", topic)
        for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
            eventually((node.data / name).exists, f"node {node.node_id} writes {name}", 30)
        shutil.rmtree(copied)
    # A broker may write the leader epoch file at any time, but it must be complete after a clean shutdown.
    node = ground.nodes[1]
    node.stop()
    epochs = (node.data / f"{topic}-0/leader-epoch-checkpoint").read_text().splitlines()
    equal(["0", "1", "0 0"], epochs, f"leader-epoch-checkpoint on node {node.node_id}")
    node.start()
    ground.cluster.await_brokers()
    ground.cluster.await_whole()


def _check_metadata_dump(ground, node, directory, topic):
    text = ""
    for path in [*sorted(directory.glob("*.log")), *sorted(directory.glob("*.checkpoint"))]:
        part = _dump(ground, node, path.name, "--cluster-metadata-decoder", "--files", path)
        if path.suffix == ".checkpoint":
            contains(part, "SnapshotHeader", path.name)
            contains(part, "SnapshotFooter", path.name)
        text += part
    for record in (
        "FEATURE_LEVEL_RECORD",
        "REGISTER_CONTROLLER_RECORD",
        "REGISTER_BROKER_RECORD",
        "PARTITION_RECORD",
        f'"name":"{topic}"',
    ):
        contains(text, record, f"the metadata dump of node {node.node_id}")


def test_metadata_shell_reads_the_snapshots(ground):
    """The shell reads each node's newest snapshot."""
    topic = ground.topic("shell", 3)
    known = ground.state.quorum().high_watermark
    for i in range(60):
        ground.state.create_topic(f"filler-{i}", 2)
    for node in ground.nodes.values():

        def snapshots(node=node):
            return [
                p
                for p in sorted((node.data / "__cluster_metadata-0").glob("*.checkpoint"))
                if int(p.name[:20]) >= known
            ]

        path = eventually(snapshots, f"node {node.node_id} writes a snapshot", 30)[-1]
        copied = ground.directory / f"shell-{node.node_id}" / "__cluster_metadata-0" / path.name
        copied.parent.mkdir(parents=True)
        shutil.copy(path, copied)
        # Apache's shell sometimes runs its command before it has loaded the whole snapshot.
        eventually(
            lambda c=copied: topic in _shell(ground, c, "ls", "/image/topics/byName"),
            f"the shell finds the topic in {path.name} of node {node.node_id}",
            90,
        )
        eventually(
            lambda c=copied: _shell(ground, c, "ls", "/image/cluster/brokers") == ["1", "2", "3"],
            f"the shell finds the brokers in {path.name} of node {node.node_id}",
            90,
        )


def _shell(ground, snapshot, *command):
    return ground.tools.apart(SHELL, "--snapshot", snapshot, *command).split()


def test_unregister_removes_a_stopped_broker(ground):
    """Unregisters a broker that has been stopped permanently."""
    ground.state.quorum()
    node = ground.cluster.add(4, ground.nodes[3].kind, "broker")
    node.start()
    ground.cluster.await_brokers()
    node.stop()
    eventually(lambda: ground.state.brokers() == {1, 2, 3}, "the broker is fenced")
    ground.tools.call(tools.CLUSTER, "unregister", "--bootstrap-server", ground.cluster.bootstrap, "--id", 4)
    del ground.nodes[4]
    node.close()
    eventually(
        lambda: (
            not re.search(
                r"^4\s",
                ground.tools.call(
                    tools.CLUSTER,
                    "list-endpoints",
                    "--bootstrap-server",
                    ground.cluster.bootstrap,
                    "--include-fenced-brokers",
                ),
                re.M,
            )
        ),
        "broker 4 is unregistered",
    )


def test_voters_change_under_load(testbed):
    """Adds a voter to a dynamic quorum and removes the active controller, under load."""
    with Ground(testbed, "voters", {i: (testbed.nodes[i - 1], BOTH) for i in (1, 2, 3)}, "dynamic") as ground:
        topic = ground.topic("voted", 3)
        ground.load(topic)
        node = ground.cluster.add(4, testbed.nodes[0], BOTH).start()
        ground.cluster.await_brokers()
        eventually(lambda: 4 in ground.state.quorum().observers, "the new node is an observer")
        ground.tools.call(
            tools.QUORUM,
            "--bootstrap-server",
            ground.cluster.bootstrap,
            "--command-config",
            node.directory / "server.properties",
            "add-controller",
            timeout_s=90,
        )
        eventually(
            lambda: set(ground.state.quorum().voters) == {1, 2, 3, 4}, "the quorum has four voters", 30
        )
        leader = ground.state.active_controller()
        ground.tools.ask(
            tools.QUORUM,
            "remove-controller",
            "--controller-id",
            leader.node_id,
            "--controller-directory-id",
            _directory_id(leader),
            timeout_s=90,
        )
        eventually(
            lambda: set(ground.state.quorum().voters) == {1, 2, 3, 4} - {leader.node_id},
            "the removed controller leaves the voters",
            30,
        )
        check(ground.state.quorum().leader != leader.node_id, "the removed controller is still the leader")
        ground.progress("with other voters")
        ground.state.active_controller().kill()
        ground.progress("without their first leader", 90)
        for dead in ground.nodes.values():
            if not dead.alive():
                dead.start()
        equal([], ground.settle(topic), "the records whose sending failed")


def _directory_id(node):
    return re.search(r"^directory.id=(.*)$", (node.data / "meta.properties").read_text(), re.M).group(1)
