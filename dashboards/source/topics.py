"""Describes the dashboard that compares topics, or shows the traffic, partitions and consumers of
one topic.
"""

from . import queries as q
from . import shared, styles
from .board import TOPICS, board
from .panels import Column, Series, graph, table
from .queries import TABLE_WINDOW, TOPIC, largest, rate, top_rates, top_values
from .styles import BUSY, GOOD, NEUTRAL, WARNING

# The values of dohle_topic_key_order_phase.
KEY_ORDER_PHASES = {
    0: ("Verifying the partitioner", NEUTRAL),
    1: ("The partitioner does not match", WARNING),
    2: ("Ready to grow", GOOD),
    3: ("Preparing", BUSY),
    4: ("Switching", BUSY),
    5: ("Draining", BUSY),
}


def _topic_graph(title, description, style, query, **options):
    return graph(title, description, style, Series(query, "{{topic}}"), link="topic", **options)


def _traffic():
    return [
        "How much flows through the topics?",
        _topic_graph(
            "Records in",
            "The records that producers write to the ten busiest topics.",
            styles.RECORD_RATE,
            top_rates(q.RECORDS_IN, TOPIC, "topic"),
        ),
        _topic_graph(
            "Bytes in",
            "The bytes that producers write to the ten busiest topics, after compression.",
            styles.BYTE_RATE,
            top_rates(q.BYTES_IN, TOPIC, "topic"),
        ),
        _topic_graph(
            "Bytes out",
            "The bytes that consumers read from the ten busiest topics. Each consumer group adds its own "
            "share.",
            styles.BYTE_RATE,
            top_rates(q.BYTES_OUT, TOPIC, "topic"),
        ),
    ]


def _partitions():
    by = "topic, partition"
    return [
        "Is the load spread over the partitions?",
        table(
            "Busiest partitions",
            "The 50 partitions with the most incoming bytes. If one is far above the others of its topic, "
            "a few keys dominate, and more partitions will not help. The size is that of one replica. "
            "Replicas that are being added count as out of sync.",
            ["topic", "partition"],
            Column(
                "Bytes in",
                rate("dohle_partition_bytes_in_total", TOPIC, by, TABLE_WINDOW),
                styles.Style("binBps", styles.BUSY),
                bar=True,
            ),
            Column(
                "Leader",
                largest("kafka_topic_partition_leader", TOPIC, by),
                styles.COUNT,
                link="dohle_broker",
            ),
            Column("Replicas", largest("kafka_topic_partition_replicas", TOPIC, by), styles.COUNT),
            Column(
                "Out of sync",
                f"{largest('kafka_topic_partition_replicas', TOPIC, by)} - "
                f"{largest('kafka_topic_partition_in_sync_replica', TOPIC, by)}",
                styles.WARN_IF_ANY,
            ),
            Column("Size", largest("kafka_log_log_size", TOPIC, by), styles.BYTES),
            sort_by="Bytes in",
            limit=50,
            width=16,
            height=9,
        ),
        shared.partition_counts(
            top_values("kafka_topic_partitions", TOPIC, "topic"),
            "The partitions of the ten topics that have the most. "
            "A group cannot use more consumers than a topic has partitions.",
            height=9,
        ),
    ]


def _storage_and_errors():
    # Every replica reports these offsets. Those that only the leader reports are missing for a moment when it
    # changes.
    offsets = (
        f"max by (topic, partition) (kafka_log_log_logendoffset{{{TOPIC}}} - "
        f"kafka_log_log_logstartoffset{{{TOPIC}}})"
    )
    # A sum that lacks a partition would look like a loss of records.
    retained = (
        f"sum by (topic) ({offsets}) unless count by (topic) ({offsets}) < "
        f"{largest('kafka_topic_partitions', TOPIC, 'topic')}"
    )
    size = top_values("kafka_log_log_size", TOPIC, "topic", "sum")
    return [
        "How much is stored, and do requests fail?",
        _topic_graph(
            "Size",
            "The size of all replicas of the ten largest topics. It drops when retention deletes a segment.",
            styles.BYTES,
            size,
        ),
        _topic_graph(
            "Retained records",
            "The offsets between the start and the end of the ten largest topics. Records that "
            "compaction has removed are included.",
            styles.RECORDS,
            f"({retained}) and on (topic) ({size})",
            bridged=True,
        ),
        graph(
            "Failed reads and writes",
            "The reads and writes of a partition that failed, in all selected topics. The dashboard for "
            "brokers shows the error codes.",
            styles.REQUEST_RATE,
            Series(
                rate("kafka_server_brokertopicmetrics_failedproducerequests_total", TOPIC),
                "Writes",
                color="red",
            ),
            Series(
                rate("kafka_server_brokertopicmetrics_failedfetchrequests_total", TOPIC),
                "Reads",
                color="orange",
            ),
        ),
    ]


def _key_order():
    return [
        "Do growing topics keep the order of their keys?",
        table(
            "Order of keys",
            "The Topics with preserveKeyOrder. The keys that move are paused while a topic is switching. "
            "It is then draining until every group has read their older records.",
            ["topic"],
            Column(
                "Phase",
                largest("dohle_topic_key_order_phase", TOPIC, "topic"),
                styles.Style("none", words=KEY_ORDER_PHASES),
            ),
            sort_by="Phase",
            limit=50,
            missing="Off or no data",
            width=8,
        ),
        table(
            "Withheld partitions",
            "Up to 50 new partitions that a group gets only after it has committed the older records of "
            "their keys.",
            ["consumergroup", "topic", "partition"],
            Column(
                "Waits for partition",
                largest("dohle_consumergroup_withheld_partition", TOPIC, "consumergroup, topic, partition"),
                styles.Style("none"),
            ),
            sort_by="Waits for partition",
            limit=50,
            missing="Off or no data",
            width=8,
        ),
        _topic_graph(
            "Late records",
            "The records that a producer has sent to the former partition of their key. They are refused, "
            "unless the Topic has lateRecords: Accept.",
            styles.RECORD_RATE,
            top_rates("dohle_partition_late_records_total", TOPIC, "topic"),
            missing="Off or no data",
        ),
    ]


def _tiered_storage():
    return [
        "How much of the tiered topics is in object storage?",
        _topic_graph(
            "Remote size",
            "The records that the ten largest tiered topics keep in the object store. All replicas share "
            "one copy.",
            styles.BYTES,
            top_values(q.REMOTE_BYTES, TOPIC, "topic", "sum"),
            missing="Off or no data",
        ),
        _topic_graph(
            "Upload backlog",
            "The closed segments that are not uploaded yet. They stay on the local disks, and a new replica "
            "must copy them.",
            styles.BYTES,
            top_values(q.UPLOAD_BACKLOG, TOPIC, "topic", "sum"),
            missing="Off or no data",
        ),
        graph(
            "Missing remote records",
            "The records of the selected topics that neither the archive nor the leader has. Consumers "
            "cannot read past them.",
            styles.LOST,
            Series(
                q.or_zero(
                    q.total("dohle_partition_remote_missing_records", TOPIC), f"{q.REMOTE_BYTES}{{{TOPIC}}}"
                ),
                "Records",
            ),
            missing="Off or no data",
        ),
    ]


def build():
    return board(
        "dohle-topics",
        "Topics",
        "Shows the traffic, the consumers, the partitions and the size of the selected topics.",
        [TOPICS],
        [shared.topic_table(TOPIC, height=6)],
        _traffic(),
        ["Do the consumers keep up?", shared.group_table(TOPIC, width=16), shared.lag_graph(TOPIC)],
        _partitions(),
        _key_order(),
        _storage_and_errors(),
        _tiered_storage(),
    )
