"""Defines the benchmarks. Each module of this package lists its benchmarks in BENCHMARKS."""

import importlib
import pkgutil

from bench.engine.benchmark import SECTIONS


def all_benchmarks():
    """Returns the benchmarks of all modules in the order of their sections."""
    modules = [
        importlib.import_module(f"{__name__}.{module.name}") for module in pkgutil.iter_modules(__path__)
    ]
    found = [benchmark for module in modules for benchmark in module.BENCHMARKS]
    return sorted(found, key=lambda benchmark: SECTIONS.index(benchmark.section))
