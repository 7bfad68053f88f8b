"""Tests drift, deletion, racks, load balancers and the dohle-cluster chart.

Most tests use their own namespace.
"""

import json

import pytest

from e2e import deadlines
from e2e.world import CHART, NAMESPACE, OPERATOR_NAMESPACE, RELEASE, ROOT, cluster, condition, is_ready, topic
from harness.scenario import check, contains, equal, eventually

pytestmark = pytest.mark.usefixtures("operator")

BALANCERS = "10.97.0"  # up.sh adds a route for this network.


def test_cluster_drift_is_reverted(world, quickstart):
    """The operator restores the objects of a Cluster, and leaves objects that it does not own alone."""
    world.apply(
        [
            {
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"name": "somebodys", "labels": {"dohle.dev/cluster": "quickstart"}},
            }
        ]
    )
    before = world.api.get("services", "quickstart-bootstrap", NAMESPACE)["metadata"]["uid"]
    world.delete("service", "quickstart-bootstrap")

    def another():
        found = world.api.get("services", "quickstart-bootstrap", NAMESPACE)
        return found and found["metadata"]["uid"] != before

    eventually(another, "the Service is recreated", deadlines.CHANGE_SEEN)
    world.kubectl(
        "label", "-n", NAMESPACE, "service/quickstart-bootstrap", "--overwrite", "dohle.dev/cluster=other"
    )
    world.until(
        "services",
        "quickstart-bootstrap",
        lambda s: s["metadata"]["labels"]["dohle.dev/cluster"] == "quickstart",
        "the label is restored",
        deadlines.CHANGE_SEEN,
    )
    check(
        world.api.get("configmaps", "somebodys", NAMESPACE),
        "the operator deleted a ConfigMap that it does not own",
    )


def test_cluster_deleted_with_retain(world):
    """A Cluster that is recreated has its former id and data."""
    name = "retained"
    world.namespace(name)
    world.apply([cluster("vault"), topic("deeds", "vault", partitions=2)], name)
    first = world.ready("clusters", "vault", deadlines.CLUSTER_READY, name)["status"]["clusterId"]
    world.ready("topics", "deeds", deadlines.TOPIC_READY, name)
    address = world.bootstrap("external", "vault", name)
    world.kcat(address, "-P", "-t", "deeds", "-X", "acks=all", stdin="".join(f"{i}\n" for i in range(50)))
    world.delete("cluster", "vault", name)
    world.gone("pods", "vault-broker-0", name)
    for kind in ("services", "configmaps", "poddisruptionbudgets", "serviceaccounts"):
        eventually(
            lambda k=kind: not world.api.list(k, name, "dohle.dev%2Fcluster%3Dvault"),
            f"the {kind} of the Cluster are deleted",
            deadlines.GONE,
        )
    check(world.api.get("persistentvolumeclaims", "data-vault-0", name), "the claim was deleted")

    world.apply([cluster("vault")], name)
    equal(
        first,
        world.ready("clusters", "vault", deadlines.CLUSTER_READY, name)["status"]["clusterId"],
        "the id of the recreated cluster",
    )
    world.ready("topics", "deeds", deadlines.TOPIC_READY, name)
    out = world.kcat(
        world.bootstrap("external", "vault", name), "-C", "-t", "deeds", "-o", "beginning", "-e", "-q"
    )
    equal(50, len(out.splitlines()), "the number of records in the recreated cluster")
    world.leave(name)


def test_cluster_deleted_with_delete(world):
    name = "discarded"
    world.namespace(name)
    volumes = {
        "volumes": [{"name": "data", "size": "1Gi"}, {"name": "more", "size": "1Gi"}],
        "deletionPolicy": "Delete",
    }
    world.apply([cluster("scratch", storage=volumes)], name)
    world.ready("clusters", "scratch", deadlines.CLUSTER_READY, name)
    equal(2, len(world.api.list("persistentvolumeclaims", name)), "the number of claims")
    world.delete("cluster", "scratch", name)
    eventually(
        lambda: not world.api.list("persistentvolumeclaims", name), "the claims are deleted", deadlines.GONE
    )
    world.leave(name)


def test_cluster_namespace_can_be_deleted(world):
    """A namespace that contains a Cluster and Topics can be deleted without any preparation."""
    name = "leaving"
    world.namespace(name)
    world.apply(
        [
            cluster("brief"),
            topic("a", "brief"),
            topic("b", "brief", deletionPolicy="Retain"),
            topic("c", "nowhere"),
        ],
        name,
    )
    world.ready("topics", "a", deadlines.CLUSTER_READY, name)
    world.delete("namespace", name, name)


def test_cluster_by_chart_is_installed_and_removed(world):
    name = "by-chart"
    world.namespace(name)
    world.helm(
        "install",
        "books",
        ROOT / "charts/dohle-cluster",
        "-n",
        name,
        "--set",
        "topics.orders.partitions=3",
        "--set",
        "topics.audit.topicName=Audit_Log",
    )
    world.ready("clusters", "books", deadlines.CLUSTER_READY, name)
    for topic_name in ("orders", "audit"):
        world.ready("topics", topic_name, deadlines.TOPIC_READY, name)
    contains(
        world.helm("test", "books", "-n", name, "--timeout", f"{deadlines.HELM}s"),
        "Succeeded",
        "the output of `helm test`",
    )
    world.helm("uninstall", "books", "-n", name, "--wait", "--timeout", f"{deadlines.HELM}s")
    world.gone("clusters", "books", name)
    world.leave(name)


def test_cluster_by_chart_with_autoscaling(world):
    """With autoscaling enabled, a Helm upgrade keeps the brokers that were added since the last upgrade.

    The Cluster is paused, so that no broker has to run.
    """
    name = "by-chart-scaled"
    world.namespace(name)

    def apply(*words):
        world.helm(
            "upgrade",
            "--install",
            "grown",
            ROOT / "charts/dohle-cluster",
            "-n",
            name,
            "--set",
            "spec.paused=true,spec.brokers=3",
            *words,
        )
        return world.api.get("clusters", "grown", name)["spec"]["brokers"]

    scaled = ("--set", "spec.autoscaling.maxBrokers=6,spec.autoscaling.targetCpuPercent=60")
    equal(3, apply(), "the initial number of brokers")
    equal(3, apply(*scaled), "the number of brokers after autoscaling is enabled")
    world.kubectl("scale", "clusters.dohle.dev/grown", "-n", name, "--replicas=5")
    equal(5, apply(*scaled), "the number of brokers after scaling out and upgrading again")
    world.leave(name)


def test_cluster_unschedulable_is_reported_and_recovers(world):
    """A Cluster reports an unschedulable broker in its conditions, and recovers once the broker is
    scheduled.
    """
    name = "stuck"
    world.namespace(name)
    world.apply([cluster("picky", podTemplate={"spec": {"nodeSelector": {"no": "such-node"}}})], name)
    observed = world.until(
        "clusters",
        "picky",
        lambda c: (condition(c, "Ready") or {}).get("status") == "False" and condition(c, "Ready")["message"],
        "not Ready, with a reason",
        deadlines.CHANGE_SEEN,
        name,
    )
    check(
        observed["status"]["phase"] in ("Pending", "Creating", "Degraded"),
        f"the Cluster has the unexpected phase {observed['status']['phase']}",
    )
    world.patch("cluster", "picky", {"podTemplate": None}, name)
    world.ready("clusters", "picky", deadlines.CLUSTER_READY, name)
    world.leave(name)


def test_cluster_racks_come_from_node_labels(world):
    """A broker's rack is a label of its node.

    If the operator may not read Nodes, the broker has no rack and the Cluster reports that. The broker gets
    its rack once the permission is granted.
    """
    name, label = "racked", "example.com/rack"
    for node in world.lab.nodes:
        world.kubectl("label", "node", node, "--overwrite", f"{label}=rack-of-{node}")

    def may_read_nodes(value):
        world.helm(
            "upgrade",
            RELEASE,
            CHART,
            "-n",
            OPERATOR_NAMESPACE,
            "--reuse-values",
            "--set",
            f"rbac.readNodes={value}",
            "--wait",
            "--timeout",
            f"{deadlines.HELM}s",
        )

    may_read_nodes("false")
    world.namespace(name)
    world.apply([cluster("placed", rack={"topologyKey": label})], name)
    observed = world.until(
        "clusters",
        "placed",
        lambda c: (
            (condition(c, "Degraded") or {}).get("reason") == "RackUnknown"
            and condition(c, "Ready")["status"] == "True"
        ),
        "Ready, but RackUnknown",
        deadlines.CLUSTER_READY,
        name,
    )
    contains(condition(observed, "Degraded")["message"], "may not read Nodes", "the condition")
    address = world.bootstrap("external", "placed", name)
    equal(
        {"0": None},
        world.admin("racks", bootstrap=address),
        "the racks while the operator may not read Nodes",
    )

    may_read_nodes("auto")
    world.until(
        "clusters",
        "placed",
        lambda c: c["status"]["phase"] == "Ready",
        "the Cluster is Ready with rack awareness",
        deadlines.POD_BACK + deadlines.CLUSTER_READY,
        name,
    )
    node = world.broker_pod("placed", 0, name)["spec"]["nodeName"]
    address = world.bootstrap("external", "placed", name)
    equal(
        {"0": f"rack-of-{node}"},
        world.admin("racks", bootstrap=address),
        "the racks after the permission is granted",
    )
    world.leave(name)


def give_balancers(world, namespace, pool):
    """Assigns addresses from `pool` to new LoadBalancer Services, as a cloud controller would.

    Returns {Service name: address}.
    """
    found = {}
    for service in world.api.list("services", namespace):
        if service["spec"]["type"] != "LoadBalancer":
            continue
        name = service["metadata"]["name"]
        ingress = service["status"].get("loadBalancer", {}).get("ingress")
        if not ingress:
            ingress = [{"ip": next(pool)}]
            world.kubectl(
                "patch",
                "service",
                name,
                "-n",
                namespace,
                "--subresource=status",
                "--type=merge",
                "-p",
                json.dumps({"status": {"loadBalancer": {"ingress": ingress}}}),
            )
        found[name] = ingress[0]["ip"]
    return found


def test_cluster_load_balancers_are_advertised(world):
    """Brokers wait for their load balancer addresses and advertise them, so clients can reach each broker."""
    name = "balanced"
    world.namespace(name)
    public = {"name": "public", "port": 9095, "type": "LoadBalancer"}
    world.apply(
        [
            cluster(
                "gate", brokers=2, listeners=[{"name": "internal", "port": 9092, "type": "Internal"}, public]
            ),
            topic("visits", "gate", partitions=4),
        ],
        name,
    )
    world.until(
        "clusters",
        "gate",
        lambda c: "has no load balancer yet" in json.dumps(c.get("status", {})),
        "the status reports the missing load balancer",
        deadlines.CHANGE_SEEN,
        name,
    )
    check(not world.api.list("pods", name), "Pods were created before their load balancers had addresses")
    pool = (f"{BALANCERS}.{i}" for i in range(1, 255))
    eventually(
        lambda: give_balancers(world, name, pool) and is_ready(world.api.get("clusters", "gate", name)),
        "the Cluster is Ready",
        deadlines.CLUSTER_READY,
    )
    world.ready("topics", "visits", deadlines.TOPIC_READY, name)
    given = give_balancers(world, name, pool)
    address = world.bootstrap("public", "gate", name)
    equal(f"{given['gate-public-bootstrap']}:9095", address, "the bootstrap address in the status")
    advertised = {b["id"]: b["name"] for b in json.loads(world.kcat(address, "-L", "-J"))["brokers"]}
    equal(
        {i: f"{given[f'gate-public-{i}']}:9095" for i in range(2)},
        advertised,
        "the advertised addresses of the brokers",
    )
    world.kcat(address, "-P", "-t", "visits", "-X", "acks=all", stdin="".join(f"{i}\n" for i in range(100)))
    equal(
        100,
        len(world.kcat(address, "-C", "-t", "visits", "-o", "beginning", "-e", "-q").splitlines()),
        "the number of records",
    )
    world.leave(name)
