"""Runs the program behind `make demo`, and checks its story through the metrics that a user would watch."""

import json
import os
import pathlib
import re
import signal
import socket
import sys
import urllib.parse

import pytest

from demo.processes import http_get
from harness.process import PATIENCE, Child, run
from harness.scenario import check, contains, equal, eventually
from local.world import LONG, ROOT, executable

pytestmark = pytest.mark.story

# Debian does not package Grafana. This fake serves the settings that it was started with.
FAKE_GRAFANA = f"""#!{sys.executable}
import http.server, json, os, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(dict(os.environ, arguments=sys.argv[1:])).encode())
http.server.HTTPServer((os.environ["GF_SERVER_HTTP_ADDR"], int(os.environ["GF_SERVER_HTTP_PORT"])), Handler).serve_forever()
"""


def command(*options):
    return [sys.executable, "-B", "-m", "demo", "--programs", executable().parent,
            "--kafka-port=0", "--prometheus-port=0", "--grafana-port=0", *options]


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("demo")


@pytest.fixture(scope="module")
def demo(directory):
    home = directory / "grafana"
    for name, text in (("bin/grafana", FAKE_GRAFANA), ("conf/defaults.ini", "")):
        (home / name).parent.mkdir(parents=True)
        (home / name).write_text(text)
    (home / "bin/grafana").chmod(0o755)
    child = Child(command(), directory / "demo.err", cwd=ROOT,
                  env={**os.environ, "TMPDIR": str(directory), "PATH": f"{home / 'bin'}:{os.environ['PATH']}"})
    child.wait_for(lambda lines: any("Ctrl-C" in line for line in lines), "the demo prints its instructions", LONG)
    yield child
    child.kill()


def url_of(demo, title):
    return re.search(rf"^{title} +(http://[\d.:]+)", "\n".join(demo.lines), re.MULTILINE)[1]


def query(demo, expression):
    body = http_get(f"{url_of(demo, 'Alerts')}/api/v1/query?{urllib.parse.urlencode({'query': expression})}")
    check(body, f"Prometheus did not evaluate {expression}\n{demo.log_tail()}")
    return json.loads(body)["data"]["result"]


def await_history(demo, *conditions):
    """Waits until each PromQL condition has had a result at some time since the start."""
    for condition in conditions:
        eventually(lambda: query(demo, f"count_over_time(({condition})[30m:5s])"), condition, 2 * LONG, 2)


def test_a_busy_port_is_explained():
    with socket.create_server(("127.0.0.1", 0)) as busy:
        port = busy.getsockname()[1]
        code, _, err = run(command(f"--prometheus-port={port}"), cwd=ROOT, check=False)
    equal(1, code, "the exit code")
    contains(err, f"Cannot use port {port} for Prometheus", "the error")
    contains(err, "make demo ARGS=--prometheus-port=0", "the error")


def test_a_missing_broker_is_explained(tmp_path):
    (tmp_path / "dohle-operator").touch()
    code, _, err = run(command("--programs", tmp_path), cwd=ROOT, check=False)
    equal(1, code, "the exit code")
    contains(err, "does not contain dohle-broker", "the error")


def test_a_directory_that_cannot_be_created_is_explained(tmp_path):
    (tmp_path / "file").touch()
    code, _, err = run(command("--no-grafana", "--directory", tmp_path / "file/demo"), cwd=ROOT, check=False)
    equal(1, code, "the exit code")
    contains(err, "make demo ARGS=--directory=DIR", "the error")


def test_grafana_gets_the_dashboards_and_the_data_source(demo):
    settings = json.loads(http_get(url_of(demo, "Dashboards")))
    equal("server", settings["arguments"][0], "Grafana's command")
    provisioning = pathlib.Path(settings["GF_PATHS_PROVISIONING"])
    source, = json.loads((provisioning / "datasources/dohle.yaml").read_text())["datasources"]
    equal(url_of(demo, "Alerts"), source["url"], "the data source")
    provider, = json.loads((provisioning / "dashboards/dohle.yaml").read_text())["providers"]
    home = pathlib.Path(settings["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"])
    check(home in pathlib.Path(provider["options"]["path"]).iterdir(), f"{home} is not provisioned")


def test_the_operator_grows_partitions_and_rebalances(demo):
    await_history(
        demo,
        'dohle_cluster:traffic_imbalance:ratio{direction="in"} > 0.5',
        'dohle_topic_autoscaler_input{metric="bytes_per_second"} > dohle_topic_autoscaler_target',
        'dohle_topic:grown:recent{topic="orders"}',
        'dohle_cluster_autoscaler_input{metric="bytes_per_second"} > dohle_cluster_autoscaler_target',
        'dohle_cluster:scaled:recent{brokers="4"}',
        'up{namespace="default", dohle_cluster="demo", dohle_broker="3", pod="demo-broker-3"} == 1',
        'dohle_cluster_operation{operation="MovingReplicas"}',
        "(dohle_cluster_reassignment_remaining_bytes > 0) < dohle_cluster_reassignment_planned_bytes",
        "(dohle_cluster_reassignment_remaining_partitions > 0) < dohle_cluster_reassignment_planned_partitions",
        "dohle_cluster_reassignment_remaining_seconds > 0",
        'dohle_broker:bytes_in:rate2m{dohle_broker="3"} > 10000')


def test_groups_fall_behind_and_brokers_restart(demo):
    await_history(
        demo,
        'dohle_consumergroup:time_to_loss:seconds{consumergroup="archiver"} < 1200',
        'dohle_consumergroup:lag_seconds:max{consumergroup="analytics"} > 45',
        'count(dohle_broker:restarted:recent) > 1',
        'ALERTS{alertname="DohleUnreadRecordsExpireSoon", alertstate="firing", consumergroup="archiver"}')
    equal([], query(demo, "max_over_time(dohle_cluster_plan_stalled_seconds[30m]) > 120"), "the stalled plans")
    equal([], query(demo, 'count_over_time(ALERTS{consumergroup="billing"}[30m])'), "the alerts of the healthy group")


def test_ctrl_c_stops_everything(demo, directory):
    children = pathlib.Path(f"/proc/{demo.process.pid}/task/{demo.process.pid}/children").read_text().split()
    check(len(children) > 5, f"the demo has only the children {children}")
    demo.process.send_signal(signal.SIGINT)
    equal(0, demo.process.wait(LONG * PATIENCE), "the exit code")
    equal([], [pid for pid in children if os.path.exists(f"/proc/{pid}")], "the remaining processes")
    equal([], list(directory.glob("dohle-demo-*")), "the remaining files")
