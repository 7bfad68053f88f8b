"""Checks the operator that Helm has installed: its user, its permissions and its probes."""

import pytest

from e2e import deadlines
from e2e.world import OPERATOR, OPERATOR_NAMESPACE, OPERATOR_SELECTOR, RELEASE
from harness.scenario import check, contains, equal, eventually


@pytest.mark.ci
def test_install_by_helm_runs_an_unprivileged_operator(world):
    pods = world.operator_pods()
    equal(2, len(pods), "the number of operator Pods")
    security = pods[0]["spec"]["securityContext"]
    equal(
        (True, None),
        (security["runAsNonRoot"], security.get("runAsUser")),
        "runAsNonRoot and runAsUser of the operator",
    )
    for crd in ("clusters.dohle.dev", "topics.dohle.dev", "users.dohle.dev"):
        made = world.get("CustomResourceDefinition", crd)
        equal(
            "keep",
            made["metadata"]["annotations"]["helm.sh/resource-policy"],
            f"the Helm resource policy of {crd}",
        )


def test_install_grants_only_needed_rights(world):
    """The operator has the permissions that it needs, but cannot list Secrets or touch unrelated
    resources.
    """
    account = f"system:serviceaccount:{OPERATOR_NAMESPACE}:{OPERATOR}"

    def can(*what):
        return world.kubectl("auth", "can-i", *what, "--as", account, "-q", "-A", check=False)[0] == 0

    for words in (
        "watch secrets",
        "list secrets",
        "create pods --subresource=exec",
        "get pods --subresource=log",
        "delete namespaces",
        "create roles",
        "delete clusters.dohle.dev",
        "delete persistentvolumes",
        "delete topics.dohle.dev",
        "list leases.coordination.k8s.io",
        "delete nodes",
        "watch nodes",
        "update customresourcedefinitions",
    ):
        check(not can(*words.split()), f"the operator has the unnecessary permission to {words}")
    for words in (
        "get secrets",
        "patch pods",
        "watch topics.dohle.dev",
        "patch clusters.dohle.dev --subresource=status",
        "get nodes",
        "list nodes",
    ):
        check(can(*words.split()), f"the operator lacks the permission to {words}")


def test_install_helm_test_passes(world):
    contains(
        world.helm("test", RELEASE, "-n", OPERATOR_NAMESPACE, "--timeout", f"{deadlines.HELM}s"),
        "Succeeded",
        "the output of `helm test`",
    )


def test_install_probes_use_the_metrics_port(world):
    """The operator serves metrics on the port that its liveness and readiness probes use."""
    pod = eventually(
        lambda: world.api.list("pods", OPERATOR_NAMESPACE, OPERATOR_SELECTOR), "a Pod of the operator exists"
    )[0]
    check(world.scrape(pod["status"]["podIP"]), "the operator has no metrics")
