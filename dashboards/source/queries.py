"""Builds the PromQL fragments that several dashboards use.

The labels namespace and dohle_cluster identify a cluster, and dohle_broker identifies a node. Every query
aggregates away the labels that change when a Pod restarts, such as instance, so that a series continues
across restarts.
"""

CLUSTER = 'namespace="$namespace", dohle_cluster="$cluster"'
BROKER = CLUSTER + ', dohle_broker=~"$broker"'
TOPIC = CLUSTER + ', topic=~"$topic"'
GROUP = TOPIC + ', consumergroup=~"$group"'
# Matches the name of every topic except the internal ones, whose names start with two underscores.
NOT_INTERNAL = "_?[^_].*"
USER_TOPICS = CLUSTER + f', topic=~"{NOT_INTERNAL}"'

BYTES_IN = "kafka_server_brokertopicmetrics_bytesin_total"
BYTES_OUT = "kafka_server_brokertopicmetrics_bytesout_total"
RECORDS_IN = "kafka_server_brokertopicmetrics_messagesin_total"
REMOTE_BYTES = "kafka_server_brokertopicmetrics_remotelogsizebytes"
UPLOAD_BACKLOG = "kafka_server_brokertopicmetrics_remotecopylagbytes"
UNDER_REPLICATED = "kafka_server_replicamanager_underreplicatedpartitions"
UNDER_MIN_ISR = "kafka_server_replicamanager_underminisrpartitioncount"
OFFLINE_PARTITIONS = "kafka_controller_kafkacontroller_offlinepartitionscount"
LAG_SECONDS = "dohle_consumergroup:lag_seconds:max"
LAG_RECORDS = "dohle_consumergroup:lag_records:sum"
CONSUMERS_NEEDED = "dohle_consumergroup:consumers_needed:max"
TIME_TO_CATCH_UP = "dohle_consumergroup:time_to_catch_up:seconds"
TIME_TO_LOSS = "dohle_consumergroup:time_to_loss:seconds"
LOST_RECORDS = "dohle_consumergroup:lost_records:sum"

# The estimates are +Inf if the event will not happen. Value mappings need a finite number to replace with
# words.
NEVER_SECONDS = 365 * 24 * 3600
# A table shows the present, so its rates use a fixed window that does not grow with the time range.
TABLE_WINDOW = "2m"


def _aggregate(function, expression, by):
    return f"{function} by ({by}) ({expression})" if by else f"{function}({expression})"


def total(metric, where=CLUSTER, by=""):
    """Adds up a metric of which each broker reports its own share."""
    return _aggregate("sum", f"{metric}{{{where}}}", by)


def largest(metric, where=CLUSTER, by=""):
    """Returns the maximum, which also counts a value once if several processes report it."""
    return _aggregate("max", f"{metric}{{{where}}}", by)


def rate(counter, where=CLUSTER, by="", window="$__rate_interval"):
    return _aggregate("sum", f"rate({counter}{{{where}}}[{window}])", by)


def estimate(metric, where=CLUSTER, by="", function="min"):
    """Aggregates an estimated duration, and replaces infinity with NEVER_SECONDS."""
    return f"clamp_max({_aggregate(function, f'{metric}{{{where}}}', by)}, {NEVER_SECONDS})"


def request_time(phase, request, quantile, where=CLUSTER, by=""):
    """Returns a quantile of the milliseconds that a type of request spends in a phase, on the
    slowest broker.
    """
    return largest(
        f"kafka_network_requestmetrics_{phase}timems",
        f'{where}, request="{request}", quantile="{quantile}"',
        by,
    )


def _top(expression, ranking, by):
    # A plain topk() would choose again at each step, which breaks the lines and fills the legend.
    return f"{expression} and on ({by}) topk(10, {ranking})"


def top_rates(counter, where, by):
    """Returns the rates of the ten series that have increased most in the dashboard's time range."""
    return _top(
        rate(counter, where, by), f"sum by ({by}) (increase({counter}{{{where}}}[$__range] @ end()))", by
    )


def top_values(metric, where, by, function="max"):
    """Returns the ten series that have the highest peaks in the dashboard's time range."""
    ranking = _aggregate(function, f"max_over_time({metric}{{{where}}}[$__range] @ end())", by)
    return _top(_aggregate(function, f"{metric}{{{where}}}", by), ranking, by)


def or_zero(expression, while_exists):
    """Returns 0 in place of an empty result, but only while the selector `while_exists` has a series."""
    return f"{expression} or 0 * count({while_exists})"


def zero_unless(expression, incomplete):
    """Returns a count of problems, but drops a count of 0 while the expression `incomplete` has a result."""
    return f"({expression}) > 0 or (({expression}) unless ({incomplete}))"


BROKERS_SCRAPED = f"process_start_time_seconds{{{CLUSTER}}}"
# This has a result while fewer nodes report their partitions than the cluster has brokers.
BROKERS_UNSEEN = f"count({largest(UNDER_REPLICATED, by='dohle_broker')}) < {largest('kafka_brokers')}"
ACTIVE_CONTROLLERS = total("kafka_controller_kafkacontroller_activecontrollercount")
# This has a result unless a controller is active. The metadata of all nodes may be stale then.
METADATA_STALE = f"absent({ACTIVE_CONTROLLERS} > 0)"
# This has a result while the operator cannot observe the cluster.
NOT_OBSERVED = (
    largest("dohle_cluster_condition", f'{CLUSTER}, condition="FaultTolerant"')
    + f" == -1 unless {largest('dohle_cluster_topics_at_risk')}"
)
OPERATOR_SCRAPED = "dohle_operator_leader"
