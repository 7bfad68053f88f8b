"""Decides the order of the measurements, and runs them."""

import time
import traceback

from bench.engine.benchmark import CLUSTER, NODE, TLS_NODE
from bench.engine.trial import Trial, new_directory
from harness.process import Failure


def rounds_of(benchmark, sizes):
    if not benchmark.rounds:
        return 1
    return sizes.noisy_rounds if "bare" in benchmark.servers else sizes.rounds


def applies(benchmark, kind):
    """Returns whether a benchmark measures a server. The baseline is another build of Dohle's broker."""
    if kind == "baseline":
        return "dohle" in benchmark.servers and benchmark.section not in (
            "operator",
            "large-clusters",
            "tiered-storage",
            "backup",
            "link",
        )
    return kind in benchmark.servers


def schedule(benchmarks, kinds, sizes):
    """Returns the steps of a run as (benchmark, kind), with one step for each round.

    Each cluster serves all its benchmarks in a row. The single nodes take turns instead, so that a slow phase
    of the machine affects all of them alike.
    """
    steps = [
        (b, kind)
        for kind in kinds
        for b in benchmarks
        if b.uses == CLUSTER
        for _ in range(rounds_of(b, sizes))
    ]
    for uses in (TLS_NODE, NODE, None):
        steps += [
            (b, kind)
            for b in benchmarks
            if b.uses == uses
            for _ in range(rounds_of(b, sizes))
            for kind in kinds
        ]
    return [(benchmark, kind) for benchmark, kind in steps if applies(benchmark, kind)]


def run(steps, results, path, sizes, shared, say):
    """Runs the steps whose measurement is not complete in `results`, and saves `results` to `path` after
    each.

    A failure is recorded, and ends only the measurement of that benchmark on that server.
    """
    steps = [(b, kind) for b, kind in steps if not results.is_complete(b.name, kind, rounds_of(b, sizes))]
    for benchmark, kind in steps:
        results.discard(benchmark.name, kind)
    warmed = set()
    for benchmark, kind in steps:
        if results.has_failed(benchmark.name, kind):
            continue

        def report(text, prefix=f"{benchmark.name}, {kind}"):
            say(f"{prefix}: {text}")

        began, measured, failure = time.monotonic(), [], None
        try:
            shared.prepare_for(benchmark.uses, kind)
            with new_directory(shared.base) as directory:
                measured = benchmark.measure(
                    Trial(kind, directory, sizes, shared, report, (benchmark.name, kind) in warmed)
                )
            if benchmark.uses:
                warmed.add((benchmark.name, kind))
            for result in measured:
                point = f"{result['x']}: " if benchmark.axis else ""
                report(
                    point
                    + ", ".join(
                        f"{row.key} {result[row.key]:.4g}" for row in benchmark.rows if row.key in result
                    )
                )
        except Exception as error:  # A run takes long, so even a bug in one benchmark must not end it.
            failure = str(error) if isinstance(error, Failure) else "".join(traceback.format_exception(error))
            report(f"FAILED: {failure}")
            shared.close()  # The state of the servers is unknown.
            warmed.clear()
        results.add(benchmark.name, kind, measured, time.monotonic() - began, failure)
        results.write(path)
