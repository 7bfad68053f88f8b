"""Measures tiered storage with an object store that adds 30 ms to each request."""

import base64
import contextlib
import json
import os
import shutil
import time

from bench.engine import machine, servers, slow_store
from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import Door, load
from bench.engine.sizes import GB, MIB
from bench.engine.slow_store import SlowStore
from bench.rows.operator_basics import CLIENT_ERRORS, until
from bench.rows.operator_loss import HEALING, PARTITIONS, ThreeBrokers
from bench.rows.operator_scale import LONG_S, await_six_brokers, fill
from harness.cluster_state import ClusterState
from harness.process import Failure, run
from harness.scenario import eventually

TOPIC = "filled"
SETTLE_S = 3
CONSUMERS = 100
PARTITIONS_PER_REQUEST = 5000
DOHLE = servers.Dohle.binary.with_name("dohle")
TIERED = {"remote.storage.enable": "true"}
UNTIERED = {"segment.bytes": 64 * MIB}  # It rolls as often as a tiered topic.
REMOTE_ONLY = {**TIERED, "local.retention.ms": 1000}
PROMPT_RETENTION = {"log.initial.task.delay.ms": "0", "log.retention.check.interval.ms": "2000"}
OBJECT_STORAGE = """  objectStorage: {{url: "{url}", endpoint: "{endpoint}", credentialsSecretName: store}}
---
apiVersion: v1
kind: Secret
metadata:
  name: store
data: {data}
"""
_scaled = {}  # The results of _scale_and_heal() by size. Two benchmarks need them, and they take minutes.


def _fill_and_upload(three, size):
    fill(three.port, TOPIC, size)
    os.sync()
    time.sleep(SETTLE_S)
    until(lambda: three.brokers.upload_backlog(range(3)) == 0, LONG_S, 0.5)


def _scale_and_heal(trial, size):
    """Scales a cluster with `size` bytes from three brokers to six and back, and then wipes one disk."""
    if size in _scaled:
        return _scaled[size]
    if shutil.disk_usage(trial.directory).free < 4 * size:
        raise Failure(
            f"This benchmark needs {4 * size / GB:.0f} GB of free space. Choose another --directory."
        )
    data = {name: base64.b64encode(value.encode()).decode() for name, value in slow_store.CREDENTIALS.items()}
    with contextlib.ExitStack() as stack:
        store = stack.enter_context(SlowStore(trial.directory, keep_chunks=False))
        spec = OBJECT_STORAGE.format(url=slow_store.URL, endpoint=store.endpoint, data=json.dumps(data))
        three = stack.enter_context(
            ThreeBrokers(trial.directory, HEALING + spec, TIERED, filled=PARTITIONS, timed=6)
        )
        _fill_and_upload(three, size)
        trial.say(f"{sum(store.chunks().values()) / GB:.2f} of {size / GB:.2f} GB are uploaded.")
        stream = three.stream("timed", 6)
        stack.callback(stream.kill)
        before, began = three.brokers.fetched(range(3)), time.monotonic()
        three.resize(6)
        await_six_brokers(three.operator, three.state)
        copied = three.brokers.fetched(range(3, 6))
        three.resize(3)
        three.brokers.settled([0, 1, 2])
        scale_s = time.monotonic() - began
        copied += three.brokers.fetched(range(3)) - before
        trial.say(f"Scaling took {scale_s:.1f} s and copied {copied / MIB:.1f} MiB.")
        # Scaling has uploaded the active segments, which would leave nothing to do for the new disk.
        _fill_and_upload(three, trial.sizes.scaled_bytes // 40)
        heal_s, _ = three.lose_disk()
        stream.drain()
        _scaled[size] = {
            "copied_percent": 100 * copied / size,
            "scale_s": scale_s,
            "heal_s": heal_s,
            "errors": len(stream.refused()),
        }
    return _scaled[size]


def compared(result, reference):
    """Returns the values KEY, KEY_reference and KEY_ratio for each key of `reference`."""
    return {
        key + suffix: value
        for key, other in reference.items()
        for suffix, value in (("", result[key]), ("_reference", other), ("_ratio", result[key] / other))
    }


def _times(trial):
    large, small = (_scale_and_heal(trial, trial.sizes.scaled_bytes // divisor) for divisor in (1, 10))
    return [compared(large, {key: small[key] for key in ("scale_s", "heal_s")})]


@contextlib.contextmanager
def _node_with_topic(trial, partitions, configs, keep_chunks=False):
    """Yields a running node that has the topic TOPIC, and its store."""
    settings = PROMPT_RETENTION if configs is REMOTE_ONLY else {}
    with (
        SlowStore(trial.directory, keep_chunks) as store,
        trial.new_node({**store.properties(), **settings}) as node,
    ):
        node.start()
        with contextlib.closing(ClusterState(Door(node.port))) as state:
            # One request cannot hold the records of 10,000 partitions and of the topic's settings.
            state.create_topic(TOPIC, min(partitions, PARTITIONS_PER_REQUEST), 1, configs=configs)
            if partitions > PARTITIONS_PER_REQUEST:
                run(
                    [
                        DOHLE,
                        "topic",
                        "alter",
                        TOPIC,
                        f"--partitions={partitions}",
                        "-y",
                        "-b",
                        f"127.0.0.1:{node.port}",
                    ]
                )
            eventually(lambda: state.whole([TOPIC]), "all partitions have leaders", LONG_S)
        until(lambda: len(list(node.directory.glob(f"data/{TOPIC}-*"))) == partitions, interval_s=0.2)
        yield node, store


def _produce(trial):
    def window(configs):
        os.sync()
        with _node_with_topic(trial, 4, configs) as (node, store), machine.warm_free_memory(2 * GB):
            # Each partition fills a segment in two seconds, so the window contains whole cycles of uploads.
            flags = {"partitions": 4, "record_bytes": 1024, "rate": 2048, "depth": 5, "warmup": 3}
            result = load(
                "produce", node.port, topic=TOPIC, pid=node.pid, seconds=trial.sizes.cluster_window_s, **flags
            )
            uploaded = sum(store.chunks().values())
            if configs is TIERED and uploaded < result["bytes"]:
                raise Failure(f"The uploads did not keep up with the producers: {node.tail()}")
            return {key: result[key] for key in ("p99_ms", "cpu_s_per_gb")}

    # The writeback of one window can disturb the next, so each kind of topic comes first once.
    first, second, third, fourth = map(window, (TIERED, UNTIERED, UNTIERED, TIERED))
    return [compared(first, second), compared(fourth, third)]


def _fill_remotely(node, partitions, size, batch_bytes=65536):
    """Produces `size` bytes, and waits until the node has dropped all its local copies."""

    def dropped():
        with contextlib.suppress(FileNotFoundError):
            return not any(path.stat().st_size for path in node.directory.glob(f"data/{TOPIC}-*/*.log"))
        return False

    flags = {
        "partitions": partitions,
        "spread": 1,
        "record_bytes": 1024,
        "batch_bytes": batch_bytes,
        "warmup": 0,
    }
    load("produce", node.port, topic=TOPIC, bytes=size, **flags)
    until(dropped, interval_s=2)
    os.sync()


def _consume(node, consumers, size):
    return load(
        "fetch", node.port, topic=TOPIC, partitions=consumers, connections=consumers, bytes=size, warmup=0
    )


def _one_consumer(trial):
    size, results = 2 * trial.sizes.fetch_data, []
    with _node_with_topic(trial, 1, REMOTE_ONLY, keep_chunks=True) as (node, store):
        _fill_remotely(node, 1, size)
        for _ in range(trial.sizes.rounds):
            plain, consumer = store.download_mb_per_s(), _consume(node, 1, size)["mb_per_s"]
            results.append({"mb_per_s": consumer, "plain_mb_per_s": plain, "time_ratio": plain / consumer})
    return results


def _many_consumers(trial):
    size = 2 * trial.sizes.fetch_data
    with _node_with_topic(trial, CONSUMERS, REMOTE_ONLY, keep_chunks=True) as (node, _):
        _fill_remotely(node, CONSUMERS, size)
        before = machine.resident_mib([node.pid])
        machine.reset_peak_resident(node.pid)
        result = _consume(node, CONSUMERS, size)
        return [{"more_mib": machine.peak_resident_mib(node.pid) - before, "mb_per_s": result["mb_per_s"]}]


def _idle(trial):
    partitions, seconds = trial.sizes.many_partitions, 10 if trial.sizes.quick else 60
    with _node_with_topic(trial, partitions, REMOTE_ONLY) as (node, store):
        _fill_remotely(node, partitions, 2048 * partitions, batch_bytes=1024)
        time.sleep(SETTLE_S)
        before = store.requests
        time.sleep(seconds)
        return [{"requests": (store.requests - before) * 60 / seconds, "chunks": len(store.chunks())}]


def _unused(trial):
    if servers.Baseline.binary == servers.Dohle.binary:
        trial.say("Nothing is measured, because this benchmark needs --baseline with another build.")
        return []

    def measure(kind):
        with trial.new_node(kind=kind) as node:
            node.start()
            time.sleep(1)
            mib = machine.resident_mib([node.pid])
            load("create", node.port, topic=TOPIC)
            flags = {"topic": TOPIC, "pid": node.pid, "warmup": 0.1}
            with machine.warm_free_memory(2 * trial.sizes.fetch_data):
                produced = load(
                    "produce", node.port, record_bytes=1024, bytes=trial.sizes.fetch_data, **flags
                )
            fetched = load("fetch", node.port, seconds=1, **flags)
            return {"mib": mib, "produce": produced["cpu_s_per_gb"], "fetch": fetched["cpu_s_per_gb"]}

    results = []
    for turn in range(trial.sizes.noisy_rounds):
        by_kind = {kind: measure(kind) for kind in sorted(("dohle", "baseline"), reverse=turn % 2 == 1)}
        result = compared(by_kind["dohle"], by_kind["baseline"])
        results.append({**result, "more_mib": result["mib"] - result["mib_reference"]})
    return results


def _benchmark(name, measure, *rows, rounds=False):
    return Benchmark(
        f"tiered-{name}", measure, "tiered-storage", list(rows), servers=("dohle",), rounds=rounds, slow=True
    )


BENCHMARKS = [
    _benchmark(
        "copied",
        lambda trial: [_scale_and_heal(trial, trial.sizes.scaled_bytes)],
        Row(
            "Share of 10 GB that is copied to scale from three to six brokers and back",
            "copied_percent",
            "%",
            limit=5,
        ),
        CLIENT_ERRORS,
    ),
    _benchmark(
        "times",
        _times,
        Row("Time to scale out and in with 10 GB", "scale_s", "s"),
        Row("Time to scale with 10 GB relative to 1 GB", "scale_s_ratio", "times", limit=1.5),
        Row("Time to replace a lost disk with 10 GB", "heal_s", "s"),
        Row("Time to replace a disk with 10 GB relative to 1 GB", "heal_s_ratio", "times", limit=1.5),
    ),
    _benchmark(
        "produce",
        _produce,
        Row("p99 of produce at 128 MiB/s with uploads", "p99_ms", "ms"),
        Row("p99 of produce relative to a topic without uploads", "p99_ms_ratio", "times", limit=1.25),
        Row("Cost of produce with uploads", "cpu_s_per_gb", "CPU-s/GB"),
        Row("Cost of produce relative to a topic without uploads", "cpu_s_per_gb_ratio", "times", limit=1.5),
        rounds=True,
    ),
    _benchmark(
        "consumer",
        _one_consumer,
        Row("One consumer of remote records", "mb_per_s", "MB/s", higher_is_better=True),
        Row("A plain parallel download", "plain_mb_per_s", "MB/s", higher_is_better=True),
        Row("The consumer's time relative to the download", "time_ratio", "times", limit=1 / 0.7),
    ),
    _benchmark(
        "consumers",
        _many_consumers,
        Row("Additional peak memory for 100 consumers of remote records", "more_mib", "MiB", limit=256),
        Row("Throughput of 100 such consumers", "mb_per_s", "MB/s", higher_is_better=True),
    ),
    _benchmark(
        "idle",
        _idle,
        Row("Requests to the store for 10,000 idle partitions", "requests", "a minute", limit=9),
    ),
    _benchmark(
        "unused",
        _unused,
        # These limits allow for the noise between two runs of the same program.
        Row(
            "Cost of produce without object storage, relative to the baseline",
            "produce_ratio",
            "times",
            limit=1.05,
        ),
        Row(
            "Cost of fetch without object storage, relative to the baseline",
            "fetch_ratio",
            "times",
            limit=1.05,
        ),
        Row("Additional idle memory without object storage", "more_mib", "MiB", limit=2),
    ),
]
