"""Defines the rows of the benchmark table with their goals, and measures the rows that use a single server.

A row has a list of results for each server, and the table shows their median.
"""

import itertools
import json
import subprocess
import time

import transaction_rows
from servers import ROOT, Malfunction, load

GB = 10**9
MIB = 2**20
SETTLE_S = 3
IMAGE_LOAD = ROOT / "build/bin/dohle-image-load"
BALANCE_BENCH = ROOT / "build/bin/dohle-balance-bench"


class Row:
    """Describes one row of the table.

    `figure` is the key of the main value in the results. Dohle's value should be at most `to_apache` times
    Apache Kafka's, at most `to_bare` times the minimal server's, and at most `limit`. `also` lists further
    values to print, each as a key or as (key, upper limit).
    """

    def __init__(self, name, title, figure, unit, to_apache=None, to_bare=None, limit=None, also=()):
        self.name, self.title, self.figure, self.unit = name, title, figure, unit
        self.to_apache, self.to_bare, self.limit = to_apache, to_bare, limit
        self.also = dict((value, None) if isinstance(value, str) else value for value in also)
        self.writes = name.startswith("produce")
        self.of_cluster = name.startswith("three-")


ROWS = [
    Row("produce-100", "produce, 64 KiB batches of 100 B, 8 connections", "cpu_s_per_gb", "CPU-s/GB", 1 / 2, 2,
        also=("mb_per_s", "p99_ms")),
    Row("produce-1k", "produce, 64 KiB batches of 1 KiB, 8 connections", "cpu_s_per_gb", "CPU-s/GB", 1 / 2, 2,
        also=("mb_per_s", "p99_ms")),
    Row("single-64", "produce, one 100 B record a request, 64 connections", "cpu_us_per_request", "CPU-µs", 3 / 4, 2,
        also=("requests_per_s", "p50_ms", "p99_ms", "p999_ms")),
    Row("single-1", "the same, 1 connection", "cpu_us_per_request", "CPU-µs",
        also=("requests_per_s", "p50_ms", "p99_ms", "p999_ms")),
    Row("fetch", "fetch from the page cache, 1 MiB a request", "cpu_s_per_gb", "CPU-s/GB", 1 / 3, 1.5,
        also=("mb_per_s", "p99_ms")),
    Row("fetch-64k", "the same, 64 KiB a request", "cpu_s_per_gb", "CPU-s/GB", 1 / 3, 1.5,
        also=("mb_per_s", "p99_ms")),
    Row("tls-produce", "TLS: produce, 64 KiB batches of 1 KiB", "cpu_s_per_gb", "CPU-s/GB", 1 / 2, also=("mb_per_s",)),
    Row("tls-fetch", "TLS: fetch, 1 MiB a request", "cpu_s_per_gb", "CPU-s/GB", 1 / 2, also=("mb_per_s",)),
    Row("tls-handshake", "TLS: a new connection, ECDSA P-256", "cpu_ms", "CPU-ms", 1 / 3, also=("per_s",)),
    Row("tls-handshake-rsa", "the same, RSA with 2,048 bits", "cpu_ms", "CPU-ms", 1 / 3, also=("per_s",)),
    Row("acls", "a small produce request with 10,000 ACLs, to none", "share", "", limit=1.02, also=("without_us", "with_us")),
    Row("commit-1", "transactions, one producer, 1 partition", "ms_per_commit", "ms", 1 / 10, also=("commits_per_s", "p99_ms")),
    Row("commit-10", "the same, 10 partitions", "ms_per_commit", "ms", 1 / 10, also=("commits_per_s", "p99_ms")),
    Row("commit-50", "the same, 50 partitions", "ms_per_commit", "ms", 1 / 10, also=("commits_per_s", "p99_ms")),
    Row("commit-32", "transactions, 32 producers, 1 partition each", "ms_per_commit", "ms", 1 / 4, also=("commits_per_s", "p99_ms")),
    Row("commit-32-cpu", "the same, CPU time of a commit", "cpu_us_per_request", "CPU-µs", 1 / 2),
    Row("topics", "create a topic of 8 partitions", "p50_ms", "ms", also=("p99_ms", "cpu_us_per_request")),
    Row("idle", "resident memory, idle", "mib", "MiB", limit=16),
    Row("loaded", "resident memory after 5 GB", "mib", "MiB", limit=64),
    Row("partitions", "resident memory, 10,000 empty partitions", "mib", "MiB", limit=128, also=("create_s",)),
    Row("partitions-100k", "resident memory, 100,000 empty partitions", "mib", "MiB", also=("create_s", "cpu_s")),
    Row("topics-10k", "10,000 topics of one partition, one request each", "create_s", "s", 1 / 2, also=("cpu_s", "mib")),
    Row("image", "metadata image, 1,000,000 partitions, a partition", "bytes_per_partition", "B", limit=300),
    Row("image-replay", "the same, replayed from a snapshot", "replay_s", "s", limit=5, also=("replay_cpu_s",)),
    Row("start", "exec to first served request, empty", "ms", "ms", limit=50),
    Row("recovery", "the same after kill -9, 5 GB in 1,000 partitions", "ms", "ms", limit=1000),
    Row("three-leader", "three nodes: gap of acks=all, a leader killed, librdkafka", "librdkafka_ms", "ms", limit=500,
        also=("librdkafka_worst_ms",)),
    Row("three-leader-java", "the same, Java", "java_ms", "ms", limit=500, also=("java_worst_ms",)),
    Row("three-follower", "the same, a follower killed, librdkafka", "librdkafka_ms", "ms", limit=500,
        also=("librdkafka_worst_ms",)),
    Row("three-follower-java", "the same, Java", "java_ms", "ms", limit=500, also=("java_worst_ms",)),
    Row("three-controller", "the same, the active controller killed, worst", "librdkafka_worst_ms", "ms", limit=2000,
        also=("java_worst_ms",)),
    Row("three-both", "the same, controller and leader at once, worst", "librdkafka_worst_ms", "ms", limit=2000,
        also=("java_worst_ms",)),
    Row("three-rolling", "three nodes: rolling restart, p99 of produce", "p99_ms", "ms", 1 / 3,
        also=("p999_ms", "worst_ms", "errors")),
    Row("three-cpu", "three nodes: produce, 1 KiB records, acks=all", "cpu_s_per_gb", "CPU-s/GB", 1 / 3,
        also=("mb_per_s", "p99_ms")),
    Row("three-10mb", "three nodes: p99 of produce at 10 MB/s, acks=all", "p99_ms", "ms", 1 / 5,
        also=("p50_ms", "p999_ms", "cpu_s_per_gb")),
    Row("three-10mb-flush", "the same with flush.messages=1", "p99_ms", "ms", also=("p50_ms", "p999_ms")),
    Row("three-commit", "three nodes: p99 of a transaction over 3 partitions", "p99_ms", "ms", 1 / 5, also=("p50_ms", "requests_per_s")),
    Row("three-partitions", "three nodes: 10,000 partitions created", "create_s", "s", 1 / 5, also=("mib",)),
    Row("three-led", "the same, a node killed, all led again", "led_s", "s", limit=1),
    Row("three-among-many", "three nodes: p99 of 200 records/s, acks=all, among 10,000 partitions at rest", "p99_ms", "ms", 1 / 5,
        also=("p50_ms", "cores_at_rest", "cpu_s")),
    Row("three-idle", "three nodes: resident memory, idle, together", "mib", "MiB", limit=64),
    Row("operator-start", "operator, exec to first reconciliation", "ms", "ms", limit=200),
    Row("operator-record", "operator --local, exec to first acknowledged record", "ms", "ms", limit=1000),
    Row("operator-change", "operator, changed YAML to action on the broker", "ms", "ms", limit=1000),
    Row("operator-idle", "operator, resident memory, idle", "mib", "MiB", limit=20),
    Row("operator-topics", "operator, 10,000 Topics from nothing to Ready", "s", "s", limit=60),
    Row("operator-roll", "operator, roll of 9 brokers, 300 partitions of 3 replicas, to one after the other", "share", "", limit=1 / 3,
        also=("wide_s", "serial_s", ("errors", 0))),
    Row("operator-roll-pods", "the same, of brokers that take 5 s to start, as Pods do", "share", "", limit=0.4,
        also=("wide_s", "serial_s", ("errors", 0))),
    Row("operator-loaded", "operator, resident memory, 10,000 Topics", "mib", "MiB", limit=64),
    Row("operator-scale", "operator, 3 to 6 to 3 brokers with 10 GB under load, p99 of produce to before", "p99_share", "", limit=2,
        also=("p99_ms", "calm_p99_ms", "out_s", "in_s", ("moved_out", 1.05), ("moved_in", 1.05), ("errors", 0))),
    Row("operator-refill", "operator, a lost disk of 1 GB refilled, to the time of its bytes at the throttle", "share", "", limit=1.5,
        also=("refill_s", "total_s", "gb", "gap_ms", ("errors", 0))),
    Row("operator-loss", "operator, a broker of three killed, 300 partitions, all led again", "led_s", "s", limit=1,
        also=("led_before", "whole_s", "gap_ms", ("errors", 0))),
    Row("operator-burst", "operator, a burst that asks for 4x the partitions, from its detection to their use", "used_s", "s", limit=10,
        also=("detected_s", "partitions")),
    Row("operator-crowd", "operator, 20 Clusters and 10,000 Topics, a core's share", "core", "", limit=0.01, also=(("mib", 128), "ready_s")),
    Row("operator-plan", "operator, plan for 100 brokers and 100,000 partitions", "cpu_s", "CPU-s", limit=1, also=("plan_s", ("resident_mib", 200), "moves")),
]


class Sizes:
    """Holds the amounts and durations of the loads, which are smaller with `quick`."""

    def __init__(self, quick):
        self.rounds = 1 if quick else 3
        self.apache_warmup_s = 4 if quick else 10
        self.window_bytes = GB // 2 if quick else 2 * GB
        self.window_s = 2 if quick else 5
        self.fetch_data = GB // 4 if quick else GB
        self.big_load = GB // 2 if quick else 5 * GB
        self.many_partitions = 1000 if quick else 10_000
        self.clusters = 4 if quick else 20
        self.scaled_bytes = GB // 2 if quick else 10 * GB
        self.refilled_bytes = GB // 4 if quick else GB
        self.recovery_partitions = 100 if quick else 1000
        self.topics = 20 if quick else 100
        self.failovers = 1 if quick else 5
        self.rolling_rate = 100 if quick else 500
        self.rate_s = 5 if quick else 30
        self.cluster_warmup_s = 3 if quick else 10
        self.max_warmup_s = 3 if quick else 180
        self.starts = 3 if quick else 7


_numbers = itertools.count(1)


def new_topic(server, partitions):
    """Creates a topic and returns its name. The minimal server has no topics, so it only gets a name."""
    name = f"bench-{next(_numbers)}"
    if server.name != "bare":
        load("create", server.port, topic=name, partitions=partitions)
    return name


def drop_topic(server, name):
    if server.name != "bare":
        load("delete", server.port, topic=name)


def warmup(server, sizes, round_number):
    return sizes.apache_warmup_s if server.name == "apache" and round_number == 0 else 0.5


# --- Loads on long-running servers, which take turns in each round

def measure_load(row, servers, sizes, say):
    results = {server.name: [] for server in servers}
    fetch_topics = {}
    if row.name.startswith("fetch"):
        for server in servers:
            fetch_topics[server.name] = topic = new_topic(server, 8)
            if server.name != "bare":
                load("produce", server.port, topic=topic, record_bytes=1024, bytes=sizes.fetch_data, warmup=0)
    for round_number in range(sizes.rounds):
        for server in servers:
            if row.name == "topics" and server.name == "bare":
                continue
            if row.name in transaction_rows.SHAPES and server.name not in ("dohle", "apache"):
                continue
            result = one_load(row, server, sizes, round_number, fetch_topics)
            results[server.name].append(result)
            say(f"{row.name} {server.name}: {result[row.figure]:.4g} {row.unit}")
    for server in servers:
        if server.name in fetch_topics:
            drop_topic(server, fetch_topics[server.name])
    return results


def one_load(row, server, sizes, round_number, fetch_topics):
    common = {"pid": server.pid, "warmup": warmup(server, sizes, round_number)}
    if row.name == "topics":
        return load("topics", server.port, prefix=f"made-{round_number}", partitions=8, bytes=sizes.topics,
                    pid=server.pid)
    if row.name.startswith("fetch"):
        return load("fetch", server.port, topic=fetch_topics[server.name], bytes=sizes.window_bytes,
                    max_bytes=65536 if row.name == "fetch-64k" else MIB, **common)
    if row.name in transaction_rows.SHAPES:
        return transaction_rows.measure(row.name, server, f"bench-{next(_numbers)}", seconds=sizes.window_s, **common)
    connections = {"single-64": 64, "single-1": 1}.get(row.name, 8)
    topic = new_topic(server, connections)
    try:
        if row.name.startswith("single"):
            return load("single", server.port, topic=topic, connections=connections, partitions=connections,
                        seconds=sizes.window_s, **common)
        record_bytes = 100 if row.name == "produce-100" else 1024
        return load("produce", server.port, topic=topic, record_bytes=record_bytes, bytes=sizes.window_bytes,
                    **common)
    finally:
        drop_topic(server, topic)


# --- Rows that need a new server

def measure_memory(names, make_server, sizes):
    """Measures those of the rows about memory and topic creation that are in `names`."""
    results = {}
    if "idle" in names or "loaded" in names:
        with make_server() as server:
            server.start()
            time.sleep(3)
            results["idle"] = [{"mib": server.resident_bytes() / MIB}]
            if "loaded" in names:
                topic = new_topic(server, 8)
                load("produce", server.port, topic=topic, record_bytes=1024, bytes=sizes.big_load, warmup=0)
                results["loaded"] = [{"mib": server.resident_bytes() / MIB}]
    if "partitions" in names:
        results["partitions"] = [many_partitions(make_server, sizes.many_partitions)]
    # For this many partitions, Apache Kafka needs minutes and more file descriptors than most systems allow.
    if "partitions-100k" in names and make_server.name == "dohle":
        results["partitions-100k"] = [many_partitions(make_server, 10 * sizes.many_partitions)]
    if "topics-10k" in names:
        with make_server() as server:
            results["topics-10k"] = [timed_creation(server, lambda: load("topics", server.port, prefix="one", partitions=1,
                                                                          bytes=sizes.many_partitions))]
    return results


def many_partitions(make_server, count):
    with make_server() as server:
        return timed_creation(server, lambda: [new_topic(server, 1000) for _ in range(count // 1000)])


def timed_creation(server, create):
    server.start()
    before, began = server.cpu_s(), time.monotonic()
    create()
    result = {"create_s": time.monotonic() - began, "cpu_s": server.cpu_s() - before}
    time.sleep(SETTLE_S)
    return {**result, "mib": server.resident_bytes() / MIB}


def measure_image(names, sizes):
    """Measures the size of the metadata image and its replay from a snapshot, without running a server."""
    done = subprocess.run([str(IMAGE_LOAD), str(100 * sizes.many_partitions), "100"], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Malfunction(f"{IMAGE_LOAD.name}: {done.stderr.strip()}")
    return {name: [json.loads(done.stdout)] for name in names}


def measure_plan(brokers=100, partitions=100_000):
    """Measures the balancing plans of all cases, and returns the result of the slowest."""
    done = subprocess.run([str(BALANCE_BENCH), str(partitions), str(brokers)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Malfunction(f"{BALANCE_BENCH.name}: {done.stderr.strip()}")
    return max((json.loads(line) for line in done.stdout.splitlines()), key=lambda plan: plan["cpu_s"])


def measure_start(make_server, sizes):
    results = []
    for _ in range(sizes.starts if make_server.name != "apache" else 2):
        with make_server() as server:
            results.append({"ms": server.start() * 1000})
    return results


def measure_recovery(make_server, sizes):
    with make_server() as server:
        server.start()
        partitions = sizes.recovery_partitions
        topic = new_topic(server, partitions)
        load("produce", server.port, topic=topic, partitions=partitions, spread=1, depth=4, record_bytes=1024,
             bytes=sizes.big_load, warmup=0)
        server.kill()
        return [{"ms": server.start(topic, partitions - 1) * 1000}]
