"""Runs Apache Kafka's own performance tools against a single node, with their default client settings."""

import csv
import re

from bench.engine import machine, servers
from bench.engine.benchmark import NODE, Benchmark, Row
from harness.process import Failure, run

RECORD_BYTES = 1000
PARTITIONS = 8
TOOL_DEADLINE_S = 600


def _run_tool(node, name, **options):
    """Runs a tool as its script would, and returns its output and the CPU time that the node has used."""
    flags = [word for key, value in options.items() for word in ("--" + key.replace("_", "-"), str(value))]
    command = servers.java_of_apache(
        f"org.apache.kafka.tools.{name}", "--bootstrap-server", f"127.0.0.1:{node.port}", *flags
    )
    before = node.cpu_s()
    output = run(command, timeout_s=TOOL_DEADLINE_S)[1]
    return output, node.cpu_s() - before


def _numbers(pattern, output):
    if match := re.search(pattern, output):
        return [float(group) for group in match.groups()]
    raise Failure(f"The tool has printed no result:\n{output[-1000:]}")


def _produce_and_consume(trial):
    count = trial.sizes.window_bytes // RECORD_BYTES
    gb = count * RECORD_BYTES / 1e9
    with trial.new_topic(trial.node, PARTITIONS) as topic:
        with machine.warm_free_memory(3 * trial.sizes.window_bytes // 2):
            output, produce_cpu_s = _run_tool(
                trial.node,
                "ProducerPerformance",
                topic=topic,
                num_records=count,
                record_size=RECORD_BYTES,
                throughput=-1,
            )
        [produced_per_s] = _numbers(rf"(?m)^{count} records sent, ([\d.]+) records/sec.*99th", output)
        output, consume_cpu_s = _run_tool(trial.node, "ConsumerPerformance", topic=topic, num_records=count)
    table = [line for line in output.splitlines() if line.count(",") > 5]
    [consumed] = csv.DictReader(table, skipinitialspace=True)
    if int(consumed["data.consumed.in.nMsg"]) < count:
        raise Failure(f"The consumer did not receive all records:\n{output[-1000:]}")
    return {
        "produce_mb_per_s": produced_per_s * RECORD_BYTES / 1e6,
        "produce_cpu_s_per_gb": produce_cpu_s / gb,
        # This rate excludes the time for joining the group, which is mostly a configured delay.
        "consume_mb_per_s": float(consumed["fetch.nMsg.sec"]) * RECORD_BYTES / 1e6,
        "consume_cpu_s_per_gb": consume_cpu_s / gb,
    }


def _end_to_end(trial):
    with trial.new_topic(trial.node, 1) as topic:
        output, cpu_s = _run_tool(
            trial.node,
            "EndToEndLatency",
            topic=topic,
            num_records=trial.sizes.round_trips,
            producer_acks="all",
            record_size=RECORD_BYTES,
        )
    # The tool rounds its percentiles down to whole milliseconds, so only the mean is useful.
    [mean_ms] = _numbers(r"Avg latency: ([\d.]+) ms", output)
    return {"mean_ms": mean_ms, "cpu_us": 1e6 * cpu_s / trial.sizes.round_trips}


def _benchmark(name, window, cost, rows):
    def measure(trial):
        warmup = trial.warm_up(lambda: window(trial)[cost], [trial.node.pid], 2 * trial.sizes.node_warmup_s)
        trial.await_deletions()
        return [{**window(trial), **warmup}]

    return Benchmark(name, measure, "apache-tools", rows, uses=NODE, rounds=True)


_PRODUCER, _CONSUMER = "`kafka-producer-perf-test.sh`", "`kafka-consumer-perf-test.sh`"
BENCHMARKS = [
    _benchmark(
        "perf-test",
        _produce_and_consume,
        "produce_cpu_s_per_gb",
        [
            Row(f"{_PRODUCER}: throughput", "produce_mb_per_s", "MB/s", higher_is_better=True),
            Row(f"{_PRODUCER}: CPU time of the broker", "produce_cpu_s_per_gb", "CPU-s/GB"),
            Row(f"{_CONSUMER}: throughput", "consume_mb_per_s", "MB/s", higher_is_better=True),
            Row(f"{_CONSUMER}: CPU time of the broker", "consume_cpu_s_per_gb", "CPU-s/GB"),
        ],
    ),
    _benchmark(
        "e2e-latency",
        _end_to_end,
        "cpu_us",
        [
            Row("`kafka-e2e-latency.sh`: mean latency", "mean_ms", "ms"),
            Row("`kafka-e2e-latency.sh`: CPU time of the broker for a record", "cpu_us", "µs"),
        ],
    ),
]
