"""Describes the dashboard that compares brokers, or shows why one of them is slow or unhealthy."""

from . import clients, shared, styles
from . import queries as q
from .board import BROKERS, board
from .panels import Column, Series, graph, table
from .queries import BROKER, CLUSTER, estimate, largest, rate, request_time, total
from .shared import NODE_TABLE_HEIGHT, broker_graph

BY = "dohle_broker"


def _load():
    # Every Fetch is also counted as FetchConsumer or FetchFollower.
    requests = q.top_rates(
        "kafka_network_requestmetrics_requests_total", f'{BROKER}, request!="Fetch"', "request"
    )
    return [
        "How much work does each broker do?",
        shared.broker_bytes_in(BROKER),
        shared.broker_bytes_out(BROKER),
        broker_graph(
            "Replication in by broker",
            "The bytes that each broker fetches as a follower.",
            styles.BYTE_RATE,
            rate("kafka_server_brokertopicmetrics_replicationbytesin_total", BROKER, BY),
        ),
        graph(
            "Requests by type",
            "The ten most frequent types of request on the selected brokers.",
            styles.REQUEST_RATE,
            Series(requests, "{{request}}"),
            stacked=True,
        ),
        broker_graph(
            "Connections",
            "The open connections on all listeners. A steady rise points to a client that leaks connections.",
            styles.COUNT,
            total("kafka_server_socket_server_metrics_connection_count", BROKER, BY),
        ),
        shared.leaders(BROKER),
        graph(
            "Traffic between zones",
            "The bytes that readers fetch from other racks. A consumer needs client.rack to be known.",
            styles.BYTE_RATE,
            Series(
                rate("dohle_rack_bytes_out_total", f'{BROKER}, location!="same"', "reader, location"),
                "{{reader}}, {{location}} zone",
            ),
            stacked=True,
            width=24,
        ),
    ]


def _latency():
    def mean(phase):
        metric, where = f"kafka_network_requestmetrics_{phase}timems", f'{BROKER}, request="Produce"'
        return f"{rate(metric + '_sum', where)} / {rate(metric + '_count', where)}"

    phases = {
        "requestqueue": "Request queue",
        "local": "Processing",
        "remote": "Waiting for replicas",
        "responsequeue": "Response queue",
        "responsesend": "Sending",
    }
    return [
        "Are requests slow or failing, and why?",
        broker_graph(
            "Produce latency (p99)",
            "The time to respond to a write, including the wait for replicas. If all brokers but one are "
            "slow, that one is probably a slow follower.",
            styles.MILLISECONDS,
            request_time("total", "Produce", "0.99", BROKER, BY),
        ),
        graph(
            "Mean produce latency by phase",
            "A long request queue points to a lack of CPU or request memory, long processing to the disk, "
            "and a long wait for replicas to a follower or the network.",
            styles.MILLISECONDS,
            *(Series(mean(phase), legend) for phase, legend in phases.items()),
            stacked=True,
        ),
        broker_graph(
            "Fetch processing time (p99)",
            "The time that a broker works on a consumer's fetch. The wait for new records is "
            "excluded, because consumers ask for that wait.",
            styles.MILLISECONDS,
            request_time("local", "FetchConsumer", "0.99", BROKER, BY),
        ),
        shared.failed_requests(BROKER),
        graph(
            "Saturation",
            "How close the processor and the busiest disk of each broker are to their limits. Near 100%, "
            "requests queue up, and the broker needs more of that resource or less traffic.",
            styles.UTILIZATION,
            Series(
                rate("dohle_busy_seconds_total", BROKER, f"{BY}, resource"),
                "Broker {{dohle_broker}}: {{resource}}",
            ),
        ),
        broker_graph(
            "Disk sync latency (p99)",
            "The time to sync a log to disk, including the metadata log. A broker has no value while it "
            "syncs nothing.",
            styles.MILLISECONDS,
            largest("kafka_log_logflushstats_logflushrateandtimems", f'{BROKER}, quantile="0.99"', BY),
        ),
    ]


def _disks():
    by = "dohle_broker, volume"
    return [
        "Are the disks filling up or failing?",
        table(
            "Volumes",
            "The fullest volumes come first. The estimate is based on the growth in the last hour. Enlarge "
            "a volume in spec.storage, or shorten the retention of topics.",
            ["dohle_broker", "volume"],
            Column("Used", largest("dohle_volume:used:bytes", BROKER, by), styles.BYTES),
            Column("Capacity", largest("dohle_volume:capacity:bytes", BROKER, by), styles.BYTES),
            Column("Disk use", largest("dohle_volume:used:ratio", BROKER, by), styles.UTILIZATION, bar=True),
            Column("Full in", estimate("dohle_volume:time_to_full:seconds", BROKER, by), styles.TIME_TO_FULL),
            sort_by="Disk use",
            width=12,
            height=NODE_TABLE_HEIGHT,
        ),
        table(
            "Storage faults",
            "The failed log directories, the replicas with damage that has not been repaired, and the "
            "requests that failed because of the storage in this time range. The broker's log names the "
            "cause.",
            [BY],
            Column(
                "Failed directories",
                largest("kafka_log_logmanager_offlinelogdirectorycount", BROKER, BY),
                styles.CRITICAL_IF_ANY,
            ),
            Column(
                "Damaged replicas", largest("dohle_log_damaged_replicas", BROKER, BY), styles.CRITICAL_IF_ANY
            ),
            Column(
                "Failed requests",
                f"ceil(sum by ({BY}) (increase(dohle_storage_errors_total{{{BROKER}}}[$__range])))",
                styles.CRITICAL_IF_ANY,
            ),
            width=12,
            height=NODE_TABLE_HEIGHT,
        ),
        shared.disk_use(BROKER),
        broker_graph(
            "Size of the logs",
            "The size of all replicas on each broker.",
            styles.BYTES,
            total("kafka_log_log_size", BROKER, BY),
        ),
        graph(
            "Disk throughput",
            "The bytes that the selected brokers write to disk and read from it. Reads mean that consumers "
            "or followers are fetching records that have left the page cache.",
            styles.BYTE_RATE,
            Series(rate("kafka_server_kafkaserver_linux_disk_write_bytes", BROKER), "Written"),
            Series(rate("kafka_server_kafkaserver_linux_disk_read_bytes", BROKER), "Read"),
        ),
    ]


def _replication():
    return [
        "Are the replicas in sync?",
        broker_graph(
            "Under-replicated partitions by leader",
            "The leader of a partition reports it here, so the broker at fault is usually "
            "the one that reports none.",
            styles.COUNT,
            largest(q.UNDER_REPLICATED, BROKER, BY),
        ),
        broker_graph(
            "Follower lag",
            "The largest number of records by which a follower on each broker is behind its leader. It "
            "is high while a broker receives new replicas.",
            styles.RECORDS,
            largest("kafka_server_replicafetchermanager_maxlag", BROKER, BY),
        ),
        graph(
            "Changes of in-sync replicas",
            "The replicas that leave and join the ISR. Repeated changes without a restart or a "
            "reassignment point to an overloaded follower or an unreliable network.",
            styles.OPERATION_RATE,
            Series(rate("kafka_server_replicamanager_isrshrinks_total", BROKER), "Left", color="orange"),
            Series(rate("kafka_server_replicamanager_isrexpands_total", BROKER), "Joined", color="green"),
        ),
    ]


def _resources():
    used, available = (
        largest(f"kafka_network_socketserver_memorypool{name}", BROKER, BY) for name in ("used", "available")
    )
    return [
        "Is a broker short of resources?",
        broker_graph(
            "CPU",
            "The processor cores that each broker uses. Compare it with the Pod's request and limit.",
            styles.CORES,
            rate("process_cpu_seconds_total", BROKER, BY),
            width=6,
        ),
        broker_graph(
            "Resident memory",
            "The memory of each process, without the page cache. Compare it with the Pod's limit.",
            styles.BYTES,
            largest("process_resident_memory_bytes", BROKER, BY),
            width=6,
        ),
        broker_graph(
            "Request memory",
            "The used share of the memory for requests. At 100%, the broker makes new requests wait.",
            styles.UTILIZATION,
            f"{used} / ({used} + {available})",
            width=6,
        ),
        broker_graph(
            "File descriptors",
            "The open files and connections as a share of the limit. At 100%, the broker can open no segment "
            "and accept no connection.",
            styles.UTILIZATION,
            f"{largest('process_open_fds', BROKER, BY)} / {largest('process_max_fds', BROKER, BY)}",
            width=6,
        ),
    ]


def _quorum():
    state = "kafka_server_raftmetrics_current_state"
    roles = {
        "leader": ("Leader", styles.GOOD),
        "follower": ("Follower", styles.NEUTRAL),
        "observer": ("Observer", styles.NEUTRAL),
        "unattached": ("No leader known", styles.CRITICAL),
    }
    role = " or ".join(
        f"{code} * " + largest(state, f'{BROKER}, current_state="{name}"', BY)
        for code, name in enumerate(roles)
    )
    beside = {"width": 16, "height": NODE_TABLE_HEIGHT // 2}
    return [
        "Does the metadata quorum work?",
        table(
            "Quorum members",
            "The role of each node in the metadata quorum. Observers have no vote. All nodes should agree "
            "on the leader and the epoch.",
            [BY],
            Column("Role", role, styles.Style("none", words=dict(enumerate(roles.values())))),
            Column(
                "Leader",
                largest("kafka_server_raftmetrics_current_leader", BROKER, BY),
                styles.Style("none", words={-1: ("Unknown", styles.CRITICAL)}),
            ),
            Column("Epoch", largest("kafka_server_raftmetrics_current_epoch", BROKER, BY), styles.COUNT),
            width=8,
            height=NODE_TABLE_HEIGHT,
        ),
        graph(
            "Quorum epoch",
            "The epoch increases with every election. Increases without a restart point to an unstable "
            "network or to a slow disk of a controller.",
            styles.COUNT,
            Series(largest("kafka_server_raftmetrics_current_epoch", CLUSTER), "Epoch"),
            **beside,
        ),
        graph(
            "Metadata commit latency",
            "The mean time that the leader of the quorum takes to commit a change. It has no value while the "
            "metadata does not change.",
            styles.MILLISECONDS,
            Series(largest("kafka_server_raftmetrics_commit_latency_avg", CLUSTER), "Mean"),
            **beside,
        ),
    ]


def _object_storage():
    requests, totals = "dohle_object_storage_requests_total", f'{BROKER}, topic=""'
    optional = {"missing": "Off or no data", "width": 6}
    return [
        "Does object storage work?",
        graph(
            "Remote traffic",
            "The records that the selected brokers upload, and the remote records that consumers read.",
            styles.BYTE_RATE,
            Series(rate("kafka_server_brokertopicmetrics_remotecopybytes_total", totals), "Uploads"),
            Series(rate("kafka_server_brokertopicmetrics_remotefetchbytes_total", totals), "Reads"),
            **optional,
        ),
        graph(
            "Object store requests",
            "The requests of the selected nodes by operation. Most providers charge for them.",
            styles.REQUEST_RATE,
            Series(rate(requests, BROKER, "operation"), "{{operation}}"),
            **optional,
        ),
        graph(
            "Failed object store requests",
            "The requests that were denied, have failed or have timed out. The nodes retry them.",
            styles.REQUEST_RATE,
            Series(rate(requests, f'{BROKER}, result=~"denied|error"', "operation"), "{{operation}}"),
            **optional,
        ),
        broker_graph(
            "Object storage problems",
            "The value is 1 while a broker reports a problem. The metric dohle_object_storage_problem and "
            "the Cluster's conditions name the cause.",
            styles.CRITICAL_IF_ANY,
            f"1 - {largest('dohle_object_storage_healthy', BROKER, BY)}",
            **optional,
        ),
    ]


def build():
    return board(
        "dohle-broker",
        "Brokers",
        "Shows the load, the latency, the disks and the replication of the selected brokers.",
        [BROKERS],
        [shared.broker_table(BROKER)],
        _load(),
        _latency(),
        clients.section(),
        _disks(),
        _replication(),
        _resources(),
        _quorum(),
        _object_storage(),
    )
