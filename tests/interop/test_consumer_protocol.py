"""Tests the consumer group protocol (KIP-848) with Java, librdkafka and franz-go on three brokers under load.

The groups have Kafka's default settings. At the end of each test, Group.finish() checks that no partition had
two owners, that no record was skipped, and that no committed offset moved backwards.
"""

import re
import statistics

import pytest

from harness import group_history
from harness.process import PATIENCE, run
from harness.scenario import check, contains, equal, eventually
from interop import drivers, tools
from interop.ground import Ground
from interop.group_members import CLIENTS, Group

# These are the settings that the harness changes for other tests. None restores the default.
DEFAULTS = dict.fromkeys(
    (
        "group.consumer.min.session.timeout.ms",
        "group.consumer.session.timeout.ms",
        "group.consumer.min.heartbeat.interval.ms",
        "group.consumer.heartbeat.interval.ms",
        "group.coordinator.rebalance.protocols",
        "group.initial.rebalance.delay.ms",
        "offsets.topic.num.partitions",
    )
)
SESSION_TIMEOUT_S, HEARTBEAT_INTERVAL_S = 45, 5


def new_ground(testbed):
    return Ground(testbed, "consumer-protocol", **DEFAULTS)


def _join_all_clients(group, **options):
    members = [group.join(client, **options) for client in CLIENTS]
    group.await_balance("after a member of each client has joined", 60)
    return members


def _changes(members):
    return {member.name: member.count("assigned", "revoked", "lost") for member in members}


def _stable(group):
    """Waits until all members use the target assignment, and returns the group's description."""
    return eventually(
        lambda: (found := group.describe()) and found["groupState"] == "Stable" and found,
        "the group is Stable",
    )


@pytest.mark.alone
@pytest.mark.parametrize("client", CLIENTS)
def test_partition_moves_in_300_ms(ground, client):
    """Measures from the revocation, which follows the old owner's heartbeat, to the assignment at the new
    owner.
    """
    if "apache" in ground.testbed.nodes:
        pytest.skip("Apache Kafka does not shorten the heartbeat interval")
    with Group(ground, f"moves.{client}") as group:
        for count in range(1, 5):
            group.join(client)
            group.await_balance(f"with {count} members")
        moves = group_history.moves(group.events())
        equal(6 + 4 + 3, len(moves), "the number of partitions that have moved")
        slowest = {
            move[:2]: round(move.duration_ms) for move in sorted(moves, key=lambda move: move.duration_ms)
        }
        print(f"{client}: the moves between two members took {sorted(slowest.values())} ms")
        # The median tolerates a process that a busy machine has delayed.
        check(
            statistics.median(slowest.values()) < 300 * PATIENCE,
            f"the moves took too many milliseconds: {slowest}",
        )
        group.finish()


def test_joins_and_leaves_cause_no_error(ground):
    with Group(ground, "joins") as group:
        first = _join_all_clients(group)
        _join_all_clients(group)
        for member in first:
            member.leave()
            group.await_balance(f"after {member.name} has left")
        group.finish()
        equal(
            0,
            sum(member.count("error") for member in group.members),
            "the number of errors that the members reported",
        )


def test_group_survives_kills_and_pauses(ground):
    """All faults share one session timeout, because it lasts 45 seconds."""
    with Group(ground, "faults", partitions=18) as group:
        killed, paused, survivors = (_join_all_clients(group) for _ in range(3))
        before = _changes(group.members)
        for member in paused:
            member.pause()
        group.await_load(2 * HEARTBEAT_INTERVAL_S)
        for member in paused:
            member.resume()
        group.await_balance("after a short pause")
        equal(before, _changes(group.members), "the changes of the assignments after a short pause")

        for member in killed:
            member.kill()
        for member in paused:
            member.pause(until_expelled=True)
        group.await_balance("after the sessions have expired", SESSION_TIMEOUT_S + 30)
        for member in paused:
            # The member still has records, and its attempt to commit their old offsets must fail.
            member.resume()
        group.await_balance("after the expelled members have rejoined", 60)
        equal(
            [0] * len(survivors),
            [member.count("lost") for member in survivors],
            "the partitions that the healthy members lost",
        )
        group.finish(allow_repeats=True)


def test_coordinator_is_killed_during_rebalances(ground):
    with Group(ground, "failover") as group:
        _join_all_clients(group)
        for client in CLIENTS:
            epoch, coordinator = _stable(group)["groupEpoch"], group.coordinator()
            group.join(client)
            eventually(
                lambda e=epoch: group.describe()["groupEpoch"] > e,
                "the new member has started a rebalance",
                interval_s=0.01,
            )
            coordinator.kill()
            eventually(
                lambda old=coordinator: group.coordinator() is not old, "another node coordinates the group"
            )
            # franz-go 1.22.4 does not look up the coordinator again when a heartbeat cannot connect. A member
            # without partitions sends no commit that would do so, and therefore waits until the old
            # coordinator is back.
            if client != "franz_go":
                group.await_balance(f"while the old coordinator {coordinator.node_id} is down", 60)
            coordinator.start()
            ground.cluster.await_whole()
            group.await_balance("after the old coordinator has returned", 60)
        group.finish(allow_repeats=True)


def test_rolling_restart_causes_no_rebalance(ground):
    with Group(ground, "roll") as group:
        members = _join_all_clients(group)
        epoch, before = _stable(group)["groupEpoch"], _changes(members)
        for node in ground.nodes.values():
            ground.cluster.restart(node)
            ground.cluster.await_whole()
            group.await_balance(f"after the restart of node {node.node_id}")
        ground.state.elect_preferred()
        group.await_load(HEARTBEAT_INTERVAL_S + 1)
        equal(epoch, _stable(group)["groupEpoch"], "the group epoch")
        equal(before, _changes(members), "the changes of the assignments")
        group.finish()


def _member_types(group):
    """Returns the sorted types of the members, where 0 is classic and 1 is consumer, or None for a classic
    group.
    """
    description = group.describe()
    return description and sorted(member["memberType"] for member in description["members"])


@pytest.mark.parametrize(
    "client, classic",
    [("java", "eager"), ("java", "cooperative"), ("librdkafka", "eager"), ("franz_go", "cooperative")],
)
def test_conversion_in_both_directions(ground, client, classic):
    def await_types(expected, what):
        eventually(
            lambda: _member_types(group) == expected, f"the types of the members are {expected} {what}"
        )
        group.await_balance(what, 60)

    with Group(ground, f"conversion.{client}.{classic}") as group:
        old = [group.join(client, classic) for _ in range(2)]
        await_types(None, "at first")
        new = group.join(client)
        await_types([0, 0, 1], "after the upgrade")
        for member in old:
            member.leave()
        await_types([1], "after the classic members have left")
        for _ in range(2):
            group.join(client, classic)
        await_types([0, 0, 1], "after classic members have joined again")
        new.leave()
        await_types(None, "after the downgrade")
        # A classic member cannot commit while its group is rebalancing.
        group.finish(allow_repeats=True)


def test_regular_expression_finds_new_topics(ground):
    with Group(ground, "orders.eu", partitions=6) as group:
        for hint in ("old.orders.eu", "orders"):
            ground.topic(hint, 1)  # The group is not balanced if it receives one of these partitions.
        _join_all_clients(group, pattern=r"^orders\.[a-z]+\.[0-9]+$")
        check(
            all(
                member["subscribedTopicRegex"] and not member["subscribedTopicNames"]
                for member in _stable(group)["members"]
            ),
            "a client has resolved the regular expression itself",
        )
        group.add_topic("orders.us", 6)
        group.await_balance("after a matching topic was created", 60)
        group.finish()


def test_static_members_restart_without_a_rebalance(ground):
    def partitions_of(member):
        return {partition for partition, name in group.owners().items() if name == member.name}

    with Group(ground, "static") as group:
        members = {client: group.join(client, instance_id=client) for client in CLIENTS}
        group.await_balance("at first", 60)
        epoch = _stable(group)["groupEpoch"]
        for client in CLIENTS:
            old = members.pop(client)
            partitions, before = partitions_of(old), _changes(members.values())
            old.leave()
            new = group.join(client, instance_id=client)
            group.await_balance(f"after the restart of {client}")
            equal(partitions, partitions_of(new), "the partitions of the restarted member")
            equal(before, _changes(members.values()), "the changes of the other members' assignments")
            members[client] = new
        equal(epoch, _stable(group)["groupEpoch"], "the group epoch")
        group.finish()


def test_tools_of_the_guide_work(ground):
    """Follows docs/how-to/consumer-protocol.md with Apache Kafka's tools."""

    def consumer_groups(*words):
        return ground.tools.ask(tools.GROUP, "--group", group.id, *words)

    with Group(ground, "tools", partitions=4) as group:
        settings = ("--entity-type", "groups", "--entity-name", group.id)
        ground.tools.ask(
            tools.CONFIG, *settings, "--alter", "--add-config", "consumer.session.timeout.ms=60000"
        )
        eventually(
            lambda: (
                "consumer.session.timeout.ms=60000" in ground.tools.ask(tools.CONFIG, *settings, "--describe")
            ),
            "kafka-configs.sh shows the group's setting",
        )
        group.join("librdkafka", "eager")
        group.join("franz_go")
        group.await_balance("with members of both protocols", 60)
        _stable(group)
        listed = ground.tools.ask(tools.GROUPS, "--list")
        check(
            re.search(rf"^{group.id}\s+Consumer\s+consumer\s*$", listed, re.M),
            f"the group is missing from\n{listed}",
        )
        contains(
            ground.tools.ask(tools.GROUP, "--list", "--type", "consumer", "--state", "stable"),
            group.id,
            "the filtered list",
        )
        check(
            group.id not in ground.tools.ask(tools.GROUP, "--list", "--type", "classic"),
            "the group is listed as a classic group",
        )
        state = consumer_groups("--describe", "--state", "--verbose")
        check(
            re.search(r"uniform\s+Stable\s+(\d+)\s+\1\s+2\s*$", state, re.M),
            f"the state is unexpected:\n{state}",
        )
        members = tools.rows(consumer_groups("--describe", "--members", "--verbose"), "UPGRADED")
        equal(
            [("2", "false"), ("2", "true")],
            sorted((row["#PARTITIONS"], row["UPGRADED"]) for row in members),
            "the members",
        )
        offsets = tools.rows(consumer_groups("--describe"), "LAG")
        equal(
            {row["CONSUMER-ID"] for row in members},
            {row["CONSUMER-ID"] for row in offsets},
            "the owners of the partitions",
        )
        contains(
            consumer_groups("--delete"),
            "GroupNotEmptyException",
            "the attempt to delete a group with members",
        )
        group.finish(allow_repeats=True)
        reset = tools.rows(
            consumer_groups("--reset-offsets", "--topic", group.topic, "--to-earliest", "--execute"),
            "NEW-OFFSET",
        )
        equal(["0"] * 4, [row["NEW-OFFSET"] for row in reset], "the offsets after the reset")
        contains(consumer_groups("--delete"), "was successful", "the output of --delete")
        check(group.id not in ground.tools.ask(tools.GROUPS, "--list"), "the deleted group is still listed")


def test_librdkafka_subscribes_again_during_rebalances(ground):
    run(
        [
            *drivers.python_command("resubscribe"),
            ground.cluster.bootstrap,
            ground.topic("resubscribe", 6),
            6,
            ground.testbed.seed,
        ],
        timeout_s=300,
    )
