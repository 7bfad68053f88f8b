"""Follows docs/how-to/expose-cluster.md with real clients, and with Traefik as the implementation of the
Gateway API.
"""

import contextlib
import json
import socket

import pytest

from e2e import deadlines
from e2e.examples import NAME, advertised, as_cluster, degraded, example, round_trip
from e2e.test_clusters import BALANCERS, give_balancers
from e2e.world import client_pod, pod_ready
from harness import packages
from harness.process import Child, run
from harness.scenario import check, equal, eventually
from harness.world import condition, reachable, topic

pytestmark = pytest.mark.story

GUIDE, PLACE, TOPIC, TLS_TOPIC = "expose-cluster", "exposed", "visits", "private-visits"
NODES = ("10.245.0.1", "10.245.0.2")  # up.sh assigns these addresses to the first two nodes.
DNS_NAME = "external-dns.alpha.kubernetes.io/hostname"
TCP_ROUTES = "tcproutes.gateway.networking.k8s.io"
TLS_ROUTES = "tlsroutes.gateway.networking.k8s.io"
# The guide's port of broker 0. The lab has its own network, so the guide's ports are free.
FIRST_PORT = 19100
TRAEFIK_VERSION = "3.7.1"
GATEWAY_API_OF_TRAEFIK, GATEWAY_API_WITH_STABLE_TCP_ROUTE = "v1.5.1", "v1.6.3"
GATEWAY_API_WITHOUT_STABLE_TLS_ROUTE = "v1.3.0"


def _listener(world, heading):
    """Returns the external listener of an example."""
    (main,) = world.parse(
        as_cluster(example(GUIDE, heading).replace("host: kafka.example.com", f"host: {NODES[0]}"))
    )
    return main["spec"]["listeners"][1]


def _set_listeners(world, *listeners):
    world.patch("Cluster", NAME, {"listeners": [{"name": "internal"}, *listeners]})


def _listeners(world):
    return world.get("Cluster", NAME)["spec"]["listeners"][1:]


def _crds(world, version):
    with world.outer_network():
        return packages.go_module_files("sigs.k8s.io/gateway-api", version, "config/crd")


def _routes(world, kind=TCP_ROUTES):
    return sorted(world.kubectl("get", kind, "-o", "jsonpath={.items[*].metadata.name}")[1].split())


def _alpha_tls_routes(world):
    """Returns the host names of each route. It bypasses the versions that kubectl has cached."""
    path = f"/apis/gateway.networking.k8s.io/v1alpha2/namespaces/{PLACE}/tlsroutes"
    routes = json.loads(world.kubectl("get", "--raw", path)[1])["items"]
    return {route["metadata"]["name"]: route["spec"]["hostnames"] for route in routes}


def _route_names(brokers, listener="edge"):
    return sorted(f"main-{listener}-{suffix}" for suffix in ("bootstrap", *range(brokers)))


def _await_accepted_routes(world):
    # A route that is not accepted keeps the Cluster Progressing at first, and then makes it Degraded.
    def settled(cluster):
        reasons = [condition(cluster, name)["reason"] for name in ("Degraded", "Progressing")]
        current = cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"]
        return current and reasons == ["Healthy", "UpToDate"]

    world.cluster_until(settled, "the routes are accepted")


def _round_trip_with_tls(world, brokers):
    """Writes and reads through the Gateway's only TLS port, with a client that verifies the host names.

    The client runs in a Pod, because only a Pod can have its own names for the Gateway.
    """
    hosts = {i: f"broker-{i}.kafka.example.com" for i in range(4)}
    pod = {**client_pod(), "metadata": {"name": "tls-client"}}
    pod["spec"]["hostAliases"] = [{"ip": NODES[0], "hostnames": ["kafka.example.com", *hosts.values()]}]
    pod["spec"]["volumes"] = [{"name": "ca", "secret": {"secretName": "main-ca-bundle"}}]
    pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "ca", "mountPath": "/ca"}]
    world.apply(pod)
    world.until("Pod", "tls-client", pod_ready, "Ready")

    def kcat(*words, stdin=""):
        command = ["kcat", "-b", "kafka.example.com:443", "-m", "30", "-t", TLS_TOPIC, *words]
        for setting in (
            "security.protocol=ssl",
            "ssl.ca.location=/ca/ca.crt",
            "ssl.endpoint.identification.algorithm=https",
        ):
            command += ["-X", setting]
        return world.kubectl("exec", "-i", "tls-client", "--", *command, stdin=stdin)[1]

    def partitions():
        metadata = json.loads(kcat("-L", "-J"))
        equal(
            {i: f"{hosts[i]}:443" for i in brokers},
            {b["id"]: b["name"] for b in metadata["brokers"]},
            "the brokers",
        )
        by_leader = {p["leader"]: p["partition"] for p in metadata["topics"][0]["partitions"]}
        return by_leader if set(by_leader) == set(brokers) else None

    for broker, partition in eventually(
        partitions, "every broker leads a partition", deadlines.SCALED, 1
    ).items():
        value = f"{broker}-of-{len(brokers)}"
        kcat("-P", "-p", partition, stdin=value + "\n")
        equal(value, kcat("-C", "-p", partition, "-o", "-1", "-c", "1", "-q").strip(), "the last record")


def test_external_services_are_created(world):
    """The Cluster has the listeners of all four examples.

    It serves although the Gateway API is not installed.
    """
    (main,) = world.parse(as_cluster(example(GUIDE, "Use fixed node ports")))
    main["spec"]["listeners"] += [
        _listener(world, "Use load balancers with DNS names"),
        world.parse(as_cluster(example(GUIDE, "Add a listener with TLSRoutes")))[0]["spec"]["listeners"][1],
        _listener(world, "Add the listener"),
    ]
    world.apply(main, topic(TOPIC, NAME, partitions=8), topic(TLS_TOPIC, NAME, partitions=8))
    degraded(world, "RouteNotReady", f"{TCP_ROUTES} is not installed")
    world.cluster_until(
        lambda c: c["status"].get("readyReplicas") == 3 and condition(c)["status"] == "True",
        "three brokers serve",
    )
    world.ready("Topic", TOPIC)


def test_external_fixed_node_ports(world):
    address = world.bootstrap
    equal("30199", address.rpartition(":")[2], "the bootstrap port")
    for broker, name in advertised(world, address).items():
        equal(
            f"{world.broker_pod(broker)['status']['hostIP']}:{30200 + broker}",
            name,
            f"the address of broker {broker}",
        )
        equal(
            "Cluster",
            world.get("Service", f"main-external-{broker}")["spec"]["externalTrafficPolicy"],
            "the traffic policy",
        )
    round_trip(world, address, TOPIC, range(3))


def test_external_load_balancers_enforce_source_ranges(world):
    """kube-proxy enforces the source ranges, and a change of the ranges or the metadata restarts no
    broker.
    """

    def connects(source):
        with (
            contextlib.suppress(OSError),
            socket.create_connection((balancers["main-public-1"], 9095), 3, (source, 0)),
        ):
            return True
        return False

    for suffix, host, label in (
        ("bootstrap", "", "bootstrap"),
        *((i, f"broker-{i}.", f"broker-{i}") for i in range(3)),
    ):
        metadata = world.get("Service", f"main-public-{suffix}")["metadata"]
        equal(
            (f"{host}kafka.example.com", label),
            (metadata["annotations"][DNS_NAME], metadata["labels"]["example.com/endpoint"]),
            f"the metadata of the Service {metadata['name']}",
        )
    balancers = give_balancers(world, (f"{BALANCERS}.{i}" for i in range(101, 255)))
    allowed_source = "192.0.2.7"
    run(["ip", "address", "replace", allowed_source, "dev", "lo"])
    eventually(
        lambda: connects(allowed_source), "a client in the source range connects", deadlines.CHANGE_SEEN
    )
    check(not connects(NODES[0]), "a client outside the source range can connect")

    before = world.pod_uids()
    node_ports, public, *gateways = _listeners(world)
    public["loadBalancerSourceRanges"] = []
    del public["brokerServices"]
    _set_listeners(world, node_ports, public, *gateways)
    eventually(lambda: connects(NODES[0]), "every client connects", deadlines.CHANGE_SEEN)
    check(
        DNS_NAME not in world.get("Service", "main-public-1")["metadata"]["annotations"],
        "the removed annotation remains",
    )
    equal(
        {i: f"broker-{i}.kafka.example.com:9095" for i in range(3)},
        advertised(world, f"{balancers['main-public-1']}:9095"),
        "the advertised names",
    )
    equal(before, world.pod_uids(), "the Pods")


def test_external_gateway_reaches_every_broker(world):
    """The running operator notices the new CRDs, and a client reaches every broker through Traefik."""
    with world.outer_network():
        traefik = packages.conda_program("traefik", TRAEFIK_VERSION)
    for crd in sorted(
        _crds(world, GATEWAY_API_OF_TRAEFIK).glob("experimental/gateway.networking.k8s.io_*s.yaml")
    ):
        if "_vap_" not in crd.name:  # That admission policy would forbid replacing a CRD later.
            world.kubectl("apply", "--server-side", "-f", crd)
            world.cleanup.callback(world.kubectl, "delete", "--ignore-not-found", "--wait=false", "-f", crd)
    degraded(world, "RouteNotReady", "Gateway exposed/edge has not accepted")
    world.apply(
        {
            "apiVersion": "gateway.networking.k8s.io/v1",
            "kind": "GatewayClass",
            "metadata": {"name": "traefik"},
            "spec": {"controllerName": "traefik.io/gateway-controller"},
        }
    )
    world.apply(example(GUIDE, "Create the Gateway"), example(GUIDE, "Share one TLS port"))
    entry_points = [
        f"--entrypoints.port{port}.address={NODES[0]}:{port}"
        for port in (443, 19092, *range(FIRST_PORT, FIRST_PORT + 4))
    ]
    world.cleanup.callback(
        Child(
            [
                traefik,
                "--providers.kubernetesgateway.experimentalchannel",
                "--global.checknewversion=false",
                *entry_points,
            ],
            world.scratch / "traefik.log",
        ).kill
    )
    _await_accepted_routes(world)
    address = world.address("edge")
    equal(f"{NODES[0]}:19092", address, "the bootstrap address")
    eventually(
        lambda: advertised(world, address) == {i: f"{NODES[0]}:{FIRST_PORT + i}" for i in range(3)},
        "the brokers advertise the Gateway",
    )
    round_trip(world, address, TOPIC, range(3))


def test_external_brokers_share_one_tls_port(world):
    equal(_route_names(3, "shared"), _routes(world, TLS_ROUTES), "the TLSRoutes")
    addresses = {one["name"]: one["bootstrap"] for one in world.get("Cluster", NAME)["status"]["listeners"]}
    equal("kafka.example.com:443", addresses["shared"], "the bootstrap address")
    _round_trip_with_tls(world, range(3))


@pytest.mark.release
def test_external_routes_follow_scaling(world):
    address = f"{NODES[0]}:19092"
    wait = ["wait", f"clusters.dohle.dev/{NAME}", "--for=condition=Balanced"]
    world.kubectl(*wait, f"--timeout={deadlines.SCALED}s")
    # The status of the previous spec must not satisfy the command of docs/how-to/scale.md.
    world.scale_operator(0)
    world.kubectl("scale", f"clusters.dohle.dev/{NAME}", "--replicas=4")
    code = world.kubectl(*wait, "--timeout=0", check=False)[0]
    world.scale_operator(2)
    check(code != 0, "kubectl wait has accepted the status from before the edit")
    degraded(world, "RouteNotReady", f"a TCP listener on port {FIRST_PORT + 3}")
    check("main-broker-3" not in world.pod_uids(), "the broker has started although clients cannot reach it")
    world.apply(
        example(GUIDE, "Create the Gateway")
        + f"    - {{name: broker-3, protocol: TCP, port: {FIRST_PORT + 3}}}\n"
    )
    world.kubectl(*wait, f"--timeout={deadlines.SCALED}s")
    # The balancer counts the internal topics too, which status.brokers omits.
    topics = world.metadata(address=address)["topics"]
    held = [replica["id"] for t in topics for p in t["partitions"] for replica in p["replicas"]]
    counts = [held.count(broker) for broker in set(held)]
    check(
        len(counts) == 4 and min(counts) >= 0.7 * max(counts),
        f"kubectl wait has returned with {counts} replicas",
    )
    round_trip(world, address, TOPIC, range(4))
    _round_trip_with_tls(world, range(4))
    generation = world.kubectl("get", "gateway", "shared", "-o", "jsonpath={.metadata.generation}")[1]
    equal("1", generation, "the generation of the Gateway with the TLS port")
    check(reachable(f"{NODES[0]}:30203"), "the new broker does not have its fixed node port")

    world.patch("Cluster", NAME, {"brokers": 3})
    world.kubectl("delete", TCP_ROUTES, "main-edge-0")
    eventually(
        lambda: (_routes(world), _routes(world, TLS_ROUTES)) == (_route_names(3), _route_names(3, "shared")),
        "one route is restored, and those of the removed broker are deleted",
        deadlines.SCALED,
        1,
    )
    world.ready("Cluster", NAME, deadlines.SCALED)
    equal(32, round_trip(world, address, TOPIC, range(3)), "the number of records")


@pytest.mark.release
def test_external_tls_routes_fall_back_to_the_older_version(world):
    """Older releases serve TLSRoute only as v1alpha2. The next step lets the operator delete these routes."""
    world.kubectl("delete", "customresourcedefinition", TLS_ROUTES)
    crds = _crds(world, GATEWAY_API_WITHOUT_STABLE_TLS_ROUTE)
    world.kubectl(
        "apply", "--server-side", "-f", crds / "experimental/gateway.networking.k8s.io_tlsroutes.yaml"
    )
    world.await_established(TLS_ROUTES)
    eventually(
        lambda: sorted(_alpha_tls_routes(world)) == _route_names(3, "shared"),
        "the routes exist as v1alpha2",
        deadlines.CHANGE_SEEN,
        1,
    )
    equal(["broker-0.kafka.example.com"], _alpha_tls_routes(world)["main-shared-0"], "the names of a route")


@pytest.mark.release
def test_external_stable_routes_are_created_and_deleted(world):
    """The standard channel of newer releases serves TCPRoute only as v1.

    Removing the listener deletes the routes.
    """
    world.kubectl("delete", "customresourcedefinition", TCP_ROUTES)
    world.kubectl(
        "apply",
        "--server-side",
        "-f",
        _crds(world, GATEWAY_API_WITH_STABLE_TCP_ROUTE) / "standard/gateway.networking.k8s.io_tcproutes.yaml",
    )

    def routes():
        listed = world.kubectl(
            "get", "--raw", f"/apis/gateway.networking.k8s.io/v1/namespaces/{PLACE}/tcproutes"
        )[1]
        return {
            r["metadata"]["name"]: r["spec"]["parentRefs"][0]["namespace"]
            for r in json.loads(listed)["items"]
        }

    eventually(
        lambda: routes() == dict.fromkeys(_route_names(3), PLACE),
        "the routes exist as v1",
        deadlines.CHANGE_SEEN,
        1,
    )
    *others, _, edge = _listeners(world)
    edge["gateway"]["namespace"] = "gateways"
    _set_listeners(world, *others, edge)
    eventually(
        lambda: routes() == dict.fromkeys(_route_names(3), "gateways"),
        "the routes name the other namespace",
        deadlines.CHANGE_SEEN,
        1,
    )
    _set_listeners(world, *others)
    eventually(
        lambda: not routes() and not _alpha_tls_routes(world),
        "the routes are deleted",
        deadlines.CHANGE_SEEN,
        1,
    )
    _await_accepted_routes(world)
