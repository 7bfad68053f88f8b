"""Measures the outages that clients see when a node of a cluster is killed or restarted."""

import time

from bench.engine.benchmark import CLUSTER, Benchmark, Row
from harness import history
from harness.scenario import eventually
from interop.ground import stream_argv

RATE = 200  # The records per second of a stream. Gaps are therefore measured with a resolution of 5 ms.


class Streams:
    """Runs a librdkafka and a Java producer with default timeouts on one topic, as a context manager."""

    def __init__(self, cluster, topic, partitions, rate=RATE, **options):
        self._cluster = cluster
        self._all = {
            client: history.Stream(
                stream_argv(client),
                cluster.bootstrap,
                topic,
                partitions,
                client,
                cluster.directory / f"{client}.log",
                rate=rate,
                idempotent=client == "java",
                **options,
            )
            for client in ("librdkafka", "java")
        }

    def __enter__(self):
        self.progress("at first")
        return self

    def __exit__(self, *_):
        for stream in self._all.values():
            stream.kill()

    def progress(self, what):
        for stream in self._all.values():
            stream.await_progress(what, 120)

    def gaps(self, since_us):
        return {
            f"{client}_ms": history.longest_gap_ms(stream.acks(), since_us)
            for client, stream in self._all.items()
        }

    def drain(self):
        for stream in self._all.values():
            stream.drain()
        acks = [ack for stream in self._all.values() for ack in stream.acks()]
        return acks, sum(len(stream.refused()) for stream in self._all.values())


def place_topic(trial, cluster, role):
    """Creates a topic with one partition. The active controller leads it only if `role` is "both"."""
    controller = eventually(cluster.state.active_controller, "the quorum has a leader").node_id
    others = [i for i in cluster.nodes if i != controller]
    replicas = [controller, *others] if role == "both" else [*others, controller]
    topic = trial.new_name()
    cluster.state.create_topic(topic, 1, assignment={0: replicas}, configs={"min.insync.replicas": 2})
    cluster.await_whole(topic)
    return topic


def _victim(cluster, topic, role):
    controller, leader = cluster.state.active_controller(), cluster.state.leader(topic)
    if role == "follower":
        return next(node for node in cluster.nodes.values() if node not in (controller, leader))
    return controller if role == "controller" else leader


def _kill(trial, role):
    cluster = trial.cluster
    topic = place_topic(trial, cluster, role)
    with Streams(cluster, topic, 1) as streams:
        victim = _victim(cluster, topic, role)
        began_us = time.monotonic_ns() // 1000
        victim.kill()
        # Keep measuring until the cluster has noticed the failure and further records have been acknowledged.
        eventually(
            lambda: victim.node_id not in cluster.state.partitions(topic)[0].isr,
            "the killed node leaves the ISR",
            60,
        )
        streams.progress("without the node")
        streams.progress("without the node")
        gaps = streams.gaps(began_us)
        streams.drain()
    victim.start()
    cluster.await_brokers(120)
    cluster.await_whole(timeout_s=120)
    return gaps


def _failover(role, subject, limit_ms, slow=False):
    def measure(trial):
        # Apache Kafka's pause is its session timeout, and each restart takes long, so one round is enough.
        return [_kill(trial, role) for _ in range(1 if trial.kind == "apache" else trial.sizes.failovers)]

    rows = [
        Row(
            f"{subject} is killed: pause of a {client} producer", f"{client.lower()}_ms", "ms", limit=limit_ms
        )
        for client in ("librdkafka", "Java")
    ]
    return Benchmark(f"killed-{role}", measure, "failover", rows, uses=CLUSTER, slow=slow)


def _percentile(values, fraction):
    return sorted(values)[min(int(fraction * len(values)), len(values) - 1)]


def _rolling_restart(trial):
    """Restarts each node cleanly under two producers, and returns percentiles of the produce latency."""
    cluster, topic = trial.cluster, trial.new_name()
    cluster.state.create_topic(topic, 12, configs={"min.insync.replicas": 2})
    cluster.await_whole(topic)
    with Streams(cluster, topic, 12, rate=trial.sizes.rolling_rate) as streams:
        began_us = time.monotonic_ns() // 1000
        for node in cluster.nodes.values():
            node.stop()
            node.start()
            cluster.await_brokers(120)
            cluster.await_whole(topic, timeout_s=120)
            cluster.state.elect_preferred()
        streams.progress("after the last restart")
        acks, errors = streams.drain()
    waits = [(ack.acked_us - ack.sent_us) / 1000 for ack in acks if ack.acked_us >= began_us]
    return [{"p99_ms": _percentile(waits, 0.99), "worst_ms": max(waits), "errors": errors}]


BENCHMARKS = [
    _failover("leader", "The leader", 500),
    _failover("follower", "A follower", 500, slow=True),
    _failover("controller", "The active controller", 2000, slow=True),
    _failover("both", "A leader that is also the active controller", 2000),
    Benchmark(
        "rolling-restart",
        _rolling_restart,
        "failover",
        [
            Row("Rolling restart: p99 of produce", "p99_ms", "ms", to_apache=1 / 3),
            Row("Rolling restart: failed records", "errors", "", limit=0),
        ],
        uses=CLUSTER,
        slow=True,
    ),
]
