"""Describes a benchmark: its measurement, the servers that it needs, and its rows in the tables."""

import dataclasses
import typing

# The sections of the tables. Benchmarks that share servers run in this order, so those that restart nodes or
# leave many partitions behind come last.
SECTIONS = (
    "everyday",
    "light",
    "queues",
    "replication",
    "groups",
    "failover",
    "single-node",
    "apache-tools",
    "security",
    "transactions",
    "routine-requests",
    "cold-read",
    "busy-client",
    "command-line",
    "curves",
    "footprint",
    "tiered-storage",
    "backup",
    "link",
    "zones",
    "sizing",
    "operator",
    "large-clusters",
)

BROKERS = ("dohle", "apache")
WITH_BARE_LOOP = (*BROKERS, "bare")

# The running servers that benchmarks can share, so that Apache Kafka has to warm up only once. A TLS_NODE
# has additional listeners, which leave fewer connections to the plain one.
NODE, TLS_NODE, CLUSTER = "node", "tls-node", "cluster"


@dataclasses.dataclass(frozen=True)
class Row:
    """Describes a row of a table, which shows the median of the value `key` in the results of each server.

    The targets are upper limits for Dohle's value: `to_apache` times Apache Kafka's value, `to_bare` times
    the bare loop's value, and `limit` in the row's unit. With `higher_is_better`, they are lower limits. All
    must be met, or only one of them if `either` is set. Only the output of a run shows them. The
    documentation does not.

    A row can appear in several tables, so its title must not refer to the previous row.
    `steady` states that timeouts determine the value, so that one sample is enough (see spread.py).
    """

    title: str
    key: str
    unit: str
    to_apache: float | None = None
    to_bare: float | None = None
    limit: float | None = None
    either: bool = False
    higher_is_better: bool = False
    steady: bool = False


@dataclasses.dataclass(frozen=True)
class Benchmark:
    """Describes one measurement.

    `measure` receives a Trial for one of `servers`, and returns a list of results. A result is a dictionary
    of numbers. With `rounds`, `measure` is called several times, and the servers take turns if they share
    nodes. `uses` names a shared server. If it is None, no other server runs during the measurement. A `slow`
    benchmark runs only on request. The runner calls `measure` again while a figure is too noisy. If the
    benchmark `leaves_load` on the shared nodes, each of those repetitions gets new ones.

    A benchmark with an `axis` is a curve. `axis` names the varied parameter, and each result has its value
    under the key "x".
    """

    name: str
    measure: typing.Callable
    section: str
    rows: list[Row]
    uses: str | None = None
    servers: tuple[str, ...] = BROKERS
    rounds: bool = False
    slow: bool = False
    axis: str | None = None
    leaves_load: bool = False
