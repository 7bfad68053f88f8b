"""Tests that the operator and the brokers' metrics treat classic groups and consumer groups
(KIP-848) alike.
"""

import contextlib
import os
import types

import pytest

from harness import wire
from harness.cluster import BOTH, DOHLE, Cluster
from harness.process import Child
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool
from harness.world import CLIENTS, topic
from interop import drivers, transactions
from local.clients import BootstrapNode, await_topic_on_all_brokers, cluster_state, start_load
from local.consumed_topic import ConsumedTopic
from local.world import LONG

REBALANCES = "dohle_group_coordinator_rebalance_duration_seconds"
each_protocol = pytest.mark.parametrize("protocol", ["classic", "consumer"])


@pytest.fixture(scope="module")
def shared_world(module_world):
    return module_world.up(brokers=3)


def _new_topic(world, name, partitions, **spec):
    world.write(f"{name}.yaml", topic(name, partitions=partitions, replicas=3, **spec))
    world.ready("Topic", name, LONG)
    await_topic_on_all_brokers(world, name, partitions)


@contextlib.contextmanager
def _readers(world, subscription, group, protocol, members, rate, bootstrap=None):
    """Runs the members of a group, which leave the group at the end."""
    readers = Child(
        [
            world.python,
            CLIENTS / "readers.py",
            bootstrap or world.bootstrap,
            subscription,
            group,
            members,
            rate,
        ],
        world.scratch / f"{group}.err",
        env={**os.environ, "GROUP_PROTOCOL": protocol},
    )
    try:
        yield
    finally:
        readers.process.stdin.close()
        readers.finish()


def _await_largest_lag(world, name, **expected):
    world.until(
        "Topic",
        name,
        lambda t: expected.items() <= t.get("status", {}).get("largestLag", {}).items(),
        f"status.largestLag has {expected}",
        LONG,
    )


@each_protocol
def test_members_and_lag_are_reported(shared_world, protocol):
    """Three members share two partitions.

    The topic matches a regular expression, and has no committed offset at first.
    """
    world, name = shared_world, f"shared-{protocol}"
    _new_topic(world, name, 2)
    rebalances = world.broker_total(f"{REBALANCES}_count", protocol=protocol)
    with _readers(world, f"^{name}$", name, protocol, 3, 1000):
        world.await_broker_total("kafka_consumergroup_members", 3, consumergroup=name)
        world.await_broker_total("dohle_consumergroup_idle_members", 1, consumergroup=name)
        world.await_broker_total("kafka_consumergroup_lag_sum", 0, consumergroup=name, topic=name)
        world.await_broker_total(
            "kafka_server_group_coordinator_metrics_consumer_group_count",
            int(protocol == "consumer"),
            state="Stable",
        )
        _await_largest_lag(world, name, group=name, records=0, members=3)
        check(
            world.broker_total(f"{REBALANCES}_count", protocol=protocol) > rebalances,
            "no rebalance was counted",
        )
        check(
            0 < world.broker_total(f"{REBALANCES}_sum", protocol=protocol) < LONG,
            "the rebalances have no plausible duration",
        )
        world.produce(name, range(10))
        world.await_broker_total("kafka_consumergroup_current_offset_sum", 10, consumergroup=name)
    world.produce(name, range(7))
    world.await_broker_total("kafka_consumergroup_lag_sum", 7, consumergroup=name)
    world.await_broker_total("kafka_consumergroup_members", 0, consumergroup=name)
    _await_largest_lag(world, name, group=name, records=7, members=0)


def test_offset_beyond_the_end_is_reported_until_the_runbook_is_followed(shared_world, tmp_path):
    world, name = shared_world, "ahead"
    _new_topic(world, name, 1)
    world.produce(name, range(20))
    state, protocol = cluster_state(world), wire.Protocol()
    topics = [{"name": name, "partitions": [{"partitionIndex": 0, "committedOffset": 5000}]}]

    def commit():
        found = state.ask(BootstrapNode(world), "FindCoordinator", 3, {"key": name})
        check(found["errorCode"] == 0, "the group has no coordinator")
        with contextlib.closing(wire.Connection(found["port"], LONG, found["host"])) as connection:
            connection.send(protocol.request("OffsetCommit", 8, {"groupId": name, "topics": topics}))
            response = protocol.response("OffsetCommit", 8, connection.receive())[1]
        return response["topics"][0]["partitions"][0]["errorCode"] == 0

    with contextlib.closing(state):
        eventually(commit, "the group commits its offset", LONG)
    world.await_broker_total("dohle_consumergroup_partitions_beyond_end", 1, consumergroup=name)
    _await_largest_lag(world, name, group=name, records=-4980)
    equal(-4980, world.metric("dohle_topic_largest_lag_records", topic=name), "the operator's metric")

    with contextlib.closing(Tool(tmp_path, world.bootstrap)) as dohle:
        dohle.run_page("docs/runbooks/DohleOffsetBeyondLogEnd.md", " group ", {"GROUP": name})
    world.await_broker_total("dohle_consumergroup_partitions_beyond_end", 0, consumergroup=name)
    _await_largest_lag(world, name, group=name, records=20)


def test_growth_of_a_consumer_group(shared_world):
    """Groups that start at the end of unknown partitions read every record of the partitions that the
    operator adds.
    """
    world = shared_world
    with contextlib.closing(ConsumedTopic(world, "growing")) as growing:
        _new_topic(world, "growing", 2)
        growing.start("stopped", protocol="consumer")
        growing.await_positions("stopped", 2)
        growing.produce([0, 1])
        growing.await_all_read("stopped")
        growing.stop("stopped")
        growing.start("uncommitted", protocol="consumer")
        growing.await_positions("uncommitted", 2)
        growing.apply(partitions=4, replicas=3)
        growing.await_partitions(4)
        # The active group gets the new partitions within seconds, so its start offsets are checked directly.
        world.await_broker_total(
            "kafka_consumergroup_current_offset", 0, consumergroup="uncommitted", partition="3"
        )
        added = growing.produce([2, 3])
        growing.await_all_read("uncommitted", added)
        growing.start("stopped", protocol="consumer")
        growing.await_all_read("stopped")
        equal([], growing.warnings(), "the warnings")


def test_autoscaling_counts_a_consumer_group(shared_world):
    world = shared_world
    _new_topic(
        world, "lagging", 2, autoscaling={"maxPartitions": 16, "targetLagSeconds": 1, "keyOrder": "Relaxed"}
    )
    load = start_load(world, "lagging", 150)
    with _readers(world, "lagging", "slow", "consumer", 3, 25):
        note = world.event("lagging", "PartitionsGrown", LONG)
    load.end()
    # The autoscaler prefers a count that the three consumers can share evenly.
    contains(note, "from 2 to 3", "the event")
    contains(note, "with 3 consumers", "the event")


class TestExternalCluster:
    def test_members_in_an_external_cluster(self, world, tmp_path):
        """The operator itself publishes the members of a cluster that it does not run."""
        with Cluster(tmp_path / "brokers", {i: (DOHLE, BOTH) for i in range(3)}) as cluster:
            cluster.start()
            world.write(
                "guest.yaml", topic("guest", bootstrapServers=cluster.bootstrap, partitions=2, replicas=1)
            )
            world.start()
            world.ready("Topic", "guest", LONG)
            with (
                _readers(world, "guest", "old", "classic", 3, 10, cluster.bootstrap),
                _readers(world, "guest", "new", "consumer", 4, 10, cluster.bootstrap),
            ):

                def published():
                    found = [
                        world.metric(name, consumergroup=group)
                        for group in ("old", "new")
                        for name in (
                            "kafka_consumergroup_members",
                            "dohle_consumergroup_idle_members",
                            "kafka_consumergroup_lag_sum",
                        )
                    ]
                    equal([3, 1, 0, 4, 2, 0], found, "the members, idle members and lag of both groups")
                    return True

                eventually(published, "the operator publishes both groups", LONG)


class TestFeatureUpgrade:
    @staticmethod
    def _write_cluster(world, soak_seconds):
        # Kafka 3.9 had neither consumer groups nor version 2 of the transaction protocol.
        world.write(
            "cluster.yaml",
            world.cluster(
                brokers=3, config={"dohle.release.version": "3.9"}, upgrade={"soakSeconds": soak_seconds}
            ),
        )

    @staticmethod
    def _levels(world):
        levels = world.get("Cluster", "main")["status"].get("upgrade", {}).get("levels", {})
        return [levels.get(name) for name in ("metadata.version", "group.version", "transaction.version")]

    def test_features_are_raised_under_load(self, world):
        """A classic group and a transactional producer see no error, and the new protocols work
        afterwards.
        """
        self._write_cluster(world, 3600)
        world.start()
        world.ready("Cluster", "main", LONG)
        eventually(
            lambda: self._levels(world) == ["21", None, None],
            "the status shows the levels of Kafka 3.9",
            LONG,
        )
        for name in ("streamed", "transacted", "modern"):
            _new_topic(world, name, 3)
        processes = [world.broker_pid(broker=b) for b in range(3)]
        stream = world.start_stream("steady", "streamed", 3)
        modern = world.cleanup.enter_context(contextlib.closing(ConsumedTopic(world, "modern")))
        modern.start("early", protocol="consumer")
        eventually(
            lambda: world.broker_total(
                "kafka_network_requestmetrics_errors_total",
                request="ConsumerGroupHeartbeat",
                error="UNSUPPORTED_VERSION",
            ),
            "a consumer of the new protocol is refused",
            LONG,
        )

        ground = types.SimpleNamespace(directory=world.scratch, cluster=world)
        committed = []

        def transact(producer):
            for end in ("abort", "commit"):
                producer.write(
                    f"{end}-{len(committed)}", [("transacted", p) for p in range(3)], offset=len(committed)
                )
                producer.do(end)
            committed.append(f"commit-{len(committed)}")

        def ends_of_version_2():
            return world.broker_total(
                "kafka_network_requestmetrics_requests_total", request="EndTxn", version="5"
            )

        with transactions.Producer(ground, drivers.JAVA, "shop", "transacted") as producer:
            transact(producer)
            check(
                not ends_of_version_2(), "the producer used the new transaction protocol before the upgrade"
            )
            self._write_cluster(world, 1)
            eventually(
                lambda: transact(producer) or self._levels(world) == ["33", "1", "2"],
                "the levels are raised",
                LONG,
                0,
            )
            for _ in range(5):
                transact(producer)
            producer.write("left-open", [("transacted", 0)])
        # A client learns of the new levels when it connects.
        with transactions.Producer(ground, drivers.JAVA, "shop", "transacted") as producer:
            transact(producer)
        check(ends_of_version_2(), "a new producer did not use the new transaction protocol")
        world.await_records("transacted", committed * 3)

        modern.start("late", protocol="consumer")
        modern.await_positions("late", 3)
        modern.produce(range(3))
        modern.await_all_read("late")
        note = world.event("main", "RaiseFeatureLevel")
        contains(note, "group.version from 0 to 1", "the event")
        contains(note, "share.version from 0 to 2", "the event")
        contains(note, "streams.version from 0 to 1", "the event")
        contains(note, "transaction.version from 0 to 2", "the event")
        world.finish_streams(stream)
        equal([], stream.errors(), "the errors of the classic group and its producer")
        equal(processes, [world.broker_pid(broker=b) for b in range(3)], "the process ids of the brokers")
