"""Measures memory, start-up times and the creation of topics. Each measurement starts its own servers."""

import json
import time

from bench.engine import clusters, machine
from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import load
from harness.packages import ROOT
from harness.process import run

SETTLE_S = 3


def _settled_mib(pids):
    time.sleep(SETTLE_S)
    return machine.resident_mib(pids)


def _start(trial):
    results = []
    for _ in range(1 if trial.kind == "apache" else trial.sizes.starts):
        with trial.new_node() as node:
            results.append({"ms": node.start() * 1000})
            if len(results) == 1:
                results[0]["mib"] = _settled_mib([node.pid])
    return results


def _idle_cluster(trial):
    with trial.new_cluster() as cluster:
        return [{"mib": _settled_mib(clusters.pids_of(cluster))}]


def _recovery(trial):
    partitions, topic = trial.sizes.recovery_partitions, trial.new_name()
    with trial.new_node() as node:
        node.start()
        load("create", node.port, topic=topic, partitions=partitions)
        load(
            "produce",
            node.port,
            topic=topic,
            partitions=partitions,
            spread=1,
            depth=4,
            record_bytes=1024,
            bytes=trial.sizes.big_load,
            warmup=0,
        )
        mib = machine.resident_mib([node.pid])
        node.kill()
        return [{"mib": mib, "ms": node.start(topic, partitions - 1) * 1000}]


def _creation(trial, create):
    with trial.new_node() as node:
        node.start()
        before, began = node.cpu_s(), time.monotonic()
        create(node.port)
        return [
            {
                "create_s": time.monotonic() - began,
                "cpu_s": node.cpu_s() - before,
                "mib": _settled_mib([node.pid]),
            }
        ]


def _partitions(factor):
    def measure(trial):
        topics = factor * trial.sizes.many_partitions // 1000
        return _creation(
            trial,
            lambda port: [
                load("create", port, topic=trial.new_name(), partitions=1000) for _ in range(topics)
            ],
        )

    return measure


def _topics(trial):
    return _creation(
        trial,
        lambda port: load("topics", port, prefix="one", partitions=1, bytes=trial.sizes.many_partitions),
    )


def _image(trial):
    """Measures the size of the metadata image and its replay from a snapshot, without running a server."""
    return [json.loads(run([ROOT / "build/bin/dohle-image-load", 100 * trial.sizes.many_partitions, 100])[1])]


BENCHMARKS = [
    Benchmark(
        "start",
        _start,
        "footprint",
        [
            Row("One node: time from the start to the first response", "ms", "ms", limit=50),
            Row("One idle node: resident memory", "mib", "MiB", limit=16),
        ],
    ),
    Benchmark(
        "three-idle",
        _idle_cluster,
        "footprint",
        [Row("Three idle nodes: resident memory", "mib", "MiB", limit=64)],
    ),
    Benchmark(
        "recovery",
        _recovery,
        "footprint",
        [
            Row("5 GB in 1,000 partitions: resident memory", "mib", "MiB", limit=64),
            Row("5 GB in 1,000 partitions: time to recover from `kill -9`", "ms", "ms", limit=1000),
        ],
        slow=True,
    ),
    Benchmark(
        "partitions",
        _partitions(1),
        "footprint",
        [
            Row("10,000 empty partitions: time to create them", "create_s", "s"),
            Row("10,000 empty partitions: resident memory", "mib", "MiB", limit=128),
        ],
        slow=True,
    ),
    # For this many partitions, Apache Kafka needs minutes and more file descriptors than most systems allow.
    Benchmark(
        "partitions-100k",
        _partitions(10),
        "footprint",
        [
            Row("100,000 empty partitions: time to create them", "create_s", "s"),
            Row("100,000 empty partitions: resident memory", "mib", "MiB"),
        ],
        servers=("dohle",),
        slow=True,
    ),
    Benchmark(
        "topics-10k",
        _topics,
        "footprint",
        [Row("10,000 topics: time to create them, with one request each", "create_s", "s", to_apache=1 / 2)],
        slow=True,
    ),
    Benchmark(
        "image",
        _image,
        "footprint",
        [
            Row("Metadata of one partition with three replicas", "bytes_per_partition", "B", limit=300),
            Row("Time to load 1,000,000 partitions from a snapshot", "replay_s", "s", limit=5),
        ],
        servers=("dohle",),
        slow=True,
    ),
]
