"""Provides Site, which is a Cluster of three brokers under counted load, for a test that causes a disaster.

def test_something(site):
    site.start()
    site.kubectl("delete", "pod", "main-broker-1")
    site.recovered()
"""

import copy

from e2e import deadlines
from e2e.traffic import STREAM
from e2e.world import cluster, condition, is_ready, topic
from harness import history
from harness.scenario import eventually

CLUSTER, TOPIC, PARTITIONS = "main", "ledger", 3
_RATE = 30  # The records per second of the load.


class Site:
    """Owns the Cluster `main` and its Topic `ledger` in one namespace. Errors and timeouts raise Failure.

    The load is an idempotent producer. It may see errors during a disaster, but every record that was
    acknowledged must be in the topic afterwards, once and in order.
    """

    def __init__(self, world, namespace):
        self.world, self.namespace = world, namespace
        self.cluster_manifest = cluster(CLUSTER, brokers=3)
        self.topic_manifest = topic(TOPIC, CLUSTER, partitions=PARTITIONS, replicas=3)
        self._running = None
        self._streams = []

    def start(self, **spec):
        """Creates the Cluster with these additional fields, creates its Topic, and starts the load."""
        self.world.namespace(self.namespace)
        self.edit(**spec)
        self.healthy()
        self.apply(self.topic_manifest)
        self.world.ready("topics", TOPIC, deadlines.TOPIC_READY, self.namespace)
        self.start_load()
        return self

    def close(self):
        for stream in self._streams:
            stream.kill()
        self.kubectl("delete", "namespace", self.namespace, "--wait=false", "--ignore-not-found")

    def describe_failure(self):
        commands = (
            ["dohle", "status", CLUSTER],
            ["logs", "-l", f"dohle.dev/cluster={CLUSTER}", "--tail=15", "--prefix", "--ignore-errors"],
        )
        return "".join("".join(self.kubectl(*words, check=False)[1:]) for words in commands)

    # --- Commands

    def kubectl(self, *words, **options):
        """Runs kubectl in the namespace, and returns (exit code, standard output, standard error)."""
        return self.world.kubectl(*words, "-n", self.namespace, **options)

    def apply(self, *objects):
        self.world.apply(list(objects), self.namespace)

    def edit(self, **spec):
        """Replaces these fields of the Cluster's spec and applies the manifest. None removes a field."""
        merged = {**self.cluster_manifest["spec"], **copy.deepcopy(spec)}
        self.cluster_manifest["spec"] = {name: value for name, value in merged.items() if value is not None}
        self.apply(self.cluster_manifest)

    def lose_volumes(self, *brokers):
        """Deletes the claims and the Pods of `brokers`, and their volumes, which the operator might save."""
        claims = [f"data-{CLUSTER}-{broker}" for broker in brokers]
        volumes = [self.get("persistentvolumeclaims", name)["spec"]["volumeName"] for name in claims]
        self.kubectl(
            "delete",
            "--wait=false",
            *(f"pv/{name}" for name in volumes),
            *(f"pvc/{name}" for name in claims),
            *(f"pod/{CLUSTER}-broker-{broker}" for broker in brokers),
        )

    def remove_finalizers(self, *claims):
        """Lets the deletion of `claims` erase their volumes. The Cluster must be paused."""
        self.kubectl("patch", "pvc", *claims, "--type=merge", "-p", '{"metadata":{"finalizers":null}}')

    # --- Observations

    def get(self, kind, name):
        return self.world.api.get(kind, name, self.namespace)

    def until(self, predicate, what, timeout_s=deadlines.POD_BACK):
        """Waits until the Cluster satisfies `predicate`, and returns the Cluster."""
        return self.world.until("clusters", CLUSTER, predicate, what, timeout_s, self.namespace)

    def degraded(self, *reasons):
        """Waits until the Cluster is Degraded for one of `reasons`, and returns the condition's message."""

        def matches(found):
            return (condition(found, "Degraded") or {}).get("reason") in reasons

        return condition(self.until(matches, f"the Cluster is Degraded: {reasons}"), "Degraded")["message"]

    def healthy(self):
        """Waits until all requested brokers are ready and in sync, and the operator has nothing to do."""
        brokers = self.cluster_manifest["spec"]["brokers"]

        def settled(found):
            status = found.get("status", {})
            return (
                is_ready(found)
                and status.get("replicas") == status.get("readyReplicas") == brokers
                and not status.get("underReplicatedPartitions")
                and not status.get("offlinePartitions")
            )

        return self.until(settled, f"the Cluster is Ready with {brokers} brokers in sync", deadlines.ROLLED)

    # --- Clients

    def bootstrap(self):
        return self.world.bootstrap("external", CLUSTER, self.namespace)

    def kcat(self, *words, stdin=None):
        return self.world.kcat(self.bootstrap(), *words, stdin=stdin)

    def start_load(self):
        """Starts a producer unless one runs, and waits for new acknowledgements in every partition."""
        if self._running is None:
            name = f"load{len(self._streams)}"
            command = [self.world.python, STREAM]
            self._running = history.Stream(
                command,
                self.bootstrap(),
                TOPIC,
                PARTITIONS,
                name,
                self.world.directory / f"{self.namespace}-{name}.log",
                rate=_RATE,
                hasty=True,
            )
            self._streams.append(self._running)
        self._running.await_progress("under load", deadlines.POD_BACK)

    def stop_load(self):
        """Kills the producer.

        A test calls this after it has deleted the Services, whose node ports change.
        """
        if self._running is not None:
            self._running.kill()
            self._running = None

    def acknowledged(self):
        return sum(stream.count("acked") for stream in self._streams)

    def recovered(self):
        """Waits until the Cluster is healthy and accepts writes.

        Then stops the load and checks its records.
        """
        self.healthy()
        self.start_load()
        self.stop_load()

        def complete():
            logs = {partition: [] for partition in range(PARTITIONS)}
            text = self.kcat("-C", "-t", TOPIC, "-o", "beginning", "-e", "-q", "-f", "%p %o %s\n")
            for partition, offset, value in map(str.split, text.splitlines()):
                logs[int(partition)].append((int(offset), value))
            history.check_producers(self._streams, logs)
            return True

        # A new leader exposes the last records only after its followers have fetched from it.
        eventually(complete, "the topic contains every acknowledged record", deadlines.REQUEST, 1)
        self.world.note(f"All {self.acknowledged()} acknowledged records are in the topic.")
