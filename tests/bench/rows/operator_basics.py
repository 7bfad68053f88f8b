"""Measures `dohle-operator --local` and its brokers from the outside."""

import pathlib
import re
import shutil
import time
import urllib.request

from bench.engine import machine
from bench.engine.benchmark import Benchmark, Row
from bench.engine.servers import Door
from harness import packages
from harness.broker import free_port
from harness.cluster_state import ClusterState
from harness.local_operator import PROGRAM, LocalOperator, ready_generation
from harness.numbered_producer import NumberedProducer
from harness.process import Failure, run

POLL_S = 0.003
SETTLE_S = 10
# The time for scheduling a Pod, attaching its volumes and starting its container. With three replicas, nine
# brokers restart in three waves, so a parallel restart takes at least a third of the time of a serial one.
POD_START_S = 5
CLUSTER = """apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: bench
spec:
  brokers: 1
  storage:
    volumes:
      - {{name: data, size: 1Gi}}
  listeners:
    - {{name: internal, port: {port}, type: internal}}
"""
TOPIC = """---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: {name}
spec:
  cluster: bench
  partitions: {partitions}
"""


def topics(count, partitions=1):
    return "".join(TOPIC.format(name=f"topic-{i}", partitions=partitions) for i in range(count))


def until(condition, timeout_s=300, interval_s=POLL_S):
    """Polls until condition() is true, and returns the elapsed seconds."""
    begin = time.monotonic()
    while not condition():
        if time.monotonic() - begin > timeout_s:
            raise Failure(f"Timed out after {timeout_s} s.")
        time.sleep(interval_s)
    return time.monotonic() - begin


class Bench:
    """Runs one operator in a new directory below `base`.

    On exit, the context stops it and deletes the directory.
    """

    def __init__(self, base, more=""):
        self.port = free_port()
        self.cluster = CLUSTER.format(port=self.port)
        self._base = base / f"operator-{time.monotonic_ns()}"
        self.began = time.monotonic()
        self.operator = LocalOperator(self._base / "manifests", self.cluster + more)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.operator.stop()
        shutil.rmtree(self._base, ignore_errors=True)

    def write(self, more):
        self.operator.write(self.cluster + more)

    def ready_topics(self):
        return len(
            re.findall(
                r'^dohle_topic_condition\{.*condition="Ready"\} 1$',
                self.operator.get("/metrics"),
                re.MULTILINE,
            )
        )

    def broker_metrics(self):
        host = self.operator.find("Pod", "bench-broker-0")["status"]["podIP"]

        def get():
            with urllib.request.urlopen(f"http://{host}:9404/metrics", timeout=5) as response:
                return response.read().decode()

        return get


def start(base):
    """Measures the time from exec until the log shows the first reconciliation of a Cluster."""
    with Bench(base) as bench:
        until(lambda: "[operator] Cluster default/bench" in bench.operator.log_path.read_text())
        return {"ms": (time.monotonic() - bench.began) * 1000}


def first_record(base):
    """Measures the time from exec until the broker acknowledges a record.

    kcat exits when it cannot connect, so it is started repeatedly.
    """
    produce = [
        packages.command("kcat", "kcat"),
        "-P",
        "-t",
        "topic-0",
        "-X",
        "acks=all",
        "-X",
        "topic.metadata.refresh.fast.interval.ms=20",
    ]
    with Bench(base, topics(1)) as bench:
        until(
            lambda: run([*produce, "-b", f"localhost:{bench.port}"], stdin="record\n", check=False)[0] == 0,
            30,
        )
        return {"ms": (time.monotonic() - bench.began) * 1000}


def idle(base):
    with Bench(base, topics(2)) as bench:
        until(lambda: bench.ready_topics() == 2)
        time.sleep(SETTLE_S)
        return {"mib": machine.resident_mib([bench.operator.process.pid])}


def change(base):
    """Measures the time from editing a manifest until the broker has the new partitions."""
    with Bench(base, topics(1)) as bench:
        until(lambda: bench.ready_topics() == 1)
        page = bench.broker_metrics()
        bench.write(topics(1, partitions=2))
        return {"ms": 1000 * until(lambda: 'kafka_topic_partitions{topic="topic-0"} 2' in page())}


def many(base, count):
    """Measures the time until `count` new Topics are Ready, and then the memory of the idle operator."""
    with Bench(base) as bench:
        bench.operator.until("Cluster", "bench")
        bench.write(topics(count))
        # Poll rarely, because the operator must render its metrics page for each poll.
        took = until(lambda: bench.ready_topics() == count, interval_s=1)
        time.sleep(SETTLE_S)
        return {"s": took, "mib": machine.resident_mib([bench.operator.process.pid])}


ROLLED = """apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: bench
spec:
  brokers: 9
  config: {{queued.max.requests: {requests}}}
  roll: {{maxUnavailable: "{width}"}}
  balance: {{mode: Disabled}}
  storage:
    volumes:
      - {{name: data, size: 1Gi}}
  listeners:
    - {{name: internal, port: {port}, type: internal}}
"""


def as_pods_start(folder, seconds):
    """Returns the path of a copy of the operator whose brokers start with a delay, as containers do."""
    program = folder / "bin/dohle-operator"
    program.parent.mkdir(parents=True)
    shutil.copy(PROGRAM, program)
    broker = program.with_name("dohle-broker")
    broker.write_text(
        f'#!/bin/sh\nsleep {seconds}\nexec {pathlib.Path(PROGRAM).with_name("dohle-broker")} "$@"\n'
    )
    broker.chmod(0o755)
    return program


def roll(base, start_s=0):
    """Measures rolling restarts of nine brokers under load, first in waves and then one at a time.

    The replicas are placed as if in three racks, so the three brokers of a rack share no partition.
    """
    port = free_port()
    folder = base / f"operator-{time.monotonic_ns()}"
    state = ClusterState(Door(port))
    program = as_pods_start(folder, start_s) if start_s else PROGRAM
    operator = LocalOperator(
        folder / "manifests", ROLLED.format(requests=400, width="33%", port=port), program=program
    )
    try:
        before = ready_generation(operator.until("Cluster", "bench", ready_generation, 300))
        racks = [[rack + 3 * i for i in range(3)] for rack in range(3)]
        assignment = {p: [racks[(p + i) % 3][p // 3 ** (i + 1) % 3] for i in range(3)] for p in range(300)}
        state.create_topic(
            "rolled", len(assignment), assignment=assignment, configs={"min.insync.replicas": 2}
        )
        until(lambda: state.whole(["rolled"]), 60, 0.5)
        # Write to every partition. The log of an empty partition is only created when its broker stops, which
        # would slow down the first rolling restart.
        run(
            [
                packages.command("kcat", "kcat"),
                "-P",
                "-b",
                f"localhost:{port}",
                "-t",
                "rolled",
                "-X",
                "sticky.partitioning.linger.ms=0",
            ],
            stdin="record\n" * 20 * len(assignment),
        )
        result = {}
        errors = 0
        for requests, width, figure in ((401, "33%", "wide_s"), (402, "1", "serial_s")):
            producer = NumberedProducer(
                [packages.command("kcat", "kcat")],
                f"localhost:{port}",
                "rolled",
                folder / f"{figure}.producer.err",
                "-X",
                "message.timeout.ms=60000",
            )
            began = time.monotonic()
            operator.write(ROLLED.format(requests=requests, width=width, port=port))
            before = ready_generation(
                operator.until("Cluster", "bench", lambda c, past=before: ready_generation(c) > past, 600)
            )
            result[figure] = time.monotonic() - began
            try:
                producer.end()
            except Failure:
                errors += 1
        return {**result, "share": result["wide_s"] / result["serial_s"], "errors": errors}
    finally:
        operator.stop()
        shutil.rmtree(folder, ignore_errors=True)


def operator_benchmark(name, measure, rows, repeat=False):
    """Returns a benchmark of the operator.

    `measure` receives a directory and the Sizes, and returns one result.
    """

    def results(trial):
        return [measure(trial.directory, trial.sizes) for _ in range(trial.sizes.starts if repeat else 1)]

    return Benchmark(f"operator-{name}", results, "operator", rows, servers=("dohle",), slow=True)


CLIENT_ERRORS = Row("Client errors", "errors", "", limit=0)
_ROLL_DETAILS = [
    Row("Restart in waves", "wide_s", "s"),
    Row("Restart one at a time", "serial_s", "s"),
    CLIENT_ERRORS,
]
BENCHMARKS = [
    operator_benchmark(
        "start",
        lambda base, _: start(base),
        [Row("Time from the start to the first reconciliation", "ms", "ms", limit=200)],
        repeat=True,
    ),
    operator_benchmark(
        "record",
        lambda base, _: first_record(base),
        [Row("Time from the start to the first acknowledged record", "ms", "ms", limit=1000)],
        repeat=True,
    ),
    operator_benchmark(
        "change",
        lambda base, _: change(base),
        [Row("Time from a changed file to the new partition", "ms", "ms", limit=1000)],
        repeat=True,
    ),
    operator_benchmark(
        "idle", lambda base, _: idle(base), [Row("Resident memory when idle", "mib", "MiB", limit=20)]
    ),
    operator_benchmark(
        "topics",
        lambda base, sizes: many(base, sizes.many_partitions),
        [
            Row("Time until 10,000 new Topics are ready", "s", "s", limit=60),
            Row("Resident memory with 10,000 Topics", "mib", "MiB", limit=64),
        ],
    ),
    operator_benchmark(
        "roll",
        lambda base, _: roll(base),
        [
            Row("Restart nine brokers in waves, relative to one at a time", "share", "", limit=1 / 3),
            *_ROLL_DETAILS,
        ],
    ),
    operator_benchmark(
        "roll-pods",
        lambda base, _: roll(base, POD_START_S),
        [Row("The same restart with brokers that take 5 s to start", "share", "", limit=0.4), *_ROLL_DETAILS],
    ),
]
