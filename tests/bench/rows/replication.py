"""Measures the cost of replication on three nodes, with acks=all."""

import contextlib
import time

from bench.engine import clusters, machine
from bench.engine.benchmark import CLUSTER, Benchmark, Row
from bench.engine.servers import load

SETTLE_S = 10
PARTITIONS_OF_A_TOPIC = 1000
_TEN_MB_PER_S = {"batch_bytes": 16384, "depth": 5, "rate": 10e6 / 16384}


def _window(trial, cluster, configs=None, **flags):
    """Produces records of 1 KiB to a new topic, and returns the result with the CPU time of all nodes."""
    trial.await_deletions()
    topic = clusters.create_spread_topic(cluster, trial.new_name(), 9, configs)
    pids = clusters.pids_of(cluster)
    # This creates the files of the logs.
    load("produce", record_bytes=1024, batch_bytes=1024, seconds=0.2, **topic)
    with machine.warm_free_memory(4 * flags["bytes"]) if "bytes" in flags else contextlib.nullcontext():
        before = machine.cpu_s(pids)
        result = load("produce", record_bytes=1024, **topic, **flags)
        cpu_s = machine.cpu_s(pids) - before
    cluster.state.delete_topic(topic["topic"])
    return {**result, "cpu_s": cpu_s, "cpu_s_per_gb": cpu_s / (result["bytes"] * 1e-9)}


def _rounds(trial, **flags):
    cluster = trial.cluster
    warmup = trial.warm_up(
        lambda: _window(trial, cluster, **flags)["cpu_s_per_gb"],
        clusters.pids_of(cluster),
        trial.sizes.cluster_warmup_s,
    )
    return [{**_window(trial, cluster, **flags), **warmup} for _ in range(trial.sizes.rounds)]


def _await_leaders(nodes, topics, without=-1):
    """Waits until the nodes know a leader for all partitions, and returns that time of the
    monotonic clock.
    """
    return (
        max(
            load(
                "led",
                node.port,
                prefix="many-",
                topics=topics,
                partitions=PARTITIONS_OF_A_TOPIC,
                without=without,
            )["monotonic_ns"]
            for node in nodes
        )
        * 1e-9
    )


def _many_partitions(trial):
    """Creates many partitions, measures their cost while they are idle, and then kills a node."""
    topics = trial.sizes.many_partitions // PARTITIONS_OF_A_TOPIC
    with trial.new_cluster() as cluster:
        nodes, pids = list(cluster.nodes.values()), clusters.pids_of(cluster)
        began = time.monotonic()
        for number in range(topics):
            cluster.state.create_topic(f"many-{number}", PARTITIONS_OF_A_TOPIC, 3)
        result = {"create_s": _await_leaders(nodes, topics) - began}
        cluster.await_whole(timeout_s=120)
        time.sleep(SETTLE_S)
        before = machine.cpu_s(pids)
        time.sleep(SETTLE_S)
        result.update(idle_cores=(machine.cpu_s(pids) - before) / SETTLE_S, mib=machine.resident_mib(pids))
        result["p99_ms"] = _window(
            trial, cluster, batch_bytes=1024, depth=5, rate=200, seconds=3 * trial.sizes.cluster_window_s
        )["p99_ms"]
        controller = cluster.state.active_controller()
        victim = next(node for node in nodes if node is not controller)
        killed = time.monotonic()
        victim.kill()
        result["led_s"] = (
            _await_leaders([node for node in nodes if node is not victim], topics, victim.node_id) - killed
        )
    return [result]


BENCHMARKS = [
    Benchmark(
        "three-cpu",
        lambda trial: _rounds(trial, batch_bytes=65536, bytes=trial.sizes.window_bytes // 3),
        "replication",
        [
            Row(
                "Produce 64 KiB batches at full speed: CPU time of the three brokers",
                "cpu_s_per_gb",
                "CPU-s/GB",
                to_apache=1 / 3,
            ),
            Row(
                "Produce 64 KiB batches at full speed: throughput", "mb_per_s", "MB/s", higher_is_better=True
            ),
        ],
        uses=CLUSTER,
    ),
    Benchmark(
        "three-10mb",
        lambda trial: _rounds(trial, seconds=trial.sizes.cluster_window_s, **_TEN_MB_PER_S),
        "replication",
        [
            Row("Produce 10 MB/s: p99", "p99_ms", "ms", to_apache=1 / 5),
            Row("Produce 10 MB/s: CPU time of the three brokers", "cpu_s_per_gb", "CPU-s/GB"),
        ],
        uses=CLUSTER,
        slow=True,
    ),
    Benchmark(
        "three-10mb-flush",
        lambda trial: _rounds(
            trial, configs={"flush.messages": 1}, seconds=trial.sizes.cluster_window_s, **_TEN_MB_PER_S
        ),
        "replication",
        [Row("Produce 10 MB/s with `flush.messages=1`: p99", "p99_ms", "ms")],
        uses=CLUSTER,
        slow=True,
    ),
    Benchmark(
        "three-partitions",
        _many_partitions,
        "replication",
        [
            Row("10,000 partitions: time to create them", "create_s", "s", to_apache=1 / 5),
            Row("10,000 idle partitions: CPU use of the three brokers", "idle_cores", "cores"),
            Row("10,000 idle partitions: resident memory of the three brokers", "mib", "MiB"),
            Row(
                "10,000 idle partitions: p99 of 200 records/s to another topic",
                "p99_ms",
                "ms",
                to_apache=1 / 5,
            ),
            Row(
                "10,000 partitions: time until all have a leader after a node is killed",
                "led_s",
                "s",
                limit=1,
            ),
        ],
        slow=True,
    ),
]
