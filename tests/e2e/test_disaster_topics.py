"""Deletes a Topic, a tenant's namespace and the CRD of Topics. See docs/how-to/restore-topics.md."""

import contextlib
import json

from e2e import deadlines
from e2e.disaster import CLUSTER, TOPIC
from e2e.world import CHART, OPERATOR_NAMESPACE, RELEASE, condition, topic
from harness.scenario import contains, equal, eventually

TENANT, CRD = "topics-tenant", "topics.dohle.dev"


def _upgrade(world, *options):
    world.helm(
        "upgrade",
        RELEASE,
        CHART,
        "-n",
        OPERATOR_NAMESPACE,
        *options,
        "--wait",
        "--timeout",
        f"{deadlines.HELM}s",
    )


def _pending(cluster):
    return [entry["topicName"] for entry in cluster["status"].get("pendingTopicDeletions", [])]


def _restart_operator(world):
    world.kubectl(
        "delete",
        "pod",
        "-n",
        OPERATOR_NAMESPACE,
        "-l",
        "app.kubernetes.io/name=dohle-operator",
        timeout_s=deadlines.GONE,
    )
    eventually(world.leader, "a new operator leads", deadlines.POD_BACK)


@contextlib.contextmanager
def _backup_of_topics(world):
    """Restores the CRD and the Topics of all tests at the end, without their uids and statuses."""
    saved = world.api.list("topics")
    try:
        yield
    finally:
        _upgrade(world, "--reuse-values")
        for old in saved:
            metadata = {
                key: value
                for key, value in old["metadata"].items()
                if key in ("name", "labels", "annotations", "finalizers")
            }
            # The namespace of an earlier test may have disappeared since.
            world.apply(
                [{**topic(""), "metadata": metadata, "spec": old["spec"]}],
                old["metadata"]["namespace"],
                check=False,
            )


@contextlib.contextmanager
def _operator_for_one_namespace(world, namespace):
    def reinstall(*options):
        world.kubectl("scale", "-n", OPERATOR_NAMESPACE, "deployment/dohle-operator", "--replicas=0")
        eventually(world.no_operator_left, "the operator has stopped", deadlines.GONE)
        world.kubectl("delete", "-n", OPERATOR_NAMESPACE, "deployment/dohle-operator")
        _upgrade(world, "--reset-values", *options)

    try:
        reinstall(
            "--set",
            f"watch.namespaced=true,watch.namespace={namespace}",
            "--set",
            f"bootstrapServersNamespaces={{{namespace}}}",
        )
        yield
    finally:
        reinstall()


def _delete_topic(world, site):
    world.delete("topic", TOPIC, site.namespace)
    world.event(TOPIC, "TopicDeletionScheduled", site.namespace)
    site.until(_pending, "a deletion is pending")
    contains(
        site.kubectl("dohle", "status", CLUSTER)[1], f"Topic {TOPIC} will be deleted after", "the status"
    )
    _restart_operator(world)
    # Without a grace period, only the rule for the CRD protects the records from now on.
    site.topic_manifest["spec"].update(deletionGracePeriodSeconds=0, adoptionPolicy="Refuse")
    site.apply(site.topic_manifest)
    world.event(TOPIC, "TopicDeletionCancelled", site.namespace)
    status = world.ready("topics", TOPIC, deadlines.TOPIC_READY, site.namespace)["status"]
    equal("Delete", status["deletionPolicy"], "the policy of the returned Topic")
    site.until(lambda cluster: not _pending(cluster), "no deletion is pending")


def _delete_crd(world, site):
    with _backup_of_topics(world):
        world.kubectl("delete", "crd", CRD, timeout_s=deadlines.GONE)
        world.event(TOPIC, "TopicRetained", site.namespace)
        _restart_operator(world)
        site.kubectl("delete", "pod", f"{CLUSTER}-broker-1", timeout_s=deadlines.GONE)
        world.broker_ready(CLUSTER, 1, site.namespace)
    world.ready("topics", TOPIC, deadlines.TOPIC_READY, site.namespace)


def _delete_tenant(world, site):
    def apply(name, grace_s):
        servers = f"{CLUSTER}-bootstrap.{site.namespace}.svc:9092"
        spec = {"bootstrapServers": servers, "deletionGracePeriodSeconds": grace_s}
        world.apply([{**topic(name), "spec": spec}], TENANT)

    def fill(name):
        world.ready("topics", name, deadlines.POD_BACK, TENANT)
        site.kcat("-P", "-t", name, "-X", "acks=all", stdin="kept\n")

    def set_finalizers_of_role(finalizers):
        world.kubectl(
            "patch",
            "role/dohle-operator",
            "rolebinding/dohle-operator",
            "-n",
            TENANT,
            "--type=merge",
            "-p",
            json.dumps({"metadata": {"finalizers": finalizers}}),
        )

    def used():
        quota = json.loads(world.kubectl("get", "quota", "topics", "-n", TENANT, "-o", "json")[1])
        return quota["status"].get("used", {}).get(f"count/{CRD}")

    world.namespace(TENANT)
    world.kubectl("create", "quota", "topics", "-n", TENANT, f"--hard=count/{CRD}=1")
    with _operator_for_one_namespace(world, TENANT):
        eventually(used, "the quota is in effect", deadlines.POD_BACK)
        apply("first", 20)
        fill("first")
        world.delete("topic", "first", TENANT)
        eventually(lambda: used() == "0", "Kubernetes no longer counts the Topic", deadlines.POD_BACK)
        apply("second", 0)
        world.until(
            "topics",
            "second",
            lambda t: (condition(t, "Ready") or {}).get("reason") == "QuotaExceeded",
            "the pending deletion counts",
            deadlines.TOPIC_READY,
            TENANT,
        )
        fill("second")
        equal(False, '"first"' in site.kcat("-L"), "whether the expired topic exists")
        # The operator must keep its permissions, or the records would survive without its decision.
        set_finalizers_of_role(["example.com/keep"])
        try:
            world.leave(TENANT)
            world.gone("topics", "second", TENANT)
        finally:
            set_finalizers_of_role(None)
    equal("kept\n", site.kcat("-C", "-t", "second", "-o", "beginning", "-e", "-q"), "the tenant's records")


def test_deleted_topics_keep_their_records(world, site):
    site.start()
    before = site.get("topics", TOPIC)["status"]["topicId"]
    for accident in (_delete_topic, _delete_tenant, _delete_crd):
        accident(world, site)
        world.note(f"{site.acknowledged()} records were acknowledged after {accident.__name__}.")
    equal(before, site.get("topics", TOPIC)["status"]["topicId"], "the id of the topic")
    site.recovered()
