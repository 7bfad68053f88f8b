"""Repeats a load until a server's cost is stable, so that the benchmarks compare steady states."""

import statistics
import time

from bench.engine import machine

COMPARED_WINDOWS = 2
MAX_IMPROVEMENT = 0.05
MAX_COMPILER_SHARE = 0.05


def is_stable(costs, compiler_share):
    """Returns whether the warm-up can end, given the cost of each window so far.

    `compiler_share` is the JIT compiler's share of the server's CPU time in the last window. A flat cost
    alone proves nothing, because the cost is also flat while the compiler takes all spare CPU time.
    """
    if len(costs) < 2 * COMPARED_WINDOWS or compiler_share > MAX_COMPILER_SHARE:
        return False
    earlier, latest = costs[-2 * COMPARED_WINDOWS : -COMPARED_WINDOWS], costs[-COMPARED_WINDOWS:]
    return statistics.mean(latest) >= (1 - MAX_IMPROVEMENT) * statistics.mean(earlier)


def warm_up(window, pids, limit_s, say):
    """Calls window(), which runs the load and returns its cost, until the cost is stable or `limit_s` has
    passed.

    Returns the values that describe the warm-up in a result.
    """
    began, costs, stable = time.monotonic(), [], False
    while not stable and time.monotonic() - began < limit_s:
        total_s, compiler_s = machine.cpu_s(pids), machine.compiler_cpu_s(pids)
        costs.append(window())
        share = max(machine.compiler_cpu_s(pids) - compiler_s, 0) / (machine.cpu_s(pids) - total_s)
        say(f"warming up: the cost is {costs[-1]:.3g}, of which the JIT compiler takes {share:.0%}")
        stable = is_stable(costs, share)
    return {"warmup_s": time.monotonic() - began, "stable": stable, "compiler_share": share}
