"""Measures how much a producer that saturates the disk slows down two other clients.

One of them sends ApiVersions, which needs no disk. The other writes small records to another topic.
"""

import concurrent.futures
import contextlib
import os
import threading
import time

from bench.engine import clusters, machine
from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import background_load, load
from bench.engine.sizes import GB, MIB
from bench.engine.slow_store import SlowStore
from harness.process import Failure
from harness.scenario import eventually

REQUESTS_PER_S = 200
MAX_BYTES = 14 * GB  # The heavy writer of a single node stops here, so that a fast disk does not fill up.
EVENT_DEADLINE_S = 120
POLL_S = 0.25
TOPIC_RESOURCE, SET = 2, 0
HEAVY = {"record_bytes": 1024, "connections": 8, "warmup": 0}
PROMPT_TASKS = {
    "log.initial.task.delay.ms": "0",
    "log.retention.check.interval.ms": "2000",
    "log.segment.delete.delay.ms": "1000",
    "log.cleaner.backoff.ms": "500",
    # This would move leaders away from the nodes to which the clients are connected.
    "auto.leader.rebalance.enable": "false",
}


@contextlib.contextmanager
def _other_clients(trial, ports, **small):
    """Runs both clients while the context is active. Yields a dictionary that receives their latencies."""
    result = {}
    flags = {"port": ports, "connections": 8, "rate": REQUESTS_PER_S, "depth": 5, "warmup": 0}
    with (
        background_load("versions", trial.directory, **flags) as versions,
        background_load("single", trial.directory, **flags, **small) as records,
    ):
        yield result
    for name, measured in (("versions", versions), ("small", records)):
        result.update({f"{name}_{key}": measured[key] for key in ("p99_ms", "p999_ms")})
    result["errors"] = records["errors"]


@contextlib.contextmanager
def _timer_lateness():
    """Yields a dictionary that receives the lateness of a thread that only sleeps.

    A virtual machine can stall while its page cache grows, and no server responds faster than this thread.
    """
    result, late_s, ending = {}, [], threading.Event()

    def tick():
        due = time.monotonic()
        while not ending.wait(max(0, due - time.monotonic())):
            late_s.append(time.monotonic() - due)
            due += 1 / REQUESTS_PER_S

    thread = threading.Thread(target=tick)
    thread.start()
    try:
        yield result
    finally:
        ending.set()
        thread.join()
    result["timer_p99_ms"] = 1000 * sorted(late_s)[int(0.99 * len(late_s))]


def _one_node(trial):
    with trial.new_node() as node:
        node.start()
        with trial.new_topic(node, 8) as heavy, trial.new_topic(node, 1) as small:

            def window(**limits):
                with _other_clients(trial, node.port, topic=small, partitions=1) as others:
                    writer = load("produce", node.port, topic=heavy, pid=node.pid, **HEAVY, **limits)
                return writer, others

            warmup = trial.warm_up(
                lambda: window(seconds=1, rate=1000)[0]["cpu_s_per_gb"], [node.pid], trial.sizes.node_warmup_s
            )
            os.sync()
            with machine.warm_free_memory(MAX_BYTES), _timer_lateness() as timer:
                began = time.monotonic()
                writer, others = window(seconds=trial.sizes.busy_window_s, bytes=MAX_BYTES)
            os.sync()
            written = writer["bytes"] / 1e6 / (time.monotonic() - began)
    return [{**others, **timer, "mb_per_s": writer["mb_per_s"], "written_mb_per_s": written, **warmup}]


class _Events:
    """Prepares the background work of a cluster. Each public method completes one kind of it.

    The nodes 1 and 2 lead all partitions, and node 3 is down until recovery() starts it.
    """

    def __init__(self, trial, cluster, store):
        self._cluster, self._state, self._store = cluster, cluster.state, store
        self._size = size = trial.sizes.refilled_bytes // 10
        self._first = {"port": cluster.nodes[1].port, "partitions": 1, "connections": 1, "warmup": 0}
        for name in ("moved", "keyed", "uploaded", "old", "missed"):
            replicas = [1, 3] if name == "missed" else [1]
            configs = {"segment.bytes": size // 8, "min.insync.replicas": 1}
            cluster.create_topic(name, 1, assignment={0: replicas}, configs=configs)
        cluster.nodes[3].kill()
        eventually(lambda: self._state.partitions("missed")[0].isr == [1], "node 3 has left the ISR")
        for name in ("moved", "keyed", "uploaded", "old", "missed"):
            mode = "keys" if name == "keyed" else "produce"
            load(mode, topic=name, record_bytes=1024, depth=4, bytes=size, **self._first)
        machine.evict(cluster.nodes[1].data.glob("*-0/*.log"))

    def _await(self, condition, what):
        eventually(condition, what, EVENT_DEADLINE_S, interval_s=POLL_S)

    def _ask(self, api, version, body):
        return self._state.ask(self._cluster.nodes[1], api, version, body)

    def _set(self, topic, settings):
        configs = [{"name": key, "configOperation": SET, "value": value} for key, value in settings.items()]
        resource = {"resourceType": TOPIC_RESOURCE, "resourceName": topic, "configs": configs}
        [result] = self._ask("IncrementalAlterConfigs", 1, {"resources": [resource]})["responses"]
        if result["errorCode"] != 0:
            raise Failure(f"Cannot change the topic {topic}: {result}")

    def recovery(self):
        self._cluster.nodes[3].start()
        self._await(lambda: len(self._state.partitions("missed")[0].isr) == 2, "node 3 has caught up")

    def reassignment(self):
        topics = [{"name": "moved", "partitions": [{"partitionIndex": 0, "replicas": [2, 3]}]}]
        self._ask("AlterPartitionReassignments", 0, {"timeoutMs": 30000, "topics": topics})
        self._await(lambda: self._state.partitions("moved")[0].replicas == [2, 3], "the partition has moved")

    def compaction(self):
        checkpoint = self._cluster.nodes[1].data / "cleaner-offset-checkpoint"
        self._set("keyed", {"cleanup.policy": "compact"})
        self._await(lambda: "keyed 0" in checkpoint.read_text(), "the log is compacted")

    def uploads(self):
        self._set("uploaded", {"remote.storage.enable": "true"})
        self._await(lambda: sum(self._store.chunks().values()) > 0.8 * self._size, "the log is uploaded")

    def cold_read(self):
        load("fetch", topic="old", bytes=self._size, **self._first)


EVENTS = {
    "recovery": "a recovery",
    "reassignment": "a reassignment",
    "compaction": "compaction",
    "uploads": "uploads",
    "cold_read": "a cold read",
}


@contextlib.contextmanager
def _count_failovers(cluster, topics):
    """Yields a dictionary that receives the number of elections, and of each topic's ISR shrinks."""
    state = type(cluster.state)(cluster)  # The connections of a ClusterState serve one thread.
    ending = threading.Event()

    def partitions():
        described = state.topics(topics, cluster.nodes[1])
        return {(topic, index): state for topic in topics for index, state in described[topic].items()}

    def epochs():
        return state.quorum().epoch + sum(partition.epoch for partition in partitions().values())

    def count_shrinks():
        shrinks, before = dict.fromkeys(topics, 0), partitions()
        while not ending.wait(POLL_S):
            now = partitions()
            for (topic, index), old in before.items():
                shrinks[topic] += len(set(old.isr) - set(now[topic, index].isr))
            before = now
        return shrinks

    result = {}
    with contextlib.closing(state), concurrent.futures.ThreadPoolExecutor(1) as threads:
        first_epochs = eventually(epochs, "the quorum has a leader")
        shrinks = threads.submit(count_shrinks)
        try:
            yield result
        finally:
            ending.set()
        result.update({f"{topic}_shrinks": count for topic, count in shrinks.result().items()})
        result.update(elections=epochs() - first_epochs)


def _warm_up_cluster(trial, cluster, ports):
    """Runs all three clients at a rate that the disk can sustain."""
    pids = clusters.pids_of(cluster)

    def window():
        before = machine.cpu_s(pids)
        load("produce", port=ports, topic="heavy", partitions=4, seconds=5, rate=100, **HEAVY)
        return machine.cpu_s(pids) - before

    with _other_clients(trial, ports, topic="small", partitions=4, acks=-1):
        return trial.warm_up(window, pids, trial.sizes.cluster_warmup_s)


def _three_nodes(trial):
    tiers = trial.kind != "apache"  # Apache Kafka has no plugin for this store.
    with (
        SlowStore(trial.directory, keep_chunks=True) as store,
        trial.new_cluster({**PROMPT_TASKS, **(store.properties() if tiers else {})}) as cluster,
    ):
        ports = f"{cluster.nodes[1].port},{cluster.nodes[2].port}"
        assignment = {p: [1 + p % 2, 2 - p % 2, 3] for p in range(4)}
        bounded = {"retention.bytes": 512 * MIB, "segment.bytes": 128 * MIB}
        for topic in ("heavy", "small"):
            cluster.create_topic(topic, 4, assignment=assignment, configs=bounded)
        result = _warm_up_cluster(trial, cluster, ports)
        events = _Events(trial, cluster, store)
        with (
            machine.warm_free_memory(MAX_BYTES),
            _count_failovers(cluster, ["heavy", "small"]) as failovers,
            background_load(
                "produce", trial.directory, port=ports, topic="heavy", partitions=4, **HEAVY
            ) as writer,
        ):
            for name in (name for name in EVENTS if tiers or name != "uploads"):
                with _other_clients(trial, ports, topic="small", partitions=4, acks=-1) as others:
                    began = time.monotonic()
                    getattr(events, name)()
                    trial.say(f"The {name} took {time.monotonic() - began:.1f} s.")
                    time.sleep(max(0, began + trial.sizes.cluster_window_s - time.monotonic()))
                result.update({f"{name}_{key}": value for key, value in others.items()})
    return [{**result, **failovers, "mb_per_s": writer["mb_per_s"]}]


def _latency_row(title, key):
    return Row(title, key, "ms", to_apache=1 / 2)


def _throughput_row(title, key):
    return Row(title, key, "MB/s", to_apache=1, higher_is_better=True)


BENCHMARKS = [
    Benchmark(
        "busy-client",
        _one_node,
        "busy-client",
        [
            _latency_row("One node: p99 of ApiVersions", "versions_p99_ms"),
            _latency_row("One node: p99.9 of ApiVersions", "versions_p999_ms"),
            _latency_row("One node: p99 of small records", "small_p99_ms"),
            _latency_row("One node: p99.9 of small records", "small_p999_ms"),
            Row("One node: p99 of the lateness of a sleeping thread", "timer_p99_ms", "ms"),
            _throughput_row("One node: the heavy writer", "mb_per_s"),
            _throughput_row("One node: the heavy writer, until the disk has everything", "written_mb_per_s"),
        ],
    ),
    Benchmark(
        "busy-cluster",
        _three_nodes,
        "busy-client",
        [
            *(
                _latency_row(f"Three nodes during {event}: p99 of {client}", f"{name}_{key}_p99_ms")
                for name, event in EVENTS.items()
                for key, client in (("versions", "ApiVersions"), ("small", "small records"))
            ),
            _throughput_row("Three nodes: the heavy writer", "mb_per_s"),
            Row("Three nodes: elections", "elections", "", limit=0),
            Row("Three nodes: replicas of the heavy topic that left an ISR", "heavy_shrinks", "", limit=0),
            Row("Three nodes: replicas of the other topic that left an ISR", "small_shrinks", "", limit=0),
        ],
        slow=True,
    ),
]
