"""Runs `kubectl dohle` against the quickstart."""

import json

import pytest

from e2e import deadlines
from e2e.world import VERSION
from harness.scenario import check, contains, equal, eventually


@pytest.fixture(scope="module")
def world(quickstart):
    return quickstart


def test_plugin_shows_status_plan_and_logs(world):
    """The commands status, plan and logs show the state of the Cluster."""
    world.ready("Cluster", "quickstart")
    # The plan is not empty until the operator has annotated the claims, a few seconds after the first start.
    eventually(
        lambda: world.dohle("plan", "quickstart") == "Plan: nothing to do\n",
        "`kubectl dohle plan` shows nothing to do",
        deadlines.CHANGE_SEEN,
    )
    status_text = " ".join(world.dohle("status", "quickstart").split())
    for words in (
        f"Cluster {world.namespace}/quickstart Phase Ready",
        "Brokers 1 of 1 ready, 1 desired",
        "Partitions 0 offline, 0 under-replicated",
        f"Version {VERSION}, image localhost/dohle-broker:{VERSION}",
        "0 quickstart-broker-0 n",
        "Plan: nothing to do",
    ):
        contains(status_text, words, "the output of `kubectl dohle status`")
    one, all_ = (
        world.dohle("logs", "quickstart", "0").splitlines(),
        world.dohle("logs", "quickstart").splitlines(),
    )
    check(one, "the broker's log is empty")
    equal(
        [f"[pod/quickstart-broker-0/broker] {line}" for line in one],
        all_[: len(one)],
        "the logs of all brokers",
    )


def test_plugin_report_contains_all_objects(world):
    """The report contains all objects that belong to the Cluster."""
    found = json.loads(world.dohle("report", "quickstart"))["items"]
    kinds = {thing["kind"] for thing in found}
    equal(
        {
            "Cluster",
            "Topic",
            "Pod",
            "PersistentVolumeClaim",
            "Service",
            "ConfigMap",
            "ServiceAccount",
            "PodDisruptionBudget",
            "NetworkPolicy",
            "Event",
        },
        kinds,
        "the kinds in the report",
    )
    check(
        {"orders", "clicks"} <= {thing["metadata"]["name"] for thing in found if thing["kind"] == "Topic"},
        "the report lacks a Topic",
    )


def test_plugin_refuses_a_wrong_command(world):
    """A wrong command fails with an explanation and the proper exit code."""
    for words, code, expected_error in (
        (("status", "nobody"), 1, f"there is no Cluster nobody in the namespace {world.namespace}"),
        (("reboot", "quickstart"), 2, "unknown command 'reboot'"),
        (("stop", "quickstart"), 2, "expected a broker id"),
    ):
        exit_code, _, err = world.kubectl("dohle", *words, check=False)
        equal(code, exit_code, f"the exit code of `kubectl dohle {' '.join(words)}`")
        contains(err, expected_error, f"the error of `kubectl dohle {' '.join(words)}`")


def test_plugin_rolls_the_brokers(world):
    pod = world.broker_pod()
    contains(
        world.dohle("restart", "quickstart", "all"),
        "the brokers will be restarted",
        "the output of `kubectl dohle restart CLUSTER all`",
    )
    check(
        world.broker_ready(unlike=pod)["metadata"]["uid"] != pod["metadata"]["uid"],
        "the Pod was not recreated",
    )
    world.ready("Cluster", "quickstart")
