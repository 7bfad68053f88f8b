"""Tests `dohle topic recall`, and the return to Apache Kafka after it."""

import pytest

from harness.broker import dohle_executable
from harness.cluster import APACHE, DOHLE
from harness.scenario import contains, equal, eventually
from tiering.tiered_cluster import LOCAL_START, START


def check_recalled(topic, start=0):
    topic.cluster.await_brokers()
    equal({"remote.storage.enable": "false"}, topic.configs(), "the settings")
    for node in topic.cluster.brokers():
        offsets = topic.offset(START, node), topic.offset(LOCAL_START, node)
        equal((start, start), offsets, f"the start offsets on node {node.node_id}")


def start_recall(topic, until):
    """Returns the running command once its progress contains `until`."""
    command = topic.cluster.dohle.start("topic", "recall", topic.name, "--yes")
    eventually(lambda: contains(command.log_tail(), until, "the progress") or True, "the recall waits")
    return command


@pytest.mark.quick
def test_recall_asks_and_brings_back_all_records(shared):
    topic = shared.topic("orders").produce().await_remote()
    refused = shared.dohle.run("topic", "recall", "orders", stdin="no\n", code=1)
    contains(refused.err, f" {3 * topic.offset(LOCAL_START)} ", "the number of records to download")
    contains(refused.err, "MiB", "the estimated size")
    equal({"remote.storage.enable": "true"}, topic.configs(), "the settings after a refusal")
    equal({"recalled": ["orders"]}, shared.dohle.json("topic", "recall", "orders", "--yes"), "the result")
    check_recalled(topic)
    topic.check_records()

    topic.alter(
        "remote.log.delete.on.disable=true"
    )  # An interruption before the last step leaves this behind.
    contains(shared.dohle("topic", "recall", "orders"), "nothing to recall", "the output of a repetition")
    check_recalled(topic)


def test_recall_waits_for_the_store_and_for_every_replica(cluster):
    topic = cluster.start().topic("orders").produce().await_remote()
    cluster.store.stop()
    command = start_recall(topic, until="0 of 3 replicas are complete")
    cluster.dohle("topic", "alter", "orders", "--delete-config", "dohle.remote.log.recall")
    equal(1, command.finish(), "the exit code after a cancellation")
    cluster.nodes[3].stop()
    cluster.store.start()
    command = start_recall(topic, until="on broker 3, which does not respond")
    eventually(lambda: topic.offset(LOCAL_START) == 0, "the leader has all records")
    topic.produce()
    command.kill()
    equal("true", topic.configs()["remote.storage.enable"], "the setting while a replica is missing")
    cluster.nodes[3].start()
    cluster.dohle("topic", "recall", "orders", "--yes")
    check_recalled(topic)
    eventually(lambda: not cluster.store.objects("chunks/"), "the objects are freed")
    topic.check_records()


def test_recall_keeps_the_objects_while_the_local_copy_is_damaged(cluster):
    topic = cluster.start().topic("orders", replicas=[1]).produce().await_remote()
    topic.alter("dohle.remote.log.recall=true")
    eventually(lambda: topic.offset(LOCAL_START) == 0, "the replica has all records")
    node = cluster.nodes[1]
    node.stop()
    topic.segments(node)[1].unlink()
    cluster.store.stop()  # The broker would otherwise repair the replica from the objects at once.
    node.start()
    cluster.await_whole()
    command = start_recall(topic, until="is damaged")
    equal("true", topic.configs()["remote.storage.enable"], "the setting while the replica is damaged")
    cluster.store.start()
    equal(0, command.finish(), f"the exit code\n{command.log_tail()}")
    equal({"remote.storage.enable": "false"}, topic.configs(), "the settings after the repair")
    topic.check_records()


def test_recall_waits_for_a_reassignment(cluster):
    cluster.overrides["follower.fetch.last.tiered.offset.enable"] = "true"
    topic = cluster.start().topic("orders", replicas=[1, 2]).produce().await_remote()
    cluster.nodes[3].stop()
    topic.reassign([1, 2, 3])
    command = start_recall(topic, until="Waiting for the reassignment of partition 0")
    cluster.nodes[3].start()
    equal(0, command.finish(), f"the exit code\n{command.log_tail()}")
    check_recalled(topic)


def test_recalled_gaps_from_compaction_are_no_damage_after_a_crash(cluster):
    cluster.overrides["log.cleaner.backoff.ms"] = 200
    compacted = {"cleanup.policy": "compact", "internal.segment.bytes": 40000, "min.cleanable.dirty.ratio": 0}
    topic = cluster.start().topic("orders", compacted, replicas=[1], tiered=False).produce(300)
    topic.count = 100  # The next records repeat the keys from 100 on.
    topic.produce(300)
    eventually(lambda: len(topic.read()) == topic.count, "the topic is compacted")
    topic.alter("cleanup.policy=delete", "remote.storage.enable=true")
    topic.await_remote().reassign([3])
    eventually(lambda: topic.leader().node_id == 3, "a replica that has never compacted leads")
    cluster.dohle("topic", "recall", "orders", "--yes")
    cluster.nodes[3].kill()
    cluster.nodes[3].start()
    cluster.await_whole()
    topic.alter("remote.storage.enable=true")
    topic.await_remote().check_records()


def test_a_copy_of_a_compacted_log_is_uploaded(cluster):
    cluster.overrides["log.cleaner.backoff.ms"] = 200
    compacted = {"cleanup.policy": "compact", "internal.segment.bytes": 40000, "min.cleanable.dirty.ratio": 0}
    topic = cluster.start().topic("orders", compacted, replicas=[1], tiered=False).produce(300)
    topic.count = 100  # The next records repeat the keys from 100 on.
    topic.produce(300)
    eventually(lambda: len(topic.read()) == topic.count, "the topic is compacted")
    topic.alter("cleanup.policy=delete")
    for node_id in (2, 3):
        topic.reassign([node_id])
        eventually(lambda wanted=node_id: topic.leader().node_id == wanted, "the new replica leads")
    cluster.nodes[3].kill()
    cluster.nodes[3].start()
    cluster.await_whole()
    topic.alter("remote.storage.enable=true")
    topic.await_remote().check_records()


def test_apache_kafka_serves_all_records_after_a_recall(cluster):
    cluster.overrides["dohle.object.storage.tier.by.default"] = "true"
    orders = cluster.start().topic("orders", tiered=False).produce().await_remote()
    payments = cluster.topic("payments", replicas=[2, 3, 1], tiered=False).transact().await_remote()
    cluster.dohle("topic", "trim", "orders", "--offset", "101", "--yes")
    advice = cluster.dohle(
        "migrate", "check", "--bootstrap-server", cluster.bootstrap, program=dohle_executable()
    )
    contains(advice, "dohle topic recall", "the output of the migration check")
    cluster.dohle.run_page("docs/how-to/migrate-from-kafka.md", "topic recall")
    check_recalled(orders, start=101)
    check_recalled(payments)
    cluster.store.stop()
    for node in cluster.brokers():
        node.stop()
        node.become(APACHE).start()
        cluster.await_brokers()
        cluster.await_whole("orders", "payments")
    orders.produce().check_records(101)
    equal(201, orders.offset(orders.origin_ms + 201), "the offset for a time")
    equal(list(range(0, payments.count, 2)), payments.read(), "the committed records")
    orders.alter("retention.ms=-1")

    # Apache Kafka's controller accepts the registration of a broker that has object storage.
    cluster.nodes[1].stop()
    cluster.nodes[1].become(DOHLE).start()
    cluster.await_whole("orders", "payments")
