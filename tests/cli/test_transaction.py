"""Tests `dohle transaction` with live transactions of librdkafka and with hanging ones."""

import contextlib
import time

import pytest

from harness import acls, packages, wire
from harness.cluster import APACHE, BROKER, CONTROLLER, DOHLE, Cluster, combined
from harness.process import run
from harness.scenario import contains, equal, eventually
from harness.tool import Tool

from .librdkafka import librdkafka

_TRANSACTIONAL = 0x10
_PAGES = ("docs/how-to/transactions.md", "docs/runbooks/DohleLastStableOffsetStuck.md")


@pytest.fixture(scope="module", params=[DOHLE, APACHE])
def cluster(request, tmp_path_factory):
    """Replaces the shared cluster with one in which transactions can hang and ACLs apply."""
    settings = {
        **acls.AUTHORIZER,
        "allow.everyone.if.no.acl.found": "true",
        "transaction.partition.verification.enable": "false",
    }
    with Cluster(
        tmp_path_factory.mktemp("transactions"),
        {**dict.fromkeys((1, 2, 3), (request.param, BROKER)), 9: (request.param, CONTROLLER)},
        overrides=settings,
    ) as own:
        own.nodes[9].overrides["super.users"] = "User:ANONYMOUS"
        yield own.start()


@pytest.fixture
def client(cluster, tmp_path):
    with librdkafka(cluster, tmp_path) as call:
        yield call


def write_without_coordinator(cluster, topic, producer_id, epoch=0, age_s=3600):
    records = wire.batch(
        [wire.record(0, None, b"hanging")],
        int(time.time() - age_s) * 1000,
        _TRANSACTIONAL,
        producer_id,
        epoch,
        0,
    )
    body = {
        "transactionalId": "late",
        "acks": -1,
        "timeoutMs": 30000,
        "topicData": [{"name": topic, "partitionData": [{"index": 0, "records": records}]}],
    }
    response = cluster.state.ask(cluster.state.leader(topic), "Produce", 9, body)
    equal(0, response["responses"][0]["partitionResponses"][0]["errorCode"], "the error of Produce")


def hanging(dohle, *topics):
    return [
        (row["topic"], row["producer_id"])
        for row in dohle.json("transaction", "find-hanging", *topics, "--older-than", "0s")
    ]


def abort(dohle, topic, offset=0, code=0):
    return dohle.run("transaction", "abort", topic, "-p", 0, "--start-offset", offset, "--yes", code=code)


@pytest.mark.parametrize("page", _PAGES)
def test_a_hanging_transaction_is_found_and_aborted(cluster, dohle, client, new_topic, page):
    topic = new_topic(1)
    write_without_coordinator(cluster, topic, 987654)
    client("produce", topic, [1])
    equal([(topic, 987654)], hanging(dohle), "the hanging transactions of all topics")
    abort(dohle, topic, offset=1, code=5)
    names = {"debits": topic, "TOPIC": topic, "PARTITION": 0, "OFFSET": 0}
    dohle.run_page(page, "transaction abort", names, code=1, stdin="no\n")
    equal(0, cluster.state.last_stable_offset(topic, 0), "the last stable offset")
    for result in dohle.run_page(page, "transaction (producers|find-hanging|abort)", names):
        contains(result.out, topic, "the output")
    equal([], hanging(dohle, topic), "the hanging transactions")
    read = run(
        [
            packages.command("kcat", "kcat"),
            "-b",
            cluster.bootstrap,
            "-Ceqt",
            topic,
            "-f",
            "%o;",
            "-Xisolation.level=read_committed",
        ]
    )[1]
    equal("1;", read, "the offsets that a consumer reads")


@pytest.mark.parametrize("page", _PAGES)
def test_a_live_transaction_is_fenced_instead(cluster, dohle, client, new_topic, unique, page):
    topic, name = new_topic(1), unique("payments")
    for command in ("describe", "fence"):
        dohle("transaction", command, name, "--yes", code=5)
    client("begin", name, topic)
    equal(
        [{"topic": topic, "partition": 0}],
        dohle.json("transaction", "describe", name)["partitions"],
        "the partitions",
    )
    contains(dohle("transaction", "list", "--older-than", "0s"), name, "the open transactions")
    equal([], dohle.json("transaction", "list", "--older-than", "1h"), "the old transactions")
    equal([], hanging(dohle, topic), "the hanging transactions")
    contains(abort(dohle, topic, code=1).err, f"dohle transaction fence {name}", "the advice")
    for node in (1, 2, 3):
        equal(
            0,
            dohle.json("transaction", "producers", topic, "--broker", node)[0]["start_offset"],
            "the start offset",
        )
    dohle.run_page(page, "transaction (list|describe|fence)", {"payments-0": name, "ID": name})
    equal(2, cluster.state.last_stable_offset(topic, 0), "the last stable offset")
    client("end", name, True, result="_FENCED")


def test_a_late_write_of_a_known_producer_hangs(cluster, dohle, client, new_topic, unique):
    live, late, name = new_topic(1), new_topic(1), unique("payments")
    client("begin", name, live)
    producer = dohle.json("transaction", "describe", name)
    write_without_coordinator(cluster, late, producer["producer_id"], producer["producer_epoch"], age_s=0)
    contains(dohle.run("transaction", "find-hanging", late).err, "--older-than 0s", "the hint")
    equal([(late, producer["producer_id"])], hanging(dohle, live, late), "the hanging transactions")
    abort(dohle, late)
    equal(2, cluster.state.last_stable_offset(late, 0), "the last stable offset")
    client("end", name, True)


@contextlib.contextmanager
def acl_in_force(cluster, entry):
    cluster.state.ask(cluster.nodes[1], "CreateAcls", 3, {"creations": [entry]})

    def await_acls(count):
        eventually(
            lambda: all(
                len(cluster.state.ask(node, "DescribeAcls", 3, acls.acl_filter())["resources"]) == count
                for node in cluster.brokers()
            ),
            "all brokers have the same ACLs",
        )

    try:
        await_acls(1)
        yield
    finally:
        cluster.state.ask(cluster.nodes[1], "DeleteAcls", 3, {"filters": [acls.acl_filter()]})
        await_acls(0)


@pytest.mark.parametrize(
    ("resource", "pattern"), [("*", acls.LITERAL), (None, acls.LITERAL), ("pay", acls.PREFIXED)]
)
def test_a_transaction_that_an_acl_hides_is_not_aborted(
    cluster, dohle, client, new_topic, unique, resource, pattern
):
    topic, name = new_topic(1), unique("payments")
    client("begin", name, topic)
    entry = acls.acl(acls.TRANSACTIONAL_ID, resource or name, "ALL", pattern=pattern, principal="User:other")
    with acl_in_force(cluster, entry):
        contains(abort(dohle, topic, code=4).err, "all transactional ids", "the error")
        search = ("transaction", "find-hanging", topic, "--older-than", "0s")
        dohle(*search, code=4)
        dohle(*search, "--skip-acl-check", code=4 if resource == "*" else 0)
    equal(0, cluster.state.last_stable_offset(topic, 0), "the last stable offset")


def test_a_transaction_stays_owned_when_its_coordinator_moves(cluster, dohle, client, new_topic, unique):
    topic, name = new_topic(1), unique("payments")
    client("begin", name, topic)
    coordinator = cluster.nodes[dohle.json("transaction", "describe", name)["coordinator"]]
    coordinator.kill()
    try:
        contains(abort(dohle, topic, code=1).err, "is not hanging", "the error")
    finally:
        coordinator.start()
        cluster.await_whole(topic)


def test_a_transaction_whose_coordinator_is_offline_is_not_aborted(kind, tmp_path):
    settings = {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
    with (
        Cluster(tmp_path, combined(kind), overrides=settings) as own,
        librdkafka(own.start(), tmp_path) as client,
    ):
        dohle = Tool(tmp_path, own.bootstrap)
        own.create_topic("debits", 1, 3)
        client("begin", "payments", "debits")
        own.nodes[dohle.json("transaction", "describe", "payments")["coordinator"]].stop()
        for command in ("list", "abort debits -p 0 --start-offset 0 --yes"):
            dohle("transaction", *command.split(), "--timeout", "3s", code=3)
        equal(0, dohle.json("transaction", "producers", "debits")[0]["start_offset"], "the start offset")
