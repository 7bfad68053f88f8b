"""Tests manifests/samples/quickstart.yaml with clients inside and outside of Kubernetes."""

import pytest

from e2e import deadlines
from e2e.world import VERSION, sum_of
from harness.local_operator import ready
from harness.scenario import check, contains, equal
from harness.world import condition

LABELS = {
    "app.kubernetes.io/name": "dohle",
    "app.kubernetes.io/instance": "quickstart",
    "app.kubernetes.io/component": "broker",
    "app.kubernetes.io/managed-by": "dohle-operator",
    "dohle.dev/cluster": "quickstart",
    "dohle.dev/broker-id": "0",
}


@pytest.fixture(scope="module")
def world(quickstart):
    return quickstart


def test_quickstart_becomes_ready(world):
    """All resources of the sample, which the fixture has applied, become Ready."""
    for kind, name in (("Cluster", "quickstart"), ("Topic", "orders"), ("Topic", "clicks")):
        world.ready(kind, name)


def test_quickstart_status_describes_the_cluster(world):
    cluster = world.cluster_until(
        lambda c: ready(c) and condition(c, "Progressing").get("status") == "False",
        "the Cluster is Ready and has no pending steps",
    )
    equal("Ready", cluster["status"]["phase"], "the phase")
    equal(
        {"internal", "external"},
        {listener["name"] for listener in cluster["status"]["listeners"]},
        "the listeners in the status",
    )
    equal(
        [(0, VERSION)],
        [(b["id"], b.get("version")) for b in cluster["status"]["brokers"]],
        "the brokers in the status",
    )
    equal(22, len(cluster["status"]["clusterId"]), "the length of the cluster id")
    equal("False", condition(cluster, "Degraded").get("status"), "the Degraded condition")
    clicks = world.ready("Topic", "clicks")
    equal(
        (6, 22),
        (clicks["status"]["partitions"], len(clicks["status"]["topicId"])),
        "the number of partitions and the length of the topic id",
    )
    world.kubectl(
        "wait",
        "--for=condition=Ready",
        "clusters.dohle.dev/quickstart",
        "topics.dohle.dev/orders",
        f"--timeout={deadlines.CHANGE_SEEN}s",
    )
    table = world.kubectl("get", "clusters.dohle.dev,topics.dohle.dev")[1]
    for word in ("quickstart", "orders", "clicks", "Ready".upper()):
        contains(table.upper(), word.upper(), "the output of `kubectl get`")


def test_quickstart_pod_is_restricted(world):
    """The Pod has the expected settings beyond the restricted Pod Security Standard of its namespace."""
    pod = world.broker_pod()
    container = next(c for c in pod["spec"]["containers"] if c["name"] == "broker")
    security = container["securityContext"]
    equal(
        (True, False, ["ALL"]),
        (
            security["readOnlyRootFilesystem"],
            security["allowPrivilegeEscalation"],
            security["capabilities"]["drop"],
        ),
        "the security context of the container",
    )
    check(
        not container["resources"].get("limits", {}).get("cpu"),
        "the container has a CPU limit, which would throttle the broker",
    )
    for key, value in LABELS.items():
        equal(value, pod["metadata"]["labels"].get(key), f"the label {key}")
    owner = pod["metadata"]["ownerReferences"][0]
    equal(
        ("Cluster", "quickstart", True),
        (owner["kind"], owner["name"], owner.get("controller")),
        "the Pod's owner",
    )
    check(
        {"metrics", "internal", "external"} <= {p["name"] for p in container["ports"]},
        f"a named port is missing from {container['ports']}",
    )
    for name in ("livenessProbe", "readinessProbe"):
        check(name in container, f"the container has no {name}")
    for kind, name in (
        ("services", "quickstart-brokers"),
        ("services", "quickstart-bootstrap"),
        ("services", "quickstart-external-bootstrap"),
        ("services", "quickstart-external-0"),
        ("configmaps", "quickstart-config"),
        ("serviceaccounts", "quickstart-broker"),
        ("poddisruptionbudgets", "quickstart"),
        ("persistentvolumeclaims", "data-quickstart-0"),
    ):
        check(world.api.get(kind, name, world.namespace), f"{kind}/{name} does not exist")


def test_quickstart_client_in_a_pod(world):
    """A client in a Pod connects to the bootstrap Service by name, and then to the broker's own DNS name."""
    world.inside("seq 100 | kcat -b quickstart-bootstrap:9092 -t orders -P -X acks=all")
    out = world.inside(
        f"kcat -b quickstart-bootstrap.{world.namespace}.svc:9092 -t orders -C -o beginning -e -q"
    )
    equal(sorted(map(str, range(1, 101))), sorted(out.split()), "the records read in a Pod")


@pytest.mark.story
class TestClicks:
    """Checks that the broker's metrics count the records that the external client has produced."""

    def test_quickstart_client_outside_reads_the_records(self, world):
        world.produce("clicks", [f"from outside {i}" for i in range(100)])
        equal(
            sorted(f"from outside {i}" for i in range(100)),
            sorted(world.consume("clicks")),
            "the records read from outside",
        )
        out = world.inside("kcat -b quickstart-bootstrap:9092 -t clicks -C -o beginning -e -q")
        equal(100, len(out.splitlines()), "the number of records read in a Pod")

    def test_quickstart_broker_metrics_are_served(self, world):
        scraped = world.scrape(world.broker_pod()["status"]["podIP"])
        check(
            sum_of(scraped, "kafka_server_brokertopicmetrics_messagesin_total", topic="clicks"),
            "the broker's metrics count no messages for the topic",
        )
