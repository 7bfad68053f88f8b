"""Checks the charts and the manifests with Helm and a real API server. These tests need no operator."""

import re

from e2e.world import CHART, CLUSTER_CHART, OPERATOR_NAMESPACE, RELEASE, ROOT
from harness.process import run
from harness.scenario import check, contains, equal

ALL_MONITORING = [
    word
    for part in ("serviceMonitor", "podMonitor", "rules", "dashboards")
    for word in ("--set", f"monitoring.{part}.enabled=true")
]
VARIANTS = {
    "default": [],
    "one replica": ["--set", "replicas=1"],
    "namespaced": ["--set", "watch.namespaced=true", "--set", "watch.namespace=default"],
    "namespaced, with racks": ["--set", "watch.namespaced=true", "--set", "rbac.readNodes=true"],
    "two namespaces": ["--set", f"watch.namespaces={{default,{OPERATOR_NAMESPACE}}}"],
    "without CRDs": ["--set", "crds.install=false"],
}


def test_install_lint_accepts_the_charts(kubernetes):
    for chart in (CHART, CLUSTER_CHART):
        contains(
            kubernetes.helm("lint", "--strict", chart),
            "1 chart(s) linted, 0 chart(s) failed",
            f"the output of `helm lint {chart.name}`",
        )


def test_install_generated_is_up_to_date(kubernetes):
    run([ROOT / "charts/generate", "--check"])


def test_install_values_are_checked(kubernetes):
    for bad, place in (
        (["--set", "replicas=many"], "replicas"),
        (["--set", "replica=2"], "replica"),
        (["--set", "monitoring.rules.enabled=perhaps"], "enabled"),
    ):
        code, _, err = run(["helm", "template", "x", CHART, *bad], check=False)
        check(code != 0, f"helm template accepted the invalid values {bad}")
        contains(err, place, f"the error for {bad}")
    for bad in (
        "spec.brokerz=3",
        "topics.orders.partition=3",
        "topics.orders.cluster=other",
        "users.shop.acls=none",
        "spec.config.log.retention.ms=1",
    ):
        code, _, _ = run(["helm", "template", "x", CLUSTER_CHART, "--set", bad], check=False)
        check(code != 0, f"helm template accepted the invalid value {bad}")


def test_install_templates_are_accepted(kubernetes):
    kubernetes.helm(
        "template", "x", CLUSTER_CHART, "--set", "topics.orders.partitions=3", "--set", "topics.plain=null"
    )
    kubernetes.at(OPERATOR_NAMESPACE).create()
    accepted = set()  # Most variants have the same CRDs, whose validation is expensive.
    for name, values in VARIANTS.items():
        text = kubernetes.helm("template", RELEASE, CHART, "-n", OPERATOR_NAMESPACE, *values)
        check(
            "monitoring.coreos.com" not in text,
            f"the variant '{name}' renders monitoring objects although their API is not served",
        )
        if documents := [document for document in text.split("\n---\n") if document not in accepted]:
            kubernetes.kubectl("apply", "--dry-run=server", "-f", "-", stdin="\n---\n".join(documents))
            accepted.update(documents)


def test_install_lease_is_independent_of_the_selected_namespaces(kubernetes):
    for watch, name in (
        ([], "dohle-operator"),
        (["--set", "watch.namespaced=true"], "team-dohle-operator"),
        (["--set", "watch.namespaces={b,a}"], "team-dohle-operator"),
    ):
        text = kubernetes.helm(
            "template",
            "team",
            CHART,
            "-n",
            OPERATOR_NAMESPACE,
            "--show-only",
            "templates/lease.yaml",
            *watch,
        )
        equal(
            [name], [lease["metadata"]["name"] for lease in kubernetes.parse(text)], f"the Lease with {watch}"
        )


def test_install_monitoring_is_rendered_if_enabled_or_available(kubernetes):
    """The chart renders the monitoring objects if they are enabled, or if their API exists."""

    def kinds(*arguments):
        text = kubernetes.helm(
            "template",
            RELEASE,
            CHART,
            "-n",
            OPERATOR_NAMESPACE,
            "--show-only",
            "templates/monitoring.yaml",
            *arguments,
        )
        return {line.removeprefix("kind: ") for line in text.splitlines() if line.startswith("kind: ")}

    files = CHART / "files"
    expected = {"ServiceMonitor", "PodMonitor"}
    if any(files.glob("rules/*.yaml")):
        expected.add("PrometheusRule")
    if any(files.glob("dashboards/*.json")):
        expected.add("ConfigMap")
    equal(expected, kinds(*ALL_MONITORING), "the kinds when monitoring is enabled explicitly")
    equal(
        expected,
        kinds("--api-versions", "monitoring.coreos.com/v1"),
        "the kinds when the monitoring API is detected",
    )


def test_install_runbook_links_cover_every_alert(kubernetes):
    text = run(
        [
            "helm",
            "template",
            RELEASE,
            CHART,
            "--show-only",
            "templates/monitoring.yaml",
            "--set",
            "monitoring.rules.enabled=true",
            "--set-json",
            'monitoring.rules.runbookUrl="https://example.com/{alert}.md"',
        ]
    )[1]
    alerts = re.findall(r"- alert: (\w+)", text)
    check(alerts, "the chart renders no alerts")
    equal(
        alerts, re.findall(r'runbook_url: "https://example.com/(\w+).md"', text), "the links to the runbooks"
    )


def test_install_manifests_are_accepted(kubernetes):
    kubernetes.at(OPERATOR_NAMESPACE).create()
    # Helm owns the same objects if an earlier module has installed the chart.
    dry_run = ["apply", "--server-side", "--force-conflicts", "--dry-run=server"]
    kubernetes.kubectl(*dry_run, "-k", ROOT / "manifests")
    kubernetes.kubectl(*dry_run, "-f", ROOT / "manifests/install.yaml")


def test_install_crds_are_the_manifests(kubernetes):
    """The CRDs that Helm renders are identical to those in manifests/crds."""
    rendered = kubernetes.parse(
        kubernetes.helm("template", RELEASE, CHART, "--show-only", "templates/crds.yaml")
    )
    for crd in ("clusters.dohle.dev", "topics.dohle.dev", "users.dohle.dev"):
        (ours,) = kubernetes.parse((ROOT / f"manifests/crds/{crd}.yaml").read_text())
        by_helm = next(d for d in rendered if d["metadata"]["name"] == crd)
        equal(
            None,
            _difference(ours["spec"], by_helm["spec"]),
            f"the first field in which the chart's {crd} differs",
        )


def _difference(a, b, path="spec"):
    """Returns the path of the first difference, or None if the values are equal."""
    if isinstance(a, dict) and isinstance(b, dict) and a.keys() == b.keys():
        pairs = [(a[k], b[k], f"{path}.{k}") for k in a]
    elif isinstance(a, list) and isinstance(b, list) and len(a) == len(b):
        pairs = [(x, y, f"{path}[{i}]") for i, (x, y) in enumerate(zip(a, b))]
    else:
        return None if a == b and type(a) is type(b) else path
    return next((found for pair in pairs if (found := _difference(*pair))), None)
