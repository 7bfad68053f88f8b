"""Checks that the brokers publish the metrics that real clients push (KIP-714)."""

import contextlib
import math
import pathlib
import re

import pytest

from conformance.dashboards import boards
from harness import packages, sasl, wire
from harness.prometheus import Prometheus, Target, check_metrics
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool
from interop.admin_endpoint import Admin
from interop.ground import Ground

ENABLED = {"dohle.client.metrics.enable": "true"}
TOOL = "org.apache.kafka.tools.ClientMetricsCommand"
TELEMETRY_APIS = {71, 72}
PRODUCER, CONSUMER = "org_apache_kafka_producer_", "org_apache_kafka_consumer_"
JAVA, LIBRDKAFKA = "apache-kafka-java", "confluent-kafka-python"


@pytest.fixture(scope="module", autouse=True)
def only_for_dohle(broker_kind):
    if broker_kind != "dohle":
        pytest.skip("Apache Kafka needs a plugin for client metrics")


def announced_apis(session, name="test", version="1"):
    response = session.ask("ApiVersions", 3, clientSoftwareName=name, clientSoftwareVersion=version)
    return {api["apiKey"] for api in response["apiKeys"]}


def test_apis_are_not_announced_by_default(broker):
    with contextlib.closing(sasl.Session(wire.Protocol(), broker.port)) as session:
        equal(set(), TELEMETRY_APIS & announced_apis(session), "the announced telemetry APIs")
    check("dohle_client_metrics" not in Admin(broker).scrape().text, "the page has client metrics")


def nested(*fields, value):
    """Returns `value` inside protobuf fields with the given numbers, of which the first is the outermost."""
    for field in reversed(fields):
        value = wire.varint(field << 3 | 2) + wire.varint(len(value)) + value
    return value


@pytest.mark.quick
def test_software_name_from_before_the_login_is_used(testbed):
    broker = testbed.new_broker(
        "broker",
        **ENABLED,
        **sasl.listener_properties("CLIENT", {"alice": "secret"}, username="alice", password="secret"),
        **{
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT",
            "inter.broker.listener.name": "CLIENT",
            "sasl.mechanism.inter.broker.protocol": sasl.PLAIN,
        },
    )
    broker.listener = "CLIENT"
    name, metric = "librdkafka" + "x" * 1000, PRODUCER + "request_latency_avg"
    with contextlib.closing(sasl.Session(wire.Protocol(), broker.start().port)) as session:
        equal(TELEMETRY_APIS, TELEMETRY_APIS & announced_apis(session, name, "2.5.0"), "the announced APIs")
        check(session.log_in(sasl.PLAIN, "alice", "secret"), "the login failed")
        subscription = session.ask("GetTelemetrySubscriptions", 0)
        equal(["*"], subscription["requestedMetrics"], "the metrics for a version that crashes on prefixes")
        equal(30000, subscription["pushIntervalMs"], "the interval of the built-in subscription")
        gauge = nested(5, 1, value=b"\x31" + (7).to_bytes(8, "little"))
        payload = b"".join(
            nested(1, 2, 2, value=nested(1, value=pushed.replace("_", ".").encode()) + gauge)
            for pushed in (metric, PRODUCER + "unsubscribed")
        )
        # The unknown field makes the request so large that the broker serves it in the background.
        payload += nested(9, value=bytes(40_000))
        ids = {field: subscription[field] for field in ("clientInstanceId", "subscriptionId")}
        equal(
            0, session.ask("PushTelemetry", 0, **ids, metrics=payload)["errorCode"], "the error of the push"
        )
    scrape = Admin(broker).scrape()
    equal(7, scrape.get(metric, user="alice", client_id="wire", client_software_name=name[:128]), metric)
    equal(1, scrape.get("dohle_client_metrics_series"), "the number of series")
    documented = (
        (pathlib.Path(packages.ROOT) / "docs/metrics.md").read_text().split("## Metrics of clients")[1]
    )
    equal(
        set(re.findall(r"^\| `(dohle_client_metrics_\w+)` \| (\w+) ", documented, re.MULTILINE)),
        {family for family in scrape.families.items() if family[0].startswith("dohle_client_metrics_")},
        "the broker's own families",
    )


@pytest.mark.story
class TestRealClients:
    """Runs a producer and a consumer of Java and of librdkafka on three brokers."""

    @pytest.fixture(scope="class")
    @classmethod
    def running(cls, module_testbed):
        with Ground(module_testbed, "telemetry", **ENABLED) as ground:
            topic = ground.topic("telemetry")
            for client in ("java", "librdkafka"):
                ground.stream(client, topic, rate=20)
            ground.progress("at first", 90)
            yield ground

    @pytest.fixture(scope="class")
    @classmethod
    def prometheus(cls, running):
        targets = [
            Target(f"localhost:{Admin(node).port}", {"namespace": "a", "dohle_cluster": "b"})
            for node in running.nodes.values()
        ]
        with Prometheus(running.directory / "prometheus", targets) as started:
            yield started

    @staticmethod
    def await_senders(prometheus, query, senders):
        eventually(
            lambda: {row.labels["client_software_name"] for row in prometheus.query(query)} == senders,
            f"exactly the clients {sorted(senders)} have {query}",
            120,
            0.5,
        )

    def test_builtin_subscription_collects_latencies_and_errors(self, prometheus):
        for metric in (
            PRODUCER + "request_latency_avg",
            PRODUCER + "node_request_latency_avg{node_id=~'[123]'}",
            PRODUCER + "connection_creation_total",
            CONSUMER + "fetch_manager_fetch_latency_avg{group_id!=''}",
            CONSUMER + "coordinator_commit_latency_max",
        ):
            self.await_senders(prometheus, f"{metric} >= 0", {JAVA, LIBRDKAFKA})
        self.await_senders(prometheus, PRODUCER + "record_error_total", {JAVA})
        equal([], prometheus.query(PRODUCER + "record_send_total"), "a metric that is not subscribed")
        equal([], prometheus.query("dohle_client_metrics_dropped_series_total > 0"), "the dropped series")

    def test_dashboard_shows_both_libraries(self, prometheus):
        prometheus.await_scrapes(2)
        dashboard = boards.load("broker")
        queries = [
            query for _, query in boards.queries(dashboard) if boards.NEEDS_CLIENT_METRICS.search(query)
        ]
        check(len(queries) > 10, f"the dashboard has only {len(queries)} queries for client metrics")
        for query in queries:
            rows = prometheus.query(boards.expand(query, dashboard, {"namespace": "a", "cluster": "b"}))
            for_both = re.search(r"org_apache\w+(latency|produce_throttle|connection_creation)", query)
            equal(
                2 if for_both else 1, sum(not math.isnan(row.value) for row in rows), f"the rows of {query}"
            )

    def test_stored_subscription_replaces_the_builtin_one(self, running, prometheus):
        match = f"client_software_name={JAVA}"
        running.tools.ask(
            TOOL, "--alter", "--name", "java", "--metrics", "*", "--interval", 500, "--match", match
        )
        contains(running.tools.ask(TOOL, "--list"), "java", "the list of subscriptions")
        contains(running.tools.ask(TOOL, "--describe", "--name", "java"), match, "the subscription")
        self.await_senders(prometheus, f"rate({PRODUCER}record_send_total[10s]) > 0", {JAVA})
        self.await_senders(prometheus, CONSUMER + "fetch_manager_records_lag{partition='0'}", {JAVA})
        for node in running.nodes.values():
            check_metrics(Admin(node).scrape().text)

    def test_series_expire_after_the_subscription_is_deleted(self, running, prometheus):
        running.tools.ask(TOOL, "--delete", "--name", "java")
        self.await_senders(prometheus, PRODUCER + "record_send_total", set())
        running.progress("at the end")

    def test_commands_of_the_guide_manage_subscriptions(self, running):
        dohle = Tool(running.directory, running.cluster.bootstrap)
        dohle.run_page("docs/how-to/client-metrics.md", "dohle client-metrics set")
        contains(running.tools.ask(TOOL, "--describe", "--name", "orders"), "orders-.*", "the subscription")
        [row] = dohle.json("client-metrics", "list")
        equal(("orders", "10000"), (row["name"], row["interval.ms"]), "the listed subscription")
        dohle("client-metrics", "delete", "orders")
        equal([], dohle.json("client-metrics", "list"), "the remaining subscriptions")
        dohle.run("client-metrics", "delete", "orders", code=5)
