"""Measures the time until a partition accepts records again after its leader has frozen or has been
cut off.
"""

import time

from bench.engine.benchmark import CLUSTER, Benchmark, Row
from harness import network
from harness.silent_failure import cut_off, frozen, place_victim, seconds_until_served

SETTLE_S = 3  # This is longer than the time after which a node connects again to send its pings.


def _failovers(trial, cluster, fail, is_controller):
    results = []
    for _ in range(1 if trial.kind == "apache" else trial.sizes.failovers):
        topic = trial.new_name()
        victim = place_victim(cluster, topic, leads=True, is_controller=is_controller)
        time.sleep(SETTLE_S)
        results.append({"led_s": seconds_until_served(cluster, topic, fail(victim))})
        trial.say(f"node {victim.node_id} has failed: {results[-1]}")
        # Dohle is more patient with a process that has recently paused. A new process has no such history.
        if trial.kind != "apache":
            cluster.restart(victim)
        cluster.await_brokers(120)
        cluster.await_whole(timeout_s=120)
    return results


def _frozen_leader(trial):
    return _failovers(trial, trial.cluster, frozen, is_controller=False)


def _frozen_controller(trial):
    return _failovers(trial, trial.cluster, frozen, is_controller=True)


def _cut_off_leader(trial):
    network.check_privileges()
    with network.private_namespaces(), trial.new_cluster(network=network.Namespaces()) as cluster:
        return _failovers(trial, cluster, cut_off, is_controller=False)


def _benchmark(name, measure, failure, **options):
    return Benchmark(
        name,
        measure,
        "failover",
        [Row(f"{failure}: time until a new leader serves", "led_s", "s", limit=2, steady=True)],
        **options,
    )


BENCHMARKS = [
    _benchmark("frozen-leader", _frozen_leader, "The leader is frozen", uses=CLUSTER),
    _benchmark(
        "frozen-controller",
        _frozen_controller,
        "The leader is frozen, and it is the active controller",
        uses=CLUSTER,
    ),
    # A cluster of Apache Kafka in namespaces would take a minute longer, and it treats both failures alike.
    _benchmark("cut-off-leader", _cut_off_leader, "The leader is cut off", servers=("dohle",)),
]
