"""Tests transactions on a Cluster with default settings that grows from one broker to three, and their
metrics.
"""

import pytest

from harness.process import run
from harness.scenario import check, equal, eventually
from harness.world import topic
from local.clients import await_topic_on_all_brokers
from local.operations import await_scaled, replicas_of, scale
from local.world import LONG

pytestmark = pytest.mark.story

# Each argument after the address is one transaction of the form END:VALUE:OFFSET. It writes VALUE to every
# partition of the topic `orders`, and commits OFFSET there for the group `billing`. END is commit, abort or
# leave.
PRODUCER = """
import os, sys
from confluent_kafka import Consumer, Producer, TopicPartition
producer = Producer(
    {"bootstrap.servers": sys.argv[1], "transactional.id": "shop", "transaction.timeout.ms": 600000})
group = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "billing"}).consumer_group_metadata()
producer.init_transactions(60)
for end, value, offset in (argument.split(":") for argument in sys.argv[2:]):
    producer.begin_transaction()
    for partition in range(3):
        producer.produce("orders", value, partition=partition)
    producer.send_offsets_to_transaction(
        [TopicPartition("orders", p, int(offset)) for p in range(3)], group, 60)
    producer.flush(60)
    if end != "leave":
        getattr(producer, end + "_transaction")(60)
os._exit(0)
"""


@pytest.fixture(scope="module")
def world(module_world):
    return module_world.up(topic("orders", partitions=3, replicas=1), brokers=1)


def _transact(world, *transactions):
    run([world.python, "-c", PRODUCER, world.bootstrap, *transactions], timeout_s=LONG)


def test_one_broker_serves_transactions(world):
    """A caught-up group has no lag, although a marker, an aborted transaction and an open one follow its
    offset.
    """
    await_topic_on_all_brokers(world, "orders", 3)
    _transact(world, "commit:first:1", "abort:aborted:0", "leave:open:0")
    world.await_records("orders", ["first"] * 3)
    for name in ("commits_total", "aborts_total", "open_transactions"):
        world.await_broker_total(f"dohle_transaction_coordinator_{name}", 1)
    check(
        world.broker_total("dohle_transaction_coordinator_oldest_transaction_age_seconds") > 0,
        "the open transaction has no age",
    )
    equal(
        3,
        world.broker_total("kafka_cluster_partition_laststableoffsetlag", topic="orders"),
        "the records of the open transaction",
    )
    world.await_broker_total("kafka_consumergroup_lag", 0, consumergroup="billing")


def test_the_transaction_log_grows_with_the_cluster(world):
    """The open transaction survives the scaling, and the transaction log ends with three replicas of which
    two must be in sync.
    """
    scale(world, 3)
    await_scaled(world, [0, 1, 2])
    eventually(
        lambda: {3} == {len(r) for r in replicas_of(world, "__transaction_state")},
        "the transaction log has three replicas",
        LONG,
    )
    eventually(
        lambda: world.admin("effective", "__transaction_state", "min.insync.replicas") == "2",
        "min.insync.replicas of the transaction log is 2",
        LONG,
    )
    steps = sum(
        "AlterConfig Cluster/main: min.insync.replicas of __transaction_state" in line
        for line in world.operator.lines
    )
    check(1 <= steps <= 3, f"the operator has changed the setting {steps} times")
    world.await_broker_total("dohle_transaction_coordinator_open_transactions", 1)
    world.await_broker_total("kafka_consumergroup_lag", 0, consumergroup="billing")
    # The new producer aborts the open transaction. Its record then follows three markers and two aborted
    # records.
    _transact(world, "commit:second:1")
    world.await_records("orders", ["first", "second"] * 3)
    world.await_broker_total("kafka_consumergroup_lag", 3 * 2, consumergroup="billing")
    _transact(world, "commit:third:9")
    world.await_broker_total("kafka_consumergroup_lag", 0, consumergroup="billing")
    check(
        world.broker_total("kafka_server_addpartitionstotxnmanager_verificationtimems_count") > 0,
        "no verification was counted",
    )


def test_two_brokers_can_lose_one_replica(world):
    scale(world, 2)
    await_scaled(world, [0, 1])
    eventually(
        lambda: world.admin("effective", "__transaction_state", "min.insync.replicas") == "1",
        "min.insync.replicas of the transaction log is 1",
        LONG,
    )
    _transact(world, "commit:fourth:11")
    world.await_records("orders", ["first", "second", "third", "fourth"] * 3)
