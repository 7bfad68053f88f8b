"""Measures how the cost of producing to a single node grows with one parameter at a time."""

import contextlib
import functools
import os
import resource

from bench.engine import machine, records
from bench.engine.benchmark import NODE, WITH_BARE_LOOP, Benchmark, Row
from bench.engine.servers import Door, load
from harness.cluster_state import ClusterState
from harness.scenario import check, eventually

# The partitions and the connections are varied at a fixed rate, so that every point does the same useful
# work.
REQUESTS_PER_S = 10_000
BATCH_BYTES = (100, 1000, 10_000, 100_000, 1_000_000)
CODECS = ("none", "lz4", "snappy", "zstd", "gzip")
MAX_NEW_PARTITIONS = 5000  # Apache Kafka limits the metadata records that one request may cause.
# Before a point is measured, each partition gets this many batches. The fifth causes the first entry in the
# indexes.
FIRST_BATCHES = 6


def _powers_of_ten(last):
    return [10**exponent for exponent in range(len(str(last)))]


def _point(trial, x, window):
    """Measures one point.

    Each point gets a warm-up of its own, because it can take other paths through the code.
    """
    warmup = trial.warm_up(
        lambda: window(0.5)["cpu_us_per_request"], [trial.node.pid], trial.sizes.node_warmup_s / 5
    )
    trial.await_deletions()
    return {"x": x, **window(trial.sizes.window_s), **warmup, "mib": machine.resident_mib([trial.node.pid])}


def _at_fixed_rate(node, topic, seconds, **flags):
    return load(
        "single",
        node.port,
        topic=topic,
        record_bytes=1024,
        rate=REQUESTS_PER_S,
        depth=5,
        pid=node.pid,
        warmup=0.2,
        seconds=seconds,
        **flags,
    )


def _grow(node, topic, current, wanted):
    with contextlib.closing(ClusterState(Door(node.port))) as state:
        while current < wanted:
            current = min(current + MAX_NEW_PARTITIONS, wanted)
            body = {
                "topics": [{"name": topic, "count": current, "assignments": None}],
                "timeoutMs": 120_000,
                "validateOnly": False,
            }
            result = state.ask(Door(node.port), "CreatePartitions", 3, body)["results"][0]
            check(result["errorCode"] == 0, f"Cannot add partitions to {topic}: {result}")


def _partitions(trial):
    node, results, previous = trial.node, [], 1
    # The topic is not deleted, because deleting so many files would disturb the other server's measurement.
    topic = trial.new_name()
    load("create", node.port, topic=topic, partitions=1)
    for count in _powers_of_ten(trial.sizes.many_partitions):
        _grow(node, topic, previous, count)
        previous = count
        if trial.kind == "apache":
            # Apache Kafka creates the logs after it has responded, and a load would slow that down.
            eventually(
                lambda n=count: len(list(node.directory.glob(f"data/{topic}-*"))) >= n,
                f"the broker creates {count} logs",
                600,
                0.5,
            )

        def window(seconds, partitions=count):
            return _at_fixed_rate(node, topic, seconds, partitions=partitions, spread=1)

        def all_logs_exist(partitions=count):
            # A batch has less than 1,200 bytes, so this load reaches every partition often enough.
            return (
                load(
                    "single",
                    node.port,
                    topic=topic,
                    record_bytes=1024,
                    partitions=partitions,
                    spread=1,
                    warmup=0,
                    bytes=1200 * FIRST_BATCHES * partitions,
                )["errors"]
                == 0
            )

        eventually(all_logs_exist, f"the broker accepts records for all {count} partitions", 300)
        results.append(_point(trial, count, window))
    os.sync()  # Otherwise the kernel would write these files during the next measurement.
    return results


def _connections(trial):
    # Dohle lets connections use half of its file descriptors, so a low limit moves the last point.
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1] * 45 // 100
    counts = sorted({min(count, most) for count in _powers_of_ten(trial.sizes.many_connections)})
    with trial.new_topic(trial.node, 8) as topic:

        def descriptors():
            return len(os.listdir(f"/proc/{trial.node.pid}/fd"))

        idle = descriptors()

        def window(seconds, connections):
            result = _at_fixed_rate(trial.node, topic, seconds, connections=connections)
            eventually(lambda: descriptors() < idle + 100, "the broker closes the connections of the load")
            return result

        return [_point(trial, count, lambda seconds, n=count: window(seconds, n)) for count in counts]


def _at_full_speed(trial, node, seconds, **flags):
    """Produces to a new topic.

    The limit on the bytes keeps the kernel from throttling the writes to the disk's speed.
    """
    size = int(trial.sizes.window_bytes * min(seconds / trial.sizes.window_s, 1)) // 2
    with trial.new_topic(node, 8) as topic, machine.warm_free_memory(3 * size // 2):
        return load(
            "produce", node.port, topic=topic, pid=node.pid, warmup=0.05, seconds=seconds, bytes=size, **flags
        )


def _batch_sizes(trial):
    """Uses records of 100 bytes, except in the smallest batch, whose headers take 70 bytes."""

    def window(seconds, size):
        return _at_full_speed(trial, trial.node, seconds, batch_bytes=size, record_bytes=min(size - 70, 100))

    return [_point(trial, size, functools.partial(window, size=size)) for size in BATCH_BYTES]


def _codecs(trial):
    values = records.write(trial.directory)
    return [
        _point(trial, codec, functools.partial(_at_full_speed, trial, trial.node, values=values, codec=codec))
        for codec in CODECS
    ]


def _threads(trial):
    """Runs both nodes side by side.

    They take turns, so that a slow phase of the machine affects them alike.
    """
    results, values = [], records.write(trial.directory)
    with trial.new_node({"dohle.event.loops": "1"}) as one, trial.new_node({"dohle.event.loops": "2"}) as two:
        one.start()
        two.start()
        turns = [("1", one), ("2", two)] * trial.sizes.noisy_rounds
        for threads, node in turns:
            with trial.new_topic(node, 64) as topic:
                results.append(
                    {
                        "x": threads,
                        **load(
                            "single",
                            node.port,
                            topic=topic,
                            connections=64,
                            partitions=64,
                            pid=node.pid,
                            warmup=0.3,
                            seconds=trial.sizes.window_s,
                        ),
                    }
                )
        # The deletion of these larger topics would disturb the loads above, so they come last.
        for result, (_, node) in zip(results, turns):
            result["lz4_mb_per_s"] = _at_full_speed(
                trial, node, trial.sizes.window_s, values=values, codec="lz4"
            )["mb_per_s"]
    return results


_PER_REQUEST = [Row("CPU time of a request", "cpu_us_per_request", "µs"), Row("p99", "p99_ms", "ms")]
_MEMORY = Row("Resident memory", "mib", "MiB")
_PER_BYTE = [
    Row("CPU time", "cpu_s_per_gb", "CPU-s/GB"),
    Row("Throughput", "mb_per_s", "MB/s", higher_is_better=True),
]
BENCHMARKS = [
    Benchmark(
        "curve-batch-size",
        _batch_sizes,
        "curves",
        _PER_BYTE,
        uses=NODE,
        servers=WITH_BARE_LOOP,
        axis="Bytes in a batch",
    ),
    Benchmark("curve-codec", _codecs, "curves", _PER_BYTE, uses=NODE, axis="Codec"),
    Benchmark("curve-connections", _connections, "curves", _PER_REQUEST, uses=NODE, axis="Connections"),
    Benchmark(
        "curve-partitions",
        _partitions,
        "curves",
        [*_PER_REQUEST, _MEMORY],
        uses=NODE,
        axis="Partitions",
        leaves_load=True,
    ),
    Benchmark(
        "curve-threads",
        _threads,
        "curves",
        [
            *_PER_REQUEST,
            Row("Throughput", "requests_per_s", "requests/s", higher_is_better=True),
            Row("Throughput with lz4", "lz4_mb_per_s", "MB/s", higher_is_better=True),
        ],
        servers=("dohle",),
        axis="Event loops",
    ),
]
