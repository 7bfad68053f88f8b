"""Loses the majority of the metadata quorum under load, and follows docs/how-to/recover-quorum.md."""

from e2e import deadlines
from harness.scenario import contains, equal

TAINT = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"


def _refusal(site, *words):
    code, out, err = site.kubectl("dohle", "recover-quorum", "main", *words, check=False)
    equal(1, code, f"the exit code after {out}{err}")
    return out + err


def _delete_volumes(site, *brokers):
    """Pauses the Cluster during the deletion, because the operator would otherwise rescue the volumes."""
    site.edit(paused=True)
    site.until(lambda c: c["status"]["phase"] == "Paused", "the Cluster is paused")
    claims = [f"data-main-{broker}" for broker in brokers]
    site.kubectl("delete", "pod", *(f"main-broker-{broker}" for broker in brokers))
    site.remove_finalizers(*claims)
    site.kubectl("delete", "pvc", *claims)
    site.edit(paused=False)


def test_disaster_quorum_claims_deleted(site):
    site.start()
    contains(_refusal(site, "--yes"), "There is no recovery to approve", "the refusal")
    _delete_volumes(site, 0, 1)
    contains(site.degraded("QuorumLost"), "kubectl dohle recover-quorum main", "the advice")
    contains(_refusal(site), "may be lost", "the proposal")
    equal(
        None,
        site.get("clusters", "main")["metadata"].get("annotations", {}).get("dohle.dev/approve"),
        "the approval without an answer",
    )
    site.world.note(site.kubectl("dohle", "recover-quorum", "main", stdin="yes\n")[1])
    site.healthy()
    # The quorum survives this only if the other brokers vote again.
    _delete_volumes(site, 2)
    site.edit(brokers=4)
    site.recovered()


def test_disaster_quorum_node_lost(site):
    """One voter's Node is lost with its local volume, and the claim of a second voter is deleted."""
    world = site.world
    site.start(healing={"replaceAfterSeconds": 10})
    node, broker = max((site.get("pods", f"main-broker-{i}")["spec"]["nodeName"], i) for i in range(3))
    world.lab.cut_off(node)
    try:
        world.lab.stop_pods(node)
        _delete_volumes(site, (broker + 1) % 3)
        world.kubectl("taint", "node", node, TAINT)
        site.until(
            lambda c: c["status"].get("quorumRecovery", {}).get("plan"),
            "a recovery is proposed",
            deadlines.NODE_LOST,
        )
        world.note(site.kubectl("dohle", "recover-quorum", "main", "--yes")[1])
        site.recovered()
    finally:
        world.lab.power_on(node)
        world.kubectl("taint", "node", node, TAINT + "-", check=False)
