"""Checks the dashboards against the metrics of `make demo`, in which the cluster scales, rebalances and restarts.

The demo takes seven minutes. DOHLE_RECORDING can name the directory of a recording of dashboards/screenshots.py,
which the tests then use instead.
"""

import math
import os
import pathlib

import pytest

from conformance.dashboards import boards
from dashboards import screenshots
from harness.local_operator import PROGRAM
from harness.scenario import check, equal

CHOICES = {"namespace": "default", "cluster": "demo"}


@pytest.fixture(scope="module")
def replay(tmp_path_factory):
    directory = os.environ.get("DOHLE_RECORDING")
    if not directory:
        directory = tmp_path_factory.mktemp("recording")
        screenshots.record(directory, pathlib.Path(PROGRAM).parent)
    with screenshots.Replay(pathlib.Path(directory)) as started:
        yield started


def history(replay, dashboard, query, step_s=screenshots.SCRAPE_SECONDS):
    """Returns the labels and the values of each series that has a number at some time in the scenario."""
    rows = replay.get("query_range", query=boards.expand(query, dashboard, CHOICES), start=replay.first, end=replay.last, step=step_s)["result"]
    series = [(row["metric"], [float(value) for _, value in row["values"] if not math.isnan(float(value))]) for row in rows]
    return [(labels, values) for labels, values in series if values]


@pytest.mark.parametrize("name", boards.NAMES)
def test_scenario_queries(replay, name):
    """Every query has data at some time, and none returns a label that identifies a Pod."""
    dashboard, wrong = boards.load(name), []
    for place, query in boards.queries(dashboard):
        series = history(replay, dashboard, query)
        # All Topics of the demo are Ready. test_boards has one that is not.
        if not series and "dohle_topic_condition" not in query:
            wrong.append(f"{place} has no data: {query}")
        if any({"instance", "pod", "job"} & labels.keys() for labels, _ in series):
            wrong.append(f"{place} has a series for each Pod: {query}")
    check(not wrong, "\n".join(wrong))


def test_scenario_annotations(replay):
    """Each event is marked once."""
    dashboard = boards.load("cluster-overview")
    marks = {annotation["name"]: history(replay, dashboard, annotation["expr"], step_s=15) for annotation in dashboard["annotations"]["list"]}
    equal([({"brokers": "4"}, [1])], marks["Scaling"], "the marks for scaling")
    equal({"orders"}, {labels["topic"] for labels, _ in marks["Partition growth"]}, "the topics that grew")
    equal({1}, {len(values) for _, values in marks["Restarts"] + marks["Partition growth"]}, "the number of marks for each event")


def test_scenario_health(replay):
    """The overview reports the brokers that the rolling restart stops, and a healthy cluster afterwards."""
    query, words = boards.health()
    (_, values), = history(replay, boards.load("cluster-overview"), query)
    states = [words[value] for value in values]
    check("Degraded" in states and states[-1] == "Healthy", f"the health of the cluster was {states}")


def test_scenario_renders(replay, tmp_path):
    """Grafana's components draw every dashboard, and the links of the overview open a broker, a topic and a group."""
    screenshots.render(replay, tmp_path)
    equal(["broker", "consumer-lag", "first-screen", "one-broker", "one-group", "one-topic", "operator", "overview", "topics"],
          sorted(path.stem for path in tmp_path.glob("*.png")), "the pictures")
