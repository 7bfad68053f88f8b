"""Tests the boundaries between tenants: NetworkPolicies, the operator's rights, and spec.bootstrapServers."""

from e2e import deadlines
from e2e.policy_enforcer import enforced
from e2e.world import CHART, OPERATOR_NAMESPACE, client_pod, incarnation, pod_ready
from harness.scenario import check, equal, eventually
from harness.world import topic

PORTS = {"interbroker": 9091, "open": 9092, "controller": 9093, "shop": 9094, "metrics": 9404}


def _only(app):
    return [{"podSelector": {"matchLabels": {"app": app}}}]


def _expect_ports(world, pod, *expected):
    """Waits until the Pod can connect to exactly these ports of a broker."""
    address = world.broker_pod(1)["status"]["podIP"]
    script = (
        "".join(f"(timeout 2 nc {address} {port} -e true && echo {name}) & " for name, port in PORTS.items())
        + "wait"
    )

    def matches():
        reached = world.kubectl("exec", pod, "--", "sh", "-c", script)[1].split()
        equal(sorted(expected), sorted(reached), f"the ports that {pod} reaches")
        return True

    eventually(matches, f"{pod} reaches {expected}", deadlines.CHANGE_SEEN)


def _change(world, spec):
    world.patch("Cluster", "main", spec)
    world.ready("Cluster", "main")


def test_network_policy_lets_the_cluster_work(world):
    world.apply(
        *[{**client_pod(), "metadata": {"name": app, "labels": {"app": app}}} for app in ("shop", "stranger")]
    )
    listeners = [
        {"name": "open", "port": PORTS["open"]},
        {"name": "shop", "port": PORTS["shop"], "networkPolicyPeers": _only("shop")},
    ]
    with enforced(world.api):
        world.apply(world.cluster("main", brokers=3, listeners=listeners))
        world.ready("Cluster", "main")
        world.add_topic("orders", replicas=3)
        for app in ("shop", "stranger"):
            world.until("Pod", app, pod_ready, "Ready")
        brokers = [incarnation(world.broker_pod(n)) for n in range(3)]
        _expect_ports(world, "stranger", "open", "metrics")
        _expect_ports(world, "shop", "open", "metrics", "shop")

        _change(world, {"networkPolicy": {"metricsPeers": _only("shop")}})
        _expect_ports(world, "stranger", "open")
        _expect_ports(world, "shop", "open", "metrics", "shop")

        # The operator's policy must not undo an administrator's policy, and the operator must still get in.
        world.apply(
            {
                "apiVersion": "networking.k8s.io/v1",
                "kind": "NetworkPolicy",
                "metadata": {"name": "deny"},
                "spec": {"podSelector": {}, "policyTypes": ["Ingress"]},
            }
        )
        _expect_ports(world, "stranger")
        _expect_ports(world, "shop", "metrics", "shop")
        world.restart_operator()
        world.add_topic("clicks", replicas=3)
        world.kubectl(
            "exec",
            "shop",
            "--",
            "sh",
            "-c",
            f"echo x | kcat -b main-bootstrap:{PORTS['shop']} -P -t clicks -X acks=all",
        )

        world.kubectl("delete", "networkpolicy", "deny")
        _expect_ports(world, "stranger", "open")
        _change(world, {"networkPolicy": {"enabled": False}})
        _expect_ports(world, "stranger", *PORTS)
        equal(
            brokers, [incarnation(world.broker_pod(n)) for n in range(3)], "the brokers' Pods and containers"
        )


def test_bootstrap_servers_need_permission(world):
    world.apply(topic("theirs", bootstrapServers="kafka.example.com:9092"))
    world.event("theirs", "BootstrapServersNotAllowed")


def test_no_rights_in_other_namespaces(world):
    for name in ("watched", "home"):
        world.neighbor(name)
    world.helm(
        "install",
        "one",
        CHART,
        "-n",
        "home",
        "--set",
        "watch.namespaced=true,watch.namespace=watched,replicas=0,crds.install=false",
    )

    def rights(account, namespace):
        listing = world.kubectl(
            "auth",
            "can-i",
            "--list",
            "--no-headers",
            "-n",
            namespace,
            "--as",
            f"system:serviceaccount:home:{account}",
        )[1]
        return {" ".join(line.split()) for line in listing.splitlines()}

    def granted(namespace):
        return rights("one-dohle-operator", namespace) - rights("default", namespace)

    eventually(lambda: granted("watched"), "the Role is in effect", deadlines.CHANGE_SEEN)
    equal(
        ["secrets [] [] [get create update patch delete]"],
        [r for r in granted("watched") if r.startswith("secrets")],
        "the rights for Secrets",
    )
    equal(set(), granted(OPERATOR_NAMESPACE), "the rights in another namespace")
    check(
        all(
            r.startswith(("leases", "configmaps [] [dohle-topic-deletions-watched]")) for r in granted("home")
        ),
        f"the operator has rights in its own namespace: {granted('home')}",
    )
    world.helm("uninstall", "one", "-n", "home", "--no-hooks")
