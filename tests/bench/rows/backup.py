"""Measures the backup and the restore with an object store that adds 30 ms to each request."""

import contextlib
import copy
import os
import pathlib
import shutil
import tempfile
import threading
import time

from backup.backup_cluster import BackupCluster, backup_to, restore_from
from bench.engine import clusters, machine
from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import load
from bench.engine.sizes import GB, MIB
from bench.engine.slow_store import SlowStore
from bench.engine.trial import new_directory
from bench.rows import everyday
from bench.rows.tiered_storage import PROMPT_RETENTION, SETTLE_S, TIERED, compared
from harness.process import Failure
from harness.scenario import check, eventually

TOPIC = "filled"
INTERVAL_S = 5  # The default of dohle.backup.interval.ms. Each window contains whole rounds.
FILLED_PARTITIONS = 4
LONG_S = 300


@contextlib.contextmanager
def _cluster(trial, settings, count):
    """Yields a cluster that has not been started, and deletes its volumes afterwards."""
    with (
        new_directory(trial.directory) as directory,
        BackupCluster(directory, clusters.DEFAULTS | settings, count) as cluster,
    ):
        yield cluster


@contextlib.contextmanager
def _store(trial):
    with new_directory(trial.directory) as directory, SlowStore(directory, keep_chunks=True) as store:
        yield store


@contextlib.contextmanager
def _everyday(trial, settings):
    """Yields three nodes and the everyday load that runs on them."""
    with _cluster(trial, settings, 3) as cluster:
        cluster.start().topic(TOPIC, everyday.PARTITIONS)
        properties, pids = {"bootstrap.servers": cluster.bootstrap}, clusters.pids_of(cluster)
        clients = everyday.EverydayLoad(
            everyday.librdkafka(), TOPIC, properties, trial.directory, pids, everyday.RECORDS_PER_S
        )
        with contextlib.closing(clients):
            clients.await_start()
            clients.window(INTERVAL_S)
            if settings:
                cluster.await_point()
            yield cluster, clients


def _records(cluster):
    return sum(cluster.state.high_watermark(TOPIC, index) for index in cluster.state.partitions(TOPIC))


def _check_backup_kept_up(cluster):
    age_s = time.time() - max(cluster.samples("dohle_backup_last_restore_point_timestamp_seconds"))
    check(age_s < 3 * INTERVAL_S, f"The last complete restore point is {age_s:.0f} s old.")


def _loss(trial):
    with _store(trial) as store:
        with _everyday(trial, backup_to(store)) as (old, clients):
            rate = clients.window(INTERVAL_S)["records_per_s"]
            # The worst moment for a disaster is just before the store accepts a restore point.
            store.commit_refused = threading.Event()
            check(store.commit_refused.wait(60), "The cluster has stopped making restore points.")
            acknowledged = _records(old)
        with _cluster(trial, restore_from(store), 3) as new:
            return [{"lost_s": (acknowledged - _records(new.start().await_restored())) / rate}]


def _overhead(trial):
    def window(enabled):
        os.sync()
        with (
            _store(trial) as store,
            _everyday(trial, backup_to(store) if enabled else {}) as (cluster, clients),
        ):
            result = clients.window(trial.sizes.backup_window_s)
            flags = clusters.create_spread_topic(cluster, "transactions", 3) | {"connections": 1, "warmup": 1}
            commits = load("transact", seconds=max(INTERVAL_S, trial.sizes.backup_window_s / 2), **flags)
            if enabled:
                _check_backup_kept_up(cluster)
            return {"cores": result["cores"], "p99_ms": result["p99_ms"], "commit_ms": commits["p99_ms"]}

    results = [compared(window(True), window(False))]
    if not trial.sizes.quick:
        reference = window(False)
        results.append(compared(window(True), reference))
    return results


def _serves(cluster):
    responses = (cluster.state.fetch(cluster.nodes[1], TOPIC, index) for index in range(FILLED_PARTITIONS))
    return TOPIC in cluster.state.topics() and all(r["errorCode"] == 0 and r["records"] for r in responses)


def _back_up(trial, store, size, configs):
    """Backs up a node with `size` bytes, and returns its cluster id and the number of its records."""
    # A tiered record can be in the log, in a pack and in a chunk at the same time.
    if shutil.disk_usage(trial.directory).free < 3.2 * size:
        raise Failure(
            f"This benchmark needs {3.2 * size / GB:.0f} GB of free space. Choose another --directory."
        )
    with _cluster(trial, backup_to(store) | PROMPT_RETENTION, 1) as old:
        old.start().topic(TOPIC, FILLED_PARTITIONS, configs=configs)
        flags = {"partitions": FILLED_PARTITIONS, "spread": 1, "record_bytes": 1024, "warmup": 0}
        load("produce", old.nodes[1].port, topic=TOPIC, bytes=size, **flags)
        if configs:
            data = old.nodes[1].data
            eventually(
                lambda: len(list(data.glob(f"{TOPIC}-*/*.log"))) == FILLED_PARTITIONS,
                "the closed segments are tiered",
                LONG_S,
            )
        old.await_point(timeout_s=LONG_S)
        records = _records(old)
    os.sync()
    return old.cluster_id, records


def _restore(trial, settings, records):
    """Restores a backup, and returns the seconds until the new node has logs and until it serves them."""
    with _cluster(trial, settings, 1) as new:
        began = time.monotonic()
        new.start()
        eventually(lambda: any(new.nodes[1].data.glob(f"{TOPIC}-*")), "the topic has a log", LONG_S, 0.01)
        created_s = time.monotonic() - began
        eventually(lambda: _serves(new), "the restored topic is readable", LONG_S, 0.05)
        serves_s = time.monotonic() - began
        check(_records(new) == records, "The restored topic lacks records.")
        return created_s, serves_s


def _tiered_restore(trial):
    def measure(size):
        with _store(trial) as store:
            cluster_id, records = _back_up(trial, store, size, TIERED | {"local.retention.bytes": 0})
            settings = backup_to(store) | PROMPT_RETENTION | restore_from(store)
            _, serves_s = _restore(trial, settings | {"dohle.restore.take.over.from": cluster_id}, records)
            return {"serves_s": serves_s}

    return [compared(measure(trial.sizes.scaled_bytes), measure(trial.sizes.scaled_bytes // 10))]


def _write_mb_per_s(directory, size):
    block = os.urandom(MIB)
    with tempfile.TemporaryFile(dir=directory, buffering=0) as file:
        began = time.monotonic()
        written = sum(file.write(block) for _ in range(size // MIB))
        os.fsync(file.fileno())
        return written / 1e6 / (time.monotonic() - began)


def _untiered_restore(trial):
    size, results = trial.sizes.restored_bytes, []
    with _store(trial) as store:
        _, records = _back_up(trial, store, size, {})
        for _ in range(trial.sizes.rounds):
            with machine.warm_free_memory(3 * size // 2):
                created_s, serves_s = _restore(trial, restore_from(store), records)
                write = _write_mb_per_s(trial.directory, size)
            restore, download = size / 1e6 / (serves_s - created_s), store.download_mb_per_s("packs")
            results.append(
                {
                    "start_s": created_s,
                    "mb_per_s": restore,
                    "write_mb_per_s": write,
                    "plain_mb_per_s": download,
                    "percent": 100 * restore / min(write, download),
                }
            )
    return results


def _memory_restore(trial):
    with tempfile.TemporaryDirectory(prefix="dohle-bench.", dir="/dev/shm") as directory:
        in_memory = copy.copy(trial)
        in_memory.directory = pathlib.Path(directory)
        return _untiered_restore(in_memory)


def _restore_rows(place):
    rates = [
        (f"Restore of an untiered topic of 2 GB {place}", "mb_per_s"),
        (f"A plain write {place}", "write_mb_per_s"),
        ("A plain parallel download", "plain_mb_per_s"),
    ]
    return [
        Row(f"Time until a restore {place} begins to copy", "start_s", "s"),
        *(Row(title, key, "MB/s", higher_is_better=True) for title, key in rates),
        Row(
            "The restore relative to the slower plain transfer",
            "percent",
            "%",
            limit=80,
            higher_is_better=True,
        ),
    ]


def _requests(trial):
    def measure(partitions):
        with _store(trial) as store, _cluster(trial, backup_to(store), 1) as cluster:
            cluster.start().topic(TOPIC, partitions)
            flags = {
                "topic": TOPIC,
                "partitions": partitions,
                "spread": 1,
                "batch_bytes": 1024,
                "rate": 500,
                "warmup": 0,
            }
            load("produce", cluster.nodes[1].port, seconds=SETTLE_S, **flags)
            cluster.await_point()
            before, seconds = store.requests, 2 * trial.sizes.backup_window_s
            load("produce", cluster.nodes[1].port, seconds=seconds, **flags)
            _check_backup_kept_up(cluster)
            return {"requests": (store.requests - before) * 60 / seconds}

    return [compared(measure(500), measure(5))]


def _benchmark(name, measure, *rows):
    return Benchmark(f"backup-{name}", measure, "backup", list(rows), servers=("dohle",), slow=True)


BENCHMARKS = [
    _benchmark(
        "loss",
        _loss,
        Row("Acknowledged records that are lost with the whole cluster", "lost_s", "s", limit=10),
    ),
    _benchmark(
        "overhead",
        _overhead,
        Row("CPU use of three brokers under the everyday load", "cores", "cores"),
        Row("CPU use relative to a cluster without backup", "cores_ratio", "times", limit=1.15),
        Row("p99 from produce to consume", "p99_ms", "ms"),
        Row("End-to-end p99 relative to a cluster without backup", "p99_ms_ratio", "times", limit=1.25),
        Row("p99 of a transaction with its commit", "commit_ms", "ms"),
        Row(
            "p99 of a transaction relative to a cluster without backup",
            "commit_ms_ratio",
            "times",
            limit=1.25,
        ),
    ),
    _benchmark(
        "tiered-restore",
        _tiered_restore,
        Row("Time until a restored node serves a tiered topic of 10 GB", "serves_s", "s"),
        Row("Time of a tiered restore with 10 GB relative to 1 GB", "serves_s_ratio", "times", limit=1.5),
    ),
    _benchmark("untiered-restore", _untiered_restore, *_restore_rows("to the disk")),
    _benchmark("memory-restore", _memory_restore, *_restore_rows("into memory")),
    _benchmark(
        "requests",
        _requests,
        Row("Requests to the store with 500 active partitions", "requests", "a minute"),
        Row("Requests with 500 partitions relative to 5", "requests_ratio", "times", limit=2),
    ),
]
