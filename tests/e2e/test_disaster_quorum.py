"""Loses the majority of the metadata quorum under load, and follows docs/how-to/recover-quorum.md."""

from e2e import deadlines

TAINT = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"


def _delete_volumes(site, *brokers):
    """Pauses the Cluster during the deletion, because the operator would otherwise rescue the volumes."""
    site.edit(paused=True)
    site.until(lambda c: c["status"]["phase"] == "Paused", "the Cluster is paused")
    claims = [f"data-main-{broker}" for broker in brokers]
    site.kubectl("delete", "pod", *(f"main-broker-{broker}" for broker in brokers))
    site.remove_finalizers(*claims)
    site.kubectl("delete", "pvc", *claims)
    site.edit(paused=False)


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
