"""Measures transactions. Each writes one record to each of its partitions."""

from bench.engine import clusters
from bench.engine.benchmark import CLUSTER, NODE, Benchmark, Row
from bench.engine.servers import load
from bench.rows.single_node import warm_round


def _commits(name, producers, partitions, rows, slow):
    def measure(trial):
        node = trial.node
        with trial.new_topic(node, producers * partitions) as topic:

            def window():
                result = load(
                    "transact",
                    node.port,
                    topic=topic,
                    connections=producers,
                    partitions=partitions,
                    pid=node.pid,
                    warmup=0.3,
                    seconds=trial.sizes.window_s,
                )
                return {**result, "ms_per_commit": 1000 * result["seconds"] / result["requests"]}

            return warm_round(trial, window, "cpu_us_per_request")

    return Benchmark(name, measure, "transactions", rows, uses=NODE, rounds=True, slow=slow)


def _one_producer(partitions):
    title = f"One producer, {partitions} partition{'s' * (partitions > 1)}: time of a transaction"
    return _commits(
        f"commit-{partitions}",
        1,
        partitions,
        [Row(title, "ms_per_commit", "ms", to_apache=1 / 10)],
        slow=True,
    )


def _replicated(trial):
    """Measures one producer whose transactions write to a partition on each of three nodes."""
    flags = {
        **clusters.create_spread_topic(trial.cluster, trial.new_name(), 3),
        "connections": 1,
        "seconds": trial.sizes.cluster_window_s,
    }
    warmup = trial.warm_up(
        lambda: load("transact", **flags)["p50_ms"],
        clusters.pids_of(trial.cluster),
        trial.sizes.cluster_warmup_s,
    )
    return [{**load("transact", **flags), **warmup} for _ in range(trial.sizes.rounds)]


BENCHMARKS = [
    *map(_one_producer, (1, 10, 50)),
    _commits(
        "commit-32",
        32,
        1,
        [
            Row(
                "32 transactional producers: inverse of their total commit rate",
                "ms_per_commit",
                "ms",
                to_apache=1 / 4,
            ),
            Row(
                "32 transactional producers: CPU time of a commit",
                "cpu_us_per_request",
                "µs",
                to_apache=1 / 2,
            ),
        ],
        slow=False,
    ),
    Benchmark(
        "three-commit",
        _replicated,
        "replication",
        [
            Row("A transaction over three partitions: p99", "p99_ms", "ms", to_apache=1 / 5),
            Row(
                "A transaction over three partitions: rate of one producer",
                "requests_per_s",
                "commits/s",
                higher_is_better=True,
            ),
        ],
        uses=CLUSTER,
        slow=True,
    ),
]
