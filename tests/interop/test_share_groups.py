"""Tests share groups (KIP-932) with Java and franz-go on three brokers under load, with default settings.

At the end of each test, Queue.finish() checks that every record was accepted, and that none was delivered
again after a confirmed acknowledgement.
"""

import collections
import re

import pytest

from harness.scenario import check, contains, equal, eventually
from harness.share_consumer import Record, ShareConsumer
from interop import migration, tools
from interop.ground import Ground
from interop.queues import CLIENTS, PARTITIONS, Queue
from interop.test_consumer_protocol import DEFAULTS

_STATE_TOPIC = "__share_group_state"


def new_ground(testbed):
    return Ground(testbed, "share-groups", **DEFAULTS)


def _join_all_clients(queue):
    """Starts more members than the topic has partitions."""
    members = [queue.join(client) for client in [*CLIENTS] * 2]
    queue.await_progress("with two members of each client")
    return members


def _share_coordinator(ground, queue):
    """Returns the node that stores the most states of the queue's partitions."""
    topic_id = ground.tools.ask(tools.TOPIC, "--describe", "--topic", queue.topic).split()[3]
    body = {"keyType": 2, "coordinatorKeys": [f"{queue.id}:{topic_id}:{p}" for p in range(PARTITIONS)]}
    found = ground.state.ask(ground.nodes[1], "FindCoordinator", 6, body)["coordinators"]
    return ground.nodes[collections.Counter(entry["nodeId"] for entry in found).most_common(1)[0][0]]


def test_members_share_partitions_without_repeats(ground):
    with Queue(ground, "shared") as queue:
        for member in _join_all_clients(queue)[: len(CLIENTS)]:
            member.leave()
            queue.await_progress(f"after {member.name} has left")
        queue.finish()


def test_queue_survives_kills(ground):
    with Queue(ground, "kills") as queue:
        for member in _join_all_clients(queue)[: len(CLIENTS)]:
            member.kill()
            queue.join(member.client)
        queue.await_progress("after members were killed")
        roles = {
            "a leader": lambda: ground.state.leader(queue.topic, 0),
            "the group coordinator": lambda: ground.state.group_coordinator(queue.id),
            "a share coordinator": lambda: _share_coordinator(ground, queue),
        }
        for role, find in roles.items():
            node = eventually(find, f"the cluster has {role}")
            node.kill()
            queue.await_progress(f"without {role}")
            node.start()
            ground.cluster.await_whole()
            ground.state.elect_preferred()
            queue.await_progress(f"after the return of {role}")
        queue.finish(allow_repeats=True)
    eventually(lambda: ground.check_internal_replicas(_STATE_TOPIC) is None, "the replicas are identical")
    files = ",".join(map(str, ground.nodes[1].data.glob(f"{_STATE_TOPIC}-*/*.log")))
    text = ground.tools.call(tools.DUMP, "--share-group-state-decoder", "--files", files)
    contains(text, queue.id, "the output of DumpLogSegments")
    check(not re.search("Error at offset|Unknown record", text), "DumpLogSegments cannot decode a record")


@pytest.mark.parametrize("delete_group", [False, True])
def test_expelled_member_cannot_undo_a_reset(ground, delete_group):
    if "apache" in ground.testbed.nodes:
        pytest.skip("Apache Kafka does not fence the state of a deleted group")

    def member():
        return ShareConsumer(ground.cluster.bootstrap, topic, [topic])

    topic = ground.topic("reset", 1)
    ground.tools.produce(topic, [f"key:{i}" for i in range(20)])
    with member().configure(auto_offset_reset="earliest") as old:
        equal(10, len(old.acknowledge(old.take(20)[:10])), "the confirmed acknowledgements")
        leave = {"groupId": topic, "memberId": old.member_id, "memberEpoch": -1}
        ground.state.ask(ground.state.group_coordinator(topic), "ShareGroupHeartbeat", 1, leave)
        reset = ("--reset-offsets", "--topic", topic, "--to-earliest", "--execute")
        for words in [("--delete",), reset][not delete_group :]:
            ground.tools.ask(migration.SHARE_GROUP, "--group", topic, *words)
        stale = old.acknowledge([Record(topic, 0, 10, None, None, 1)])
        equal([], stale, "the confirmed acknowledgements after the reset")
    with member() as new:
        equal(list(range(20)), [record.offset for record in new.take(20)], "the records after the reset")


def test_fetch_quota_throttles_a_member(ground):
    topic = ground.topic("quota", 1)
    client = ("--entity-type", "clients", "--entity-name", topic)
    ground.tools.ask(tools.CONFIG, *client, "--alter", "--add-config", "consumer_byte_rate=2000")
    with ShareConsumer(ground.cluster.bootstrap, topic, [topic], client_id=topic) as member:
        member.configure(auto_offset_reset="earliest")
        ground.tools.produce(topic, ["key:" + "x" * 1000] * 100)

        def throttled():
            member.acknowledge(member.poll())
            return member.throttle_ms > 0

        eventually(throttled, "a response has a throttle time")


def test_kafka_share_groups_sh(ground):
    def share_groups(*words, **options):
        return ground.tools.ask(migration.SHARE_GROUP, "--group", queue.id, *words, **options)

    def column(name, *words):
        return [row[name] for row in tools.rows(share_groups(*words), name)]

    with Queue(ground, "tools") as queue:
        queue.join("franz_go")
        queue.await_progress("at first")
        contains(ground.tools.ask(migration.SHARE_GROUP, "--list", "--state", "stable"), queue.id, "the list")
        listed = ground.tools.ask(tools.GROUPS, "--list")
        check(re.search(rf"^{queue.id}\s+Share\s+share\s*$", listed, re.M), f"the list is\n{listed}")
        contains(share_groups("--describe", "--state", "--verbose"), "Stable", "the state")
        equal([f"{queue.topic}:0,1,2"], column("ASSIGNMENT", "--describe", "--members"), "the assignment")
        contains(share_groups("--delete"), "not EMPTY", "the attempt to delete a group with members")
        queue.finish()
        equal(["0"] * PARTITIONS, column("LAG", "--describe"), "the lag")
        ends = column("START-OFFSET", "--describe")
        share_groups("--reset-offsets", "--topic", queue.topic, "--to-earliest", "--execute")
        equal(ends, column("LAG", "--describe"), "the lag after the reset")
        total = sum(map(int, ends))
        values = migration.share_consume(ground.tools, queue.id, queue.topic, total)
        equal(total, len(set(values)), "the number of records that are delivered again")
        contains(share_groups("--delete-offsets", "--topic", queue.topic), "Successful", "the deletion")
        contains(share_groups("--delete"), "was successful", "the output of --delete")
        check(queue.id not in ground.tools.ask(tools.GROUPS, "--list"), "the deleted group is still listed")
