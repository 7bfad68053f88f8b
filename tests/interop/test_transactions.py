"""Tests transactions on three brokers with every client library that has them, and with Apache's tools."""

import re

import pytest

from harness import log_files, wire
from harness.scenario import check, contains, equal, eventually
from interop import drivers, tools, transactions
from interop.ground import Ground
from interop.transactions import Producer

_each_client = pytest.mark.parametrize("client", drivers.TRANSACTIONAL, ids=lambda client: client.name)
# The libraries report PRODUCER_FENCED and INVALID_PRODUCER_EPOCH in their own words.
_FENCED = re.compile("error .*(fenced|epoch)", re.IGNORECASE)


def new_ground(testbed):
    return Ground(testbed, "transactions")


def _new_partitions(ground, client):
    """Creates a topic with one partition on each broker, and returns it with its (topic, partition) pairs."""
    topic = ground.topic(client.name, 3)
    return topic, [(topic, partition) for partition in range(3)]


def _check_values(ground, partitions, expected):
    for place in partitions:
        equal(expected, transactions.read_committed(ground, *place), f"the committed values in {place}")


def _check_is_fenced(producer, topic):
    result = producer.attempt(f"send {topic} 0 late")
    check(_FENCED.match(result), f"the record of a fenced producer had the result {result!r}")
    check(producer.attempt("commit") != "ok", "a fenced producer committed its transaction")


@_each_client
def test_commit_abort_and_offsets(ground, client):
    topic, partitions = _new_partitions(ground, client)
    source = ground.topic("source", 1)
    with drivers.Work(ground.cluster, client) as work, Producer(ground, client, topic, source) as producer:
        work.produce(source, "none", 0, 3, client=drivers.KCAT)
        for offset, value, end, committed_offset in (
            (1, "first", "commit", 1),
            (2, "aborted", "abort", 1),
            (3, "last", "commit", 3),
        ):
            stable = ground.state.high_watermark(topic, 0)
            producer.write(value, partitions, offset)
            equal(
                stable,
                ground.state.last_stable_offset(topic, 0),
                "the last stable offset during a transaction",
            )
            producer.do(end)
            transactions.await_offset(ground, producer.group, source, committed_offset)
            transactions.await_stable(ground, topic, 0)
        work.environment["DRIVER_ISOLATION_LEVEL"] = "read_committed"
        member = work.member(topic, f"{topic}.readers")
        expected = [
            (partition, offset, "k", value)
            for partition in range(3)
            for offset, value in ((0, "first"), (4, "last"))
        ]
        member.wait_for(
            lambda lines: set(expected) <= set(drivers.records(lines)),
            "the consumer has read the committed records",
            120,
        )
        equal(
            expected,
            sorted(drivers.records(member.lines)),
            "the records that the client reads with read_committed",
        )


@_each_client
def test_successor_fences_the_producer(ground, client):
    topic, partitions = _new_partitions(ground, client)
    with Producer(ground, client, topic, topic) as zombie:
        zombie.write("zombie", partitions)
        with Producer(ground, client, topic, topic, group=f"{topic}.successor") as successor:
            successor.write("successor", partitions)
            # The successor commits first, because kafka-python reacts to the error with InitProducerId. As in
            # Apache Kafka, that request aborts the open transaction even if it has an old epoch.
            successor.do("commit")
        _check_is_fenced(zombie, topic)
    _check_values(ground, partitions, ["successor"])


@_each_client
def test_transaction_times_out(ground, client):
    topic, partitions = _new_partitions(ground, client)
    with Producer(ground, client, topic, topic, timeout_ms=8000) as producer:
        producer.write("expired", partitions[:1])
        _check_values(ground, partitions[:1], [])
        _check_is_fenced(producer, topic)
    equal(
        2, ground.state.high_watermark(topic, 0), "the number of offsets for the record and the abort marker"
    )


def _tool(ground, *words):
    return ground.tools.ask(tools.TRANSACTIONS, *words)


def _row(text, first_word):
    rows = [line.split() for line in text.splitlines() if line.split()[:1] == [first_word]]
    equal(1, len(rows), f"the number of rows for {first_word} in\n{text}\n")
    return rows[0]


def test_tool_shows_and_terminates_a_transaction(ground):
    topic, partitions = _new_partitions(ground, drivers.CONFLUENT)
    with Producer(ground, drivers.CONFLUENT, "payments", topic) as producer:
        producer.write("open", partitions)
        _, coordinator, producer_id, state = _row(_tool(ground, "list"), "payments")
        equal("Ongoing", state, "the state in the list")
        contains(
            _tool(ground, "list", "--transactional-id-pattern", "pay.*", "--duration-filter", 0),
            "payments",
            "the filtered list",
        )
        for words in (("--transactional-id-pattern", "pay"), ("--duration-filter", 3_600_000)):
            check(
                "payments" not in _tool(ground, "list", *words),
                f"{words} does not remove the transaction from the list",
            )
        row = _row(_tool(ground, "describe", "--transactional-id", "payments"), coordinator)
        equal(["payments", producer_id, "0", "Ongoing", "900000"], row[1:6], "the description")
        equal(
            {f"{topic}-{partition}" for partition in range(3)},
            set(row[-1].split(",")),
            "the partitions of the transaction",
        )
        for broker in ((), *(("--broker-id", node_id) for node_id in ground.nodes)):
            row = _row(
                _tool(ground, "describe-producers", "--topic", topic, "--partition", 0, *broker), producer_id
            )
            equal("0", row[-1], "the first offset of the transaction")
        check(
            topic not in _tool(ground, "find-hanging", "--topic", topic, "--max-transaction-timeout", 0),
            "a transaction that the coordinator knows is reported as hanging",
        )
        _tool(ground, "forceTerminateTransaction", "--transactionalId", "payments")
        _check_is_fenced(producer, topic)
    _check_values(ground, partitions, [])


def _set_verification(ground, value):
    ground.tools.ask(
        tools.CONFIG,
        "--entity-type",
        "brokers",
        "--entity-default",
        "--alter",
        "--add-config",
        f"transaction.partition.verification.enable={value}",
    )


def test_tool_aborts_a_hanging_transaction(ground):
    """Without verification, a record that no coordinator knows about starts a transaction that never ends."""
    topic = ground.topic("hanging", 1)
    batch = wire.batch(
        [wire.record(0, b"k", b"hanging")],
        1_700_000_000_000,
        0x10,
        producer_id=1 << 40,
        producer_epoch=0,
        base_sequence=0,
    )
    body = {
        "transactionalId": "unknown",
        "acks": -1,
        "timeoutMs": 30000,
        "topicData": [{"name": topic, "partitionData": [{"records": batch}]}],
    }

    def accepted():
        return (
            ground.state.ask(ground.state.leader(topic), "Produce", 9, body)["responses"][0][
                "partitionResponses"
            ][0]["errorCode"]
            == 0
        )

    ground.tools.ask(
        tools.CONFIG,
        "--entity-type",
        "topics",
        "--entity-name",
        topic,
        "--alter",
        "--add-config",
        "retention.ms=-1",
    )
    check(not accepted(), "the leader accepted a record that belongs to no transaction")
    _set_verification(ground, "false")
    eventually(accepted, "the leader accepts the record without verification")
    _set_verification(ground, "true")
    equal(
        "0",
        _row(_tool(ground, "find-hanging", "--topic", topic), topic)[5],
        "the first offset of the hanging transaction",
    )
    _tool(ground, "abort", "--topic", topic, "--partition", 0, "--start-offset", 0)
    _check_values(ground, [(topic, 0)], [])
    check(
        topic not in _tool(ground, "find-hanging", "--topic", topic),
        "the transaction is still hanging after the abort",
    )


def test_feature_changes_under_load(ground):
    if "apache" in ground.testbed.nodes:
        pytest.skip("Apache Kafka 4.3.1 blocks the ids of newer clients after a downgrade to level 0")
    _, partitions = _new_partitions(ground, drivers.JAVA)
    with transactions.Load(ground, [drivers.JAVA, drivers.CONFLUENT], partitions) as load:
        for command, level in (("downgrade", 1), ("downgrade", 0), ("upgrade", 1), ("upgrade", 2)):
            ground.tools.ask(tools.FEATURES, command, "--feature", f"transaction.version={level}")
            load.await_progress(f"at level {level}")
        load.finish()
        equal([], load.errors(), "the errors of the producers")


def _lose_last_transaction_state(ground):
    """Restarts all nodes without their last batch of __transaction_state, unless that batch is durable."""
    for node in ground.nodes.values():
        node.kill()
    for node in ground.nodes.values():
        for segment in node.data.glob("__transaction_state-*/*.log"):
            batches = [data for *_, data in log_files.batches(segment.parent)]
            if batches and not log_files.is_durable(batches[-1]):
                segment.write_bytes(b"".join(batches[:-1]))
    ground.cluster.start()


def test_abort_of_the_older_protocol_reaches_every_partition_after_a_power_failure(testbed):
    if set(testbed.nodes) != {"dohle"}:
        pytest.skip("Only Dohle flushes the partitions of such a transaction.")
    with Ground(testbed, "flushed") as ground:
        topic = ground.topic("orders", 2)
        with Producer(ground, drivers.CONFLUENT, topic, topic) as producer:
            producer.write("first", [(topic, 0)])
            producer.do("commit")
            producer.write("aborted", [(topic, 1)])
            producer.do(f"send {topic} 0 aborted")
            _lose_last_transaction_state(ground)
            producer.do("abort")
            producer.write("last", [(topic, 0)])
            producer.do("commit")
        _check_values(ground, [(topic, 0)], ["first", "last"])


def test_abort_that_the_coordinator_has_forgotten_is_not_committed(testbed):
    """A power failure keeps a record, but takes the coordinator's knowledge of its partition."""
    if set(testbed.nodes) != {"dohle"}:
        pytest.skip("Only Dohle replaces the producer id after such a failure.")
    with Ground(testbed, "forgotten") as ground:
        topic = ground.topic("orders", 1)
        with Producer(ground, drivers.JAVA, topic, topic) as producer:
            producer.write("first", [(topic, 0)])
            producer.do("commit")
            producer.write("aborted", [(topic, 0)])
            _lose_last_transaction_state(ground)
            producer.do("abort")
            producer.write("last", [(topic, 0)])
            producer.do("commit")
        ground.cluster.dohle("transaction", "abort", topic, "--partition", 0, "--start-offset", 2, "--yes")
        _check_values(ground, [(topic, 0)], ["first", "last"])
