"""Compares the tool `dohle` with kafka-topics.sh and kcat. All of them use the same Dohle broker."""

import os
import subprocess
import time

from bench.engine.benchmark import NODE, Benchmark, Row
from bench.engine.servers import class_path
from harness import packages
from harness.process import run
from harness.scenario import equal
from harness.tool import DOHLE

TOPICS = 100
RECORD_BYTES = 100
# By default, kcat pauses whenever its queue is full. These settings trade memory for speed.
KCAT_TUNING = [
    "-Xqueued.min.messages=10000000",
    "-Xqueued.max.messages.kbytes=2000000",
    "-Xfetch.wait.max.ms=10",
]
# These are the options that kafka-topics.sh passes to the JVM.
JAVA = [
    "java",
    "-Xmx256M",
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-XX:MaxInlineLevel=15",
    "-Djava.awt.headless=true",
]


def _execute(argv, output=os.devnull):
    """Runs a command, and returns its duration in milliseconds."""
    with open(output, "wb") as file:
        began = time.monotonic()
        subprocess.run(argv, stdout=file, stderr=subprocess.PIPE, check=True, timeout=120)
        return (time.monotonic() - began) * 1000


def _peak_mib(trial, argv, records):
    """Checks that a consumer prints all records, and returns its peak resident memory."""
    output, peak = trial.directory / "output", trial.directory / "peak"
    # The peak of a direct child would include the memory that it inherits from Python.
    _execute([packages.command("time", "time"), "-f", "%M", "-o", peak, *argv], output)
    equal(records * (RECORD_BYTES + 1), output.stat().st_size, f"the bytes that {argv[0]} printed")
    output.unlink()
    return int(peak.read_text()) / 1024


def _list_topics(trial):
    address = ["--bootstrap-server", f"127.0.0.1:{trial.node.port}"]
    names = [trial.new_name() for _ in range(TOPICS)]
    run([DOHLE, "topic", "create", *names, *address])
    dohle = [DOHLE, "topic", "list", *address]
    java = [*JAVA, "-cp", class_path(), "org.apache.kafka.tools.TopicCommand", "--list", *address]
    for argv in (dohle, java):
        equal(set(), set(names) - set(run(argv)[1].split()), f"the topics that {argv[0]} omits")
    times = [(_execute(dohle), _execute(java)) for _ in range(trial.sizes.rounds)]
    run([DOHLE, "topic", "delete", *names, "--yes", *address])
    return [{"ms": ms, "java_ms": java_ms, "percent": 100 * ms / java_ms} for ms, java_ms in times]


def _fill(trial, topic, records):
    """Writes the records, and returns the commands with which dohle and kcat read them."""
    address, path = f"127.0.0.1:{trial.node.port}", trial.directory / "input"
    with path.open("w") as file:
        file.writelines(f"{number}:{number:0{RECORD_BYTES}}\n" for number in range(records))
    kcat = [packages.command("kcat", "kcat"), "-b", address, "-t", topic]
    run([*kcat, "-P", "-K:", "-Xlinger.ms=100", "-l", path])
    path.unlink()
    # With a count, kcat does not have to wait for an empty response at the end.
    return [DOHLE, "topic", "consume", topic, "-b", address], [*kcat, "-C", "-q", "-c", str(records)]


def _consume(trial):
    records, memory, results = trial.sizes.printed_records, {}, []
    for key, count, partitions in (("small_mib", records // 10, 8), ("wide_mib", records, 1000)):
        with trial.new_topic(trial.node, partitions) as topic:
            memory[key] = _peak_mib(trial, _fill(trial, topic, count)[0], count)
    with trial.new_topic(trial.node, 8) as topic:
        dohle, kcat = _fill(trial, topic, records)
        memory.update(mib=_peak_mib(trial, dohle, records), kcat_mib=_peak_mib(trial, kcat, records))
        trial.await_deletions()
        os.sync()  # Otherwise the flush of the records would become part of the measurement.
        untuned_ms = _execute(kcat)
        for _ in range(trial.sizes.rounds):
            ms, kcat_ms = _execute(dohle), min(untuned_ms, _execute([*kcat, *KCAT_TUNING]))
            results.append({"ms": ms, "kcat_ms": kcat_ms, "percent": 100 * ms / kcat_ms, **memory})
    return results


BENCHMARKS = [
    Benchmark(
        "cli-list",
        _list_topics,
        "command-line",
        [
            Row(f"List {TOPICS} topics with `dohle`", "ms", "ms"),
            Row(f"List {TOPICS} topics with `kafka-topics.sh`", "java_ms", "ms"),
            Row("Time of `dohle` relative to `kafka-topics.sh`", "percent", "%", limit=5),
        ],
        uses=NODE,
        servers=("dohle",),
    ),
    Benchmark(
        "cli-consume",
        _consume,
        "command-line",
        [
            Row("Print the records of 8 partitions with `dohle`", "ms", "ms"),
            Row("Print the records of 8 partitions with kcat", "kcat_ms", "ms"),
            Row("Time of `dohle` relative to kcat", "percent", "%", limit=100),
            Row("Peak memory of `dohle` for a tenth of the records", "small_mib", "MiB"),
            Row("Peak memory of `dohle` for all records", "mib", "MiB", limit=40),
            Row("Peak memory of `dohle` for all records in 1,000 partitions", "wide_mib", "MiB", limit=40),
            Row("Peak memory of kcat for all records, with its default settings", "kcat_mib", "MiB"),
        ],
        uses=NODE,
        servers=("dohle",),
    ),
]
