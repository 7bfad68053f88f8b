"""Destroys volumes permanently, and follows the advice in the status until the Cluster is healthy again."""

import datetime
import re
import time

import pytest

from e2e import deadlines
from e2e.disaster import CLUSTER
from e2e.world import LAB_HOST, condition, pod_ready, topic
from harness.object_stores import Minio, minio_program
from harness.scenario import check, contains, equal, eventually


@pytest.fixture(scope="module")
def store(world, tmp_path_factory):
    with world.outer_network():
        minio_program()
    with Minio(tmp_path_factory.mktemp("minio"), LAB_HOST) as started:
        yield started


def _add_topic(site, name, **spec):
    site.apply(topic(name, CLUSTER, **spec))
    site.world.ready("topics", name, deadlines.TOPIC_READY, site.namespace)


def _await_point(site):
    """Waits for a restore point that has all earlier records."""
    since = time.time() + 1

    def made():
        site.kcat("-P", "-t", "ticks", stdin="tick\n")  # An idle cluster makes only one point a minute.
        last = site.get("clusters", CLUSTER)["status"].get("backup", {}).get("lastRestorePoint")
        return last and datetime.datetime.fromisoformat(last).timestamp() > since

    eventually(made, "the cluster makes a restore point", deadlines.METRICS_AGREE, 1)


def test_lost_partitions_are_listed_before_a_recovery_and_reported_until_acknowledged(site):
    def dohle(*words):
        return "".join(site.kubectl("dohle", *words, check=False)[1:])

    def refusal(*words):
        code, out, err = site.kubectl("dohle", "recover-quorum", CLUSTER, *words, check=False)
        equal(1, code, f"the exit code after {out}{err}")
        return out + err

    site.start()
    contains(refusal("--yes"), "There is no recovery to approve", "the refusal")
    _add_topic(site, "single", partitions=3, replicas=1)
    places = re.findall(r"partition (\d), leader (\d)", site.kcat("-L", "-t", "single"))
    lost = sorted(partition for partition, leader in places if leader != "2")
    equal(2, len(lost), f"the partitions on brokers 0 and 1 in {places}")
    site.lose_volumes(0, 1)
    contains(site.degraded("QuorumLost"), "kubectl dohle recover-quorum main", "the advice")
    proposal = refusal()
    contains(proposal, "may be lost", "the proposal")
    contains(proposal, f"no surviving replica:\n  single: {', '.join(lost)}\n", "the proposal")
    annotations = site.get("clusters", CLUSTER)["metadata"].get("annotations", {})
    equal(None, annotations.get("dohle.dev/approve"), "the approval without an answer")
    site.kubectl("dohle", "recover-quorum", CLUSTER, stdin="yes\n")

    advice = re.search(r"`kubectl dohle (.*?)`", site.degraded("RecordsLost"))[1].split()
    eventually(
        lambda: dohle(*advice).count("disks-lost") == 2, "both losses are listed", deadlines.CHANGE_SEEN, 1
    )
    site.recovered()
    contains(condition(site.get("clusters", CLUSTER), "RecordsLost")["message"], "single-", "the condition")
    contains(dohle("status", CLUSTER), "unacknowledged", "the status")
    contains(dohle("cluster", "health"), "acknowledge", "the health")
    site.kubectl("dohle", "cluster", "acknowledge-loss", "--all", "--yes")
    site.until(
        lambda c: c["status"]["phase"] == "Ready" and not condition(c, "RecordsLost"), "the loss is gone"
    )
    site.kubectl("dohle", "cluster", "health")


def test_status_leads_from_the_loss_of_all_volumes_to_the_restore(site, store):
    site.world.namespace(site.namespace)
    site.apply(
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "store"}, "stringData": store.credentials}
    )
    storage = {
        "url": f"{store.url}/{site.namespace}",
        "endpoint": store.endpoint,
        "credentialsSecretName": "store",
    }
    site.start(objectStorage=storage | {"backup": {}})
    _add_topic(site, "ticks")
    site.stop_load()
    _await_point(site)

    site.lose_volumes(0, 1, 2)
    advice = site.degraded("AllVolumesLost")
    contains(
        advice, "delete the Cluster and then its claims, and apply it again with spec.restore", "the advice"
    )
    check(not any(map(pod_ready, site.world.api.list("pods", site.namespace))), "an empty broker is ready")

    # These are the steps of "All volumes are lost" in docs/how-to/restore.md.
    site.kubectl("delete", "clusters.dohle.dev", CLUSTER)
    site.kubectl("delete", "pvc", "-l", f"dohle.dev/cluster={CLUSTER}", timeout_s=deadlines.GONE)
    site.edit(restore={})
    [owner] = re.findall(r"takeOverFrom to (\S+)\. ", site.degraded("RestoreFailed"))
    site.edit(restore={"takeOverFrom": owner})
    site.recovered()
    equal("RestoreComplete", condition(site.get("clusters", CLUSTER), "Restored")["reason"], "the result")
