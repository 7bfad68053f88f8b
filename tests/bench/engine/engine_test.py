#!/usr/bin/env python3
"""Tests the order of the measurements, the continuation of a run, noisy figures, and the end of a warm-up."""

import itertools
import pathlib
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:1] = [str(TESTS), str(TESTS / "support")]
from bench.engine import runner, spread, warmup  # noqa: E402
from bench.engine.benchmark import CLUSTER, NODE, Benchmark, Row  # noqa: E402
from bench.engine.results import Results  # noqa: E402
from bench.engine.sizes import Sizes  # noqa: E402
from bench.engine.trial import SharedServers  # noqa: E402


class RunnerTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.base = pathlib.Path(directory.name)
        self.path = self.base / "results.json"
        Results({}).write(self.path)
        self.calls = []

    def benchmark(self, name, errors=(), **options):
        """Returns a benchmark whose first calls raise `errors`. None stands for a successful call."""
        errors = list(errors)

        def measure(trial):
            self.calls.append(f"{name} {trial.kind}")
            if errors and (error := errors.pop(0)):
                raise error
            return [{"value": len(self.calls)}]

        return Benchmark(name, measure, "everyday", [], **options)

    def run_all(self, benchmarks, kinds=("dohle",)):
        self.calls.clear()
        steps = runner.schedule(benchmarks, kinds, Sizes())
        runner.run(
            steps, Results.read(self.path), self.path, Sizes(), SharedServers(self.base, {}), lambda _: None
        )
        return Results.read(self.path)

    def test_clusters_run_alone_and_single_nodes_take_turns(self):
        self.run_all(
            [
                self.benchmark("node", uses=NODE, rounds=True),
                self.benchmark("a", uses=CLUSTER),
                self.benchmark("b", uses=CLUSTER),
            ],
            ("dohle", "apache", "bare"),
        )
        self.assertEqual(
            self.calls, ["a dohle", "b dohle", "a apache", "b apache", *["node dohle", "node apache"] * 3]
        )

    def test_a_failure_ends_only_its_measurement_and_is_repeated_later(self):
        benchmarks = [self.benchmark("flaky", [None, KeyError("bug")], rounds=True), self.benchmark("good")]
        results = self.run_all(benchmarks)
        self.assertEqual(self.calls, ["flaky dohle", "flaky dohle", "good dohle"])
        self.assertIsNone(results.median("flaky", "dohle", "value"))
        self.assertIn("bug", results.failures()[0][2])

        results = self.run_all(benchmarks)
        self.assertEqual(self.calls, ["flaky dohle"] * 3)
        self.assertEqual(
            (
                results.failures(),
                results.median("flaky", "dohle", "value"),
                results.median("good", "dohle", "value"),
            ),
            ([], 2, 3),
        )

    def test_an_interrupted_run_keeps_its_complete_measurements(self):
        benchmarks = [
            self.benchmark("first"),
            self.benchmark("second", [None, KeyboardInterrupt()], rounds=True),
        ]
        with self.assertRaises(KeyboardInterrupt):
            self.run_all(benchmarks)
        self.assertEqual(len(self.run_all(benchmarks).of("second", "dohle")), 3)
        self.assertNotIn("first dohle", self.calls)

    def test_a_figure_is_repeated_until_it_is_clear_or_has_the_most_samples(self):
        def benchmark(name, **samples):
            values = {kind: itertools.cycle(numbers) for kind, numbers in samples.items()}
            return Benchmark(
                name, lambda t: [{"ms": next(values[t.kind])}], "everyday", [Row("", "ms", "ms")]
            )

        benchmarks = [
            benchmark("clear", dohle=[1], apache=[2]),
            benchmark("stall", dohle=[50, 1, 1, 1, 1, 1], apache=[2]),
            benchmark("equal", dohle=[1, 3], apache=[2]),
        ]
        results = self.run_all(benchmarks, ("dohle", "apache"))
        self.assertEqual([len(results.of(b.name, "dohle")) for b in benchmarks], [3, 6, 9])


class SpreadTest(unittest.TestCase):
    def clear(self, unit="ms", **samples):
        return spread.clear_kinds(Row("", "", unit), samples)

    def test_one_sample_is_enough_only_for_a_size(self):
        self.assertEqual(self.clear(dohle=[1], apache=[100]), set())
        self.assertEqual(self.clear("MiB", dohle=[1], apache=[100]), {"dohle", "apache"})

    def test_overlapping_brokers_omit_the_row(self):
        self.assertEqual(self.clear(dohle=[5, 6, 7], apache=[6.5, 8, 9], bare=[1, 1, 1]), set())

    def test_an_overlapping_bare_loop_omits_only_its_own_figure(self):
        samples = {"dohle": [7, 8, 23], "apache": [117, 142, 178], "bare": [16, 33, 33]}
        self.assertEqual(self.clear(**samples), {"dohle", "apache"})

    def test_a_figure_without_a_comparison_needs_a_small_spread(self):
        self.assertEqual(self.clear(dohle=[9, 10, 13]), {"dohle"})
        self.assertEqual(self.clear(dohle=[9, 10, 15]), set())
        self.assertEqual(self.clear(dohle=[9, 10, 13], apache=[100]), {"dohle"})

    def test_a_ratio_must_differ_from_one_or_be_precise(self):
        self.assertEqual(self.clear("times", dohle=[0.8, 0.9, 1.1]), set())
        self.assertEqual(self.clear("times", dohle=[1.2, 1.3, 1.4]), {"dohle"})
        self.assertEqual(self.clear("times", dohle=[0.98, 1, 1.02]), {"dohle"})


class WarmupTest(unittest.TestCase):
    def test_a_flat_cost_is_stable(self):
        self.assertTrue(warmup.is_stable([9, 5, 2.0, 2.1, 2.0, 2.05], 0.01))

    def test_a_falling_cost_is_not_stable(self):
        self.assertFalse(warmup.is_stable([2.4, 2.3, 2.2, 2.1], 0.01))

    def test_a_flat_cost_is_not_stable_while_the_compiler_works(self):
        self.assertFalse(warmup.is_stable([2, 2, 2, 2], 0.3))

    def test_few_windows_are_not_stable(self):
        self.assertFalse(warmup.is_stable([2, 2, 2], 0))


if __name__ == "__main__":
    unittest.main()
