"""Gives the tests access to a lab: its API, kubectl, helm, and Kafka clients inside and outside of
Kubernetes.
"""

import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import re
import socket

import pytest

from e2e import deadlines
from e2e.api import Api
from e2e.kube import lab as labs
from harness import packages
from harness.local_operator import ready as is_ready
from harness.process import Child, Failure, run
from harness.scenario import check, equal, eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
HERE = pathlib.Path(__file__).resolve().parent
CHART = ROOT / "charts/dohle"
PLUGIN = ROOT / "build/bin/kubectl-dohle"
LAB_HOST = "10.245.0.254"  # The Pods reach the lab's network namespace at this address (see kube/up.sh).
OPERATOR_NAMESPACE = "dohle-system"
NAMESPACE = "shop"  # The namespace of the quickstart, which most scenarios share.
RELEASE = "dohle"
OPERATOR = "dohle-operator"  # The name of the operator's Deployment.
OPERATOR_SELECTOR = "app.kubernetes.io%2Fname%3Ddohle-operator"
CLIENT_IMAGE = "localhost/dohle-e2e/client:1"
VERSION = re.search(r"project\(dohle VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text()).group(1)

_CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def _in_network(path):
    """Moves the calling thread into the network namespace at `path` until the context ends.

    Yields a path of the previous namespace, which is valid within the context.
    """

    def enter(namespace):
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), _CLONE_NEWNET) != 0:
            raise Failure(
                f"Cannot enter the network namespace {namespace.name}: {os.strerror(ctypes.get_errno())}"
            )

    with open("/proc/thread-self/ns/net") as original, open(path) as other:
        enter(other)
        try:
            yield f"/proc/self/fd/{original.fileno()}"
        finally:
            enter(original)


class World:
    """Provides the operations of the tests on one lab. Errors and timeouts raise Failure."""

    def __init__(self, lab, directory):
        self.lab = lab
        self.directory = directory  # The directory for temporary files and the logs of the clients.
        self.api = None
        self.python = None  # The Python interpreter that has the Kafka clients.
        self._client_pod_made = False
        self._outer_network = None

    def note(self, text):
        """Prints a measurement. pytest shows it if the test fails, or with the option -s."""
        print(text, flush=True)

    def describe_failure(self):
        """Returns the objects and the operator's latest log lines, for the report of a failed test."""
        text = f"The logs of the clients and of Kubernetes are kept in {self.directory}.\n"
        if self.api is not None and self.api.is_up():
            for arguments in (
                ["get", "clusters.dohle.dev,topics.dohle.dev,pods,pvc", "-A", "-o", "wide"],
                [
                    "logs",
                    "-n",
                    OPERATOR_NAMESPACE,
                    "-l",
                    "app.kubernetes.io/name=dohle-operator",
                    "--tail=20",
                    "--prefix",
                ],
            ):
                text += "".join(self.kubectl(*arguments, check=False)[1:])
        return text

    # --- The lab

    @contextlib.contextmanager
    def started(self, nodes, archives):
        """Starts the lab unless it is running, and imports the image archives.

        Within the context, the calling thread and everything that it starts are in the lab's network. They
        can reach the addresses of nodes and Pods, but no package registry.
        """
        self.python = packages.python_venv(ROOT / "tests/interop/clients/python/requirements.txt")
        images = [*archives, client_image()]
        if self.lab.is_up():
            for archive in images:
                self.lab.import_image(archive)
        else:
            self.lab.up(nodes, images=images)
        with (
            pytest.MonkeyPatch.context() as environment,
            _in_network(f"/proc/{self.lab.first_pid()}/ns/net") as self._outer_network,
        ):
            environment.setenv("KUBECONFIG", str(self.lab.kubeconfig))
            # kubectl finds its plugins on the PATH.
            environment.setenv("PATH", f"{labs.programs()}:{PLUGIN.parent}", prepend=":")
            for name in ("KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME"):
                environment.setenv(name, str(self.directory))
            self.api = Api(self.lab.state / "pki")
            self.cordon_spare_nodes()
            try:
                yield
            finally:
                self.api = None

    def outer_network(self):
        """Returns a context in which the calling thread can reach the package registries again."""
        return _in_network(self._outer_network)

    def cordon_spare_nodes(self):
        """Keeps new Pods on the first two nodes, so that stopping another node harms no shared Pod."""
        if spare := self.lab.nodes[2:]:
            self.kubectl("cordon", *spare)

    def uncordon_all_nodes(self):
        """Returns once every node accepts Pods.

        Kubernetes removes the taint of a cordoned node asynchronously.
        """
        self.kubectl("uncordon", *self.lab.nodes)
        eventually(
            lambda: not any(node["spec"].get("taints") for node in self.api.list("nodes")),
            "no node has a taint",
            deadlines.CHANGE_SEEN,
        )

    # --- kubectl and Helm

    def kubectl(self, *arguments, **options):
        return run(["kubectl", *arguments], **options)

    def dohle(self, *words, namespace=NAMESPACE):
        """Runs `kubectl dohle` and returns its standard output."""
        return self.kubectl("dohle", *words, "-n", namespace)[1]

    def kubeconfig_with_role(self, account, role, namespace):
        """Creates a ServiceAccount with a ClusterRole, and returns the path of a kubeconfig with its token.

        The plugin needs a token, because it does not support --as.
        """
        create = ["create", "-n", namespace]
        self.kubectl(*create, "serviceaccount", account)
        subject = f"--serviceaccount={namespace}:{account}"
        self.kubectl(*create, "rolebinding", account, f"--clusterrole={role}", subject)
        config = json.loads(self.kubectl("config", "view", "--minify", "--flatten", "-o", "json")[1])
        config["users"][0]["user"] = {"token": self.kubectl(*create, "token", account)[1].strip()}
        config["contexts"][0]["context"]["namespace"] = namespace
        path = self.directory / f"{account}.kubeconfig"
        path.write_text(json.dumps(config))
        return path

    def helm(self, *arguments, **options):
        return run(["helm", *arguments], timeout_s=deadlines.HELM + 10, **options)[1]

    def apply(self, objects, namespace=NAMESPACE, check=True):
        """Applies a list of dictionaries or a YAML text, and returns (exit code, output of kubectl)."""
        # The objects are separate documents, because kubectl validates a List on the client. For that it
        # requests the whole OpenAPI document, which a loaded API server may not produce within kubectl's
        # timeout.
        text = (
            objects if isinstance(objects, str) else "".join(f"---\n{json.dumps(item)}\n" for item in objects)
        )
        code, out, err = self.kubectl(
            "apply",
            "--server-side",
            "--field-manager=e2e",
            "-n",
            namespace,
            "-f",
            "-",
            stdin=text,
            check=check,
        )
        return code, out + err

    def objects(self, yaml):
        """Parses a YAML text and returns its objects as dictionaries, with their namespaces removed."""
        _, text, _ = self.kubectl(
            "create", "--dry-run=client", "--validate=false", "-o", "json", "-f", "-", stdin=yaml
        )
        decoder, at, found = json.JSONDecoder(), 0, []
        while at < len(text.rstrip()):
            value, at = decoder.raw_decode(text, at)
            found += value["items"] if value["kind"] == "List" else [value]
            while at < len(text) and text[at].isspace():
                at += 1
        for thing in found:
            thing["metadata"].pop("namespace", None)
        return found

    def patch(self, kind, name, spec, namespace=NAMESPACE, check=True):
        """Merges `spec` into the spec of a Cluster or Topic, and returns (exit code, output of kubectl)."""
        code, out, err = self.kubectl(
            "patch",
            f"{kind}.dohle.dev",
            name,
            "-n",
            namespace,
            "--type=merge",
            "-p",
            json.dumps({"spec": spec}),
            check=check,
        )
        return code, out + err

    def delete(self, kind, name, namespace=NAMESPACE, wait=True):
        self.kubectl(
            "delete",
            kind if "." in kind or kind in ("pod", "pvc", "service", "namespace") else f"{kind}.dohle.dev",
            name,
            "-n",
            namespace,
            f"--wait={str(wait).lower()}",
            f"--timeout={deadlines.GONE}s",
            timeout_s=deadlines.GONE + 10,
        )

    def namespace(self, name):
        """Creates a namespace unless it exists, and returns once Pods can be created in it."""
        eventually(
            lambda: not (self.api.get("namespaces", name) or {}).get("metadata", {}).get("deletionTimestamp"),
            f"the earlier namespace {name} is deleted",
            deadlines.GONE,
        )
        self.apply(
            [
                {
                    "apiVersion": "v1",
                    "kind": "Namespace",
                    "metadata": {
                        "name": name,
                        "labels": {"pod-security.kubernetes.io/enforce": "restricted"},
                    },
                }
            ]
        )
        eventually(
            lambda: self.api.get("serviceaccounts", "default", name),
            f"the namespace {name} has a service account",
            deadlines.CHANGE_SEEN,
        )

    def leave(self, namespace):
        """Deletes a namespace that no scenario needs any more, without waiting for it."""
        self.delete("namespace", namespace, namespace, wait=False)

    # --- Waiting

    def until(self, kind, name, predicate, what, timeout_s, namespace=NAMESPACE):
        """Waits until the object exists and satisfies `predicate`, and returns the object."""
        last = None

        def matching_object():
            nonlocal last
            last = self.api.get(kind, name, namespace)
            return last if last is not None and predicate(last) else None

        try:
            return eventually(matching_object, f"{kind}/{name}: {what}", timeout_s)
        except Failure as failure:
            status = None if last is None else json.dumps(last.get("status"), indent=1)
            raise Failure(f"{failure}\nstatus of {kind}/{name}: {status}") from None

    def ready(self, kind, name, timeout_s, namespace=NAMESPACE):
        """Returns the object once the operator has finished applying its present spec."""
        return self.until(kind, name, is_ready, "Ready", timeout_s, namespace)

    def gone(self, kind, name, namespace=NAMESPACE, timeout_s=deadlines.GONE):
        eventually(
            lambda: self.api.get(kind, name, namespace) is None, f"{kind}/{name} is deleted", timeout_s
        )

    def event(self, about, reason_part, namespace=NAMESPACE, timeout_s=deadlines.CHANGE_SEEN):
        """Waits for an operator event about an object, and returns it.

        `about` is the object's name. The event's reason must contain `reason_part`.
        """

        def matching_events():
            return [
                e
                for e in self.api.list("events", namespace)
                if e["regarding"].get("name") == about
                and reason_part.lower() in e["reason"].lower()
                and e.get("reportingController", "").startswith("dohle.dev/")
            ]

        return eventually(matching_events, f"an event {reason_part} is recorded for {about}", timeout_s)[0]

    # --- The broker

    def broker_pod(self, cluster="quickstart", broker=0, namespace=NAMESPACE):
        pod = self.api.get("pods", f"{cluster}-broker-{broker}", namespace)
        check(pod, f"broker {broker} of {cluster} has no Pod")
        return pod

    def broker_ready(
        self, cluster="quickstart", broker=0, namespace=NAMESPACE, unlike=None, timeout_s=deadlines.POD_BACK
    ):
        """Waits until the broker's Pod is Ready, and returns it.

        If `unlike` is an earlier state of the Pod, then the Pod or its container must have been replaced
        since.
        """

        def other(pod):
            if not pod_ready(pod):
                return False
            return unlike is None or incarnation(pod) != incarnation(unlike)

        return self.until("pods", f"{cluster}-broker-{broker}", other, "Ready", timeout_s, namespace)

    def signal(self, pod, name, signal_name="SIGKILL"):
        """Sends a signal to the main process of the Pod's container `name`, through the node's containerd."""
        container = next(c for c in pod["status"]["containerStatuses"] if c["name"] == name)
        self.lab.signal_container(
            pod["spec"]["nodeName"], container["containerID"].removeprefix("containerd://"), signal_name
        )

    def scrape(self, address, port=9404):
        """Returns the samples of /metrics as {name: {frozenset of label pairs: value}}."""
        connection = http.client.HTTPConnection(address, port, timeout=deadlines.REQUEST)
        try:
            connection.request("GET", "/metrics")
            response = connection.getresponse()
            text = response.read().decode()
            equal(200, response.status, f"the HTTP status of /metrics on {address}")
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"/metrics of {address}: {error!r}") from None
        finally:
            connection.close()
        return samples(text)

    # --- The operator

    def scale_operator(self, replicas):
        """Upgrades the release to this number of replicas, and waits until exactly these are ready."""
        self.helm(
            "upgrade",
            RELEASE,
            CHART,
            "-n",
            OPERATOR_NAMESPACE,
            "--reuse-values",
            "--set",
            f"replicas={replicas}",
            "--wait",
            "--timeout",
            f"{deadlines.HELM}s",
        )
        eventually(
            lambda: [pod_ready(pod) for pod in self.operator_pods()] == [True] * replicas,
            f"{replicas} replicas of the operator are ready",
            deadlines.POD_BACK,
        )

    def operator_pods(self):
        return [
            p
            for p in self.api.list("pods", OPERATOR_NAMESPACE, OPERATOR_SELECTOR)
            if not p["metadata"].get("deletionTimestamp")
        ]

    def no_operator_left(self):
        """Returns whether the operator has no Pods.

        A terminating Pod counts, because it may still hold the Lease.
        """
        return not self.api.list("pods", OPERATOR_NAMESPACE, OPERATOR_SELECTOR)

    def leader(self):
        """Returns the Pod that holds the operator's Lease, or None."""
        holders = [
            lease["spec"].get("holderIdentity") or "" for lease in self.api.list("leases", OPERATOR_NAMESPACE)
        ]
        return next(
            (p for p in self.operator_pods() if any(p["metadata"]["name"] in h for h in holders)), None
        )

    # --- Kafka clients

    def inside(self, script, stdin=None):
        """Runs a shell script in a Pod of NAMESPACE that has kcat, and returns its output."""
        if not self._client_pod_made:
            self.namespace(NAMESPACE)
            self.apply([client_pod()])
            self.until("pods", "client", pod_ready, "Ready", deadlines.POD_BACK)
            self._client_pod_made = True
        return self.kubectl(
            "exec",
            "-i",
            "-n",
            NAMESPACE,
            "client",
            "--",
            "sh",
            "-c",
            script,
            stdin=stdin or "",
            timeout_s=deadlines.KCAT,
        )[1]

    def bootstrap(self, listener, cluster="quickstart", namespace=NAMESPACE):
        """Returns the listener's host:port from the Cluster's status, once that address accepts connections.

        This does not work for the internal listener, whose name only Pods can resolve.
        """
        for status in self.api.get("clusters", cluster, namespace)["status"].get("listeners", []):
            if status["name"] == listener and status.get("bootstrap"):
                # kube-proxy learns slightly later that a Pod is Ready, and kcat gives up after one refused
                # connection.
                eventually(
                    lambda: reachable(status["bootstrap"]),
                    f"{status['bootstrap']} accepts connections",
                    deadlines.CHANGE_SEEN,
                )
                return status["bootstrap"]
        raise Failure(f"the status of Cluster {cluster} has no address for the listener {listener}")

    def kcat(self, address, *arguments, stdin=None):
        """Runs kcat outside of Kubernetes and returns its output.

        A consumer gets the option -E, so that it tolerates a refused connection from a broker that has just
        started.
        """
        patient = ["-E"] if "-C" in arguments else []
        return run(
            [packages.command("kcat", "kcat"), "-b", address, *patient, *arguments],
            stdin=stdin,
            timeout_s=deadlines.KCAT,
        )[1]

    def outside(self, *arguments, stdin=None):
        """Runs kcat against the node port of the quickstart, and returns its output."""
        return self.kcat(self.bootstrap("external"), *arguments, stdin=stdin)

    def produce(self, topic, values, *arguments):
        self.outside("-P", "-t", topic, "-X", "acks=all", *arguments, stdin="".join(f"{v}\n" for v in values))

    def consume(self, topic):
        """Returns the sorted values of all records of a topic."""
        return sorted(self.outside("-C", "-t", topic, "-o", "beginning", "-e", "-q").splitlines())

    def partitions(self, topic):
        """Returns the number of partitions that the broker reports, or 0 if the topic does not exist."""
        topics = json.loads(self.outside("-L", "-J"))["topics"]
        return next((len(t["partitions"]) for t in topics if t["topic"] == topic), 0)

    def admin(self, *arguments, bootstrap=None):
        """Runs clients/admin.py and returns its parsed result. The default address is the quickstart's."""
        return json.loads(
            run(
                [self.python, HERE / "clients/admin.py", bootstrap or self.bootstrap("external"), *arguments],
                timeout_s=deadlines.KCAT,
            )[1]
        )

    def producer(self, topic):
        """Starts a producer and returns its Child.

        It prints each acknowledged value until it receives a line.
        """
        return Child(
            [self.python, HERE / "clients/admin.py", self.bootstrap("external"), "keep-producing", topic],
            self.directory / f"producer-{topic}.log",
        )

    def topic(self, name, cluster="quickstart", namespace=NAMESPACE, **spec):
        """Applies a Topic and waits until it is Ready."""
        self.apply([topic(name, cluster, **spec)], namespace)
        return self.ready("topics", name, deadlines.TOPIC_READY, namespace)


# --- Objects


def topic(name, cluster="quickstart", **spec):
    return {
        "apiVersion": "dohle.dev/v1alpha1",
        "kind": "Topic",
        "metadata": {"name": name},
        "spec": {"cluster": cluster, **spec},
    }


def cluster(name, **spec):
    return {
        "apiVersion": "dohle.dev/v1alpha1",
        "kind": "Cluster",
        "metadata": {"name": name},
        "spec": {
            "brokers": 1,
            "storage": {"volumes": [{"name": "data", "size": "1Gi"}]},
            "listeners": [
                {"name": "internal", "port": 9092, "type": "Internal"},
                {"name": "external", "port": 9094, "type": "NodePort"},
            ],
            **spec,
        },
    }


def client_pod():
    restricted = {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "client"},
        "spec": {
            "terminationGracePeriodSeconds": 0,
            "automountServiceAccountToken": False,
            "nodeSelector": {"kubernetes.io/hostname": "n1"},
            "securityContext": {
                "runAsNonRoot": True,
                "runAsUser": 65534,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "containers": [
                {
                    "name": "client",
                    "image": CLIENT_IMAGE,
                    "imagePullPolicy": "Never",
                    "command": ["sh", "-c", "trap exit TERM; while :; do wait; tail -f /dev/null; done"],
                    "securityContext": restricted,
                }
            ],
        },
    }


def client_image():
    """Returns the archive of an image with kcat and a shell, which is built from this machine's files."""
    return labs.image_with(packages.command("kcat", "kcat"), CLIENT_IMAGE)


def reachable(address):
    host, port = address.rsplit(":", 1)
    try:
        socket.create_connection((host, int(port)), timeout=5).close()
        return True
    except OSError:
        return False


# --- Reading conditions and metrics


def condition(thing, kind):
    return next((c for c in thing.get("status", {}).get("conditions", []) if c["type"] == kind), None)


def pod_ready(pod):
    ready = condition(pod, "Ready")
    return ready is not None and ready["status"] == "True" and not pod["metadata"].get("deletionTimestamp")


def incarnation(pod):
    """Returns a value that changes when the Pod is recreated or one of its containers restarts."""
    return pod["metadata"]["uid"], [c.get("containerID") for c in pod["status"].get("containerStatuses", [])]


_SAMPLE = re.compile(r"^([a-z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+)$")
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)"')


def samples(text):
    found = {}
    for match in filter(None, map(_SAMPLE.match, text.splitlines())):
        found.setdefault(match.group(1), {})[frozenset(_LABEL.findall(match.group(2) or ""))] = float(
            match.group(3)
        )
    return found


def sum_of(scraped, name, **labels):
    """Returns the sum of the samples of `name` that have these labels, or None if there are none."""
    values = [v for have, v in scraped.get(name, {}).items() if set(labels.items()) <= have]
    return sum(values) if values else None
