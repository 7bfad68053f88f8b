"""Measures the bytes that cross zones, for which clouds charge.

Each of three nodes has its own rack, and the Java clients run in the zone of the first. The bytes are those
that the kernel has counted for each TCP connection, so they include every request and every response.
"""

import collections
import contextlib
import re

from bench.engine import clusters
from bench.engine.benchmark import Benchmark, Row
from bench.rows import everyday
from harness import packages
from harness.process import run

PARTITIONS = 6
RECORDS_PER_S = 20_000
RACK_AWARE_BROKER = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
RACK_AWARE_CLIENT = {"client.rack": "zone-1", "partitioner.rack.aware": "true"}  # KIP-392 and KIP-1123


def _connections():
    """Yields the pid, the peer's port, and the sent and received bytes of each socket of this machine."""
    listing = run([packages.command("ss", "iproute2"), "-HOtinp", "state", "established"])[1]
    for line in listing.splitlines():
        if owner := re.search(r":(\d+) +users:\S*?pid=(\d+)", line):
            counts = dict(re.findall(r"bytes_(acked|received):(\d+)", line))
            yield int(owner[2]), int(owner[1]), int(counts.get("acked", 0)), int(counts.get("received", 0))


def _count_bytes(cluster, topic, client_pid):
    """Returns the totals so far. The bytes of a connection that has been closed are missing."""
    home = cluster.nodes[1]
    node_at = {port: node for node in cluster.nodes.values() for port in (node.port, node.controller_port)}
    totals = collections.Counter()
    for pid, port, sent, received in _connections():
        if port not in node_at:
            continue
        if pid == client_pid:
            totals.update(sent=sent, received=received)
            if node_at[port] is not home:
                totals.update(sent_far=sent, received_far=received)
        elif pid in clusters.pids_of(cluster) and pid != node_at[port].pid:
            totals.update(replicated=sent + received)
    for partition in range(PARTITIONS):
        totals["stored"] += sum(
            f.stat().st_size for f in home.partition_directory(topic, partition).glob("*.log")
        )
    return totals


def _windows(trial, cluster, settings):
    topic = clusters.create_spread_topic(cluster, trial.new_name(), PARTITIONS)["topic"]
    properties = {"bootstrap.servers": cluster.bootstrap, **settings}
    command, pids = everyday.java("-Dkeyless=true"), clusters.pids_of(cluster)
    results = []
    load = everyday.EverydayLoad(command, topic, properties, trial.directory, pids, RECORDS_PER_S)
    with contextlib.closing(load):
        load.await_start()
        load.window(everyday.WARMUP_WINDOW_S)
        for _ in range(trial.sizes.rounds):
            before = _count_bytes(cluster, topic, load.pid)
            load.window(trial.sizes.cluster_window_s)
            counted = _count_bytes(cluster, topic, load.pid) - before
            results.append(
                {
                    "sent_percent": 100 * counted["sent_far"] / counted["sent"],
                    "received_percent": 100 * counted["received_far"] / counted["received"],
                    "copies": counted["replicated"] / counted["stored"],
                }
            )
    cluster.state.delete_topic(topic)
    return results


def _measure(trial):
    def assign_racks(cluster):
        for node_id, node in cluster.nodes.items():
            node.overrides["broker.rack"] = f"zone-{node_id}"

    with trial.new_cluster(RACK_AWARE_BROKER, configure=assign_racks) as cluster:
        unaware, aware = _windows(trial, cluster, {}), _windows(trial, cluster, RACK_AWARE_CLIENT)
    return [{**a, **{f"unaware_{key}": value for key, value in u.items()}} for u, a in zip(unaware, aware)]


BENCHMARKS = [
    Benchmark(
        "zones",
        _measure,
        "zones",
        [
            Row("Default clients: sent bytes that cross zones", "unaware_sent_percent", "%"),
            Row("Default clients: received bytes that cross zones", "unaware_received_percent", "%"),
            Row("Rack-aware clients: sent bytes that cross zones", "sent_percent", "%", limit=1),
            Row("Rack-aware clients: received bytes that cross zones", "received_percent", "%", limit=1),
            Row("Bytes between the zones' brokers for each byte of a log", "copies", "times", limit=2.1),
        ],
        slow=True,
    )
]
