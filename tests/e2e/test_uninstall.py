"""Tests upgrading and uninstalling the chart. Nothing may remain after the guide's clean-up."""

import json
import re
import shutil

import pytest

from e2e import deadlines
from e2e.world import CHART, HELM_WAIT, OPERATOR_NAMESPACE, RELEASE, ROOT, incarnation
from harness.process import run
from harness.scenario import check, equal, eventually

pytestmark = pytest.mark.story

# Another module may restore the quickstart's Topics. They then adopt their topics, and need no finalizer.
OWN_TOPIC = "after-the-lease"
EVERYTHING = (
    "deployments",
    "services",
    "configmaps",
    "serviceaccounts",
    "roles",
    "rolebindings",
    "clusterroles",
    "clusterrolebindings",
    "poddisruptionbudgets",
    "pods",
    "leases",
    "secrets",
    "persistentvolumeclaims",
)


@pytest.fixture(scope="module")
def world(quickstart):
    return quickstart


def test_chart_upgraded_over_a_lease(world):
    """A Helm upgrade neither fails on nor takes over a Lease that the operator has created.

    Such a Lease exists in releases from before the chart included one.
    """
    world.await_operators(2)
    world.kubectl("delete", "lease", "dohle-operator", "-n", OPERATOR_NAMESPACE)

    def own():
        lease = world.api.get("leases", "dohle-operator", OPERATOR_NAMESPACE)
        return (
            lease is not None
            and "annotations" not in lease["metadata"]
            and lease["spec"].get("holderIdentity")
        )

    eventually(own, "the operator has created its own Lease", deadlines.TAKE_OVER)
    for turn in ("first", "second"):
        world.upgrade_operator("--reuse-values")
        eventually(own, f"the operator still owns the Lease after the {turn} upgrade", deadlines.TAKE_OVER)
    world.add_topic(OWN_TOPIC)
    # Let Helm create the Lease again, so that uninstalling the release removes it.
    world.scale_operator(0)
    world.kubectl("delete", "lease", "dohle-operator", "-n", OPERATOR_NAMESPACE)
    world.upgrade_operator("--reuse-values")
    check(not own(), "Helm did not create the Lease")
    eventually(world.leader, "a replica is the leader", deadlines.POD_BACK)


def test_chart_upgrade_restarts_no_broker(world):
    """An upgrade of the chart replaces the operator's Pods and the CRDs, and restarts no broker."""
    later = world.scratch / "later-chart"
    shutil.copytree(CHART, later)
    for crd in (later / "files/crds").iterdir():
        crd.write_text(
            crd.read_text().replace(
                "app.kubernetes.io/part-of: dohle", 'app.kubernetes.io/part-of: dohle\n    later: "true"'
            )
        )
    metadata = later / "Chart.yaml"
    metadata.write_text(re.sub(r"\nversion: .*", "\nversion: 99.0.0", metadata.read_text()))
    broker, operators = world.broker_pod(), world.operator_pods()
    world.upgrade_operator("--reuse-values", "--set", "podAnnotations.later=yes", chart=later)
    for crd in ("clusters.dohle.dev", "topics.dohle.dev", "users.dohle.dev"):
        equal(
            "true",
            world.get("CustomResourceDefinition", crd)["metadata"]["labels"].get("later"),
            f"the label that the upgrade adds to {crd}",
        )
    eventually(
        lambda: (
            not {p["metadata"]["uid"] for p in operators}
            & {p["metadata"]["uid"] for p in world.operator_pods()}
        ),
        "the operator's Pods are replaced",
        deadlines.POD_BACK,
    )
    world.add_topic("after-the-upgrade")
    equal(incarnation(broker), incarnation(world.broker_pod()), "the broker's Pod and container")


def _finalized_topics(world):
    return [t["metadata"]["name"] for t in world.api.list("topics") if t["metadata"].get("finalizers")]


def _create_tenant(world, name):
    """Creates a namespace with a Topic of the same name, whose records are in the quickstart's cluster."""
    world.kubectl(
        "patch",
        "-n",
        OPERATOR_NAMESPACE,
        "deploy/dohle-operator",
        "--type=json",
        "-p",
        json.dumps(
            [
                {
                    "op": "add",
                    "path": "/spec/template/spec/containers/0/args/-",
                    "value": f"--bootstrap-servers-namespaces={name}",
                }
            ]
        ),
    )
    world.kubectl("rollout", "status", "-n", OPERATOR_NAMESPACE, "deploy/dohle-operator")
    tenant = world.at(name).create()
    tenant.add_topic(name, bootstrapServers=f"quickstart-bootstrap.{world.namespace}.svc:9092")
    check(name in _finalized_topics(world), "the Topic has no finalizer")
    world.produce(name, ["kept"])


def _delete_tenant(world, name):
    """Deletes the namespace while no operator runs. It must disappear, and the records must stay."""
    equal([], _finalized_topics(world), "Topics with a finalizer")
    world.kubectl("delete", "namespace", name)
    equal(["kept"], world.consume(name), "the records of the deleted namespace's topic")


def _leave_deleted_claim(world, name):
    """Leaves a deleted claim that only Dohle's finalizer keeps."""
    world.apply(
        {
            "apiVersion": "v1",
            "kind": "PersistentVolumeClaim",
            "metadata": {"name": name, "finalizers": ["dohle.dev/data"]},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
        }
    )
    world.kubectl("delete", "pvc", name, "--wait=false")


def test_chart_uninstalled_leaves_clusters_serving(world):
    """The operator is removed, the clusters keep serving, and namespaces with Topics can be deleted."""
    _create_tenant(world, "helm-tenant")
    _leave_deleted_claim(world, "unsaved")
    world.helm("uninstall", RELEASE, "-n", OPERATOR_NAMESPACE, *HELM_WAIT)
    # This fails if the Job has released the deleted claim.
    world.kubectl("patch", "pvc", "unsaved", "--type=merge", "-p", '{"metadata":{"finalizers":null}}')
    _delete_tenant(world, "helm-tenant")
    world.produce("orders", ["still served"])
    check(world.get("Cluster", "quickstart"), "the Cluster was deleted with the chart")
    ours = [
        f"{kind}/{o['metadata']['name']}"
        for kind in EVERYTHING
        if kind != "leases"
        for o in world.api.list(kind)
        if o["metadata"].get("annotations", {}).get("meta.helm.sh/release-name") == RELEASE
    ]
    equal([], ours, "the objects that remain of the release")


def test_chart_uninstalled_in_one_namespace(world):
    """A release that may only access one namespace also removes its finalizers."""
    world.helm(
        "install",
        "one",
        CHART,
        "-n",
        OPERATOR_NAMESPACE,
        "--set",
        f"watch.namespaced=true,watch.namespace={world.namespace}",
        *HELM_WAIT,
    )
    eventually(
        lambda: OWN_TOPIC in _finalized_topics(world),
        "the new operator adds the finalizer again",
        deadlines.TOPIC_READY,
    )
    code, _, err = run(
        ["helm", "upgrade", "one", CHART, "-n", OPERATOR_NAMESPACE, "--set", "watch.namespaced=false"],
        check=False,
    )
    check(
        code != 0 and "--replicas=0" in err,
        f"Helm did not refuse to change the Lease of a running operator: {err}",
    )
    world.helm("uninstall", "one", "-n", OPERATOR_NAMESPACE, *HELM_WAIT)
    equal([], _finalized_topics(world), "Topics with a finalizer")
    check("still served" in world.consume("orders"), "the records were deleted")


def test_chart_uninstalled_and_manifests_too(world):
    """The commands of docs/how-to/uninstall.md remove an operator that was installed without Helm."""
    operator, uninstall = ROOT / "manifests/operator", ROOT / "manifests/uninstall.yaml"
    world.kubectl("apply", "--server-side", "-k", operator)
    eventually(
        lambda: OWN_TOPIC in _finalized_topics(world),
        "the new operator adds the finalizer again",
        deadlines.POD_BACK,
    )
    _create_tenant(world, "manifests-tenant")
    world.kubectl("delete", "-k", operator)
    world.kubectl("apply", "-f", uninstall)
    world.kubectl(
        "wait",
        "-n",
        OPERATOR_NAMESPACE,
        "--for=condition=Complete",
        "job/dohle-operator-uninstall",
        f"--timeout={deadlines.HELM}s",
    )
    world.kubectl("delete", "-f", uninstall)
    _delete_tenant(world, "manifests-tenant")


@pytest.mark.parametrize("watches_itself", [False, True])
def test_chart_uninstalled_with_its_namespace(world, watches_itself):
    """The operator removes its finalizers while it stops, and deletes no data."""
    home = world.neighbor("doomed")
    watch = f"watch.namespaces={{doomed,{world.namespace}}}" if watches_itself else "watch.namespaced=false"
    home.helm("install", "doomed", CHART, "--set", watch, *HELM_WAIT)
    home.apply(home.cluster())
    home.add_topic("inside")
    eventually(
        lambda: {OWN_TOPIC, "inside"} <= set(_finalized_topics(world)),
        "the new operator adds the finalizers",
        deadlines.TOPIC_READY,
    )
    world.kubectl("delete", "namespace", "doomed")
    equal([], _finalized_topics(world), "Topics with a finalizer")
    check("still served" in world.consume("orders"), "the records were deleted")
    kinds = "roles,rolebindings,clusterroles,clusterrolebindings,flowschemas"
    kinds += ",validatingadmissionpolicies,validatingadmissionpolicybindings" if watches_itself else ""
    world.kubectl("delete", kinds, "-l", "app.kubernetes.io/instance=doomed")


def test_chart_installed_again_adopts_the_cluster(world):
    """A new installation takes over the existing Cluster. Nothing remains after the guide's clean-up."""
    before = world.broker_pod()
    world.helm("install", RELEASE, CHART, "-n", OPERATOR_NAMESPACE, "--create-namespace", *HELM_WAIT)
    world.add_topic("after-the-return")
    equal(incarnation(before), incarnation(world.broker_pod()), "the broker's Pod and container")
    guide = (ROOT / "docs/getting-started-kubernetes.md").read_text()
    commands = re.search(r"## Clean up\s+```sh\n(.*?)```", guide, re.S).group(1)
    world.shell(f"set -e; cd {ROOT}\n{commands}")

    def check_nothing_left():
        left = [
            f"{kind}/{o['metadata']['name']}"
            for kind in (*EVERYTHING, "customresourcedefinitions")
            for o in world.api.list(kind)
            if re.search("dohle|quickstart", json.dumps([o["metadata"]["name"], o["metadata"].get("labels")]))
        ] + [
            f"persistentvolumes/{volume['metadata']['name']}"
            for volume in world.api.list("persistentvolumes")
            if volume["spec"].get("claimRef", {}).get("namespace") == world.namespace
        ]
        equal([], left, "the objects that remain")
        return True

    eventually(check_nothing_left, "all objects of Dohle are deleted", deadlines.GONE)
