"""Destroys volumes permanently, and follows the advice in the status until the Cluster is healthy again."""

import datetime
import re
import time

import pytest

from e2e import deadlines, disaster
from e2e.disaster import CLUSTER
from e2e.world import LAB_HOST, pod_ready
from harness.object_stores import Minio, minio_program
from harness.scenario import check, contains, equal, eventually
from harness.world import condition, secret

pytestmark = pytest.mark.usefixtures("all_nodes")


@pytest.fixture
def world(fresh_world):
    return fresh_world


@pytest.fixture(scope="module")
def store(kubernetes, tmp_path_factory):
    with kubernetes.outer_network():
        minio_program()
    with Minio(tmp_path_factory.mktemp("minio"), LAB_HOST) as started:
        yield started


def _await_point(world):
    """Waits for a restore point that has all earlier records."""
    since = time.time() + 1

    def made():
        world.kcat("-P", "-t", "ticks", stdin="tick\n")  # An idle cluster makes only one point a minute.
        last = world.get("Cluster", CLUSTER)["status"].get("backup", {}).get("lastRestorePoint")
        return last and datetime.datetime.fromisoformat(last).timestamp() > since

    eventually(made, "the cluster makes a restore point", deadlines.METRICS_AGREE, 1)


def test_lost_partitions_are_listed_before_a_recovery_and_reported_until_acknowledged(world):
    def dohle(*words):
        return "".join(world.kubectl("dohle", *words, check=False)[1:])

    def refusal(*words):
        code, out, err = world.kubectl("dohle", "recover-quorum", CLUSTER, *words, check=False)
        equal(1, code, f"the exit code after {out}{err}")
        return out + err

    disaster.start(world)
    contains(refusal("--yes"), "There is no recovery to approve", "the refusal")
    world.add_topic("single", partitions=3, replicas=1)
    places = re.findall(r"partition (\d), leader (\d)", world.kcat("-L", "-t", "single")[1])
    lost = sorted(partition for partition, leader in places if leader != "2")
    equal(2, len(lost), f"the partitions on brokers 0 and 1 in {places}")
    disaster.lose_volumes(world, 0, 1)
    contains(world.degraded("QuorumLost"), "kubectl dohle recover-quorum main", "the advice")
    proposal = refusal()
    contains(proposal, "may be lost", "the proposal")
    contains(proposal, f"no surviving replica:\n  single: {', '.join(lost)}\n", "the proposal")
    annotations = world.get("Cluster", CLUSTER)["metadata"].get("annotations", {})
    equal(None, annotations.get("dohle.dev/approve"), "the approval without an answer")
    world.kubectl("dohle", "recover-quorum", CLUSTER, stdin="yes\n")

    advice = re.search(r"`kubectl dohle (.*?)`", world.degraded("RecordsLost"))[1].split()
    eventually(
        lambda: dohle(*advice).count(" possible ") == 2, "both losses are listed", deadlines.CHANGE_SEEN, 1
    )
    disaster.recovered(world)
    contains(condition(world.get("Cluster", CLUSTER), "RecordsLost")["message"], "single-", "the condition")
    contains(dohle("status", CLUSTER), "unacknowledged", "the status")
    contains(dohle("cluster", "health"), "acknowledge", "the health")
    world.kubectl("dohle", "cluster", "acknowledge-loss", "--all", "--yes")
    world.cluster_until(
        lambda c: c["status"]["phase"] == "Ready" and not condition(c, "RecordsLost"), "the loss is gone"
    )
    world.kubectl("dohle", "cluster", "health")


def test_status_leads_from_the_loss_of_all_volumes_to_the_restore(world, store):
    world.apply(secret("store", store.credentials))
    storage = {
        "url": f"{store.url}/{world.namespace}",
        "endpoint": store.endpoint,
        "credentialsSecretName": "store",
    }
    disaster.start(world, objectStorage=storage | {"backup": {}})
    world.add_topic("ticks")
    disaster.stop_load(world)
    _await_point(world)

    disaster.lose_volumes(world, 0, 1, 2)
    advice = world.degraded("AllVolumesLost")
    contains(
        advice, "delete the Cluster and then its claims, and apply it again with spec.restore", "the advice"
    )
    check(not any(map(pod_ready, world.objects("Pod"))), "an empty broker is ready")

    # These are the steps of "All volumes are lost" in docs/how-to/restore.md.
    world.kubectl("delete", "clusters.dohle.dev", CLUSTER)
    world.kubectl("delete", "pvc", "-l", f"dohle.dev/cluster={CLUSTER}")
    world.change(restore={})
    [owner] = re.findall(r"takeOverFrom to (\S+)\. ", world.degraded("RestoreFailed"))
    world.change(restore={"takeOverFrom": owner})
    disaster.recovered(world)
    equal("RestoreComplete", condition(world.get("Cluster", CLUSTER), "Restored")["reason"], "the result")
