"""Tests `dohle cluster`. kcat and raw requests provide an independent view of each change."""

import contextlib
import json
import ssl

import pytest

from harness import acls, certificates, packages
from harness.cluster import BOTH, DOHLE, Cluster, combined
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool

GUIDE = "docs/how-to/administer-cluster.md"
TOPIC, BROKER, LOGGER = 2, 4, 8
RECORDS = "".join(f"{i:01000}\n" for i in range(6000))


def kcat(cluster, topic, *words, stdin=None):
    mode = ["-P", "-Xbatch.size=100000"] if stdin else ["-Ceq"]
    return run(
        [packages.command("kcat", "kcat"), "-b", cluster.bootstrap, "-t", topic, *mode, *words], stdin=stdin
    )[1]


def settings(cluster, node_id, kind=BROKER, name=None):
    resource = {
        "resourceType": kind,
        "resourceName": str(node_id if name is None else name),
        "configurationKeys": None,
    }
    response = cluster.state.ask(cluster.nodes[node_id], "DescribeConfigs", 4, {"resources": [resource]})
    return {config["name"]: config["value"] for config in response["results"][0]["configs"]}


def await_healthy(dohle):
    eventually(lambda: dohle.run_page(GUIDE, "health"), "the cluster is healthy")


@pytest.fixture
def own(kind, tmp_path):
    """Returns a cluster that a test may configure and damage, and its Tool. The test must start it."""
    with (
        Cluster(tmp_path, combined(kind), "dynamic") as cluster,
        contextlib.closing(Tool(tmp_path, cluster.bootstrap)) as tool,
    ):
        yield cluster, tool


@pytest.mark.quick
def test_a_healthy_cluster_is_described(cluster, dohle, new_topic):
    topic = new_topic(1)
    kcat(cluster, topic, stdin="record\n")
    await_healthy(dohle)
    dohle.run_page(GUIDE, "cluster (brokers|quorum|log-dirs)$")
    equal(
        {i: node.bootstrap for i, node in cluster.nodes.items()},
        {row["broker"]: row["address"] for row in dohle.json("cluster", "brokers")},
        "the brokers",
    )
    quorum = dohle.json("cluster", "quorum")
    equal(cluster.state.quorum().leader, quorum["leader"], "the active controller")
    equal(
        {i: node.directory_id for i, node in cluster.nodes.items()},
        {row["node"]: row["directory_id"] for row in quorum["nodes"]},
        "the voters",
    )
    size = next(cluster.nodes[1].partition_directory(topic, 0).glob("*.log")).stat().st_size
    equal([size] * 3, [row["size"] for row in dohle.json("cluster", "log-dirs", "-t", topic)], "the sizes")


def test_health_finds_internal_topics_that_cannot_be_created(kind, tmp_path):
    factors = {"offsets.topic.replication.factor": 2, "transaction.state.log.replication.factor": 3}
    with Cluster(tmp_path, combined(kind, 1), overrides=factors) as cluster:
        dohle = cluster.start().dohle
        report = " ".join(dohle("cluster", "health", code=1).split())
        contains(report, "No group can start, because offsets.topic.replication.factor is 2", "the report")
        contains(report, "No transaction can start", "the report")
        cluster.create_topic("orders", 1, 1)
        dohle("doctor", "--topic", "orders")
        contains(dohle.run("doctor", "--group", "billing", code=3).err, "No group can start", "the diagnosis")
        # The settings no longer matter once the topics exist.
        for topic in ("__consumer_offsets", "__transaction_state"):
            cluster.create_topic(topic, 1, 1)
        await_healthy(dohle)


@pytest.mark.quick
def test_settings_are_visible_at_once(cluster, dohle):
    key = "message.max.bytes"
    dohle.run_page(GUIDE, "config set")
    equal(["2097152"] * 3, [settings(cluster, i, name="")[key] for i in cluster.nodes], "the defaults")
    dohle("cluster", "config", "set", "--broker", 2, f"{key}=3000000")
    equal(
        [(None, "2097152"), (2, "3000000")],
        [
            (row["broker"], row["value"])
            for row in dohle.json("cluster", "config", "list")
            if row["name"] == key
        ],
        "the list",
    )
    contains(dohle.run_page("docs/security/threat-model.md", "config list")[0].out, "3000000", "the audit")
    contains(dohle("cluster", "config", "list", "--all", "--broker", 2), "log.dirs", "all settings")
    dohle("cluster", "config", "unset", "--broker", 2, key)
    dohle.run_page(GUIDE, "config (list|unset)")
    equal("1048588", settings(cluster, 2)[key], "the restored value")


def test_removing_an_unlimited_retention_needs_consent(cluster, dohle):
    dohle("cluster", "config", "set", "log.retention.bytes=-1", stdin="")
    try:
        dohle("cluster", "config", "unset", "log.retention.bytes", stdin="no\n", code=1)
        equal("-1", settings(cluster, 1, name="")["log.retention.bytes"], "the retention")
    finally:
        dohle("cluster", "config", "unset", "log.retention.bytes", "--yes")


def test_log_levels_change_on_one_broker(own):
    cluster, dohle = own
    cluster.overrides = {**acls.AUTHORIZER, "super.users": "User:ANONYMOUS"}
    cluster.start()
    logger = "kafka.authorizer.logger"
    if cluster.nodes[1].kind == DOHLE:
        dohle.run_page("docs/security/authorization.md", "log-level")
        equal("DEBUG", settings(cluster, 1, LOGGER)[logger], logger)
        dohle.run_page("docs/how-to/recover.md", "cluster config set")
        equal("52428800", settings(cluster, 3)["dohle.log.scrub.bytes.per.second"], "the scrubber's rate")
    contains(dohle.run_page(GUIDE, "log-level")[1].out, "DEBUG", "the list")
    equal([1], [i for i in cluster.nodes if settings(cluster, i, LOGGER)["root"] == "DEBUG"], "the brokers")


def test_mistakes_change_nothing(cluster, dohle, new_topic):
    topic = new_topic(1)
    before = cluster.state.partitions(topic), dohle("cluster", "config", "list")
    for command, code, text in [
        ("config set message.max.bytes=big", 2, "message.max.bytes"),
        ("config set log.retention.ms=86400000", 1, "delete records"),
        ("config set --broker 1 log.cleanup.policy=compact", 1, "delete records"),
        ("config set retention.ms=1 message.max.bytes=big", 2, "retention.ms is not a known setting"),
        ("config set --broker 9 a=b", 5, "no broker 9"),
        (f"reassign {topic} -p 0 --replicas 1,9 --throttle 1 -y", 5, "no broker 9"),
        (f"reassign {topic} -p 0,7 --replicas 1 -y", 5, "no partition 7"),
        (f"reassign {topic} --replicas 1 -y", 2, "--partition"),
        (f"reassign {topic} -p 0 --replicas 1 --throttle 1", 1, "NEW-REPLICAS"),
        (f"move-replicas {topic} /nowhere --broker 1", 5, "log-dirs"),
        ("elect --unclean -p 0", 2, "needs a topic"),
        ("unregister 1 -y", 1, "online"),
        ("unregister 9 -y", 5, "BROKER_ID_NOT_REGISTERED"),
        ("add-voter 9 localhost:1", 1, "observer"),
        ("remove-voter 9 -y", 5, "not a voter"),
        ("set-feature group.version=9 -y", 1, "INVALID_UPDATE_VERSION"),
    ]:
        contains(dohle.run("cluster", *command.split(), code=code, stdin="no\n").err, text, command)
    equal(before, (cluster.state.partitions(topic), dohle("cluster", "config", "list")), "the cluster")


def test_a_reassignment_is_throttled_cancelled_and_finished(cluster, dohle, new_topic):
    topic = new_topic(assignment={0: [1, 2]})
    kcat(cluster, topic, stdin=RECORDS)
    names = {"orders": topic, "2,3,4": "3,1", "50MiB": "1KiB"}

    def await_replicas(replicas):
        eventually(
            lambda: all(
                cluster.state.partitions(topic, node)[0].replicas == replicas for node in cluster.brokers()
            ),
            f"the replicas are {replicas}",
        )

    def progress():
        return [
            row
            for row in dohle.json("cluster", "reassignments")["reassignments"]
            if row["copied"] is not None
        ]

    dohle.run_page(GUIDE, "reassign orders", names)
    (row,) = eventually(progress, "the new replica exists")
    equal((topic, 3, [2]), (row["topic"], row["adding"], row["removing"]), "the move")
    check(row["copied"] < len(RECORDS) < row["total"] < 1.1 * len(RECORDS), f"the bytes of {row} are wrong")
    await_healthy(dohle)
    contains(dohle.run_page(GUIDE, "cancel", names)[0].err, "throttle off", "the reminder")
    await_replicas([1, 2])

    dohle.run_page(GUIDE, "reassign orders", names)
    watch = dohle.start("cluster", "reassignments", "--watch", "-o", "json")
    equal(1, json.loads(watch.next_line(60))["in_progress"], "the first state")
    dohle.run_page(GUIDE, "throttle 100MiB")
    equal(0, watch.finish(), "the exit code of the watch")
    await_replicas([3, 1])
    dohle.run_page(GUIDE, "throttle off|elect", names)
    equal(3, cluster.state.leader(topic).node_id, "the leader")
    equal("", dohle.run_page(GUIDE, "--watch")[0].err, "the reminder")
    equal("", settings(cluster, 1, TOPIC, topic)["follower.replication.throttled.replicas"], "the throttle")
    equal(RECORDS, kcat(cluster, topic), "the records")


def test_a_replica_moves_to_another_directory(own):
    cluster, dohle = own
    node = cluster.nodes[1]
    node.overrides["log.dirs"] = f"{node.data},{node.directory / 'second'}"
    cluster.start().state.create_topic("orders", 1, 3)
    cluster.await_whole("orders")
    kcat(cluster, "orders", stdin=RECORDS * 3)
    (target,) = set(node.log_dirs) - {node.partition_directory("orders", 0).parent}
    dohle("cluster", "throttle", "1KiB")
    contains(
        dohle.run_page(GUIDE, "move-replicas|--topic", {"/data/2": target})[1].out, "copying", "the list"
    )
    (move,) = dohle.json("cluster", "reassignments")["directory_moves"]
    check(move["to_directory"] == str(target) and move["copied"] < move["total"], f"{move} is wrong")
    dohle("cluster", "throttle", "off")
    dohle("cluster", "reassignments", "--watch")
    equal(target, node.partition_directory("orders", 0).parent, "the directory")


def test_features_are_raised_and_a_node_joins_and_leaves(own):
    cluster, dohle = own
    cluster.voters = "static"
    cluster.start()

    def level(name):
        body = {"clientSoftwareName": "test", "clientSoftwareVersion": "1"}
        features = cluster.state.ask(cluster.nodes[3], "ApiVersions", 4, body)["finalizedFeatures"]
        return next((feature["maxVersionLevel"] for feature in features if feature["name"] == name), 0)

    for page, name, raised in [
        ("consumer-protocol", "group.version", 1),
        ("transactions", "transaction.version", 2),
        ("run-brokers", "kraft.version", 1),
    ]:
        dohle("cluster", "set-feature", f"{name}=0", "--yes")
        equal(0, level(name), name)
        # The controller refuses kraft.version=1 until all voters have reported their directories.
        eventually(
            lambda p=page: dohle.run_page(f"docs/how-to/{p}.md", "cluster (features|set-feature|brokers)"),
            f"{name} is raised",
        )
        equal(raised, level(name), name)

    cluster.voters = "dynamic"
    node = cluster.add(4, cluster.nodes[1].kind, BOTH).start()
    cluster.await_brokers()
    dohle.run_page(GUIDE, "add-voter|--replicas$", {"host-4:9093": node.controller_address})
    equal([1, 2, 3, 4], sorted(cluster.state.quorum().voters), "the voters")
    dohle.run_page(GUIDE, "remove-voter")
    equal([1, 2, 3], sorted(cluster.state.quorum().voters), "the voters")
    node.stop()
    cluster.await_brokers()
    contains(dohle.run("cluster", "health", code=1).err, "Broker 4", "the reason")
    dohle.run_page(GUIDE, "unregister")
    dohle("cluster", "health")


def test_health_explains_an_outage_and_an_unclean_election_ends_it(own):
    cluster, dohle = own
    cluster.start().state.create_topic(
        "orders", 2, assignment={0: [2, 3], 1: [2, 3]}, configs={"min.insync.replicas": 1}
    )
    cluster.await_whole("orders")

    def await_problems(*kinds):
        eventually(
            lambda: (
                {row["problem"] for row in dohle.json("cluster", "health", code=1)["problems"]} >= set(kinds)
            ),
            f"the health names {kinds}",
        )

    def leaders():
        return [partition.leader for _, partition in sorted(cluster.state.partitions("orders").items())]

    kcat(cluster, "orders", "-p0", stdin="kept\n")
    equal("", dohle.run("topic", "describe", "orders").err, "the warnings with a quorum")
    cluster.nodes[3].stop()
    await_problems("offline_broker", "under_replicated", "lagging_voter")
    contains(dohle.run("cluster", "remove-voter", 1, "-y", code=1).err, "majority", "the refusal")
    for command in (["log-dirs"], ["config", "list"]):
        contains(dohle.run("cluster", *command, code=3).err, "incomplete", "a partial list")
    kcat(cluster, "orders", "-p0", stdin="lost\n")
    cluster.nodes[2].kill()

    def without_quorum():
        report = dohle.json("cluster", "health", "--timeout", "2s", code=1)
        return report["problems"][0]["problem"] == "no_quorum" and report

    report = eventually(without_quorum, "the health names the quorum", 60)
    equal(([1], None), (report["online_brokers"], report["partitions"]), "the state without a quorum")
    brokers = dohle.json("cluster", "brokers", "--timeout", "2s")
    equal([1], [row["broker"] for row in brokers if row["state"] == "online"], "the online brokers")
    described = dohle.run("topic", "describe", "--offline", "--timeout", "2s")
    contains(described.err, "may be out of date", "the warning without a quorum")
    cluster.nodes[3].start()
    cluster.await_brokers()
    await_problems("offline_partitions")
    contains(dohle("cluster", "elect", code=3), "PREFERRED_LEADER_NOT_AVAILABLE", "a preferred election")
    dohle.run("cluster", "elect", "--unclean", stdin="no\n", code=1)
    equal([-1, -1], leaders(), "the leaders without consent")
    dohle.run_page("docs/runbooks/DohleClusterUnavailable.md", "elect", {"TOPIC": "orders", "PARTITION": 0})
    equal([3, -1], leaders(), "the leaders after the runbook")
    dohle.run_page("docs/durability.md", "elect")
    equal([3, 3], leaders(), "the leaders after all elections")
    equal("kept\n", kcat(cluster, "orders"), "the records")


@pytest.mark.parametrize("kind", [DOHLE])
def test_a_key_store_is_replaced_without_showing_its_password(own, tmp_path):
    cluster, _ = own
    authority = certificates.Authority(tmp_path)
    cluster.overrides = {
        "config.providers": "dir",
        "config.providers.dir.class": "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
        "config.providers.dir.param.allowed.paths": str(tmp_path),
    }
    certificates.secure_cluster(cluster, authority).start()
    login = tmp_path / "admin.properties"
    login.write_text("".join(f"{key}={value}\n" for key, value in authority.issue("admin").java().items()))
    dohle = Tool(tmp_path, cluster.bootstrap, login)
    first, second, third = (authority.issue(name, subject="/CN=node-1") for name in ("a", "b", "c"))

    def await_certificate(identity):
        address = cluster.nodes[1].host, cluster.nodes[1].port
        eventually(
            lambda: ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(address)) == identity.der(),
            "broker 1 presents the new certificate",
        )

    # The page also mentions the command without its arguments, and that mention cannot be run.
    dohle.run_page("docs/security/tls.md", "config set --broker", {"/etc/dohle/keystore-2027.pem": first.pem})
    await_certificate(first)
    key = "listener.name.ssl.ssl.keystore"
    result = dohle.shell(
        f"dohle cluster config set --broker 1 {key}.type=PKCS12 {key}.location={second.pkcs12()} "
        f"--secret {key}.password && dohle cluster config list",
        stdin=f"{certificates.PASSWORD}\n",
    )
    check("(hidden)" in result.out and certificates.PASSWORD not in result.out + result.err, str(result))
    await_certificate(second)
    (tmp_path / "new-password").write_text(certificates.PASSWORD)
    names = {"client": "ssl", "/etc/dohle/new.p12": third.pkcs12(), "/etc/dohle/secrets": tmp_path}
    dohle.run_page("docs/security/config-providers.md", "config set", names)
    await_certificate(third)
