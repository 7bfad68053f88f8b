"""Describes the dashboard that shows what the operator is doing to a cluster, why, and how long it
will take.
"""

from . import queries as q
from . import shared, styles
from .board import board
from .panels import Column, Series, graph, stat, table
from .queries import CLUSTER, largest, rate
from .styles import BUSY, CRITICAL, GOOD, NEUTRAL, WARNING

PHASES = {
    "Ready": GOOD,
    "Pending": BUSY,
    "Creating": BUSY,
    "Updating": BUSY,
    "Hibernated": BUSY,
    "Paused": WARNING,
    "Deleting": WARNING,
    "Degraded": WARNING,
    "Invalid": CRITICAL,
}
# A reason that is missing here appears with the name that it has in the status.
DECISIONS = {
    "WithinTargets": ("Within targets", GOOD),
    "Stabilizing": ("Stabilizing", BUSY),
    "ClusterIsBusy": ("Cluster is busy", BUSY),
    "AtMaxBrokers": ("At maximum", WARNING),
    "MoreBrokersWouldNotHelp": ("More brokers would not help", WARNING),
    "Saturation": ("Scaling for saturation", BUSY),
    "BytesPerSecond": ("Scaling for traffic", BUSY),
    "Cpu": ("Scaling for CPU", BUSY),
    "Disk": ("Scaling for disk", BUSY),
    "FewerBrokersDo": ("Scaling in", BUSY),
    "MinBrokers": ("Below minimum", BUSY),
    "MaxBrokers": ("Above maximum", BUSY),
    "NothingKnownYet": ("Measuring", NEUTRAL),
    "Lag": ("Scaling for lag", BUSY),
    "MaxPartitions": ("At maximum", WARNING),
    "ClusterIsFull": ("The cluster has no room", WARNING),
    "KeyOrderStrict": ("Blocked by keyOrder: Strict", WARNING),
    "Compacted": ("Blocked by compaction", WARNING),
    "FewerConsumersThanPartitions": ("The group needs more consumers", WARNING),
    "ConsumerStuck": ("A consumer is stuck", WARNING),
    "HotPartition": ("One partition is hot", WARNING),
    "GrowthWouldNotHelp": ("More partitions would not help", WARNING),
    "PartitionCountInUse": ("Growth needs approval", WARNING),
    "ReadersUnknown": ("The readers are unknown", WARNING),
}
NO_AUTOSCALING = "Off or no data"


def _share_of_target(kind, by, where=CLUSTER):
    return " / ".join(largest(f"dohle_{kind}_autoscaler_{name}", where, by) for name in ("input", "target"))


def _planned(metric):
    """Drops a value of 0 while the operator cannot observe the cluster, because it cannot plan then."""
    return q.zero_unless(largest(metric), q.NOT_OBSERVED)


def _state():
    return [
        stat(
            "Phase",
            "The phase in the Cluster's status. `kubectl dohle status` shows the reason.",
            styles.states({phase: (phase, color) for phase, color in PHASES.items()}),
            largest("dohle_cluster_phase", by="phase"),
            label="phase",
            missing="No operator",
            width=4,
        ),
        shared.activity(width=4),
        shared.time_remaining(width=4),
        stat(
            "Pending steps",
            "The steps in status.plan, except those that wait for a set time or an approval.",
            styles.Style("none", GOOD, ((1, BUSY),), decimals=0),
            _planned("dohle_cluster_plan_steps"),
            width=4,
        ),
        stat(
            "Time without progress",
            "The time since the operator last made progress with its pending steps. status.plan shows what "
            "blocks them.",
            styles.Style("s", GOOD, ((1800, WARNING),)),
            _planned("dohle_cluster_plan_stalled_seconds"),
            width=4,
        ),
        stat(
            "Leading operators",
            "Exactly one operator must lead. Without a leader, the brokers keep serving, but no change is "
            "applied.",
            styles.EXACTLY_ONE,
            "sum(dohle_operator_leader)",
            width=4,
        ),
    ]


def _scaling():
    return [
        "Does the cluster have the right number of brokers?",
        graph(
            "Desired and ready brokers",
            "The brokers that are ready, the number that the Cluster specifies, and the autoscaler's upper "
            "limit. A lasting gap means that a broker cannot start.",
            styles.COUNT,
            Series(largest("dohle_cluster_autoscaler_max_brokers"), "Maximum", dashed=True, color=NEUTRAL),
            Series(largest("dohle_cluster_brokers"), "Desired", dashed=True, color="blue"),
            Series(largest("dohle_cluster_brokers_ready"), "Ready", color="green"),
            width=10,
            height=6,
        ),
        graph(
            "Autoscaler inputs as a share of their targets",
            "The mean load of a broker, divided by its target in spec.autoscaling. The "
            "autoscaler adds brokers if an input stays above the dashed line.",
            styles.SHARE_OF_TARGET,
            Series(_share_of_target("cluster", "metric"), "{{metric}}"),
            missing=NO_AUTOSCALING,
            width=10,
            height=6,
            names={"bytes_per_second": "Traffic", "cpu_ratio": "CPU", "disk_ratio": "Disk"},
        ),
        stat(
            "Autoscaler decision",
            "The reason for the autoscaler's latest decision.",
            styles.states(DECISIONS),
            largest("dohle_cluster_autoscaler_decision", by="reason"),
            label="reason",
            missing=NO_AUTOSCALING,
            width=4,
        ),
        stat(
            "Brokers wanted",
            "The number of brokers that the autoscaler has decided on.",
            styles.COUNT,
            largest("dohle_cluster_autoscaler_wanted_brokers"),
            missing="–",
            width=4,
        ),
    ]


def _reassignment():
    return [
        "When will the reassignment finish?",
        graph(
            "Data left to move",
            "The bytes that the current reassignment still has to copy, and its total. A line that does not "
            "fall means that the reassignment is stalled.",
            styles.BYTES,
            Series(largest("dohle_cluster_reassignment_remaining_bytes"), "Remaining", color="blue"),
            Series(
                largest("dohle_cluster_reassignment_planned_bytes"), "Planned", dashed=True, color=NEUTRAL
            ),
            width=10,
            height=6,
        ),
        shared.broker_graph(
            "Reassignment traffic by receiving broker",
            "The bytes that each broker fetches for its new replicas. The throttle "
            "in spec.balance limits this rate.",
            styles.BYTE_RATE,
            rate("kafka_server_brokertopicmetrics_reassignmentbytesin_total", by="dohle_broker"),
            width=10,
            height=6,
        ),
        shared.reassignment_progress(width=4),
        stat(
            "Reassignment ends in",
            "The estimated time until all planned replicas have moved. It is absent if nothing is moving.",
            styles.Style("s", BUSY),
            largest("dohle_cluster_reassignment_remaining_seconds"),
            missing="–",
            width=4,
        ),
    ]


def _balance():
    return [
        "Is the traffic balanced?",
        graph(
            "Imbalance and tolerance",
            "The largest deviation of a broker's traffic from the mean of all brokers. The operator moves "
            "leaders and replicas if it stays above the tolerance in spec.balance.",
            styles.RATIO,
            Series(
                largest("dohle_cluster:traffic_imbalance:ratio", f'{CLUSTER}, direction="in"'),
                "Bytes in",
                color="green",
            ),
            Series(
                largest("dohle_cluster:traffic_imbalance:ratio", f'{CLUSTER}, direction="out"'),
                "Bytes out",
                color="blue",
            ),
            Series(largest("dohle_cluster_balance_tolerance_ratio"), "Tolerance", dashed=True, color=WARNING),
        ),
        shared.broker_bytes_in(CLUSTER),
        shared.leaders(CLUSTER),
    ]


def _topics():
    scaled = largest("dohle_topic_autoscaler_max_partitions", by="topic")
    partitions = f"{largest('dohle_topic:partitions:max', by='topic')} and on (topic) {scaled}"
    # A Topic may name a Cluster that does not exist, so the selected cluster does not filter this query.
    not_ready = '1 - max by (topic) (dohle_topic_condition{namespace="$namespace", condition="Ready"})'
    return [
        "Do the topics have enough partitions?",
        shared.partition_counts(
            partitions,
            "The partitions of the topics that have spec.autoscaling.",
            missing=NO_AUTOSCALING,
            width=12,
        ),
        graph(
            "Topic inputs as a share of their targets",
            "The traffic per partition and the largest lag, divided by their targets in the "
            "Topic's spec.autoscaling. The operator adds partitions if an input stays above its target.",
            styles.RATIO,
            *(
                Series(
                    _share_of_target("topic", "topic", f'{CLUSTER}, metric="{metric}"'), "{{topic}}: " + name
                )
                for metric, name in (("bytes_per_second", "traffic"), ("lag_seconds", "lag"))
            ),
            Series(f"1 + 0 * count({scaled})", "Target", dashed=True, color=WARNING),
            missing=NO_AUTOSCALING,
            bridged=True,
            width=12,
        ),
        table(
            "Partition autoscaler",
            "The latest decision for each topic with spec.autoscaling. The Topic's status explains the "
            "reason.",
            ["topic", "reason"],
            *(
                Column(
                    title,
                    f"{largest('dohle_topic_autoscaler_decision', by='topic, reason')} * on (topic) "
                    f"group_left () {query}",
                    styles.COUNT,
                )
                for title, query in (
                    ("Partitions", largest("dohle_topic:partitions:max", by="topic")),
                    ("Wanted", largest("dohle_topic_autoscaler_wanted_partitions", by="topic")),
                    ("Maximum", scaled),
                )
            ),
            words={"reason": DECISIONS},
            missing=NO_AUTOSCALING,
            width=16,
            height=5,
        ),
        table(
            "Readiness of Topics",
            "Up to 50 Topic resources in this namespace. Those that are not Ready come first, and `kubectl "
            "describe` shows the reason.",
            ["topic"],
            Column(
                "Ready",
                not_ready,
                styles.Style(
                    "none", words={0: ("True", GOOD), 1: ("False", CRITICAL), 2: ("Unknown", WARNING)}
                ),
            ),
            sort_by="Ready",
            limit=50,
            width=8,
            height=5,
        ),
    ]


def _process():
    def p99(histogram, by):
        return Series(
            f"histogram_quantile(0.99, {rate(histogram + '_bucket', '', 'le, ' + by)})", "{{" + by + "}}"
        )

    def outcomes(counter, label):
        return (
            Series(rate(counter, f'{label}="ok"'), "Succeeded", color="green"),
            Series(q.or_zero(rate(counter, f'{label}!="ok"'), q.OPERATOR_SCRAPED), "Failed", color="red"),
        )

    return [
        "Is the operator itself healthy? (all clusters)",
        graph(
            "Reconciliations",
            "The reconciliations of all Clusters and Topics. The operator retries those that fail, and its "
            "log names the cause.",
            styles.OPERATION_RATE,
            *outcomes("dohle_operator_reconciliations_total", "result"),
        ),
        graph(
            "Reconciliation duration (p99)",
            "The time to reconcile one resource. Long times usually mean that brokers respond slowly.",
            styles.SECONDS,
            p99("dohle_operator_reconciliation_duration_seconds", "controller"),
        ),
        graph(
            "Queued resources",
            "The resources that are waiting to be reconciled. A queue that does not drain delays all "
            "changes.",
            styles.COUNT,
            Series("sum by (controller) (dohle_operator_queue_depth)", "{{controller}}"),
        ),
        graph(
            "Kubernetes API requests",
            "The operator's requests to the API server. Occasional failures, such as conflicts, are normal.",
            styles.REQUEST_RATE,
            *outcomes("dohle_operator_api_requests_total", "code"),
        ),
        graph(
            "Kubernetes API latency (p99)",
            "The time that the API server takes to respond to the operator.",
            styles.SECONDS,
            p99("dohle_operator_api_request_duration_seconds", "verb"),
        ),
        table(
            "Events since the operator started",
            "The events that the operator has recorded, by reason. `kubectl events` shows their messages. "
            "The row Dropped counts the events that the operator could not write.",
            ["reason"],
            Column(
                "Events",
                "sum by (reason) (dohle_operator_events_total) or "
                'label_replace(sum(dohle_operator_events_dropped) > 0, "reason", "Dropped", "", "")',
                styles.COUNT,
            ),
            sort_by="Events",
            width=8,
        ),
    ]


def build():
    return board(
        "dohle-operator",
        "Operator",
        "Shows the scaling, the reassignments and the partition growth of one cluster.",
        [],
        _state(),
        _scaling(),
        _reassignment(),
        _balance(),
        _topics(),
        _process(),
    )
