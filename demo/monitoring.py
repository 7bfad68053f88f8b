"""Runs Prometheus and Grafana with the rules and the dashboards of the repository."""

import json
import os
import pathlib
import shutil
import urllib.parse

from .cluster import write_json
from .processes import DemoError, Process, find_program, http_get

DASHBOARDS = pathlib.Path(__file__).resolve().parents[1] / "dashboards"
SCRAPE_INTERVAL = "5s"


def broker_targets(pods):
    """Returns a scrape target for each Pod that has an address, with the labels that the chart's PodMonitor
    attaches.
    """
    targets = []
    for pod in pods:
        meta, address = pod["metadata"], pod.get("status", {}).get("podIP")
        if address:
            labels = meta["labels"]
            node = labels.get("dohle.dev/broker-id") or labels["dohle.dev/controller-id"]
            targets.append(
                {
                    "targets": [f"{address}:9404"],
                    "labels": {
                        "namespace": meta["namespace"],
                        "pod": meta["name"],
                        "container": "broker",
                        "dohle_cluster": labels["dohle.dev/cluster"],
                        "dohle_broker": node,
                    },
                }
            )
    return targets


class Prometheus:
    """Starts a Prometheus that scrapes the operator at `operator_address` and the Pods given to
    discover().
    """

    def __init__(self, directory, port, operator_address, logs):
        self.url = f"http://127.0.0.1:{port}"
        self.data = directory / "data"
        self._targets_file = directory / "brokers.json"
        self._targets = []
        write_json(self._targets_file, [])
        write_json(
            directory / "prometheus.yml",
            {
                "global": {"scrape_interval": SCRAPE_INTERVAL, "evaluation_interval": SCRAPE_INTERVAL},
                "rule_files": [
                    str(f) for f in sorted(DASHBOARDS.glob("rules/*.yaml")) if not f.stem.endswith("_test")
                ],
                "scrape_configs": [
                    {
                        "job_name": "dohle-operator",
                        "honor_labels": True,
                        "static_configs": [{"targets": [operator_address]}],
                    },
                    {
                        "job_name": "dohle-brokers",
                        "file_sd_configs": [{"files": [str(self._targets_file)], "refresh_interval": "5s"}],
                    },
                ],
            },
        )
        self.process = Process(
            "prometheus",
            [
                find_program("prometheus"),
                f"--config.file={directory / 'prometheus.yml'}",
                f"--storage.tsdb.path={self.data}",
                f"--web.listen-address=127.0.0.1:{port}",
            ],
            logs,
        )

    def wait_until_ready(self):
        self.process.wait_until(lambda: http_get(f"{self.url}/-/ready"), "Prometheus")

    def alerts_url(self):
        """Returns the address of the page of alerts. Debian 12's package has only the classic pages."""
        page = f"{self.url}/alerts"
        return page if http_get(page) else f"{self.url}/classic/alerts"

    def discover(self, pods):
        """Replaces the brokers that Prometheus scrapes."""
        targets = broker_targets(pods)
        if targets != self._targets:
            write_json(self._targets_file, targets)
            self._targets = targets

    def query(self, expression):
        """Returns the instant vector of a PromQL expression as a list of (labels, value)."""
        body = http_get(f"{self.url}/api/v1/query?{urllib.parse.urlencode({'query': expression})}")
        if body is None:
            raise DemoError(f"Prometheus at {self.url} did not evaluate the query {expression}.")
        return [(row["metric"], float(row["value"][1])) for row in json.loads(body)["data"]["result"]]


def find_grafana():
    """Returns Grafana's command and its home directory, or None if Grafana is not installed."""
    found = shutil.which("grafana") or shutil.which("grafana-server")
    prefixes = [pathlib.Path(found).resolve().parents[1]] if found else []
    for home in [
        *prefixes,
        *(prefix / "share/grafana" for prefix in prefixes),
        pathlib.Path("/usr/share/grafana"),
    ]:
        if not (home / "conf/defaults.ini").exists():
            continue
        # The program in the home directory comes first, because the one on the PATH may be a wrapper that
        # selects the system's configuration.
        for program in filter(None, [home / "bin/grafana", found]):
            if os.access(program, os.X_OK):
                return [program, "server"] if pathlib.Path(program).name == "grafana" else [program], home
    return None


class Grafana:
    """Starts a Grafana that needs no login and listens only on this machine.

    `installed` comes from find_grafana().
    """

    def __init__(self, directory, port, prometheus_url, installed, logs):
        self.url = f"http://127.0.0.1:{port}"
        provisioning, dashboards = directory / "provisioning", directory / "dashboards"
        write_json(
            provisioning / "datasources/dohle.yaml",
            {
                "apiVersion": 1,
                "datasources": [
                    {
                        "name": "Prometheus",
                        "type": "prometheus",
                        "access": "proxy",
                        "url": prometheus_url,
                        "isDefault": True,
                        "jsonData": {"timeInterval": SCRAPE_INTERVAL},
                    }
                ],
            },
        )
        write_json(
            provisioning / "dashboards/dohle.yaml",
            {
                "apiVersion": 1,
                "providers": [{"name": "Dohle", "type": "file", "options": {"path": str(dashboards)}}],
            },
        )
        dashboards.mkdir(exist_ok=True)
        for path in DASHBOARDS.glob("*.json"):
            shutil.copy(path, dashboards)
        settings = {
            "SERVER_HTTP_ADDR": "127.0.0.1",
            "SERVER_HTTP_PORT": port,
            "PATHS_PROVISIONING": provisioning,
            "PATHS_DATA": directory / "data",
            "PATHS_LOGS": directory / "logs",
            "PATHS_PLUGINS": directory / "plugins",
            "AUTH_ANONYMOUS_ENABLED": "true",
            "AUTH_ANONYMOUS_ORG_ROLE": "Editor",
            "ANALYTICS_REPORTING_ENABLED": "false",
            "ANALYTICS_CHECK_FOR_UPDATES": "false",
            "DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH": dashboards / "cluster-overview.json",
        }
        command, home = installed
        self.process = Process(
            "grafana",
            [*command, f"--homepath={home}"],
            logs,
            env={**os.environ, **{f"GF_{key}": str(value) for key, value in settings.items()}},
        )

    def wait_until_ready(self):
        self.process.wait_until(lambda: http_get(f"{self.url}/api/health"), "Grafana")
