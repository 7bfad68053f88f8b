"""Measures the operator at scale: a Cluster that is resized under load, a burst, and many idle resources."""

import base64
import json
import os
import re
import shutil
import subprocess
import time
import urllib.request

from bench.engine import machine
from bench.engine.benchmark import Row
from bench.engine.servers import Door
from bench.rows.operator_basics import CLIENT_ERRORS, TOPIC, operator_benchmark, until
from harness import history, packages
from harness.broker import free_port
from harness.cluster_state import ClusterState
from harness.local_operator import LocalOperator, ready
from harness.numbered_producer import NumberedProducer
from harness.process import Failure, run
from harness.scenario import eventually
from interop.ground import stream_argv

LONG_S = 900
SETTLE_S = 20
WATCH_S = 60  # The time for which the CPU usage of the idle operator is measured.
RATE = 200  # The records per second of the stream whose latency is measured.
PARTITIONS = 24
CLUSTER = """---
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: {name}
spec:
  brokers: {brokers}
  storage:
    volumes:
      - {{name: data, size: 20Gi}}
  listeners:
    - {{name: internal, port: {port}, type: internal}}
{more}"""
# The replication throttle of each broker in MB/s, which two cores and their disk can spare. At 50, the
# producers' p99 latency rose by a factor of up to 4.5.
THROTTLE_MB = 20
BALANCE = f"  balance: {{throttle: {THROTTLE_MB}M}}\n"


def _p99(acks, from_us, to_us=float("inf")):
    waits = sorted((ack.acked_us - ack.sent_us) / 1000 for ack in acks if from_us <= ack.sent_us < to_us)
    return waits[int(0.99 * len(waits))]


def now_us():
    return time.monotonic_ns() // 1000


def fill(port, topic, size):
    """Writes `size` bytes to the topic, as random records of 1 KiB that are spread over the partitions."""
    kcat = subprocess.Popen(
        [
            packages.command("kcat", "kcat"),
            "-P",
            "-b",
            f"localhost:{port}",
            "-t",
            topic,
            "-X",
            "acks=all",
            "-X",
            "linger.ms=20",
            "-X",
            "batch.size=1000000",
        ],
        stdin=subprocess.PIPE,
    )
    lines = b"".join(base64.b64encode(os.urandom(765)) + b"\n" for _ in range(1024))
    for _ in range(size // len(lines)):
        kcat.stdin.write(lines)
    kcat.stdin.close()
    if kcat.wait() != 0:
        raise Failure("the topic couldn't be filled")


class Brokers:
    """Reads the metrics and the status of the brokers of the Cluster `bench`."""

    def __init__(self, operator):
        self._operator = operator

    def _sum(self, broker, family):
        host = self._operator.find("Pod", f"bench-broker-{broker}")["status"]["podIP"]
        with urllib.request.urlopen(f"http://{host}:9404/metrics", timeout=5) as response:
            return sum(
                float(value)
                for value in re.findall(
                    rf"^{family}(?:{{.*}})? (\S+)$", response.read().decode(), re.MULTILINE
                )
            )

    def fetched(self, ids):
        """Returns the bytes that these brokers have replicated from others since they started."""
        return sum(
            self._sum(broker, "kafka_server_brokertopicmetrics_replicationbytesin_total") for broker in ids
        )

    def held(self, ids):
        return sum(self._sum(broker, "kafka_log_log_size") for broker in ids)

    def upload_backlog(self, ids):
        """Returns a positive number while these brokers have closed segments to upload."""
        return sum(self._sum(broker, "kafka_server_brokertopicmetrics_remotecopylagbytes") for broker in ids)

    def settled(self, ids):
        def there(cluster):
            return ready(cluster) and [b["id"] for b in cluster["status"].get("brokers", [])] == ids

        self._operator.until("Cluster", "bench", there, LONG_S)


def await_six_brokers(operator, state):
    """Waits until the operator has spread the topic `filled` over six brokers."""
    Brokers(operator).settled(list(range(6)))
    eventually(
        lambda: len({i for p in state.topics(["filled"])["filled"].values() for i in p.replicas}) == 6,
        "all six brokers have replicas",
        LONG_S,
        1,
    )
    _await_peace(operator)
    eventually(lambda: state.whole(["filled"]), "all replicas are in sync", LONG_S)


def grow_and_shrink(base, replica_bytes):
    """Scales from three brokers to six and back under an acks=all load, with throttled replication.

    The brokers hold `replica_bytes` in total. `moved_out` and `moved_in` are the bytes that were copied in
    each direction, divided by the bytes on the three added brokers. Both terms include the small amount that
    is produced during the run.
    """
    port = free_port()
    folder = base / f"operator-{time.monotonic_ns()}"

    def cluster(brokers):
        return CLUSTER.format(name="bench", brokers=brokers, port=port, more=BALANCE)

    operator = LocalOperator(folder / "manifests", cluster(3))
    brokers = Brokers(operator)
    stream = None
    try:
        brokers.settled([0, 1, 2])
        state = ClusterState(Door(port))
        for topic, partitions in (("filled", PARTITIONS), ("timed", 6)):
            state.create_topic(topic, partitions, 3, configs={"min.insync.replicas": 2})
        eventually(lambda: state.whole(["filled", "timed"]), "all replicas are in sync", LONG_S)
        fill(port, "filled", replica_bytes // 3)
        stream = history.Stream(
            stream_argv("librdkafka"),
            f"localhost:{port}",
            "timed",
            6,
            "timed",
            folder / "stream.log",
            rate=RATE,
        )
        stream.await_progress("at first", LONG_S)
        calm_us = now_us()
        time.sleep(SETTLE_S)
        begin_us, began = now_us(), time.monotonic()
        operator.write(cluster(6))
        await_six_brokers(operator, state)
        out_s, out_us = time.monotonic() - began, now_us()
        old, new = [0, 1, 2], [3, 4, 5]
        left = brokers.held(new)
        moved_out = brokers.fetched(new) / left
        before = brokers.fetched(old)
        began = time.monotonic()
        operator.write(cluster(3))
        brokers.settled([0, 1, 2])
        in_s, in_us = time.monotonic() - began, now_us()
        moved_in = (brokers.fetched(old) - before) / left
        stream.drain()
        acks, refused = stream.acks(), stream.refused()
        calm = _p99(acks, calm_us, begin_us)
        slow = max(_p99(acks, begin_us, out_us), _p99(acks, out_us, in_us))
        return {
            "p99_share": slow / calm,
            "p99_ms": slow,
            "calm_p99_ms": calm,
            "out_s": out_s,
            "in_s": in_s,
            "moved_out": moved_out,
            "moved_in": moved_in,
            "errors": len(refused),
        }
    finally:
        if stream:
            stream.kill()
        operator.stop()
        shutil.rmtree(folder, ignore_errors=True)


BURST_TOPIC = """---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: bursting
spec:
  cluster: bench
  partitions: 4
  autoscaling: {maxPartitions: 64, targetBytesPerSecondPerPartition: 200k, keyOrder: Relaxed}
"""
# The rates in records of 1 kB per second. They need almost 4 partitions and 18 partitions.
CALM, BURST = 700, 3600


def burst(base):
    """Measures how quickly a topic grows when its producer's rate rises fivefold.

    `detected_s` is the time until the operator reports that it adds partitions. `used_s` is the time from
    then until the producer has written to each of them. The producer refreshes its metadata every 2 s, as
    docs/how-to/add-partitions.md advises, instead of every 5 minutes.
    """
    port = free_port()
    folder = base / f"operator-{time.monotonic_ns()}"
    operator = LocalOperator(
        folder / "manifests", CLUSTER.format(name="bench", brokers=1, port=port, more="") + BURST_TOPIC
    )
    load = None
    try:
        operator.until("Topic", "bursting", timeout_s=LONG_S)
        load = NumberedProducer(
            [packages.command("kcat", "kcat")],
            f"localhost:{port}",
            "bursting",
            folder / "producer.err",
            "-X",
            "topic.metadata.refresh.interval.ms=2000",
            "-X",
            "sticky.partitioning.linger.ms=0",
            rate=CALM,
            record=lambda number: f"{number:08d}".ljust(1000, "x"),
        )

        def calm(topic):
            return (topic["status"].get("autoscaling") or {}).get("reason") == "WithinTargets"

        operator.until("Topic", "bursting", calm, LONG_S)
        time.sleep(SETTLE_S)
        load.rate = BURST
        began = time.monotonic()
        until(lambda: '"PartitionsGrown"' in operator.get("/objects"), LONG_S, 0.05)
        detected = time.monotonic() - began
        state = ClusterState(Door(port))
        until(lambda: len(state.partitions("bursting")) > 4, LONG_S, 0.05)
        grown = len(state.partitions("bursting"))
        until(lambda: _all_used(port, grown), LONG_S, 0.05)
        used = time.monotonic() - began - detected
        load.end()
        return {"used_s": used, "detected_s": detected, "partitions": grown}
    finally:
        operator.stop()
        shutil.rmtree(folder, ignore_errors=True)


def _all_used(port, partitions):
    queries = [word for p in range(4, partitions) for word in ("-t", f"bursting:{p}:-1")]
    ends = re.findall(
        r"offset (\d+)", run([packages.command("kcat", "kcat"), "-b", f"localhost:{port}", "-Q", *queries])[1]
    )
    return len(ends) == partitions - 4 and all(int(end) > 0 for end in ends)


def _await_peace(operator):
    """Waits until the Cluster is Ready and has no planned steps."""
    operator.until(
        "Cluster", "bench", lambda cluster: ready(cluster) and not cluster["status"].get("plan"), LONG_S
    )


def crowd(base, clusters, count):
    """Measures the CPU usage and memory of an idle operator with many single-broker Clusters and Topics."""
    folder = base / f"operator-{time.monotonic_ns()}"
    text = "".join(
        CLUSTER.format(name=f"bench-{i}", brokers=1, port=free_port(), more="") for i in range(clusters)
    )
    text += "".join(
        TOPIC.format(name=f"topic-{i}", partitions=1).replace(
            "cluster: bench", f"cluster: bench-{i % clusters}"
        )
        for i in range(count)
    )
    operator = LocalOperator(folder / "manifests", text)
    pids = [operator.process.pid]
    try:
        took = until(
            lambda: operator.get("/metrics").count('condition="Ready"} 1\n') == clusters + count, LONG_S, 1
        )
        time.sleep(SETTLE_S)
        began, cpu = time.monotonic(), machine.cpu_s(pids)
        time.sleep(WATCH_S)
        return {
            "core": (machine.cpu_s(pids) - cpu) / (time.monotonic() - began),
            "mib": machine.resident_mib(pids),
            "ready_s": took,
        }
    finally:
        operator.stop()
        shutil.rmtree(folder, ignore_errors=True)


def plan(brokers=100, partitions=100_000):
    """Measures the balancing plans of all cases, and returns the result of the slowest."""
    output = run([packages.ROOT / "build/bin/dohle-balance-bench", partitions, brokers], LONG_S)[1]
    return max((json.loads(line) for line in output.splitlines()), key=lambda result: result["cpu_s"])


BENCHMARKS = [
    operator_benchmark(
        "scale",
        lambda base, sizes: grow_and_shrink(base, sizes.scaled_bytes),
        [
            Row(
                "Scale from three to six brokers and back: p99 of produce relative to before",
                "p99_share",
                "",
                limit=2,
            ),
            Row("Time to scale out", "out_s", "s"),
            Row("Time to scale in", "in_s", "s"),
            Row("Bytes copied to scale out, relative to the minimum", "moved_out", "", limit=1.05),
            Row("Bytes copied to scale in, relative to the minimum", "moved_in", "", limit=1.05),
            CLIENT_ERRORS,
        ],
    ),
    operator_benchmark(
        "burst",
        lambda base, _: burst(base),
        [
            Row("Time to detect a burst", "detected_s", "s"),
            Row("Time from then until producers use the new partitions", "used_s", "s", limit=10),
        ],
    ),
    operator_benchmark(
        "crowd",
        lambda base, sizes: crowd(base, sizes.clusters, sizes.many_partitions),
        [
            Row("CPU use with 20 idle Clusters and 10,000 Topics", "core", "cores", limit=0.01),
            Row("Resident memory with the same resources", "mib", "MiB", limit=128),
        ],
    ),
    operator_benchmark(
        "plan",
        lambda *_: plan(),
        [
            Row("A balancing plan for 100 brokers and 100,000 partitions", "cpu_s", "CPU-s", limit=1),
            Row("Resident memory for that plan", "resident_mib", "MiB", limit=200),
        ],
    ),
]
