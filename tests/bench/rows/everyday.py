"""Measures the everyday load: a real producer and a real consumer group on three nodes at a moderate rate."""

import contextlib
import json
import os
import pathlib
import statistics
import time

from bench.engine import clusters, machine, records, servers
from bench.engine.benchmark import CLUSTER, WITH_BARE_LOOP, Benchmark, Row
from bench.rows.operator_loss import ThreeBrokers
from harness import certificates, packages
from harness.java import OPTIONS
from harness.process import Child, Failure

CLIENTS = pathlib.Path(__file__).resolve().parents[1] / "clients"
PARTITIONS = 48
RECORDS_PER_S = 5000
# Apache Kafka saturates two cores at the everyday rate, so latencies are compared at this one.
LIGHT_RECORDS_PER_S = 200
MAX_LIGHT_UTILIZATION = 0.7
QUEUE_RECORDS_PER_S = 100  # At the light rate, Apache Kafka's share groups nearly saturate two slow cores.
QUEUE_PARTITIONS = 6
WARMUP_WINDOW_S = 4
JAVA_CLIENT_WARMUP_S = 8


def librdkafka():
    return [packages.c_program(CLIENTS / "everyday.c", ["rdkafka", "m", "pthread"])]


def java(*options):
    # The clients run without the optimizing compiler, which would compete with the brokers for a minute.
    classes = packages.javac("bench-everyday", servers.class_path(), [CLIENTS / "Everyday.java"])
    return ["java", *OPTIONS, *options, "-cp", f"{classes}:{servers.class_path()}", "Everyday"]


class EverydayLoad:
    """Runs the clients of clients/everyday.c or clients/Everyday.java against the processes `pids`."""

    def __init__(self, command, topic, properties, directory, pids, rate):
        self._pids = pids
        self._child = Child(
            [*command, topic, rate, records.write(directory), *map("=".join, properties.items())],
            directory / "clients.log",
        )

    @property
    def pid(self):
        return self._child.process.pid

    def _line(self):
        line = self._child.next_line(120)
        if line is None:
            raise Failure(f"The clients have exited:\n{self._child.log_tail()}")
        return line

    def _sample(self):
        self._child.send("report")
        return (
            json.loads(self._line()),
            time.monotonic(),
            machine.cpu_s(self._pids),
            machine.cpu_s([self.pid]),
        )

    def await_start(self):
        self._line()

    def window(self, seconds):
        """Lets the load run for `seconds`, and returns the result of that time."""
        _, *before = self._sample()
        time.sleep(seconds)
        result, *after = self._sample()
        elapsed_s, cpu_s, client_cpu_s = (b - a for a, b in zip(before, after))
        return {
            **result,
            "cores": cpu_s / elapsed_s,
            "client_cores": client_cpu_s / elapsed_s,
            "records_per_s": result["records"] / elapsed_s,
            "mib": machine.resident_mib(self._pids),
        }

    def finish(self):
        self._child.process.stdin.close()
        self._child.finish()

    def close(self):
        self._child.kill()


def measure(trial, command, topic, properties, pids, warmup_limit_s, rate=RECORDS_PER_S):
    """Runs the clients of `command` against the processes `pids`, and returns the result of each window."""
    # A light load needs a longer window to collect enough records for a p99.
    window_s = trial.sizes.cluster_window_s * (3 if rate < RECORDS_PER_S else 1)
    with contextlib.closing(EverydayLoad(command, topic, properties, trial.directory, pids, rate)) as load:
        load.await_start()
        if command[0] == "java":
            load.window(JAVA_CLIENT_WARMUP_S)
        warmup = trial.warm_up(lambda: load.window(WARMUP_WINDOW_S)["cores"], pids, warmup_limit_s)
        trial.say(f"measuring the processes {','.join(map(str, pids))}")
        results = [{**load.window(window_s), **warmup} for _ in range(trial.sizes.rounds)]
        if not all(result["records"] for result in results):
            raise Failure("The consumer received no records during a whole window.")
        load.finish()
    return results


def _on_cluster(
    trial, cluster, command, properties, warmup_limit_s, rate=RECORDS_PER_S, partitions=PARTITIONS
):
    topic = trial.new_name()
    cluster.state.create_topic(topic, partitions, 3)
    cluster.await_whole(topic)
    results = measure(
        trial,
        command,
        topic,
        {"bootstrap.servers": cluster.bootstrap, **properties},
        clusters.pids_of(cluster),
        warmup_limit_s,
        rate,
    )
    cluster.state.delete_topic(topic)
    return results


def _plain(trial):
    if trial.kind != "bare":
        return _on_cluster(trial, trial.cluster, librdkafka(), {}, trial.sizes.first_warmup_s)
    topic = trial.new_name()
    with clusters.bare_cluster(trial.directory, topic, PARTITIONS) as (bootstrap, pids):
        return measure(trial, librdkafka(), topic, {"bootstrap.servers": bootstrap}, pids, 0)


def _with_java(trial):
    return _on_cluster(trial, trial.cluster, java(), {}, trial.sizes.cluster_warmup_s)


def _light(trial, command, records_per_s=LIGHT_RECORDS_PER_S, partitions=PARTITIONS):
    """Measures the light load, and fails if its latency would mostly show the wait for a core."""
    results = _on_cluster(
        trial, trial.cluster, command, {}, trial.sizes.cluster_warmup_s, records_per_s, partitions
    )
    cores = statistics.median(result["cores"] + result["client_cores"] for result in results)
    if cores > MAX_LIGHT_UTILIZATION * len(os.sched_getaffinity(0)) and not trial.sizes.quick:
        raise Failure(
            f"The brokers and the clients used {cores:.2f} cores, which is too close to saturation. "
            f"Use a larger machine, or lower the rate of {records_per_s} records/s in {__file__}."
        )
    return results


def _with_tls(trial):
    return _on_cluster(trial, trial.cluster, librdkafka(), trial.tls_client, trial.sizes.cluster_warmup_s)


def _with_mutual_tls(trial):
    authority = certificates.Authority(trial.directory / "authority")
    with trial.new_cluster(
        configure=lambda cluster: certificates.secure_cluster(cluster, authority)
    ) as cluster:
        return _on_cluster(
            trial, cluster, librdkafka(), authority.issue("client").librdkafka(), trial.sizes.first_warmup_s
        )


def _under_operator(trial):
    """Uses a Cluster of the local operator, whose nodes replicate with mutual TLS by default."""
    with ThreeBrokers(trial.directory, more="", everyday=PARTITIONS) as cluster:
        stage = cluster.operator.find("Cluster", "bench")["status"]["internalTls"]
        if stage != "Required":
            raise Failure(f"The Cluster should require internal TLS, but its stage is {stage}.")
        properties = {"bootstrap.servers": f"localhost:{cluster.port}"}
        return measure(trial, librdkafka(), "everyday", properties, [cluster.pid(i) for i in range(3)], 0)


def _variant(name):
    return [
        Row(f"{name}: CPU use of the three brokers", "cores", "cores"),
        Row(f"{name}: p99 from produce to consume", "p99_ms", "ms"),
    ]


def _light_rows(client):
    name = f"{client} at {LIGHT_RECORDS_PER_S} records/s"
    return [*_variant(name), Row(f"{name}: p50 from produce to consume", "p50_ms", "ms")]


def _queue(consumers):
    """Returns the benchmark of a share group (KIP-932)."""

    def measure_queue(trial):
        results = _light(trial, java(f"-Dshare.consumers={consumers}"), QUEUE_RECORDS_PER_S, QUEUE_PARTITIONS)
        return [{**r, "record_us": 1e6 * r["cores"] / r["records_per_s"]} for r in results]

    name = f"{consumers} share consumer{'s' if consumers > 1 else ''}"
    rows = [
        Row(f"{name}: CPU time of the three brokers for a record", "record_us", "µs", to_apache=1 / 3),
        Row(f"{name}: p50 from produce to delivery", "p50_ms", "ms"),
        Row(f"{name}: p99 from produce to delivery", "p99_ms", "ms", to_apache=0.5),
    ]
    return Benchmark(f"queue-{consumers}", measure_queue, "queues", rows, uses=CLUSTER)


BENCHMARKS = [
    Benchmark(
        "everyday",
        _plain,
        "everyday",
        [
            Row(
                "librdkafka: CPU use of the three brokers",
                "cores",
                "cores",
                to_apache=0.15,
                to_bare=1.35,
                either=True,
            ),
            Row("librdkafka: p50 from produce to consume", "p50_ms", "ms"),
            Row("librdkafka: p99 from produce to consume", "p99_ms", "ms", to_bare=1.3),
            Row("librdkafka: resident memory of the three brokers", "mib", "MiB"),
        ],
        uses=CLUSTER,
        servers=WITH_BARE_LOOP,
    ),
    Benchmark(
        "everyday-java",
        _with_java,
        "everyday",
        [*_variant("Java clients"), Row("Java clients: resident memory of the three brokers", "mib", "MiB")],
        uses=CLUSTER,
    ),
    Benchmark("everyday-tls", _with_tls, "everyday", _variant("librdkafka with TLS"), uses=CLUSTER),
    Benchmark(
        "everyday-operator",
        _under_operator,
        "everyday",
        _variant("librdkafka and the operator's default internal TLS"),
        servers=("dohle",),
    ),
    Benchmark(
        "everyday-mutual-tls",
        _with_mutual_tls,
        "everyday",
        _variant("Mutual TLS, also between the nodes"),
        slow=True,
    ),
    # These benchmarks follow the heavier ones on the same cluster, which warm up Apache Kafka sooner.
    Benchmark(
        "light-librdkafka",
        lambda trial: _light(trial, librdkafka()),
        "light",
        _light_rows("librdkafka"),
        uses=CLUSTER,
    ),
    Benchmark(
        "light-java", lambda trial: _light(trial, java()), "light", _light_rows("Java clients"), uses=CLUSTER
    ),
    *map(_queue, (1, 10, 100)),
]
