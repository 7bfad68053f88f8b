"""Tests the Cluster fields that need a real Kubernetes: scheduling, probes, images, metadata and
listeners.
"""

from e2e import deadlines
from e2e.world import incarnation, pod_ready
from harness.scenario import check, equal, eventually
from harness.world import condition

NAME = PLACE = "tailored"
RESERVED, ROW = "example.com/reserved", "example.com/row"
NODE_PORT = 30094
LABELS, ANNOTATIONS = {"team": "payments"}, {"example.com/owner": "payments"}
RESOURCES = {"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"memory": "256Mi"}}


def _spec(node):
    on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    pod = {
        "affinity": {
            "nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [on_node]}
            }
        },
        "tolerations": [{"key": RESERVED, "operator": "Exists"}],
        "topologySpreadConstraints": [
            {"maxSkew": 1, "topologyKey": ROW, "whenUnsatisfiable": "DoNotSchedule"}
        ],
        "priorityClassName": NAME,
        "terminationGracePeriodSeconds": 2,
    }
    metadata = {"labels": LABELS, "annotations": ANNOTATIONS}
    return {
        "resources": RESOURCES,
        "imagePullPolicy": "Never",
        "imagePullSecrets": [{"name": "registry"}],
        "serviceMetadata": metadata,
        "podTemplate": {
            "metadata": metadata,
            "spec": pod,
            "readinessProbe": {"periodSeconds": 1, "timeoutSeconds": 1, "failureThreshold": 2},
            "livenessProbe": {"periodSeconds": 2, "timeoutSeconds": 2, "failureThreshold": 4},
        },
        "healing": {"mode": "Report"},  # Only the kubelet may restart the broker here.
        "listeners": [
            {"name": "internal", "port": 9092, "type": "Internal"},
            {
                "name": "external",
                "port": 9094,
                "type": "NodePort",
                "nodePort": NODE_PORT,
                "advertisedHost": "{nodeIP}",
                "advertisedPort": "{nodePort}",
            },
            {
                "name": "proxied",
                "port": 9095,
                "type": "NodePort",
                "advertisedHost": "b{id}.{pod}.{podIP}.{cluster}.{namespace}.invalid",
                "advertisedPort": "1944{id}",
            },
        ],
    }


def _is_scheduled(world, node):
    """Checks the scheduling constraints and the Pod's settings, and returns the Pod.

    The Pod stays pending until the nodes have the label of its spread constraint. It then runs on the tainted
    node that its affinity names.
    """
    world.until(
        "Pod",
        f"{NAME}-broker-0",
        lambda p: "topology spread" in condition(p, "PodScheduled").get("message", ""),
        "the spread constraint prevents the Pod from being scheduled",
    )
    for other in world.lab.nodes:
        world.kubectl("label", "node", other, "--overwrite", f"{ROW}=a")
    world.ready("Cluster", NAME)
    pod = world.broker_pod()
    equal(
        (node, 1000),
        (pod["spec"]["nodeName"], pod["spec"]["priority"]),
        "the node and the priority of the Pod",
    )
    container = pod["spec"]["containers"][0]
    equal(
        ("Never", [{"name": "registry"}]),
        (container["imagePullPolicy"], pod["spec"]["imagePullSecrets"]),
        "the pull policy and secrets",
    )
    equal(RESOURCES, container["resources"], "the resources")
    for probe in ("readinessProbe", "livenessProbe"):
        check(
            _spec(node)["podTemplate"][probe].items() <= container[probe].items(),
            f"the {probe} is {container[probe]}",
        )
    for resource in (pod, *world.objects("Service")):
        metadata = resource["metadata"]
        check(
            LABELS.items() <= metadata["labels"].items()
            and ANNOTATIONS.items() <= metadata["annotations"].items(),
            f"the metadata is {metadata}",
        )
    return pod


def _advertises(world, pod):
    def advertised(listener):
        return world.metadata(address=world.address(listener))["brokers"][0]["name"]

    equal(str(NODE_PORT), world.bootstrap.rpartition(":")[2], "the node port of the bootstrap Service")
    own_port = world.get("Service", f"{NAME}-external-0")["spec"]["ports"][0]["nodePort"]
    equal(
        f"{pod['status']['hostIP']}:{own_port}",
        advertised("external"),
        "the address of the external listener",
    )
    equal(
        f"b0.{NAME}-broker-0.{pod['status']['podIP']}.{NAME}.{PLACE}.invalid:19440",
        advertised("proxied"),
        "the address of the proxied listener",
    )


def _is_probed(world, pod):
    """Checks that the configured probes restart a hung broker.

    With the defaults, that would take 90 seconds.
    """

    def current():
        return world.broker_pod()

    world.signal(pod, "broker", "SIGSTOP")
    unready = eventually(
        lambda: not pod_ready(found := current()) and found,
        "the readiness probe fails",
        deadlines.CHANGE_SEEN,
    )
    equal(incarnation(pod), incarnation(unready), "the container when it became unready")
    back = world.broker_ready(unlike=pod)
    equal(
        pod["metadata"]["uid"],
        back["metadata"]["uid"],
        "the Pod after the liveness probe has restarted its container",
    )
    equal(
        137,
        back["status"]["containerStatuses"][0]["lastState"]["terminated"]["exitCode"],
        "the exit code after the grace period",
    )


def test_cluster_pod_settings_reach_the_pod(world):
    world.name = NAME
    node = world.lab.nodes[:2][-1]
    world.kubectl("taint", "node", node, "--overwrite", f"{RESERVED}=yes:NoSchedule")
    try:
        world.apply(
            {
                "apiVersion": "scheduling.k8s.io/v1",
                "kind": "PriorityClass",
                "metadata": {"name": NAME},
                "value": 1000,
            },
            world.cluster(NAME, **_spec(node)),
        )
        pod = _is_scheduled(world, node)
        _advertises(world, pod)
        _is_probed(world, pod)
    finally:
        world.kubectl("taint", "node", node, f"{RESERVED}-")
        world.kubectl("label", "nodes", "--all", f"{ROW}-")
        world.kubectl("delete", "priorityclass", NAME, "--ignore-not-found")
