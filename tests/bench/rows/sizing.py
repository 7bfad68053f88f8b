"""Measures the costs from which docs/how-to/size-cluster.md derives its formula, and checks that formula.

Three nodes serve a topic with three replicas. All connections use TLS, as they do in production.
"""

import contextlib
import dataclasses
import subprocess

from bench.engine import clusters, machine
from bench.engine.benchmark import Benchmark, Row
from bench.rows import everyday
from harness import certificates, packages
from harness.process import die_with_parent
from harness.scenario import check

RECORD_BYTES = 500  # The approximate size of a record of engine/records.py with its key, before compression.
LOAD_DURATION_S = 45  # A load ends within about this time.


@dataclasses.dataclass(frozen=True)
class Load:
    """Describes the load of one producer in the terms that the guide asks for."""

    records_per_s: int
    partitions: int
    linger_ms: int
    groups: int
    codec: str = "none"
    is_java: bool = False

    @property
    def batches_per_s(self):
        return self.records_per_s / (1 + self.records_per_s * self.linger_ms / 1000 / self.partitions)

    @property
    def mb_per_s(self):
        return self.records_per_s * RECORD_BYTES / 1e6


def predicted_cores(load):
    """Returns the result of the guide's formula for all brokers together. Keep the two equal."""
    for_batches = load.batches_per_s / 1000 * (0.55 + 0.08 * load.groups)
    for_bytes = load.mb_per_s / 100 * (1.0 + 0.2 * load.groups)
    return for_batches + for_bytes


# The first load consists almost only of requests, and the second almost only of bytes.
SMALL_BATCHES = Load(records_per_s=1000, partitions=48, linger_ms=5, groups=1)
LARGE_BATCHES = Load(records_per_s=60_000, partitions=6, linger_ms=100, groups=1)
FURTHER_GROUPS = 2
# The formula is not fitted to these loads.
CHECKS = {
    "librdkafka": Load(records_per_s=5000, partitions=24, linger_ms=10, groups=2, codec="lz4"),
    "Java": Load(records_per_s=20_000, partitions=12, linger_ms=20, groups=3, codec="lz4", is_java=True),
}


@contextlib.contextmanager
def _encrypted_cluster(trial):
    """Yields a cluster, and the identity of a client."""
    authority = certificates.Authority(trial.directory / "authority")
    with trial.new_cluster(configure=lambda c: certificates.secure_cluster(c, authority)) as cluster:
        yield cluster, authority.issue("client")


def _start_group(stack, cluster, client, topic, output):
    """Starts a consumer group that reads the whole topic, and writes a dot to `output` for each record."""
    properties = {**client.librdkafka(), "bootstrap.servers": cluster.bootstrap}
    options = [word for pair in properties.items() for word in ("-X", "=".join(pair))]
    command = [packages.command("kcat", "kcat"), *options, "-q", "-f", ".", "-G", output.name, topic]
    with output.open("w") as file:
        process = stack.enter_context(subprocess.Popen(command, stdout=file, preexec_fn=die_with_parent))
    stack.callback(process.kill)


def _windows(trial, cluster, client, load):
    """Runs `load` on a new topic, and returns the results of its windows."""
    topic = clusters.create_spread_topic(cluster, trial.new_name(), load.partitions)["topic"]
    properties = {
        **(client.java() if load.is_java else client.librdkafka()),
        "bootstrap.servers": cluster.bootstrap,
        "linger.ms": str(load.linger_ms),
        "compression.type": load.codec,
        "batch.size": "1000000",
    }
    command = everyday.java() if load.is_java else everyday.librdkafka()
    outputs = [trial.directory / f"{topic}-{i}" for i in range(1, load.groups)]
    with contextlib.ExitStack() as stack:
        stack.enter_context(machine.warm_free_memory(int(3 * load.mb_per_s * 1e6 * LOAD_DURATION_S)))
        for output in outputs:
            _start_group(stack, cluster, client, topic, output)
        pids = clusters.pids_of(cluster)
        results = everyday.measure(trial, command, topic, properties, pids, 0, load.records_per_s)
    received = sum(result["records"] for result in results)
    check(all(path.stat().st_size >= received / 2 for path in outputs), "A further group has fallen behind.")
    for result in results:
        served = result["records_per_s"] / load.records_per_s
        check(abs(served - 1) < 0.05, f"The consumer has received {served:.0%} of the rate of {load}.")
    cluster.state.delete_topic(topic)
    return results


def _split(small_cores, large_cores):
    """Returns the cores for 1,000 batches/s and for 100 MB/s that explain the costs of both loads."""
    (a, b), (c, d) = [
        (load.batches_per_s / 1000, load.mb_per_s / 100) for load in (SMALL_BATCHES, LARGE_BATCHES)
    ]
    determinant = a * d - b * c
    return (small_cores * d - large_cores * b) / determinant, (
        large_cores * a - small_cores * c
    ) / determinant


def _costs(trial):
    loads = [
        dataclasses.replace(load, groups=groups)
        for groups in (1, 1 + FURTHER_GROUPS)
        for load in (SMALL_BATCHES, LARGE_BATCHES)
    ]
    with _encrypted_cluster(trial) as (cluster, client):
        measured = [[w["cores"] for w in _windows(trial, cluster, client, load)] for load in loads]
    trial.say(f"The four loads have used these cores: {measured}")
    results = []
    for small, large, shared_small, shared_large in zip(*measured):
        group_small, group_large = (
            (shared_small - small) / FURTHER_GROUPS,
            (shared_large - large) / FURTHER_GROUPS,
        )
        costs = (*_split(small - group_small, large - group_large), *_split(group_small, group_large))
        results.append(dict(zip(("write_batches", "write_bytes", "read_batches", "read_bytes"), costs)))
    return results


def _check(client_name, load):
    def measure(trial):
        with _encrypted_cluster(trial) as (cluster, client):
            windows = _windows(trial, cluster, client, load)
        return [{**window, "percent": 100 * window["cores"] / predicted_cores(load)} for window in windows]

    title = f"{load.records_per_s:,} records/s from {client_name}"
    rows = [
        Row(f"{title}: CPU use of the three brokers", "cores", "cores"),
        Row(f"{title}: share of the predicted {predicted_cores(load):.2f} cores", "percent", "%", limit=100),
        Row(f"{title}: resident memory of the three brokers", "mib", "MiB"),
    ]
    return Benchmark(f"sizing-{client_name.lower()}", measure, "sizing", rows, servers=("dohle",), slow=True)


BENCHMARKS = [
    Benchmark(
        "sizing-costs",
        _costs,
        "sizing",
        [
            Row("Write 1,000 batches/s to three replicas", "write_batches", "cores"),
            Row("Write 100 MB/s to three replicas", "write_bytes", "cores"),
            Row("One group reads 1,000 batches/s", "read_batches", "cores"),
            Row("One group reads 100 MB/s", "read_bytes", "cores"),
        ],
        servers=("dohle",),
        slow=True,
    ),
    *(_check(name, load) for name, load in CHECKS.items()),
]
