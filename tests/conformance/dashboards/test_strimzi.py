"""Checks that the chart's option monitoring.strimziLabels makes Strimzi's public dashboards work.

Helm renders the PodMonitor, and a real Prometheus applies its relabelings to a real broker. The selectors
below are those of the dashboards "Strimzi Kafka", "Strimzi KRaft" and "Strimzi Kafka Exporter".
"""

import contextlib
import json
import re

import pytest

from conformance.dashboards.test_dashboards import ROOT, TOPIC, Load, has_data, lines_of
from harness.broker import Dohle
from harness.process import run
from harness.prometheus import Prometheus, Target
from harness.scenario import check, equal, eventually

# Kubernetes' service discovery provides the labels that start with __meta. The Prometheus Operator adds the
# others.
DISCOVERED = {
    "namespace": "kafka",
    "pod": "main-broker-0",
    "container": "broker",
    "__meta_kubernetes_pod_name": "main-broker-0",
    "__meta_kubernetes_pod_label_dohle_dev_cluster": "main",
    "__meta_kubernetes_pod_label_dohle_dev_broker_id": "0",
}
# The dashboards select a node by its cluster and by its Pod, whose name must start with that of the cluster.
NODE = (
    'namespace="{namespace}", strimzi_io_cluster="main", strimzi_io_name="main-kafka", '
    'kubernetes_pod_name=~"main-.*"'
)
# Each entry has the metric and the regular expression with which a variable finds its choices, and the
# expected choice.
VARIABLES = [
    (metric, pattern, choice)
    for metric in (
        "kafka_server_replicamanager_leadercount",
        "kafka_server_raftmetrics_current_leader",
        "kafka_broker_info",
    )
    for pattern, choice in (
        ('.*strimzi_io_cluster="([^"]*)', "main"),
        ('.*pod_name="main-([^"]*)', "broker-0"),
    )
]


def scrape_config(*values):
    """Returns the relabelings of the chart's PodMonitor in the notation of Prometheus' configuration file."""
    programs = run([ROOT / "tests/e2e/kube/lab", "programs"], timeout_s=900)[1].splitlines()[-1]
    text = run(
        [
            f"{programs}/helm",
            "template",
            "dohle",
            ROOT / "charts/dohle",
            "--show-only",
            "templates/monitoring.yaml",
            "--set",
            "monitoring.podMonitor.enabled=true",
            *values,
        ]
    )[1]
    # With --local, kubectl only converts the YAML to JSON.
    monitor = json.loads(
        run(
            [f"{programs}/kubectl", "label", "--local", "-f", "-", "-o", "json", "converted=true"], stdin=text
        )[1]
    )
    (endpoint,) = monitor["spec"]["podMetricsEndpoints"]

    def convert(rules):
        return [
            {
                re.sub("[A-Z]", lambda capital: "_" + capital[0].lower(), key): value
                for key, value in rule.items()
            }
            for rule in rules
        ]

    return {
        "relabel_configs": convert(endpoint["relabelings"]),
        "metric_relabel_configs": convert(endpoint.get("metricRelabelings", [])),
    }


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory):
    """Yields a Prometheus that scrapes one broker twice: with the option in the namespace kafka, and without
    it in plain.
    """
    with contextlib.ExitStack() as stack:
        broker = Dohle(tmp_path_factory.mktemp("broker")).start()
        stack.callback(broker.kill)
        logged = re.compile(r"metrics and health on http://localhost:(\d+)/metrics")
        port = eventually(
            lambda: logged.findall(broker.log_path.read_text()), "the broker logs the address of its metrics"
        )[-1]
        stack.enter_context(contextlib.closing(Load(broker.bootstrap)))
        targets = [
            Target(
                f"localhost:{port}",
                DISCOVERED,
                scrape_config=scrape_config("--set", "monitoring.strimziLabels=true"),
            ),
            Target(f"127.0.0.1:{port}", {**DISCOVERED, "namespace": "plain"}, scrape_config=scrape_config()),
        ]
        started = stack.enter_context(Prometheus(tmp_path_factory.mktemp("prometheus"), targets))
        started.await_scrapes(2)
        yield started


def selectors(namespace):
    """Returns a selector for each metric that the dashboards query and that a broker can provide."""
    node = NODE.format(namespace=namespace)
    found = [
        f'process_open_fds{{{node}, container="kafka"}}',
        f'kafka_cluster_partition_replicascount{{{node}, topic="{TOPIC}"}}',
    ]
    for name, *labels in map(str.split, lines_of("metrics.txt")):
        if labels[:1] != ["-"]:
            found.append(name + "{" + ", ".join([node, *(f'{label}!=""' for label in labels)]) + "}")
    return found


def test_strimzi_panels_have_data(prometheus):
    silent = [selector for selector in selectors("kafka") if not has_data(prometheus, selector)]
    check(not silent, "these queries returned no data:\n" + "\n".join(silent))


def test_strimzi_variables_offer_choices(prometheus):
    for metric, pattern, choice in VARIABLES:
        (row,) = prometheus.query(f'{metric}{{namespace="kafka"}}')
        found = re.match(pattern, ", ".join(f'{label}="{value}"' for label, value in row.labels.items()))
        equal(choice, found and found[1], f"the choice that {pattern} finds in {row.labels}")


def test_strimzi_labels_are_optional(prometheus):
    """The labels are absent by default, and the option keeps the labels of Dohle's own dashboards."""
    equal(
        [],
        [selector for selector in selectors("plain") if has_data(prometheus, selector)],
        "the queries with data by default",
    )
    rows = prometheus.query('kafka_brokers{dohle_cluster="main", dohle_broker="0", container="broker"}')
    equal(
        ["kafka", "plain"],
        sorted(row.labels["namespace"] for row in rows),
        "the namespaces with Dohle's labels",
    )
