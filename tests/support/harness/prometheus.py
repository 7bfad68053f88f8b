"""Runs a real Prometheus server that scrapes the given targets.

    with Prometheus(directory, [Target(address, {"namespace": "kafka"})]) as prometheus:
        prometheus.await_scrapes(2)
        rows = prometheus.query('sum(rate(kafka_server_brokertopicmetrics_messagesin_total[10s]))')

The server and promtool come from the Debian package prometheus. The server listens on a port that is chosen
at run time, so it does not conflict with a Prometheus that already runs on the machine.
"""

import dataclasses
import json
import signal
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

from . import packages
from .broker import free_port
from .process import PATIENCE, Failure, die_with_parent, run
from .scenario import eventually

SCRAPE_INTERVAL_S = max(1, round(PATIENCE))
_LINT = 3  # The exit code of promtool when the format is valid but the linter has complaints.


@dataclasses.dataclass
class Target:
    """Describes a metrics endpoint. Prometheus adds `labels` to each series, as service discovery would."""

    address: str  # The address as host:port.
    labels: dict = dataclasses.field(default_factory=dict)
    job: str = "dohle"
    path: str = "/metrics"
    honor_labels: bool = False  # If true, the labels of the scraped series take precedence over `labels`.
    # Further settings, such as relabel_configs.
    scrape_config: dict = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Row:
    """Holds one element of an instant vector."""

    labels: dict
    value: float


def check_metrics(text):
    """Runs `promtool check metrics` and returns the linter's messages.

    Raises Failure if the format is invalid.
    """
    code, out, err = run(
        [packages.command("promtool", "prometheus"), "check", "metrics"], stdin=text, check=False
    )
    if code not in (0, _LINT):
        raise Failure(f"promtool check metrics: exit code {code}\n{out}\n{err}")
    return (out + err).splitlines()


def check_rules(path):
    """Runs `promtool check rules`, and raises Failure if the file of alerting or recording rules is
    invalid.
    """
    run([packages.command("promtool", "prometheus"), "check", "rules", path])


def test_rules(path):
    """Runs `promtool test rules`, and raises Failure if a test in the file fails."""
    run([packages.command("promtool", "prometheus"), "test", "rules", path.name], cwd=path.parent)


class Prometheus:
    """Controls a Prometheus process that writes only below `directory`.

    It can be used as a context manager.
    """

    def __init__(self, directory, targets, rule_files=()):
        self.directory = directory
        self.targets = list(targets)
        self.rule_files = list(rule_files)
        self.port = None
        self.process = None
        self._log_path = directory / "prometheus.log"

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

    def _write_config(self):
        """Writes the configuration as JSON, which is valid YAML, and returns its path."""
        jobs = []
        for i, target in enumerate(self.targets):
            static = {"targets": [target.address], "labels": {**target.labels, "job": target.job}}
            jobs.append(
                {
                    "job_name": f"{target.job}-{i}",
                    "metrics_path": target.path,
                    "honor_labels": target.honor_labels,
                    "static_configs": [static],
                    **target.scrape_config,
                }
            )
        times = {
            "scrape_interval": f"{SCRAPE_INTERVAL_S}s",
            "scrape_timeout": f"{SCRAPE_INTERVAL_S}s",
            "evaluation_interval": f"{SCRAPE_INTERVAL_S}s",
        }
        path = self.directory / "prometheus.yml"
        path.write_text(
            json.dumps(
                {"global": times, "scrape_configs": jobs, "rule_files": [str(f) for f in self.rule_files]},
                indent=1,
            )
        )
        return path

    def start(self, timeout_s=60):
        self.directory.mkdir(parents=True, exist_ok=True)
        config = self._write_config()
        self.port = free_port()
        with open(self._log_path, "wb") as log:
            self.process = subprocess.Popen(
                [
                    packages.command("prometheus", "prometheus"),
                    f"--config.file={config}",
                    f"--storage.tsdb.path={self.directory / 'data'}",
                    f"--web.listen-address=127.0.0.1:{self.port}",
                    "--log.level=warn",
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.directory,
                preexec_fn=die_with_parent,
            )
        eventually(lambda: self.process.poll() is not None or self._ready(), "Prometheus is ready", timeout_s)
        if self.process.poll() is None:
            return self
        raise Failure(f"Prometheus did not start\n{self._log_path.read_text(errors='replace')[-3000:]}")

    def stop(self):
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()

    def _ready(self):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/-/ready", timeout=2) as response:
                return response.status == 200
        except OSError:
            return False

    def get(self, path, **parameters):
        """Requests /api/v1/<path> and returns the `data` of the response. Raises Failure on an HTTP error."""
        url = f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url, timeout=20) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            raise Failure(f"{path} {parameters}: {error.read().decode(errors='replace')}") from None

    def query(self, expression):
        """Runs an instant query and returns its rows. A scalar result becomes one row without labels."""
        data = self.get("query", query=expression)
        if data["resultType"] == "scalar":
            return [Row({}, float(data["result"][1]))]
        return [Row(row["metric"], float(row["value"][1])) for row in data["result"]]

    def await_scrapes(self, count, timeout_s=60):
        """Waits until every target has been scraped `count` more times.

        Raises Failure if a last scrape failed.
        """
        begin = time.time()
        eventually(
            lambda: all(self._scrapes(t, begin) >= count for t in self.targets),
            f"each target is scraped {count} times",
            timeout_s,
        )
        for target in self.get("targets", state="active")["activeTargets"]:
            if target["health"] != "up":
                raise Failure(f"{target['scrapeUrl']}: {target['lastError']}")

    def _scrapes(self, target, begin):
        instance = json.dumps(target.address)
        samples = self.get("query", query=f"up{{instance={instance}}}[5m]")["result"]
        return sum(float(at) >= begin for row in samples for at, _ in row["values"])
