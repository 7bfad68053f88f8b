"""Uses the host's kcat to reach a broker in a minimal system, so that the system needs no packages for a
client.
"""

import json

from harness.process import run
from harness.scenario import eventually

# The tests check the documented address. All but the README tests give the broker its own network namespace.
ADDRESS = "localhost:9092"


class Client:
    """Runs kcat in the network namespace of `server`, which is a system.Process."""

    def __init__(self, server):
        self._server = server

    def _kcat(self, *arguments, stdin=None):
        return run(
            ["nsenter", "--net", f"--target={self._server.pid}", "kcat", "-b", ADDRESS, *arguments],
            stdin=stdin,
            timeout_s=600,
        )[1]

    def wait_until_ready(self, topics=(), timeout_s=600):
        """Waits until a broker responds and all partitions of `topics` have a leader."""

        def ready():
            metadata = json.loads(self._kcat("-L", "-J"))
            led = {
                t["topic"]
                for t in metadata["topics"]
                if t["partitions"] and all(p["leader"] >= 0 for p in t["partitions"])
            }
            return metadata["brokers"] and led >= set(topics)

        eventually(ready, f"the broker at {ADDRESS} is ready", timeout_s, interval_s=1)
        return self

    def produce(self, topic, record):
        self._kcat("-P", "-t", topic, stdin=f"{record}\n")

    def consume(self, topic):
        """Returns all records of the topic."""
        return self._kcat("-C", "-t", topic, "-o", "beginning", "-e", "-q").splitlines()
