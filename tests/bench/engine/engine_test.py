#!/usr/bin/env python3
"""Tests the order of the measurements, the continuation of a run, and the end of a warm-up."""

import pathlib
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:1] = [str(TESTS), str(TESTS / "support")]
from bench.engine import runner, warmup  # noqa: E402
from bench.engine.benchmark import CLUSTER, NODE, Benchmark  # noqa: E402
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
