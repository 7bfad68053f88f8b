"""Runs the stream clients as applications inside the cluster, and measures how much they are disturbed.

The clients are programs of this machine, because an image with Java or Python would be slow to build. They
run in the network namespace of a Pod and with its resolv.conf, so they use the cluster's DNS and kube-proxy.
"""

import collections
import time

from e2e import deadlines
from e2e.traffic import RATE, RETRIABLE, commit_error
from e2e.world import client_pod, pod_ready
from harness import history
from harness.scenario import equal, eventually
from interop import jvm

# The times are in seconds. `at` is the time of day at which the slowest record was sent, to search the logs.
Disturbance = collections.namedtuple("Disturbance", "acknowledgement at pause errors")

_JAVA_OPTIONS = [
    "-Xmx128m",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
]


def _enter_pod(world):
    """Starts a Pod that outlasts a drain, and returns the words that run a command in its network."""
    labels = {"app": "application"}
    template = {"metadata": {"labels": labels}, "spec": client_pod()["spec"]}
    world.apply(
        {
            "apiVersion": "apps/v1",
            "kind": "DaemonSet",
            "metadata": {"name": "application"},
            "spec": {"selector": {"matchLabels": labels}, "template": template},
        }
    )
    (pod,) = eventually(
        lambda: [*filter(pod_ready, world.objects("Pod", "app=application"))],
        "the Pod of the clients is Ready",
        deadlines.POD_BACK,
    )
    resolver = world.scratch / "resolv.conf"
    resolver.write_text(world.kubectl("exec", pod["metadata"]["name"], "--", "cat", "/etc/resolv.conf")[1])
    container = pod["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
    network = world.lab.network_of(pod["spec"]["nodeName"], container)
    script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
    return ["nsenter", f"--net={network}", "unshare", "--mount", "sh", "-c", script, resolver]


class PodClients:
    """Runs a Java and a librdkafka client on one topic, each with a producer and a consumer group.

    They connect with TLS and trust the authorities in the file `trust`. They keep their default timeouts and
    backoffs. The producers are idempotent, without which librdkafka does not keep the order of the records.
    """

    def __init__(self, world, bootstrap, trust, topic, partitions):
        self._bootstrap, self._topic, self._partitions = bootstrap, topic, partitions
        self._in_pod = _enter_pod(world)
        self._librdkafka = {"security.protocol": "SSL", "ssl.ca.location": trust}
        java = {"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": trust}
        with world.outer_network():
            commands = {
                "java": history.configured(jvm.command("Stream", options=_JAVA_OPTIONS), java),
                "librdkafka": history.librdkafka(self._librdkafka),
            }
        self._streams = []
        for name, command in commands.items():
            argv, log = [*self._in_pod, *command], world.scratch / f"{name}.log"
            stream = history.Stream(argv, bootstrap, topic, partitions, name, log, RATE, f"readers.{name}")
            world.cleanup.callback(stream.kill)
            self._streams.append(stream)
        self._await_progress("at first")
        # The number of acknowledgements, reads and errors of each stream that measure() has covered.
        self._covered = {
            stream.name: (len(stream.acks()), len(stream.reads()), 0) for stream in self._streams
        }

    def _await_progress(self, what):
        for stream in self._streams:
            stream.await_progress(what, deadlines.POD_BACK)

    def measure(self, what):
        """Waits until all clients progress, and returns the Disturbance of each since the previous call."""
        self._await_progress(f"after {what}")
        return {stream.name: self._measure(stream) for stream in self._streams}

    def _measure(self, stream):
        acks, reads, errors = stream.acks(), stream.reads(), stream.errors()
        old_acks, old_reads, old_errors = self._covered[stream.name]
        self._covered[stream.name] = len(acks), len(reads), len(errors)
        slowest = max(acks[old_acks:], key=lambda ack: ack.acked_us - ack.sent_us)
        sent_at = time.time() - time.monotonic() + slowest.sent_us / 1e6
        # A consumer that stalls in one partition is paused, even if it reads the others.
        previous, pause_us = {}, 0
        for index, (partition, read_us) in enumerate(reads):
            if index >= old_reads:
                pause_us = max(pause_us, read_us - previous[partition])
            previous[partition] = read_us
        return Disturbance(
            acknowledgement=(slowest.acked_us - slowest.sent_us) / 1e6,
            at=time.strftime("%H:%M:%S", time.localtime(sent_at)) + f".{int(sent_at % 1 * 10)}",
            pause=pause_us / 1e6,
            errors=[line for line in errors[old_errors:] if commit_error(line) not in RETRIABLE],
        )

    def finish(self):
        """Stops the clients. Every record must be stored once and in order, and both groups must read it."""

        def complete_logs():
            logs = history.read_logs(
                self._bootstrap, self._topic, self._partitions, self._librdkafka, launcher=self._in_pod
            )
            # A new leader exposes the last records only after its followers have fetched from it.
            history.check_producers(self._streams, logs)
            return logs

        def read():
            return eventually(complete_logs, "the logs match the producers", deadlines.CHANGE_SEEN, 1)

        equal([], history.finish(self._streams, read, deadlines.KCAT), "records that were refused")
