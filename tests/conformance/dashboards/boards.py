"""Reads the dashboards in dashboards/*.json, and substitutes the variables in their queries."""

import json
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[3]
NAMES = ["broker", "cluster-overview", "consumer-lag", "operator", "topics"]
# Matches the queries that have data only while clients push metrics. tests/interop/test_client_metrics.py
# checks them.
NEEDS_CLIENT_METRICS = re.compile(r"org_apache_kafka_|dohle_client_metrics_")


def load(name):
    return json.loads((ROOT / f"dashboards/{name}.json").read_text())


def panels(dashboard):
    return [panel for panel in dashboard["panels"] if panel["type"] != "row"]


def queries(dashboard):
    """Returns pairs of a description and an expression for all panels and annotations."""
    found = [(panel["title"], target["expr"]) for panel in panels(dashboard) for target in panel["targets"]]
    found += [(annotation["name"], annotation["expr"]) for annotation in dashboard["annotations"]["list"]]
    return [(f"{dashboard['title']}, {title}", expression) for title, expression in found]


def query(name, title):
    """Returns the first query of the panel `title` in the dashboard `name`."""
    return next(panel for panel in panels(load(name)) if panel["title"] == title)["targets"][0]["expr"]


def health():
    """Returns the query of the overview's panel "Cluster health", and {value: the state that the panel
    shows}.
    """
    panel = next(panel for panel in panels(load("cluster-overview")) if panel["title"] == "Cluster health")
    words = panel["fieldConfig"]["defaults"]["mappings"][0]["options"]
    return panel["targets"][0]["expr"], {int(value): result["text"] for value, result in words.items()}


def expand(text, dashboard, choices):
    """Substitutes the variables as Grafana does. A variable that is not in `choices` has the value "All"."""
    values = {"__rate_interval": "30s", "__interval": "15s", "__range": "1h"}
    for variable in dashboard["templating"]["list"]:
        values[variable["name"]] = choices.get(variable["name"], variable.get("allValue"))
    return re.sub(r"\$(\w+)", lambda found: values[found[1]], text)
