"""Describes the row that shows the metrics that clients push (KIP-714) beside the view of the brokers.

A client pushes all of its metrics to any one broker, so the row always covers the whole cluster.
"""

from . import styles
from .panels import Series, graph
from .queries import CLUSTER, rate, top_rates, top_values

BY = "client_id"
PRODUCER, CONSUMER = "org_apache_kafka_producer_", "org_apache_kafka_consumer_"
REQUESTS = "kafka_network_requestmetrics_"


def _gauges(*metrics, legend="{{client_id}}"):
    """Returns the clients with the highest values. A client that has several metrics shows the first one."""
    return Series(" or ".join(f"({top_values(metric, CLUSTER, BY)})" for metric in metrics), legend)


def _rates(*counters, legend):
    return Series(" or ".join(f"({top_rates(counter, CLUSTER, BY)})" for counter in counters), legend)


def _brokers(query):
    # Without client metrics, the panel shows its text for missing data instead of half a comparison.
    enabled = f"count(dohle_client_metrics_series{{{CLUSTER}}})"
    return Series(f"({query}) and on () {enabled}", "Measured by the brokers", dashed=True)


def _mean_on_brokers(phase, request):
    metric, where = f"{REQUESTS}{phase}timems", f'{CLUSTER}, request=~"{request}"'
    return _brokers(f"{rate(metric + '_sum', where)} / {rate(metric + '_count', where)}")


def _graph(title, description, style, *series):
    return graph(
        title,
        f"{description} The panel needs dohle.client.metrics.enable=true, and covers all brokers.",
        style,
        *series,
        missing="Off or no data",
    )


def section():
    errors = f'{CLUSTER}, request="Produce"'
    # The difference is 0 instead of empty while no request has failed.
    failed_writes = rate(REQUESTS + "errors_total", errors) + " - "
    failed_writes += rate(REQUESTS + "errors_total", errors + ', error="NONE"')
    return [
        "What do the clients experience?",
        _graph(
            "Produce latency of clients",
            "The mean latency of the ten slowest producers. If it is far above the brokers' value, the time "
            "is lost in the network or in the client.",
            styles.MILLISECONDS,
            # Early versions of librdkafka report only the latency for each broker.
            _gauges(PRODUCER + "request_latency_avg", PRODUCER + "node_request_latency_avg"),
            _mean_on_brokers("total", "Produce"),
        ),
        _graph(
            "Fetch latency of clients",
            "The mean latency of the ten slowest consumers. It includes the wait for new records, so an idle "
            "consumer shows its fetch.max.wait.ms.",
            styles.MILLISECONDS,
            _gauges(
                CONSUMER + "fetch_manager_fetch_latency_avg",
                CONSUMER + "share_fetch_manager_fetch_latency_avg",
            ),
            _mean_on_brokers("total", "FetchConsumer|ShareFetch"),
        ),
        _graph(
            "Commit latency of clients",
            "The mean time that the ten slowest consumers wait for an offset commit. If the brokers' value "
            "is high too, check the replication of __consumer_offsets.",
            styles.MILLISECONDS,
            _gauges(CONSUMER + "coordinator_commit_latency_avg"),
            _mean_on_brokers("total", "OffsetCommit"),
        ),
        _graph(
            "Errors and retries of clients",
            "The failures that Java clients count, and the errors in the brokers' Produce responses. "
            "Failures that only a client sees are usually timeouts. librdkafka reports no errors.",
            styles.OPERATION_RATE,
            _rates(PRODUCER + "record_error_total", legend="{{client_id}}: failed records"),
            _rates(PRODUCER + "record_retry_total", legend="{{client_id}}: retried records"),
            _rates(
                CONSUMER + "coordinator_failed_rebalance_total",
                CONSUMER + "share_fetch_manager_acknowledgements_error_total",
                legend="{{client_id}}: failed rebalances or acknowledgements",
            ),
            _brokers(failed_writes),
        ),
        _graph(
            "New connections of clients",
            "The connections that clients open. A steady rate points to timeouts, failed logins or an "
            "unreliable network.",
            styles.OPERATION_RATE,
            _rates(PRODUCER + "connection_creation_total", legend="{{client_id}}: producer"),
            _rates(CONSUMER + "connection_creation_total", legend="{{client_id}}: consumer"),
            _brokers(rate("kafka_server_socket_server_metrics_connection_creation_total")),
        ),
        _graph(
            "Throttle time of clients",
            "The mean time for which quotas delay a request. A client with a value above 0 exceeds its "
            "quota.",
            styles.MILLISECONDS,
            _gauges(PRODUCER + "produce_throttle_time_avg", legend="{{client_id}}: producer"),
            _gauges(
                CONSUMER + "fetch_manager_fetch_throttle_time_avg",
                CONSUMER + "share_fetch_manager_fetch_throttle_time_avg",
                legend="{{client_id}}: consumer",
            ),
            _mean_on_brokers("throttle", "Produce|FetchConsumer|ShareFetch"),
        ),
    ]
