"""One directory of manifests with the operator that runs it, seen through what users have: files, its output, its commands, clients."""

import json
import os
import pathlib
import re
import signal
import urllib.request

from harness import packages
from harness.broker import answers, held_port
from harness.local_operator import node_pid, ready
from harness.process import PATIENCE, Child, Failure, run
from harness.scenario import check, equal, eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOON = 15  # seconds for what the operator does at once, on a machine with other work


def executable():
    path = pathlib.Path(os.environ.get("DOHLE_OPERATOR") or ROOT / "build/bin/dohle-operator")
    if not os.access(path, os.X_OK):
        raise Failure(f"{path} is not there: build it first")
    return path


def topic(name, cluster="main", **spec):
    where = {} if "bootstrapServers" in spec else {"cluster": cluster}
    return {"apiVersion": "dohle.dev/v1alpha1", "kind": "Topic", "metadata": {"name": name}, "spec": {**where, **spec}}


def condition(thing, kind="Ready"):
    return next((c for c in thing.get("status", {}).get("conditions", []) if c["type"] == kind), {})


class World:
    def __init__(self, directory):
        self.directory = directory / "manifests"
        self.state = self.directory / ".dohle"
        self.log = directory / "operator.err"
        self._held = held_port()  # until the end: other operators are looking for ports at the same moment
        self.port = self._held.getsockname()[1]
        self.operator = None
        self.directory.mkdir(parents=True)

    # --- files

    def cluster(self, name="main", deletion="Retain", **spec):
        storage = {"volumes": [{"name": "data", "size": "1Gi"}], "deletionPolicy": deletion}
        return {"apiVersion": "dohle.dev/v1alpha1", "kind": "Cluster", "metadata": {"name": name},
                "spec": {"storage": storage, "listeners": [{"name": "internal", "port": self.port, "type": "internal"}], **spec}}

    def write(self, name, *things):
        """JSON is YAML, too. Put in place in one step, as editors do it."""
        text = things[0] if isinstance(things[0], str) else "---\n".join(json.dumps(t, indent=1) + "\n" for t in things)
        new = self.directory / f".{name}.new"
        new.write_text(text)
        new.rename(self.directory / name)

    def remove(self, name):
        (self.directory / name).unlink()

    # --- the operator

    def start(self, *flags):
        self.operator = Child([executable(), "--local", self.directory, "--plain", "--metrics-port", "0", *flags], self.log)
        self.operator.wait_for(lambda lines: any("metrics and health on" in line for line in lines), "it says that it runs", SOON)
        return self

    def stop(self):
        equal(0, self.operator.terminate(), "the operator's exit code")
        self.operator = None

    def start_again(self, cluster="main"):
        """What the state says of the Cluster is from before, until this operator has looked."""
        self.start()
        eventually(lambda: self.metric("dohle_cluster_condition", dohle_cluster=cluster) is not None, "the operator has looked at the Cluster", 60)

    def kill(self):
        self.operator.kill()
        self.operator = None

    def said(self, pattern, timeout_s=SOON, since=0):
        """The first line of the operator's output that matches."""
        def found(lines):
            return next((line for line in lines[since:] if re.search(pattern, line)), None)
        return self.operator.wait_for(found, f"it says {pattern}", timeout_s)

    def close(self):
        if self.operator is not None:
            self.operator.terminate()
            self.log.with_suffix(".out").write_text("\n".join(self.operator.lines))
        self._held.close()

    def command(self, *words, ok=True):
        code, out, err = run([executable(), *words, "--local", self.directory], check=False)
        check((code == 0) == ok, f"{words}: exit code {code}\n{out}{err}")
        return out + err

    # --- what there is

    def page(self, path, host=None):
        address = host or (self.state / "http-address").read_text()
        try:
            with urllib.request.urlopen(f"http://{address}{path}", timeout=10 * PATIENCE) as response:
                return response.read().decode()
        except OSError as error:
            raise Failure(f"http://{address}{path}: {error}") from None

    def objects(self, kind):
        return [o for o in json.loads(self.page("/objects")) if o["kind"] == kind]

    def get(self, kind, name):
        return next((o for o in self.objects(kind) if o["metadata"]["name"] == name), None)

    def until(self, kind, name, predicate, what, timeout_s=SOON):
        """The object, once it is so."""
        last = []

        def seen():
            last[:] = [self.get(kind, name)]
            return last[0] if last[0] is not None and predicate(last[0]) else None
        try:
            return eventually(seen, what, timeout_s)
        except Failure as error:
            raise Failure(f"{kind} {name}: {error}\n{json.dumps(last, indent=1)[-3000:]}\n{self.operator.output_tail()}") from None

    def ready(self, kind, name, timeout_s=SOON):
        """Returns the object once the operator has finished applying its present spec."""
        return self.until(kind, name, ready, "Ready", timeout_s)

    def not_ready(self, name, reason, timeout_s=SOON, kind="Topic"):
        """Returns the message."""
        return condition(self.until(kind, name, lambda t: condition(t).get("reason") == reason, f"Ready is False: {reason}", timeout_s))["message"]

    def gone(self, kind, name, timeout_s=SOON):
        eventually(lambda: self.get(kind, name) is None, f"{kind} {name} is gone", timeout_s)

    def event(self, name, reason, timeout_s=SOON):
        """The note of the event."""
        def found():
            return next((e["note"] for e in self.objects("Event") if e["regarding"]["name"] == name and e["reason"] == reason), None)
        return eventually(found, f"an event {reason} of {name}", timeout_s)

    def broker_pid(self, cluster="main", broker=0):
        return self.node_pid(f"{cluster}-broker-{broker}")

    def node_pid(self, pod):
        """The process of a broker or controller; the state's path in its arguments tells it from others'."""
        return node_pid(self.state, pod)

    def signal_broker(self, number, cluster="main", broker=0):
        return self.signal_node(number, f"{cluster}-broker-{broker}")

    def signal_node(self, number, pod):
        pid = eventually(lambda: self.node_pid(pod), f"the process of {pod}", SOON)
        os.kill(pid, number)
        return pid

    def metric(self, name, host=None, **labels):
        """The sum of the samples that have these labels; None if there are none."""
        found = []
        for line in self.page("/metrics", host).splitlines():
            match = re.fullmatch(rf"{name}(?:\{{(.*)\}})? (\S+)", line)
            if match and labels.items() <= dict(re.findall(r'(\w+)="([^"]*)"', match.group(1) or "")).items():
                found.append(float(match.group(2)))
        return sum(found) if found else None

    # --- clients

    @property
    def bootstrap(self):
        return f"localhost:{self.port}"

    def answering(self):
        eventually(lambda: answers(self.port), "the cluster answers", SOON)

    def kcat(self, *words, stdin=None, check=True):
        return run([packages.command("kcat", "kcat"), "-b", self.bootstrap, "-m", round(5 * PATIENCE), *words], timeout_s=60, stdin=stdin, check=check)

    def produce(self, name, values, *words):
        """Returns once each is acknowledged."""
        self.kcat("-P", "-t", name, "-X", "acks=all", "-X", "topic.metadata.refresh.interval.ms=1000", *words, stdin="".join(f"{v}\n" for v in values))

    def consume(self, name):
        """All that there is."""
        return self.kcat("-C", "-t", name, "-o", "beginning", "-e", "-q")[1].splitlines()

    def places(self, name):
        """A topic's partitions as any broker tells of them; none if that doesn't know it (yet)."""
        # Of all topics: one that is asked for by name is made.
        found = [t for t in json.loads(self.kcat("-L", "-J")[1])["topics"] if t["topic"] == name and "error" not in t]
        return found[0]["partitions"] if found else []

    def partitions(self, name):
        return len(self.places(name))

    def await_brokers(self, ids):
        """Until a client sees these, and no others. Any broker is asked: one may learn of it a moment later than the operator's."""
        eventually(lambda: ids == sorted(b["id"] for b in json.loads(self.kcat("-L", "-J")[1])["brokers"]), f"a client sees the brokers {ids}")

    # --- a start that most scenarios share

    def up(self, *topics, timeout_s=SOON, **spec):
        self.write("cluster.yaml", self.cluster(**spec))
        if topics:
            self.write("topics.yaml", *topics)
        self.start()
        self.ready("Cluster", "main", timeout_s)
        for thing in topics:
            self.ready("Topic", thing["metadata"]["name"], timeout_s)
        return self


STOP, CONTINUE, KILL = signal.SIGSTOP, signal.SIGCONT, signal.SIGKILL
