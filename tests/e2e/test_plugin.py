"""Runs `kubectl dohle` against the quickstart. test_three_brokers.py covers fence, approve, hibernate and wake."""

import json

import pytest

from e2e import deadlines
from e2e.world import NAMESPACE, VERSION
from harness.scenario import check, contains, equal, eventually

pytestmark = pytest.mark.usefixtures("quickstart")


def test_plugin_looks(world):
    """What runs, what is planned, what the brokers print."""
    world.ready("clusters", "quickstart", deadlines.CLUSTER_READY)
    # What its claims are to remember is noted some seconds after the first start.
    eventually(lambda: world.dohle("plan", "quickstart") == "Plan: nothing to do\n", "kubectl dohle plan", deadlines.CHANGE_SEEN)
    told = " ".join(world.dohle("status", "quickstart").split())
    for words in (f"Cluster {NAMESPACE}/quickstart Phase Ready", "Brokers 1 of 1 ready, 1 asked for", "Partitions 0 offline, 0 under-replicated",
                  f"Version {VERSION}, image localhost/dohle-broker:{VERSION}", "0 quickstart-broker-0 n", "Plan: nothing to do"):
        contains(told, words, "kubectl dohle status")
    one, all_ = world.dohle("logs", "quickstart", "0").splitlines(), world.dohle("logs", "quickstart").splitlines()
    check(one, "a broker has printed nothing")
    equal([f"[pod/quickstart-broker-0/broker] {line}" for line in one], all_[:len(one)], "the logs of all brokers")


def test_plugin_report(world):
    """All that belongs to the Cluster, to be sent to others."""
    found = json.loads(world.dohle("report", "quickstart"))["items"]
    kinds = {thing["kind"] for thing in found}
    equal({"Cluster", "Topic", "Pod", "PersistentVolumeClaim", "Service", "ConfigMap", "ServiceAccount", "PodDisruptionBudget", "Event"}, kinds, "kinds")
    check({"orders", "clicks"} <= {thing["metadata"]["name"] for thing in found if thing["kind"] == "Topic"}, "Topics are missing")


def test_plugin_refuses(world):
    """Mistakes are told with what to do, and by the exit code."""
    for words, code, said in ((("status", "nobody"), 1, f"there is no Cluster nobody in the namespace {NAMESPACE}"),
                              (("restart", "quickstart"), 2, "there is no command restart; see kubectl dohle --help"),
                              (("fence", "quickstart"), 2, "the form is: kubectl dohle fence CLUSTER BROKER")):
        exit_code, _, err = world.kubectl("dohle", *words, "-n", NAMESPACE, check=False)
        equal(code, exit_code, f"exit code of kubectl dohle {' '.join(words)}")
        contains(err, said, f"kubectl dohle {' '.join(words)}")


def test_plugin_rolls(world):
    pod = world.broker_pod()
    contains(world.dohle("roll", "quickstart"), "its brokers will be restarted", "kubectl dohle roll")
    check(world.broker_ready(unlike=pod)["metadata"]["uid"] != pod["metadata"]["uid"], "the Pod is the old one")
    world.ready("clusters", "quickstart", deadlines.CLUSTER_READY)
