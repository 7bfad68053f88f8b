"""Runs the operator in local mode."""

import json
import re

from .processes import DemoError, Process, choose_port, http_get


def write_json(path, *documents):
    """Replaces a file atomically with JSON documents, which are also valid YAML."""
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_name(f".{path.name}.new")
    draft.write_text("---\n".join(json.dumps(document, indent=1) + "\n" for document in documents))
    draft.rename(path)


class LocalCluster:
    """Starts the operator from the directory `programs` on the given resources, and keeps its state in
    `directory`.
    """

    def __init__(self, directory, programs, resources, logs):
        for name in ("dohle-operator", "dohle-broker", "dohle"):
            if not (programs / name).exists():
                raise DemoError(f"{programs} does not contain {name}. Build it with `make programs`.")
        # Each broker listens on these ports of its own loopback address, so they conflict only with a program
        # that listens on all addresses. Local mode gives no Pod the address of the probe.
        for port, user in ((9093, "the controllers"), (9404, "the metrics of the brokers")):
            choose_port(port, user, host="127.255.255.254")
        self.directory = directory
        self.apply(resources)
        self.process = Process(
            "operator",
            [programs / "dohle-operator", "--local", directory, "--plain", "--ui", "--metrics-port", "0"],
            logs,
        )

    def apply(self, resources):
        """Replaces the manifests. The operator notices the change within a second."""
        write_json(self.directory / "demo.yaml", *resources)

    def address(self):
        """Returns the host:port of the operator's HTTP server, or None if it has not started yet."""
        path = self.directory / ".dohle/http-address"
        return path.read_text() if path.exists() else None

    def page_url(self):
        """Returns the address of the page of `dohle ui`, or None if the operator has not printed it yet."""
        printed = re.findall(r"http://[\d.:]+/#\w+(?=\s)", self.process.output())
        return printed[-1] if printed else None

    def objects(self, *kinds):
        """Returns the resources of these kinds, or an empty list if the operator does not respond."""
        body = self.address() and http_get(f"http://{self.address()}/objects")
        return [thing for thing in json.loads(body or "[]") if thing["kind"] in kinds]

    def wait_until_ready(self, count):
        """Waits until `count` Clusters and Topics are Ready."""

        def ready():
            conditions = [
                c
                for thing in self.objects("Cluster", "Topic")
                for c in thing.get("status", {}).get("conditions", [])
            ]
            return sum(c["type"] == "Ready" and c["status"] == "True" for c in conditions) >= count

        self.process.wait_until(ready, "the cluster and its topics")
