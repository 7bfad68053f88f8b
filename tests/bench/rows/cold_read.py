"""Measures how much a consumer that reads old records from the disk slows down the producers."""

from bench.engine import machine
from bench.engine.benchmark import NODE, Benchmark, Row
from bench.engine.servers import background_load, load
from bench.engine.sizes import GB
from harness.process import Failure

REQUESTS_PER_S = 2000


def _measure(trial):
    node, size = trial.node, trial.sizes.big_load
    with trial.new_topic(node, 1) as old, trial.new_topic(node, 8) as live:
        flags = {
            "port": node.port,
            "topic": live,
            "record_bytes": 1024,
            "batch_bytes": 1024,
            "depth": 5,
            "rate": REQUESTS_PER_S,
            "pid": node.pid,
            "warmup": 0,
        }
        one_partition = {
            "port": node.port,
            "topic": old,
            "partitions": 1,
            "connections": 1,
            "warmup": 0,
            "bytes": size,
        }
        load("produce", record_bytes=1024, depth=4, **one_partition)
        machine.evict(node.directory.glob(f"data/{old}-0/*.log"))
        warmup = trial.warm_up(
            lambda: load("produce", seconds=1, **flags)["cpu_us_per_request"],
            [node.pid],
            trial.sizes.node_warmup_s,
        )
        alone = load("produce", seconds=trial.sizes.cluster_window_s, **flags)
        before = machine.disk_read_bytes(node.pid)
        with background_load("produce", trial.directory, **flags) as disturbed:
            reader = load("fetch", **one_partition)
        from_disk = machine.disk_read_bytes(node.pid) - before
    if from_disk < 0.9 * size:
        raise Failure(
            f"Only {from_disk / GB:.1f} of {size / GB:.1f} GB came from a disk. Choose a --directory on a "
            "local disk."
        )
    return [
        {
            "alone_p99_ms": alone["p99_ms"],
            "p99_ms": disturbed["p99_ms"],
            "growth": disturbed["p99_ms"] / alone["p99_ms"],
            "read_mb_per_s": reader["mb_per_s"],
            "disk_gb": from_disk / GB,
            **warmup,
        }
    ]


BENCHMARKS = [
    Benchmark(
        "cold-read",
        _measure,
        "cold-read",
        [
            Row("p99 of produce without the consumer", "alone_p99_ms", "ms"),
            Row("p99 of produce while a consumer reads 5 GB from the disk", "p99_ms", "ms"),
            Row("Growth of the p99 of produce during a read from the disk", "growth", "times", limit=1.5),
            Row(
                "Throughput of the consumer that reads from the disk",
                "read_mb_per_s",
                "MB/s",
                higher_is_better=True,
            ),
        ],
        uses=NODE,
    )
]
