"""Runs 50 keyed producers against three nodes for two hours, while retention, compaction and uploads work.

The latency and the memory of the last quarter may exceed those of the first by at most a fifth.
"""

import json
import statistics

from harness.cluster import Cluster, combined
from harness.process import Child
from harness.scenario import check, equal
from interop import drivers
from soak.test_soak import MIB, memory_samples, quarter_medians

PRODUCERS = 50
RECORDS_PER_S = 5  # More would overload the one Python process of the producers.
PARTITIONS = 3
MAX_GROWTH = 1.2
# Before the measurement, the producers connect, and each kind of background work runs for the first time.
WARMUP_S = 30
TOPICS = {
    "retained": {"retention.ms": 20_000},
    "compacted": {"cleanup.policy": "compact"},
    "tiered": {"remote.storage.enable": "true", "local.retention.ms": 10_000, "retention.ms": 60_000},
}


def p99_ms(reports):
    return statistics.quantiles((ms for report in reports for ms in json.loads(report)["ms"]), n=100)[-1]


def test_steady_load_keeps_latency_and_memory_flat(tmp_path, pytestconfig):
    seconds = pytestconfig.getoption("soak_seconds") or 7200
    settings = {
        "log.initial.task.delay.ms": "0",
        "log.retention.check.interval.ms": "10000",
        "log.segment.delete.delay.ms": "1000",
        "dohle.object.storage.url": f"file://{tmp_path}/bucket",
    }
    (tmp_path / "bucket").mkdir()
    with Cluster(tmp_path, combined(), overrides=settings) as cluster:
        cluster.start()
        for name, configs in TOPICS.items():
            cluster.create_topic(name, PARTITIONS, 3, configs={"segment.bytes": MIB, **configs})
        arguments = [cluster.bootstrap, PRODUCERS, RECORDS_PER_S, *TOPICS]
        producers = Child(
            [*drivers.python_command("keyed_producers"), *arguments], tmp_path / "producers.log"
        )

        def await_reports(count):
            producers.wait_for(lambda lines: len(lines) >= count, f"{count} reports", 2 * count)

        try:
            await_reports(WARMUP_S)
            with memory_samples(cluster.brokers(), tmp_path / "memory.txt") as memory:
                await_reports(WARMUP_S + seconds)
        finally:
            producers.kill()

        equal([], [error for line in producers.lines for error in json.loads(line)["errors"]], "the errors")
        check(cluster.state.log_start_offset("retained", 0) > 0, "Retention has deleted no records.")
        check("Compacted compacted-0" in cluster.nodes[1].log_path.read_text(), "No log was compacted.")
        uploaded = cluster.samples("kafka_server_brokertopicmetrics_remotecopybytes_total")
        check(sum(uploaded) > 0, "No records were uploaded.")

    reports = producers.lines[WARMUP_S : WARMUP_S + seconds]
    quarters = {
        f"{kind} bytes of node {node}": quarter_medians(values) for (node, kind), values in memory.items()
    }
    quarters["p99 in ms"] = [p99_ms(reports[i * seconds // 4 : (i + 1) * seconds // 4]) for i in range(4)]
    for name, values in quarters.items():
        print(f"{name} by quarter:", *(f"{value:,.1f}" for value in values), flush=True)
    for name, (first, _, _, last) in quarters.items():
        check(last <= MAX_GROWTH * first, f"The {name} grew from {first:,.1f} to {last:,.1f}.")
