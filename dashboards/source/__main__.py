"""Writes the dashboards as JSON. Run it through dashboards/generate, which provides the Foundation SDK."""

import argparse
import json
import pathlib
import sys

from grafana_foundation_sdk.cog.encoder import JSONEncoder

from . import broker, consumer_lag, operator_work, overview, topics

DIRECTORY = pathlib.Path(__file__).resolve().parents[1]
FILES = {
    "cluster-overview.json": overview,
    "broker.json": broker,
    "topics.json": topics,
    "consumer-lag.json": consumer_lag,
    "operator.json": operator_work,
}


def _without_menu_placement(fields):
    # The SDK gives this placement to every link and annotation, and Grafana 12 then hides them in a menu.
    return {name: value for name, value in fields.items() if (name, value) != ("placement", "inControlsMenu")}


def _encode(dashboard):
    return (
        json.dumps(json.loads(JSONEncoder().encode(dashboard), object_hook=_without_menu_placement), indent=1)
        + "\n"
    )


def main():
    parser = argparse.ArgumentParser(prog="dashboards/generate", description="Writes the Grafana dashboards.")
    parser.add_argument("--check", action="store_true", help="only report the files that are not up to date")
    only_check = parser.parse_args().check
    outdated = False
    for name, module in FILES.items():
        path, text = DIRECTORY / name, _encode(module.build())
        if path.exists() and path.read_text() == text:
            continue
        if only_check:
            outdated = True
            print(f"{name} is not up to date: run `make manifests`")
        else:
            path.write_text(text)
            print(f"{name} written")
    return 1 if outdated else 0


sys.exit(main())
