"""The durable state that many requests add up to has a limit, a metric and a clear error."""

import pytest

from harness.cluster import DOHLE
from harness.process import Failure
from harness.scenario import check, contains, equal, eventually
from interop.admin_endpoint import Admin
from robustness.request_costs import peak_resident_bytes
from robustness.single_requests import CLIENT_METRICS, GROUP, alter, batch_of

POLICY_VIOLATION = 44


@pytest.fixture
def cluster(new_cluster, broker_kind):
    if broker_kind != DOHLE:
        pytest.skip("Apache Kafka has no total limits.")
    return new_cluster(1).start()


@pytest.mark.quick
@pytest.mark.parametrize(
    "resource_type, key, kind",
    [
        (GROUP, "consumer.session.timeout.ms", "group_settings_bytes"),
        (CLIENT_METRICS, "interval.ms", "client_metrics_settings_bytes"),
    ],
)
def test_settings_have_a_total_limit(cluster, resource_type, key, kind):
    def change(request, value="50000"):
        return alter(
            cluster,
            resource_type,
            [f"{request:03}-{index}-" + "x" * 30_000 for index in range(50)],
            key,
            value,
        )

    refusal = next(result for result in map(change, range(20)) if result["errorCode"])
    equal(POLICY_VIOLATION, refusal["errorCode"], "the error code")
    contains(refusal["errorMessage"], kind, "the error message")
    cluster.restart(cluster.nodes[1])
    metrics = Admin(cluster.nodes[1]).scrape()
    ratio = metrics.get("dohle_metadata_used", kind=kind) / metrics.get("dohle_metadata_limit", kind=kind)
    check(0.5 < ratio <= 1, f"the metrics show {ratio} of the limit")
    equal(POLICY_VIOLATION, change(100)["errorCode"], "the error code after a restart")
    cluster.state.create_topic("orders", 1, 1, configs={"segment.ms": 60000})
    equal(
        [0, 0],
        [change(0, None)["errorCode"], change(100)["errorCode"]],
        "the error codes of a deletion and an addition",
    )


def test_replicas_have_a_total_limit(cluster):
    for index in range(30):
        cluster.state.create_topic(f"wide-{index}", 5000, 1)
    with pytest.raises(Failure, match="error 44 .* total of replicas"):
        cluster.state.create_topic("more", 1, 1)
    check(cluster.nodes[1].resident_bytes() < 512 << 20, "the replicas take more than 512 MiB")


def test_producer_ids_have_a_total_limit(cluster):
    node, partitions, limit = cluster.nodes[1], 100, 310_000
    cluster.state.create_topic("orders", partitions, 1)

    def write(producer_id, sequence=0):
        """Writes one batch to every partition, and returns their offsets."""
        records = batch_of(1, producer_id=producer_id, producer_epoch=0, base_sequence=sequence)
        data = [{"index": index, "records": records} for index in range(partitions)]
        body = {"acks": 1, "timeoutMs": 10000, "topicData": [{"name": "orders", "partitionData": data}]}
        response = cluster.state.ask(node, "Produce", 3, body)
        return [result["baseOffset"] for result in response["responses"][0]["partitionResponses"]]

    eventually(lambda: write(0) == [0] * partitions, "all partitions accept the first producer")
    for producer_id in range(2, 15_000):
        write(producer_id)
        if producer_id == 1000:
            write(1)
            offsets = write(1, sequence=1)
    eventually(
        lambda: Admin(node).scrape().get("kafka_server_replicamanager_produceridcount") <= limit,
        "the broker forgets producers",
    )
    equal([0] * partitions, write(0), "the offsets for a retry of the oldest producer")
    equal(offsets, write(1, sequence=1), "the offsets for a retry of a producer that has written twice")
    peak = peak_resident_bytes(node)
    print(f"The peak of the resident memory is {peak / 1e6:.0f} MB.")
    check(peak < 320 << 20, f"the broker has needed {peak} bytes")
