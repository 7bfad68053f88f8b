"""Defines the nearest equivalents of the operations on Apache Kafka. Each function takes a Trial."""

import contextlib
import json

from clients.trial import PARTITIONS
from harness.cluster import APACHE, BROKER
from harness.scenario import eventually
from interop import tools
from local.world import LONG

# The operations on Dohle use the same times.
BETWEEN_BROKERS_S = 10
BACKLOG_S = 3
_METADATA_AGE_S = 300  # Most clients of Apache Kafka notice a growth only after this time.


def rolling_restart(trial):
    """Each broker is stopped and started in turn, ten seconds after the previous one is in sync."""
    _restart_each(trial, lambda node: node.stop())


def killed_broker(trial):
    """Each broker is killed and started in turn."""
    _restart_each(trial, lambda node: node.kill())


def _restart_each(trial, stop):
    cluster = trial.start_on_apache()
    for node in cluster.brokers():
        stop(node)
        node.start()
        cluster.await_whole(timeout_s=LONG)
        cluster.state.elect_preferred()
        trial.keep_running(BETWEEN_BROKERS_S)


def reassignment(trial):
    """`kafka-reassign-partitions.sh` moves a quarter of the replicas to a fourth broker and back, and that
    broker stops.
    """
    cluster = trial.start_on_apache()
    scripts = trial.cleanup.enter_context(contextlib.closing(tools.Tools(cluster)))
    before = {
        (name, index): partition.replicas
        for name, partitions in cluster.state.topics().items()
        for index, partition in partitions.items()
    }

    def reassign(replicas):
        plan = trial.directory / "reassignment.json"
        moves = [{"topic": t, "partition": p, "replicas": ids} for (t, p), ids in replicas.items()]
        plan.write_text(json.dumps({"version": 1, "partitions": moves}))
        scripts.ask(tools.REASSIGN, "--execute", "--reassignment-json-file", plan)
        eventually(lambda: "No partition" in scripts.ask(tools.REASSIGN, "--list"), "the moves end", LONG, 1)
        cluster.state.elect_preferred()

    added = cluster.add(4, APACHE, BROKER).start()
    cluster.await_brokers()
    # The fourth partition loses its leader, because that broker always leads another partition of the topic.
    moved = {(t, p): (p + 1) % 4 for t, p in before}
    reassign({key: [4 if i == moved[key] else b for i, b in enumerate(ids)] for key, ids in before.items()})
    trial.keep_running(BETWEEN_BROKERS_S)
    reassign(before)
    added.stop()


def growth(trial):
    """`kafka-topics.sh --alter` adds the partitions, and the clients get five minutes to notice them."""
    scripts = trial.cleanup.enter_context(contextlib.closing(tools.Tools(trial.start_on_apache())))
    topics = "|".join(application.name for application in trial.applications)
    scripts.ask(tools.TOPIC, "--alter", "--topic", topics, "--partitions", 2 * PARTITIONS)
    trial.keep_running(_METADATA_AGE_S + 10)


def growth_and_second_group(trial):
    """`kafka-topics.sh --alter` adds the partitions, and the second group starts five minutes later."""
    growth(trial)
    trial.start_rereaders([each for each in trial.applications if not each.library.has_changelog])


def restart(trial):
    """The applications stop, and start again on the same cluster."""
    _restart_applications(trial, trial.stop_consumers)


def crash_and_restart(trial):
    """The consumers are killed, and the applications start again on the same cluster."""
    _restart_applications(trial, trial.kill_consumers)


def _restart_applications(trial, stop_consumers):
    cluster = trial.start_on_apache()
    stop_consumers()
    trial.keep_running(BACKLOG_S)
    trial.stop_producers()
    trial.start_consumers(cluster.bootstrap)
    trial.start_producers(cluster.bootstrap)
