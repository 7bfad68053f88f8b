"""Follows docs/how-to/restore.md under counted load."""

import base64
import json
import random

from e2e import deadlines
from e2e.world import OPERATOR_NAMESPACE, condition
from harness import users
from harness.scenario import check, contains, equal, eventually

LOGINS = ("tls", "scram")  # Each is the name of a listener and of a User.
KINDS = "clusters.dohle.dev,topics.dohle.dev,users.dohle.dev,pvc,secrets,pods,services,cm,sa,pdb,netpol"


class Clients(users.Site):
    """Starts a Site with secured listeners and Users, and keeps the first credentials of these Users."""

    def __init__(self, site, **spec):
        super().__init__(site.world.python, site.world.directory, None)
        self.site, self.users = site, [users.user(kind, kind) for kind in LOGINS]
        secured = users.secured_spec((9095, 9096), "NodePort", None)["listeners"]
        site.start(listeners=site.cluster_manifest["spec"]["listeners"] + secured, **spec)
        site.apply(*self.users, {**site.topic_manifest, "metadata": {"name": "public"}})
        self.await_users("Ready")
        self.first = {kind: self.login(kind, kind) for kind in LOGINS}

    def secret(self, name):
        return {key: base64.b64decode(value) for key, value in self.site.get("secrets", name)["data"].items()}

    def bootstrap(self, listener):
        return self.site.world.bootstrap(listener, "main", self.site.namespace)

    def await_users(self, reason):
        for name in LOGINS:
            self.site.world.until(
                "users",
                name,
                lambda u: (condition(u, "Ready") or {}).get("reason") == reason,
                reason,
                deadlines.CHANGE_SEEN,
                self.site.namespace,
            )

    def expect(self, result):
        for kind, login in self.first.items():
            self.await_result(
                result, {**login, "bootstrap.servers": self.bootstrap(kind)}, "produce", "public"
            )


def as_restored(thing):
    kept = ("name", "labels", "annotations", "finalizers")
    thing = {**thing, "metadata": {key: value for key, value in thing["metadata"].items() if key in kept}}
    thing.pop("status", None)
    for key in ("bind-completed", "bound-by-controller"):
        thing["metadata"].get("annotations", {}).pop(f"pv.kubernetes.io/{key}", None)
    return thing


def create(site, things):
    site.kubectl("create", "-f", "-", stdin="".join(f"---\n{json.dumps(thing)}\n" for thing in things))


def _patch_volume(site, claim, spec):
    site.kubectl("patch", "pv", claim["spec"]["volumeName"], "--type=merge", "-p", json.dumps({"spec": spec}))


def _reserve_volume(site, claim, name):
    _patch_volume(site, claim, {"claimRef": {"name": name, "uid": None, "resourceVersion": None}})


def _lose_namespace(site):
    """Deletes and recreates the namespace, and returns the claims whose volumes were retained."""
    claims = site.world.api.list("persistentvolumeclaims", site.namespace)
    for claim in claims:
        _patch_volume(site, claim, {"persistentVolumeReclaimPolicy": "Retain"})
    site.kubectl("delete", "namespace", site.namespace, "--wait=false")
    eventually(
        lambda: not site.world.api.list("pods", site.namespace), "the Pods are deleted", deadlines.GONE
    )
    site.stop_load()
    site.world.gone("namespaces", site.namespace, None)
    site.world.namespace(site.namespace)
    return claims


def test_namespace_is_restored_in_the_worst_order(site):
    clients = Clients(site, podTemplate={"spec": {"terminationGracePeriodSeconds": 10}})
    backup = [
        as_restored(thing)
        for thing in json.loads(site.kubectl("get", KINDS, "-o", "json")[1])["items"]
        if thing["metadata"]["name"] not in ("default", "kube-root-ca.crt")
    ]
    seed = random.randrange(1 << 32)
    print(f"The seed is {seed}.")
    random.Random(seed).shuffle(backup)

    def restore(*kinds, prefix=""):
        chosen = [t for t in backup if t["kind"] in kinds and t["metadata"]["name"].startswith(prefix)]
        backup[:] = [thing for thing in backup if thing not in chosen]
        create(site, chosen)

    for claim in _lose_namespace(site):
        _reserve_volume(site, claim, claim["metadata"]["name"])
    restore("Cluster", "ServiceAccount")
    contains(site.degraded("AwaitingRestore"), "claim data-main-0", "the condition")
    restore(
        "PersistentVolumeClaim",
        "Pod",
        "Service",
        "ConfigMap",
        "PodDisruptionBudget",
        "NetworkPolicy",
        "Topic",
    )
    pod = site.get("pods", "main-broker-0")["metadata"]["uid"]
    restore("Secret", prefix="main-")
    uid = site.healthy()["metadata"]["uid"]
    adopted = site.get("pods", "main-broker-0")["metadata"]
    equal((pod, [uid]), (adopted["uid"], [o["uid"] for o in adopted["ownerReferences"]]), "the adopted Pod")
    clients.expect("refused")
    restore("User")
    clients.await_users("AwaitingRestore")
    clients.expect("ok")
    restore("Secret")
    clients.await_users("Ready")
    equal(clients.first, {kind: clients.login(kind, kind) for kind in LOGINS}, "the credentials")
    clients.expect("ok")

    site.kubectl("delete", "users.dohle.dev", "--all")
    site.apply(*clients.users)
    clients.await_users("Ready")
    clients.expect("refused")
    site.recovered()
    site.cluster_manifest["spec"]["listeners"][-1]["port"] = 9097
    site.world.patch("clusters", "main", site.cluster_manifest["spec"], site.namespace)
    site.world.until(
        "services",
        "main-scram-0",
        lambda s: [p["port"] for p in s["spec"]["ports"]] == [9097],
        "an adopted Service follows the spec",
        deadlines.CHANGE_SEEN,
        site.namespace,
    )


def test_cluster_is_applied_over_retained_volumes(site):
    """The volume of broker 0 is lost.

    The others get claims without annotations, which are swapped at first.
    """

    def bind(claims):
        for broker, claim in enumerate(claims, 1):
            _reserve_volume(site, claim, f"data-main-{broker}")
        create(
            site,
            [
                {
                    "apiVersion": "v1",
                    "kind": "PersistentVolumeClaim",
                    "spec": claim["spec"],
                    "metadata": {"name": f"data-main-{broker}"},
                }
                for broker, claim in enumerate(claims, 1)
            ],
        )

    cluster_id = site.start(podTemplate={"spec": {"terminationGracePeriodSeconds": 10}}).healthy()["status"][
        "clusterId"
    ]
    retained = _lose_namespace(site)[1:]
    bind(retained[::-1])
    site.apply(site.cluster_manifest, site.topic_manifest)
    eventually(
        lambda: "to the claim of node" in site.degraded("ForeignVolume"),
        "the status names the right claim",
        deadlines.POD_BACK,
    )
    site.edit(paused=True)
    site.until(lambda found: condition(found, "Progressing")["reason"] == "Paused", "the operator has paused")
    # The operator may just have deleted a Pod that had the provisional cluster id.
    site.kubectl("delete", "pod", "main-broker-1", "main-broker-2", "--ignore-not-found")
    site.remove_finalizers("data-main-1", "data-main-2")
    site.kubectl("delete", "pvc", "data-main-1", "data-main-2")
    bind(retained)
    site.edit(paused=False)
    equal(cluster_id, site.healthy()["status"]["clusterId"], "the cluster id")
    site.start_load()
    site.edit(brokers=4)
    site.recovered()


def test_slow_api_server_degrades_nothing(site, world):
    def log():
        return world.kubectl("logs", "deployment/dohle-operator", "-n", OPERATOR_NAMESPACE)[1][skipped:]

    def stall(*pauses_s):
        world.lab.shell(
            "pid=$(cat /run/kubelab/kube-apiserver.pid); "
            + "".join(f"kill -STOP $pid; sleep {pause}; kill -CONT $pid; sleep 1; " for pause in pauses_s)
        )

    site.start()
    skipped = 0
    skipped = len(log())
    stall(4, 4, 4, 4)
    check("has lost" not in log(), f"the operator lost its Lease:\n{log()}")
    # This exceeds the renew deadline. After 16 seconds, the lab would also declare its Nodes to be down.
    stall(11)
    eventually(lambda: "has acquired" in log(), "the operator leads again", deadlines.TAKE_OVER)
    site.recovered()
    check(f"{site.namespace}/main is in phase Degraded" not in log(), f"the Cluster was degraded:\n{log()}")
