"""Provides World, which is a directory of manifests together with the operator that applies them.

Tests observe a World as a user does, through files, output, commands and clients.
"""

import base64
import contextlib
import json
import os
import pathlib
import re
import urllib.request

from harness import packages
from harness.broker import answers, free_port
from harness.local_operator import node_pid, ready
from harness.process import PATIENCE, Child, Failure, run
from harness.scenario import check, equal, eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
# These timeouts in seconds only detect a hang, so they leave room for a loaded machine.
SOON = 60  # The timeout for a single action of the operator.
LONG = 180  # The timeout for an operation that involves several brokers in turn.
MEASURED_WITHIN_S = 5 + 2 * PATIENCE  # The operator measures lag and throughput every 5 s.


def executable():
    path = pathlib.Path(os.environ.get("DOHLE_OPERATOR") or ROOT / "build/bin/dohle-operator")
    if not os.access(path, os.X_OK):
        raise Failure(f"{path} does not exist. Build it first.")
    return path


def topic(name, cluster="main", **spec):
    where = {} if "bootstrapServers" in spec else {"cluster": cluster}
    return {
        "apiVersion": "dohle.dev/v1alpha1",
        "kind": "Topic",
        "metadata": {"name": name},
        "spec": {**where, **spec},
    }


def secret(name, data, type="Opaque", annotations=None):
    """Returns the manifest of a Secret. The values of `data` are texts or bytes."""
    encoded = {
        key: base64.b64encode(value.encode() if isinstance(value, str) else value).decode()
        for key, value in data.items()
    }
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "annotations": annotations or {}},
        "type": type,
        "data": encoded,
    }


def condition(thing, kind="Ready"):
    return next((c for c in thing.get("status", {}).get("conditions", []) if c["type"] == kind), {})


class World:
    def __init__(self, directory):
        self.directory = directory / "manifests"
        self.state = self.directory / ".dohle"
        self.log = directory / "operator.err"
        self.port = free_port()
        self.cleanup = contextlib.ExitStack()  # close() stops the clients that are registered here.
        self.operator = None
        self.directory.mkdir(parents=True)

    # The following methods manage the manifest files.

    def cluster(self, name="main", deletion="Retain", **spec):
        storage = {"volumes": [{"name": "data", "size": "1Gi"}], "deletionPolicy": deletion}
        return {
            "apiVersion": "dohle.dev/v1alpha1",
            "kind": "Cluster",
            "metadata": {"name": name},
            "spec": {
                "storage": storage,
                "listeners": [{"name": "internal", "port": self.port, "type": "Internal"}],
                **spec,
                # Only the tests that ask for it wait for clients.
                "roll": {"clientReconnectSeconds": 0, **spec.get("roll", {})},
            },
        }

    def write(self, name, *things):
        """Replaces a manifest atomically, as editors do.

        `things` is one text, or objects that are written as JSON.
        """
        text = (
            things[0]
            if isinstance(things[0], str)
            else "---\n".join(json.dumps(t, indent=1) + "\n" for t in things)
        )
        new = self.directory / f".{name}.new"
        new.write_text(text)
        new.rename(self.directory / name)

    def delete(self, name):
        """Deletes all resources that a manifest describes, and removes the manifest."""
        self.command("delete", self.directory / name)

    # The following methods control the operator.

    def start(self, *flags):
        self.operator = Child(
            [executable(), "--local", self.directory, "--plain", "--metrics-port", "0", *flags], self.log
        )
        self.operator.wait_for(
            lambda lines: any("metrics and health on" in line for line in lines),
            "the operator logs that it has started",
            SOON,
        )
        return self

    def stop(self):
        equal(0, self.operator.terminate(LONG), "the operator's exit code")
        self.operator = None

    def start_again(self, cluster="main"):
        """Starts the operator and waits until it has observed the Cluster.

        Until then, the stored status is stale.
        """
        self.start()
        eventually(
            lambda: self.metric("dohle_cluster_condition", dohle_cluster=cluster) is not None,
            "the operator has observed the Cluster",
            LONG,
        )

    def kill(self):
        self.operator.kill()
        self.operator = None

    def wait_for_log(self, pattern, timeout_s=SOON, since=0):
        """Waits for a line of the operator's output that matches, starting at the line `since`, and returns
        it.
        """

        def found(lines):
            return next((line for line in lines[since:] if re.search(pattern, line)), None)

        return self.operator.wait_for(found, f"the operator logs a line that matches {pattern}", timeout_s)

    def close(self):
        self.cleanup.close()
        if self.operator is not None:
            operator, self.operator = self.operator, None
            self.log.with_suffix(".out").write_text("\n".join(operator.lines))
            operator.terminate(LONG)

    def describe_failure(self):
        """Returns the text that the pytest plugin adds to the report of a failed test."""
        text = f"The manifests are in {self.directory}, and the brokers' logs are in {self.state / 'logs'}."
        return (
            text
            if self.operator is None
            else f"{text}\n{self.operator.output_tail()}\n{self.operator.log_tail()}"
        )

    def command(self, *words, ok=True):
        """Runs `dohle` for this World, and returns its output."""
        tool = executable().with_name("dohle")
        code, out, err = run([tool, *words, "--local", self.directory, "--yes"], check=False)
        check((code == 0) == ok, f"{words} exited with the unexpected code {code}\n{out}{err}")
        return out + err

    # The following methods observe the resources, the processes and the metrics.

    def page(self, path, host=None):
        address = host or (self.state / "http-address").read_text()
        try:
            with urllib.request.urlopen(f"http://{address}{path}", timeout=SOON * PATIENCE) as response:
                return response.read().decode()
        except OSError as error:
            raise Failure(f"http://{address}{path}: {error}") from None

    def objects(self, kind):
        return [o for o in json.loads(self.page("/objects")) if o["kind"] == kind]

    def get(self, kind, name):
        return next((o for o in self.objects(kind) if o["metadata"]["name"] == name), None)

    def until(self, kind, name, predicate, what, timeout_s=SOON):
        """Waits until the predicate holds for the object, and returns the object."""
        last = []

        def seen():
            last[:] = [self.get(kind, name)]
            return last[0] if last[0] is not None and predicate(last[0]) else None

        try:
            return eventually(seen, what, timeout_s)
        except Failure as error:
            raise Failure(f"{kind} {name}: {error}\n{json.dumps(last, indent=1)[-3000:]}") from None

    def ready(self, kind, name, timeout_s=SOON):
        """Returns the object once the operator has finished applying its present spec."""
        return self.until(kind, name, ready, "Ready", timeout_s)

    def not_ready(self, name, reason, timeout_s=SOON, kind="Topic"):
        """Waits until the condition Ready has this reason, and returns its message."""
        return condition(
            self.until(
                kind,
                name,
                lambda t: condition(t).get("reason") == reason,
                f"Ready is False: {reason}",
                timeout_s,
            )
        )["message"]

    def gone(self, kind, name, timeout_s=SOON):
        eventually(lambda: self.get(kind, name) is None, f"{kind} {name} is deleted", timeout_s)

    def event(self, name, reason, timeout_s=SOON):
        """Waits for an event about the object `name`, and returns its note."""

        def found():
            return next(
                (
                    e["note"]
                    for e in self.objects("Event")
                    if e["regarding"]["name"] == name and e["reason"] == reason
                ),
                None,
            )

        return eventually(found, f"an event {reason} is recorded for {name}", timeout_s)

    def secret(self, name):
        """Returns the bytes of each key of a Secret, or None if it does not exist. get() omits the values."""
        try:
            return {
                path.name: path.read_bytes()
                for path in (self.state / "secrets/default" / name).iterdir()
                if not path.name.startswith("..")
            }
        except FileNotFoundError:
            return None

    def secret_file(self, name, key):
        """Waits for the file that holds one key of a Secret, and returns its path."""
        path = self.state / "secrets/default" / name / key
        eventually(path.exists, f"the Secret {name} has the key {key}", SOON)
        return path

    def broker_pid(self, cluster="main", broker=0):
        return self.node_pid(f"{cluster}-broker-{broker}")

    def node_pid(self, pod):
        """Returns the process id of a broker or controller, or None if it does not run."""
        return node_pid(self.state, pod)

    def signal_broker(self, number, cluster="main", broker=0):
        return self.signal_node(number, f"{cluster}-broker-{broker}")

    def signal_node(self, number, pod):
        pid = eventually(lambda: self.node_pid(pod), f"the process of {pod} runs", SOON)
        os.kill(pid, number)
        return pid

    def metric(self, name, host=None, **labels):
        """Returns the sum of the samples that have these labels, or None if there are none."""
        found = []
        for line in self.page("/metrics", host).splitlines():
            match = re.fullmatch(rf"{name}(?:\{{(.*)\}})? (\S+)", line)
            if match and labels.items() <= dict(re.findall(r'(\w+)="([^"]*)"', match.group(1) or "")).items():
                found.append(float(match.group(2)))
        return sum(found) if found else None

    def broker_total(self, name, **labels):
        """Returns the sum of a metric over all brokers, or None if no broker has it."""
        values = [
            self.metric(name, pod["status"]["podIP"] + ":9404", **labels) for pod in self.objects("Pod")
        ]
        return sum(v for v in values if v is not None) if any(v is not None for v in values) else None

    def await_broker_total(self, name, expected, **labels):
        eventually(
            lambda: equal(expected, self.broker_total(name, **labels), name) or True,
            f"{name} {labels} is {expected}",
            LONG,
        )

    # The following methods act as Kafka clients.

    @property
    def bootstrap(self):
        return f"localhost:{self.port}"

    def answering(self):
        eventually(lambda: answers(self.port), "the cluster responds to requests", SOON)

    def kcat(self, *words, stdin=None, check=True):
        return run(
            [packages.command("kcat", "kcat"), "-b", self.bootstrap, "-m", round(20 * PATIENCE), *words],
            timeout_s=LONG,
            stdin=stdin,
            check=check,
        )

    def produce(self, name, values, *words):
        """Produces the values and returns when all of them are acknowledged."""
        self.kcat(
            "-P",
            "-t",
            name,
            "-X",
            "acks=all",
            "-X",
            "topic.metadata.refresh.interval.ms=1000",
            *words,
            stdin="".join(f"{v}\n" for v in values),
        )

    def consume(self, name):
        """Returns the values of all records of a topic."""
        return self.kcat("-C", "-t", name, "-o", "beginning", "-e", "-q")[1].splitlines()

    def places(self, name):
        """Returns the partitions of a topic as some broker reports them, or an empty list if it does not know
        the topic.
        """
        # List all topics, because a request for a topic by name would create it automatically.
        found = [
            t
            for t in json.loads(self.kcat("-L", "-J")[1])["topics"]
            if t["topic"] == name and "error" not in t
        ]
        return found[0]["partitions"] if found else []

    def partitions(self, name):
        return len(self.places(name))

    def await_partitions(self, name, count):
        """Waits until a client sees `count` partitions.

        A broker can learn of a change later than the operator.
        """

        def seen():
            equal(count, self.partitions(name), f"the partitions of {name}")
            return True

        eventually(seen, f"a client sees {count} partitions of {name}", SOON)

    def await_records(self, name, values):
        """Waits until the topic holds exactly these values, in any order.

        A single read can end early, because a new leader exposes the last records only after its followers
        have fetched from it.
        """
        expected = sorted(map(str, values))

        def complete():
            equal(expected, sorted(self.consume(name)), f"the records of {name}")
            return True

        eventually(complete, f"a consumer reads all {len(expected)} records of {name}", SOON, 0.5)

    def await_brokers(self, ids):
        """Waits until a client sees exactly these brokers.

        A broker can learn of a change later than the operator.
        """
        eventually(
            lambda: ids == sorted(b["id"] for b in json.loads(self.kcat("-L", "-J")[1])["brokers"]),
            f"a client sees the brokers {ids}",
            SOON,
        )

    def up(self, *topics, **spec):
        """Starts the operator with the Cluster `main` and these Topics, and waits until all of them are
        ready.
        """
        self.write("cluster.yaml", self.cluster(**spec))
        if topics:
            self.write("topics.yaml", *topics)
        self.start()
        self.ready("Cluster", "main", LONG)
        for thing in topics:
            self.ready("Topic", thing["metadata"]["name"], LONG)
        return self
