"""Compares the estimates of the recording rules with the time at which the predicted event really happens."""

import math
import time

from demo.monitoring import broker_targets
from harness.prometheus import SCRAPE_INTERVAL_S, Prometheus, Target
from harness.scenario import check, eventually
from local.world import LONG, ROOT

# Scrapes, rule evaluations, commits and retention checks each delay an observation by a second or two.
TOLERANCE_S = 8 + 2 * SCRAPE_INTERVAL_S


def start_prometheus(world):
    """Returns a Prometheus with the recording rules that scrapes the present brokers, until the World is
    closed.
    """
    targets = [Target(found["targets"][0], found["labels"]) for found in broker_targets(world.objects("Pod"))]
    rules = [ROOT / f"dashboards/rules/{name}.yaml" for name in ("recording", "estimates")]
    return world.cleanup.enter_context(Prometheus(world.scratch / "prometheus", targets, rules))


def predicted_time(prometheus, estimate):
    """Waits until the series `estimate` is finite, and returns the Unix time that it predicts."""
    rows = eventually(
        lambda: prometheus.query(f"({estimate} < Inf) + timestamp({estimate})"),
        f"{estimate} is finite",
        LONG,
        0.5,
    )
    return min(row.value for row in rows)


def check_prediction(what, made, predicted, happened):
    """Fails unless the prediction from the time `made` was early enough to be useful and came true."""
    text = f"{what} was predicted after {predicted - made:.1f} s and happened after {happened - made:.1f} s"
    print(text)
    check(happened - made > 15 and math.isclose(predicted - made, happened - made, abs_tol=TOLERANCE_S), text)


def time_of(condition, what):
    """Waits for the condition, and returns the Unix time at which it became true."""
    eventually(condition, what, LONG, 0.5)
    return time.time()
