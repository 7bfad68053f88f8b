"""Measures Produce and Fetch requests on a single node, next to the bare loop."""

import os

from bench.engine import machine
from bench.engine.benchmark import NODE, WITH_BARE_LOOP, Benchmark, Row
from bench.engine.servers import load
from bench.engine.sizes import MIB

# The rates of the open-loop measurements in requests per second. All servers sustain them on two cores.
SMALL_REQUEST_RATE = 20_000
FETCH_RATE = 1000


def warm_round(trial, window, cost):
    """Warms up the shared node until the value `cost` of window() is stable, and returns one more result."""
    warmup = trial.warm_up(lambda: window()[cost], [trial.node.pid], trial.sizes.node_warmup_s)
    return [{**window(), **warmup}]


def _flags(node, tls=False):
    return {
        "port": node.ports["ec_port"] if tls else node.port,
        "tls": int(tls),
        "pid": node.pid,
        "warmup": 0.1,
    }


def _with_open_loop(result, mode, rate, **flags):
    """Adds the p99 latency at a fixed rate to the result of a load at full speed."""
    return {**result, "open_p99_ms": load(mode, rate=rate, **flags)["p99_ms"]}


def produce(record_bytes, tls=False):
    """Returns a measurement in which 8 connections produce batches of 64 KiB at full speed."""

    def measure(trial):
        def window():
            with (
                trial.new_topic(trial.node, 8) as topic,
                machine.warm_free_memory(3 * trial.sizes.window_bytes // 2),
            ):
                return load(
                    "produce",
                    topic=topic,
                    record_bytes=record_bytes,
                    bytes=trial.sizes.window_bytes,
                    **_flags(trial.node, tls),
                )

        return warm_round(trial, window, "cpu_s_per_gb")

    return measure


def fetch(max_bytes=MIB, tls=False):
    """Returns a measurement in which 8 connections read from the page cache."""

    def measure(trial):
        with trial.new_topic(trial.node, 8) as topic:
            if trial.kind == "bare":
                # The first request creates the records.
                load("fetch", trial.node.port, topic=topic, bytes=MIB, warmup=0)
            else:
                load(
                    "produce",
                    trial.node.port,
                    topic=topic,
                    record_bytes=1024,
                    bytes=trial.sizes.fetch_data,
                    warmup=0,
                )
            os.sync()  # Otherwise the flush of these records would become part of the measurement.
            flags = {
                "topic": topic,
                "max_bytes": max_bytes,
                "seconds": trial.sizes.window_s,
                **_flags(trial.node, tls),
            }
            [result] = warm_round(trial, lambda: load("fetch", **flags), "cpu_s_per_gb")
            return [result if tls else _with_open_loop(result, "fetch", FETCH_RATE, **flags)]

    return measure


def _single(connections):
    def measure(trial):
        with trial.new_topic(trial.node, connections) as topic:
            flags = {
                "topic": topic,
                "connections": connections,
                "partitions": connections,
                "seconds": trial.sizes.window_s,
                **_flags(trial.node),
            }
            [result] = warm_round(trial, lambda: load("single", **flags), "cpu_us_per_request")
            return [
                result if connections == 1 else _with_open_loop(result, "single", SMALL_REQUEST_RATE, **flags)
            ]

    return measure


def _benchmark(name, measure, rows, slow=False):
    return Benchmark(
        name, measure, "single-node", rows, uses=NODE, servers=WITH_BARE_LOOP, rounds=True, slow=slow
    )


def _produce_rows(record_size, to_bare):
    title = f"Produce 64 KiB batches of {record_size} records"
    return [
        Row(title, "cpu_s_per_gb", "CPU-s/GB", to_bare=to_bare),
        Row(f"{title}: throughput", "mb_per_s", "MB/s", to_apache=1.3, higher_is_better=True),
    ]


_SMALL = "One 100 B record in each request, 64 connections"
_FETCH = "Fetch 1 MiB from the page cache"
BENCHMARKS = [
    _benchmark(
        "single-64",
        _single(64),
        [
            Row(f"{_SMALL}: CPU time of a request", "cpu_us_per_request", "µs", to_bare=1.25),
            Row(f"{_SMALL}: p99 at full speed", "p99_ms", "ms", to_apache=1 / 2),
            Row(f"{_SMALL}: p99 at {SMALL_REQUEST_RATE:,} requests/s", "open_p99_ms", "ms", to_apache=1 / 2),
        ],
    ),
    _benchmark(
        "single-1",
        _single(1),
        [
            Row(
                "One 100 B record in each request, 1 connection: CPU time of a request",
                "cpu_us_per_request",
                "µs",
            ),
            Row("One 100 B record in each request, 1 connection: p50", "p50_ms", "ms"),
        ],
        slow=True,
    ),
    _benchmark("produce-100", produce(100), _produce_rows("100 B", to_bare=1.3)),
    _benchmark("produce-1k", produce(1024), _produce_rows("1 KiB", to_bare=1.2)),
    _benchmark(
        "fetch",
        fetch(),
        [
            Row(_FETCH, "cpu_s_per_gb", "CPU-s/GB", to_bare=1.15),
            Row(f"{_FETCH}: p99 at full speed", "p99_ms", "ms", to_apache=1 / 2),
            Row(f"{_FETCH}: p99 at {FETCH_RATE:,} requests/s", "open_p99_ms", "ms", to_apache=1 / 2),
        ],
    ),
    _benchmark(
        "fetch-64k",
        fetch(65536),
        [Row("Fetch 64 KiB from the page cache", "cpu_s_per_gb", "CPU-s/GB", to_bare=1.5)],
        slow=True,
    ),
]
