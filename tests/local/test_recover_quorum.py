"""Follows docs/how-to/recover-quorum.md in local mode, where an annotation approves the recovery."""

import os
import shutil
import signal

import pytest

from harness.scenario import check, contains, equal, eventually
from local.operations import await_in_sync, delete_with_claims, volume_of
from local.world import LONG, condition, topic

ORDERS = [f"order-{number:03}" for number in range(100)]


def _start(world, **spec):
    world.up(topic("orders", partitions=3, replicas=min(3, spec["brokers"])), **spec)
    world.produce("orders", ORDERS)
    await_in_sync(world)
    eventually(
        lambda: (
            not any(
                pod["metadata"]["annotations"].get("dohle.dev/initial-controllers")
                for pod in world.objects("Pod")
            )
        ),
        "no Pod founds a quorum any more",
        LONG,
    )


def _empty_volumes(world, *brokers):
    pids = [world.signal_broker(signal.SIGSTOP, broker=broker) for broker in brokers]
    for broker, pid in zip(brokers, pids):
        shutil.rmtree(volume_of(world, broker) / "log")
        os.kill(pid, signal.SIGKILL)


def _recovery(world, field):
    """Waits until status.quorumRecovery has `field`, and returns that status."""
    cluster = world.until(
        "Cluster",
        "main",
        lambda c: c["status"].get("quorumRecovery", {}).get(field),
        f"the recovery has a {field}",
        LONG,
    )
    return cluster["status"]["quorumRecovery"]


def _approve(world, **spec):
    world.until(
        "Cluster",
        "main",
        lambda c: condition(c, "Degraded").get("reason") == "QuorumLost",
        "the quorum is reported as lost",
        LONG,
    )
    proposal = _recovery(world, "plan")
    equal("Proposed", proposal["phase"], "the phase")
    contains(proposal["message"], "may be lost", "the proposal")
    contains(proposal["message"], "surviving replica", "the proposal")
    manifest = world.cluster(**spec)
    manifest["metadata"]["annotations"] = {"dohle.dev/approve": proposal["plan"]}
    world.write("cluster.yaml", manifest)
    return proposal["plan"]


def _await_recovered(world, voters):
    world.until(
        "Cluster",
        "main",
        lambda c: c["status"].get("quorumRecovery") == {"generation": 1},
        "the recovery has finished",
        LONG,
    )

    def voting():
        page = world.page("/quorum", world.objects("Pod")[0].get("status", {}).get("podIP", "") + ":9404")
        return [int(voter.split(":")[0]) for voter in page.split("voters=")[1].strip().split(",") if voter]

    eventually(lambda: voting() == voters, f"the voters are {voters}", LONG)
    world.ready("Cluster", "main", LONG)
    await_in_sync(world)
    world.await_records("orders", ORDERS)


class TestDeletedClaims:
    def test_quorum_recovery_survives_the_operator(self, world):
        _start(world, brokers=3)
        delete_with_claims(world, "main-broker-0", "main-broker-2")
        _approve(world, brokers=3)
        _recovery(world, "request")
        world.kill()
        world.start_again()
        _await_recovered(world, [0, 1, 2])


@pytest.mark.parametrize("brokers, claims_stay", [(1, True), (1, False), (3, True)])
def test_cluster_without_any_volume_starts_empty_only_on_request(world, brokers, claims_stay):
    _start(world, brokers=brokers)
    old_id = world.get("Cluster", "main")["status"]["clusterId"]
    if claims_stay:
        _empty_volumes(world, *range(brokers))
    else:
        delete_with_claims(world, "main-broker-0")
    advice = world.not_ready("main", "AllVolumesLost", LONG, kind="Cluster")
    contains(advice, "delete the Cluster and then its claims", "the advice")
    code = world.kcat("-P", "-t", "orders", "-X", "message.timeout.ms=2000", stdin="no\n", check=False)[0]
    check(code != 0, "an empty broker accepts records")

    world.delete("cluster.yaml")
    eventually(lambda: not world.objects("Pod"), "the Pods are deleted", LONG)
    for broker in range(brokers):
        world.command("delete", "persistentvolumeclaim", f"data-main-{broker}")
        world.gone("PersistentVolumeClaim", f"data-main-{broker}")
    world.write("cluster.yaml", world.cluster(brokers=brokers))
    check(world.ready("Cluster", "main", LONG)["status"]["clusterId"] != old_id, "the cluster has its old id")


def _annotate(world, annotations):
    manifest = world.cluster(brokers=3)
    manifest["metadata"]["annotations"] = {f"dohle.dev/{key}": value for key, value in annotations.items()}
    world.write("cluster.yaml", manifest)


class TestOldVotersReturn:
    def test_they_stop_voting_while_the_survivor_is_silent(self, world):
        _start(world, brokers=3)
        address = world.get("Pod", "main-broker-0")["status"]["podIP"] + ":9404"
        absent = [world.signal_broker(signal.SIGSTOP, broker=broker) for broker in (0, 1)]
        try:
            _annotate(world, {"approve": _recovery(world, "plan")["plan"]})
            log = volume_of(world, 2) / "log/__cluster_metadata-0"
            eventually(lambda: list(log.glob(f"{10**12:020}-*.checkpoint")), "it has begun", LONG, 0.002)
            survivor = world.signal_broker(signal.SIGSTOP, broker=2)
        finally:
            for pid in absent:
                os.kill(pid, signal.SIGCONT)
        try:
            eventually(lambda: "abstains=1" in world.page("/quorum", address), "the old voter abstains", LONG)
        finally:
            os.kill(survivor, signal.SIGCONT)
        _await_recovered(world, [0, 1, 2])
