"""Decides the order of the measurements, and runs them."""

import itertools
import time
import traceback

from bench.engine import spread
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


def repetitions(steps, results, sizes):
    """Returns those of the distinct `steps` that have a noisy figure with fewer samples than the limit."""
    return [
        (benchmark, kind)
        for benchmark, kind in steps
        if any(
            kind in figure.wanted and len(figure.samples[kind]) < sizes.max_samples
            for figure in spread.figures(results, benchmark)
        )
    ]


def run(steps, results, path, sizes, shared, say):
    """Runs the steps whose measurement is not complete in `results`, and repeats those with noisy figures.

    It saves `results` to `path` after each step. A failure is recorded, and ends only the measurement of that
    benchmark on that server.
    """
    missing = [(b, kind) for b, kind in steps if not results.is_complete(b.name, kind, rounds_of(b, sizes))]
    for benchmark, kind in missing:
        results.discard(benchmark.name, kind)
    warmed = set()

    def run_step(benchmark, kind):
        if results.has_failed(benchmark.name, kind):
            return

        def report(text):
            say(f"{benchmark.name}, {kind}: {text}")

        began, measured, failure = time.monotonic(), [], None
        try:
            shared.prepare_for(benchmark.uses, kind)
            with new_directory(shared.base) as directory:
                measured = benchmark.measure(
                    Trial(kind, directory, sizes, shared, report, (benchmark.name, kind) in warmed)
                )
            if benchmark.rounds and benchmark.uses in (NODE, TLS_NODE):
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

    # A benchmark is repeated while its nodes are still warm. The clusters run one after the other, so their
    # figures can be compared only after the last one.
    for _, group in itertools.groupby(steps, lambda step: step[0].uses == CLUSTER or step[0].name):
        group = list(group)
        for step in group:
            if step in missing:
                run_step(*step)
        distinct = list({(b.name, kind): (b, kind) for b, kind in group}.values())
        for _ in range(sizes.max_samples - 1):
            again = repetitions(distinct, results, sizes)
            if any(benchmark.leaves_load for benchmark, _ in again):
                shared.close()
            for step in again:
                run_step(*step)
