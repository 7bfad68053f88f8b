"""Provides KubernetesWorld, which is one namespace of a lab together with kubectl, Helm and the operator."""

import base64
import contextlib
import ctypes
import http.client
import json
import os
import re

import pytest

from e2e import deadlines
from e2e.api import Api, plural
from e2e.kube import lab as labs
from harness import packages
from harness.local_operator import ready
from harness.process import Failure, run
from harness.scenario import check, equal, eventually
from harness.world import World, condition

ROOT = packages.ROOT
HERE = ROOT / "tests/e2e"
CHART, CLUSTER_CHART = ROOT / "charts/dohle", ROOT / "charts/dohle-cluster"
SAMPLES = ROOT / "manifests/samples"
PLUGIN = ROOT / "build/bin/kubectl-dohle"
LAB_HOST = "10.245.0.254"  # The Pods reach the lab's network namespace at this address (see kube/up.sh).
OPERATOR_NAMESPACE = "dohle-system"
RELEASE = "dohle"
OPERATOR = "dohle-operator"  # The name of the operator's Deployment.
OPERATOR_SELECTOR = "app.kubernetes.io/name=dohle-operator"
HELM_WAIT = ("--wait", "--timeout", f"{deadlines.HELM}s")
CLIENT_IMAGE = "localhost/dohle-e2e/client:1"
EXTERNAL = {"name": "external", "port": 9094, "type": "NodePort"}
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


class KubernetesWorld(World):
    """Acts in one namespace, which is also the default of kubectl and Helm.

    It must be used within connected(), or come from at() of a World that is.
    """

    soon_s, long_s = deadlines.POD_BACK, deadlines.ROLLED

    def __init__(self, lab, scratch, namespace="default"):
        super().__init__(scratch)
        self.lab, self.namespace = lab, namespace
        self.listener = "external"  # The listener of `bootstrap`.
        self.api = self._outer_network = None

    # --- The lab and its namespaces

    @contextlib.contextmanager
    def connected(self, nodes, archives, version=None):
        """Starts the lab unless it is running that version of Kubernetes, and imports the image archives.

        Within the context, the calling thread and everything that it starts are in the lab's network. They
        can reach the addresses of nodes and Pods, but no package registry.
        """
        check(self.python, "the Kafka clients must be installed before the registries are out of reach")
        images = [*archives, labs.image_with(packages.command("kcat", "kcat"), CLIENT_IMAGE)]
        if self.lab.is_up() and self.lab.programs == labs.programs(version).resolve():
            for archive in images:
                self.lab.import_image(archive)
        else:
            self.lab.up(nodes, images=images, version=version)
        with (
            pytest.MonkeyPatch.context() as environment,
            _in_network(f"/proc/{self.lab.first_pid()}/ns/net") as self._outer_network,
        ):
            environment.setenv("KUBECONFIG", str(self.lab.kubeconfig))
            # kubectl finds its plugins on the PATH.
            environment.setenv("PATH", f"{self.lab.programs}:{PLUGIN.parent}", prepend=":")
            for name in ("KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME"):
                environment.setenv(name, str(self.scratch))
            self.api = Api(self.lab.state / "pki")
            self.cordon_spare_nodes()
            yield self

    def outer_network(self):
        """Returns a context in which the calling thread can reach the package registries again."""
        return _in_network(self._outer_network)

    def at(self, namespace):
        """Returns the World of another namespace, which need not exist."""
        other = KubernetesWorld(self.lab, self.scratch.parent / namespace, namespace)
        other.scratch.mkdir(exist_ok=True)
        other.api, other._outer_network = self.api, self._outer_network
        return other

    def create(self):
        """Creates the namespace unless it exists, and returns once Pods can be created in it."""
        eventually(
            lambda: (
                not (self.get("Namespace", self.namespace) or {}).get("metadata", {}).get("deletionTimestamp")
            ),
            f"the earlier namespace {self.namespace} is deleted",
            deadlines.GONE,
        )
        metadata = {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}
        self.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
        self.until("ServiceAccount", "default", bool, "it exists")
        return self

    def neighbor(self, namespace):
        """Creates another namespace, which is deleted together with this one, and returns its World."""
        return self.cleanup.enter_context(contextlib.closing(self.at(namespace).create()))

    def close(self):
        """Also deletes the namespace, without waiting for it."""
        self.cleanup.close()
        self.kubectl("delete", "namespace", self.namespace, "--wait=false", "--ignore-not-found")

    def describe_failure(self):
        """Returns the objects and the latest log lines, for the report of a failed test."""
        text = f"The logs of the clients and of Kubernetes are kept in {self.scratch.parent}.\n"
        for words in (
            ["get", "clusters.dohle.dev,topics.dohle.dev,pods,pvc", "-A", "-o", "wide"],
            ["logs", "-n", OPERATOR_NAMESPACE, "-l", OPERATOR_SELECTOR, "--tail=20", "--prefix"],
            ["dohle", "status", self.name],
            ["logs", "-l", f"dohle.dev/cluster={self.name}", "--tail=15", "--prefix", "--ignore-errors"],
        ):
            if self.api.is_up():
                text += "".join(self.kubectl(*words, check=False)[1:])
        return text

    def cordon_spare_nodes(self):
        """Keeps new Pods on the first two nodes, so that stopping another node harms no shared Pod."""
        if spare := self.lab.nodes[2:]:
            self.kubectl("cordon", *spare)

    def uncordon_all_nodes(self):
        """Returns once every node accepts Pods, because Kubernetes removes the taints asynchronously."""
        self.kubectl("uncordon", *self.lab.nodes)
        eventually(
            lambda: not any(node["spec"].get("taints") for node in self.objects("Node")),
            "no node has a taint",
            deadlines.CHANGE_SEEN,
        )

    # --- kubectl and Helm

    def _run(self, command, timeout_s, **options):
        kubeconfig = self.scratch / "namespace.kubeconfig"
        if not kubeconfig.exists():
            text = self.lab.kubeconfig.read_text()
            kubeconfig.write_text(text.replace(" context: {", f" context: {{namespace: {self.namespace}, "))
        return run(command, timeout_s, env={**os.environ, "KUBECONFIG": str(kubeconfig)}, **options)

    def kubectl(self, *words, **options):
        """Returns the exit code, the standard output and the standard error of kubectl."""
        return self._run(["kubectl", *words], self.long_s, **options)

    def dohle(self, *words):
        """Runs `kubectl dohle` and returns its standard output."""
        return self.kubectl("dohle", *words, "-n", self.namespace)[1]

    def shell(self, line):
        """Runs a command of a guide in `scratch`, and returns its standard output."""
        return self._run(["sh", "-c", line], self.long_s, cwd=self.scratch)[1]

    def helm(self, *words):
        return self._run(["helm", *words], deadlines.HELM + 10)[1]

    def kubeconfig_with_role(self, account, role):
        """Creates a ServiceAccount with a ClusterRole, and returns the path of a kubeconfig with its token.

        The plugin needs a token, because it does not support --as.
        """
        self.kubectl("create", "serviceaccount", account)
        subject = f"--serviceaccount={self.namespace}:{account}"
        self.kubectl("create", "rolebinding", account, f"--clusterrole={role}", subject)
        self.await_permission(account, "list", "pods")
        config = json.loads(self.kubectl("config", "view", "--minify", "--flatten", "-o", "json")[1])
        config["users"][0]["user"] = {"token": self.kubectl("create", "token", account)[1].strip()}
        path = self.scratch / f"{account}.kubeconfig"
        path.write_text(json.dumps(config))
        return path

    def await_permission(self, account, *action):
        """Waits until a ServiceAccount may do `action`. The API server applies a new role with a delay."""
        user = f"system:serviceaccount:{self.namespace}:{account}"
        eventually(
            lambda: self.kubectl("auth", "can-i", *action, "--as", user),
            f"{account} may {' '.join(action)}",
            deadlines.CHANGE_SEEN,
        )

    # --- Objects

    def cluster(self, name="main", **spec):
        return {
            "apiVersion": "dohle.dev/v1alpha1",
            "kind": "Cluster",
            "metadata": {"name": name},
            "spec": {
                "brokers": 1,
                "storage": {"volumes": [{"name": "data", "size": "1Gi"}]},
                "listeners": [{"name": "internal", "port": 9092, "type": "Internal"}, EXTERNAL],
                # The samples keep the default, which waits for the clients after each restart.
                "roll": {"clientReconnectSeconds": 0},
                **spec,
            },
        }

    def apply(self, *things, check=True):
        """Also accepts YAML texts. Returns the exit code and the output of kubectl."""
        # The objects are separate documents, because kubectl validates a List on the client. For that it
        # requests the whole OpenAPI document, which a loaded API server may not produce within kubectl's
        # timeout.
        text = "".join(f"---\n{thing if isinstance(thing, str) else json.dumps(thing)}\n" for thing in things)
        words = ["apply", "--server-side", "--field-manager=e2e", "-f", "-"]
        code, out, err = self.kubectl(*words, stdin=text, check=check)
        return code, out + err

    def parse(self, yaml):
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

    def patch(self, kind, name, spec, check=True):
        """Merges `spec` into the spec of an object. Returns the exit code and the output of kubectl."""
        words = ["patch", plural(kind), name, "--type=merge", "-p", json.dumps({"spec": spec})]
        code, out, err = self.kubectl(*words, check=check)
        return code, out + err

    def patch_status(self, kind, name, status):
        """Acts as the controller that owns the status of an object."""
        patch = json.dumps({"status": status})
        self.kubectl("patch", plural(kind), name, "--subresource=status", "--type=merge", "-p", patch)

    def remove(self, kind, name, wait=True):
        self.kubectl("delete", plural(kind), name, f"--wait={str(wait).lower()}")

    def objects(self, kind, selector=""):
        return self.api.list(plural(kind), self.namespace, selector)

    def get(self, kind, name):
        return self.api.get(plural(kind), name, self.namespace)

    def await_established(self, name):
        """Waits for a new CRD. `kubectl wait` would fail while the CRD's list of conditions is still null."""

        def established():
            conditions = self.get("CustomResourceDefinition", name)["status"].get("conditions") or []
            return any(c["type"] == "Established" and c["status"] == "True" for c in conditions)

        eventually(established, f"the CRD {name} is established")

    def secret(self, name):
        found = self.get("Secret", name)
        return found and {key: base64.b64decode(value) for key, value in found.get("data", {}).items()}

    # --- The brokers

    def healthy(self):
        """Waits until all requested brokers are ready and in sync, and the operator has nothing to do."""

        def settled(found):
            status = found.get("status", {})
            return (
                ready(found)
                and status.get("replicas") == status.get("readyReplicas") == found["spec"]["brokers"]
                and not status.get("underReplicatedPartitions")
                and not status.get("offlinePartitions")
            )

        return self.cluster_until(settled, "the Cluster is Ready, and all brokers are in sync")

    def pods(self):
        """Returns the Pods of the brokers and controllers by name."""
        return {pod["metadata"]["name"]: pod for pod in self.objects("Pod", f"dohle.dev/cluster={self.name}")}

    def pod_uids(self):
        return {name: pod["metadata"]["uid"] for name, pod in self.pods().items()}

    def broker_pod(self, broker=0):
        pod = self.get("Pod", f"{self.name}-broker-{broker}")
        check(pod, f"broker {broker} of {self.name} has no Pod")
        return pod

    def incarnation(self, broker=0):
        return incarnation(self.broker_pod(broker))

    def broker_ready(self, broker=0, unlike=None):
        """Waits until the broker's Pod is Ready, and returns it.

        If `unlike` is an earlier state of the Pod, then the Pod or its container must have been replaced
        since.
        """

        def other(pod):
            return pod_ready(pod) and (unlike is None or incarnation(pod) != incarnation(unlike))

        return self.until("Pod", f"{self.name}-broker-{broker}", other, "Ready", self.long_s)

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

    def upgrade_operator(self, *options, chart=CHART):
        self.helm("upgrade", RELEASE, chart, "-n", OPERATOR_NAMESPACE, *options, *HELM_WAIT)

    def scale_operator(self, replicas):
        self.kubectl("scale", "-n", OPERATOR_NAMESPACE, f"deployment/{OPERATOR}", f"--replicas={replicas}")
        self.await_operators(replicas)

    def await_operators(self, replicas):
        """Waits for exactly these ready replicas. A terminating Pod counts, because it may hold the Lease."""
        eventually(
            lambda: (
                [*map(pod_ready, self.api.list("pods", OPERATOR_NAMESPACE, OPERATOR_SELECTOR))]
                == [True] * replicas
            ),
            f"the operator has {replicas} ready replicas",
            deadlines.POD_BACK,
        )

    def restart_operator(self):
        self.kubectl("delete", "pod", "-n", OPERATOR_NAMESPACE, "-l", OPERATOR_SELECTOR)
        eventually(self.leader, "a new operator leads", deadlines.POD_BACK)

    def operator_pods(self):
        pods = self.api.list("pods", OPERATOR_NAMESPACE, OPERATOR_SELECTOR)
        return [pod for pod in pods if not pod["metadata"].get("deletionTimestamp")]

    def leader(self):
        """Returns the Pod that holds the operator's Lease, or None."""
        holders = [
            lease["spec"].get("holderIdentity") or "" for lease in self.api.list("leases", OPERATOR_NAMESPACE)
        ]
        return next(
            (p for p in self.operator_pods() if any(p["metadata"]["name"] in h for h in holders)), None
        )

    # --- Kafka clients

    @property
    def bootstrap(self):
        return self.address(self.listener)

    def kcat(self, *words, **options):
        # With -E, a consumer tolerates a refused connection from a broker that has just started.
        return super().kcat(*(["-E"] if "-C" in words else []), *words, **options)

    def inside(self, script, stdin=""):
        """Runs a shell script in a Pod that has kcat, and returns its output."""
        if not self.get("Pod", "client"):
            self.apply(client_pod())
        self.until("Pod", "client", pod_ready, "Ready")
        return self.kubectl("exec", "-i", "client", "--", "sh", "-c", script, stdin=stdin)[1]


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


def pod_ready(pod):
    return condition(pod).get("status") == "True" and not pod["metadata"].get("deletionTimestamp")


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
