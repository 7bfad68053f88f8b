"""Describes the dashboard that shows how far consumer groups are behind, why, and whether they will lose
records.
"""

from . import queries as q
from . import shared, styles
from .board import GROUPS, TOPICS, board
from .panels import Column, Series, graph, stat, table
from .queries import CLUSTER, GROUP, estimate, largest, top_values, total
from .shared import BY_GROUP, GROUP_AND_TOPIC
from .styles import BUSY, CRITICAL, GOOD, NEUTRAL, WARNING

VERDICTS = {
    "KeepsUp": ("Keeps up", GOOD),
    "CatchesUp": ("Catches up", BUSY),
    "FallsBehind": ("Falls behind", WARNING),
    "Stuck": ("Stuck", CRITICAL),
    "Stopped": ("Stopped", NEUTRAL),
    "Unknown": ("Unknown", NEUTRAL),
}
BOTTLENECKS = {
    "None": ("–", NEUTRAL),
    "Consumers": ("Too few consumers", WARNING),
    "Partitions": ("Too few partitions", WARNING),
    "HotPartition": ("A hot partition", WARNING),
    "Downstream": ("A shared dependency", WARNING),
}


def _state():
    unmeasured = (
        f"({total('dohle_consumergroup_stale_partitions', GROUP)} or vector(0)) + "
        f"{total('dohle_cluster_lags_left_out')}"
    )
    return [
        stat(
            "Largest lag",
            "The longest time that a record has waited for a selected group.",
            styles.LAG,
            largest(q.LAG_SECONDS, GROUP),
            width=4,
        ),
        stat(
            "Unread records",
            "The records that the selected groups have not read.",
            styles.RECORDS,
            total(q.LAG_RECORDS, GROUP),
            width=4,
        ),
        stat(
            "Catches up in",
            "The estimated time until all selected groups have caught up. A group that is not gaining reads "
            "no faster than the producers write.",
            styles.TIME_TO_CATCH_UP,
            estimate(q.TIME_TO_CATCH_UP, GROUP, function="max"),
            width=4,
        ),
        stat(
            "Loses data in",
            "The estimated time until retention deletes a record that a selected group has not read. To "
            "gain time, lengthen the retention of the topic.",
            styles.TIME_TO_LOSS,
            estimate(q.TIME_TO_LOSS, GROUP),
            width=4,
        ),
        stat(
            "Lost records",
            "The records after the committed offsets that are already deleted.",
            styles.LOST,
            total(q.LOST_RECORDS, GROUP),
            width=4,
        ),
        stat(
            "Unmeasured partitions",
            "The partitions whose lag is unknown, outdated or only a lower bound, and those that "
            "exceed the limit on series. Above 0, this dashboard may show too little lag. The panel does "
            "not show 0 while a group coordinator is not scraped.",
            styles.WARN_IF_ANY,
            q.zero_unless(unmeasured, f"{largest('dohle_cluster:coordinators_scraped:ratio')} < 1"),
            width=4,
        ),
    ]


def _trend():
    return [
        "Is the lag growing?",
        shared.lag_graph(GROUP, width=12),
        graph(
            "Lag in records",
            "The unread records, for the ten largest lags. A line also stops rising when retention deletes "
            "unread records.",
            styles.RECORDS,
            Series(top_values(q.LAG_RECORDS, GROUP, GROUP_AND_TOPIC), BY_GROUP),
            link="consumergroup",
            width=12,
        ),
    ]


def _causes():
    lagging = top_values(q.LAG_RECORDS, GROUP, GROUP_AND_TOPIC)
    # The offsets are gauges that fall when a group is reset, which rate() would turn into a spike.
    committed = (
        f"max by ({GROUP_AND_TOPIC}) "
        f"(clamp_min(deriv(kafka_consumergroup_current_offset_sum{{{GROUP}}}[$__rate_interval]), 0))"
    )
    written = (
        f"{q.rate(q.RECORDS_IN, q.TOPIC, 'topic')} or "
        f"{largest('dohle_topic_records_in_per_second', q.TOPIC, 'topic')}"
    )
    members = largest("kafka_consumergroup_members", f'{CLUSTER}, consumergroup=~"$group"', "consumergroup")
    needed = largest(q.CONSUMERS_NEEDED, f'{CLUSTER}, consumergroup=~"$group"', "consumergroup")
    by = "consumergroup, topic, partition"
    return [
        "Why is a group behind?",
        graph(
            "Records consumed and produced",
            "The solid lines show how fast the groups with the largest lags commit offsets. A group catches "
            "up only while its line is above the dashed line of its topic.",
            styles.RECORD_RATE,
            Series(f"{committed} and on ({GROUP_AND_TOPIC}) ({lagging})", BY_GROUP),
            Series(f"({written}) and on (topic) ({lagging})", "Produced to {{topic}}", dashed=True),
            link="topic",
            width=12,
        ),
        graph(
            "Members and consumers needed",
            "The consumers in the groups with the largest lags. A group without members reads nothing, and "
            "a number that keeps changing causes rebalances. A group needs more consumers while its "
            "dashed line is above its solid one.",
            styles.COUNT,
            Series(f"{members} and on (consumergroup) ({lagging})", "{{consumergroup}}"),
            Series(
                f"{needed} and on (consumergroup) ({lagging})", "Needed by {{consumergroup}}", dashed=True
            ),
            link="consumergroup",
            bridged=True,
            width=12,
        ),
        table(
            "Partitions with the largest lag",
            "The 50 partitions with the most unread records. Look here for the partition of a group that is "
            "stuck or has a hot partition.",
            ["consumergroup", "topic", "partition"],
            Column(
                "Unread records",
                largest("kafka_consumergroup_lag", GROUP, by),
                styles.Style("short", BUSY),
                bar=True,
            ),
            Column("Lag", largest("kafka_consumergroup_lag_seconds", GROUP, by), styles.LAG),
            Column(
                "Committed offset",
                largest("kafka_consumergroup_current_offset", GROUP, by),
                styles.Style("locale"),
            ),
            sort_by="Unread records",
            limit=50,
            height=9,
        ),
    ]


def _verdicts():
    groups = f'{CLUSTER}, consumergroup=~"$group"'
    verdicts = largest("dohle_consumergroup:verdict:info", groups, "consumergroup, verdict, bottleneck")
    # A group's id can belong to two kinds for the moment in which its coordinator moves.
    kinds = (
        f"topk by (consumergroup) (1, {largest('dohle_consumergroup_info', groups, 'consumergroup, type')})"
    )
    rows = f"{verdicts} * on (consumergroup) group_left (type) {kinds}"

    def column(title, metric):
        values = largest(metric, groups, "consumergroup")
        return Column(title, f"{rows} * on (consumergroup) group_left {values}", styles.COUNT)

    return [
        table(
            "Verdicts and members",
            "The verdict is that of `dohle group describe`. More consumers help a group that falls behind "
            "only up to the number that it needs. A stuck group has members, but makes no progress in a "
            "partition. Idle members have no partition.",
            ["consumergroup", "verdict", "bottleneck", "type"],
            column("Consumers needed", q.CONSUMERS_NEEDED),
            column("Members", "kafka_consumergroup_members"),
            column("Idle members", "dohle_consumergroup_idle_members"),
            words={"verdict": VERDICTS, "bottleneck": BOTTLENECKS},
            sort_by="Members",
            limit=50,
            height=6,
        )
    ]


def _queues():
    def of_queues(counter):
        return Series(
            q.top_rates(counter, f'{q.TOPIC}, group=~"$group"', "group, topic"), "{{group}} on {{topic}}"
        )

    return [
        "Are the records of share groups failing?",
        graph(
            "Redeliveries",
            "The records that a share group receives again, because a member has released them, has "
            "disconnected, or has not acknowledged them before their lock expired.",
            styles.RECORD_RATE,
            of_queues("dohle_sharegroup_redeliveries_total"),
            link="topic",
            missing="Off or no data",
            width=12,
        ),
        graph(
            "Records that reached the delivery limit",
            "The records that a share group has given up after too many deliveries. Above 0, the group is "
            "skipping records that no member has processed.",
            styles.RECORD_RATE,
            of_queues("dohle_sharegroup_delivery_limit_reached_total"),
            link="topic",
            missing="Off or no data",
            width=12,
        ),
    ]


def _rebalances():
    duration = "dohle_group_coordinator_rebalance_duration_seconds"
    slowest = largest(duration, f'{CLUSTER}, quantile="0.99"', "protocol")
    count, seconds = (q.rate(f"{duration}_{suffix}", by="protocol") for suffix in ("count", "sum"))
    return [
        "Are the groups of the cluster rebalancing?",
        graph(
            "Rebalances per minute",
            "The completed rebalances of all groups in the cluster, by group protocol. Rebalances without a "
            "deployment point to consumers that crash, or that exceed max.poll.interval.ms.",
            styles.RECORDS,
            Series(f"60 * {count}", "{{protocol}}"),
            width=12,
        ),
        graph(
            "Duration of rebalances",
            "The time from a change of a group until every member has its new partitions. A classic group "
            "with an eager assignor reads nothing during this time. With the consumer protocol, only the "
            "moving partitions pause, and the duration includes the wait for each member's next heartbeat.",
            styles.SECONDS,
            Series(f"{seconds} / ({count} > 0) or 0 * {count}", "Mean, {{protocol}}"),
            Series(slowest, "99th percentile, {{protocol}}", dashed=True),
            width=12,
        ),
    ]


def build():
    return board(
        "dohle-consumer-lag",
        "Consumer groups",
        "Shows how far the selected groups are behind, and when they will catch up or lose records.",
        [GROUPS, TOPICS],
        _state(),
        _verdicts(),
        [shared.group_table(GROUP, height=6)],
        _trend(),
        _causes(),
        _queues(),
        _rebalances(),
    )
