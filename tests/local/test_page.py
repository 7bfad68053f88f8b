"""Tests the page that local mode serves with --ui, as it does for `make run`."""

import json
import pathlib
import re
import signal
import urllib.request

from demo.processes import http_get
from harness.broker import free_port
from harness.process import run
from harness.scenario import check, contains, equal, eventually
from harness.tool import DOHLE
from harness.world import topic
from local.world import LONG

ADDRESS = r"(http://[\d.:]+)/#(\w+)"


def await_page(world, since=0):
    """Returns the origin and the token of the next printed address, once its page shows a ready cluster."""
    origin, token = re.search(ADDRESS, world.wait_for_log(ADDRESS, LONG, since)).groups()
    request = urllib.request.Request(f"{origin}/api/snapshot", headers={"Authorization": f"Bearer {token}"})

    def ready():
        snapshot = json.loads(http_get(request))
        cluster, operator = ((snapshot[part] or {}).get("data", {}) for part in ("cluster", "operator"))
        return cluster.get("verdict") == "healthy" and operator.get("phase") == "Ready" and operator["events"]

    eventually(ready, "the page shows a healthy cluster with its events", LONG, 1)
    return origin, token


def test_the_page_follows_the_listeners_and_ends_with_the_operator(world, monkeypatch):
    monkeypatch.setenv("DOHLE_SCHEMA_REGISTRY", "http://127.0.0.1:1")
    world.write("all.yaml", world.cluster(internalTls=False), topic("orders"))
    world.start("--ui")
    origin, token = await_page(world)
    children = pathlib.Path(f"/proc/{world.operator.process.pid}/task").glob("*/children")
    arguments = [
        pathlib.Path(f"/proc/{pid}/cmdline") for file in children for pid in file.read_text().split()
    ]
    for path in [*arguments, *world.state.glob("*")]:
        check(not path.is_file() or token.encode() not in path.read_bytes(), f"{path} contains the token")

    world.ready("Topic", "orders", LONG)
    run([DOHLE, "topic", "produce", "orders", "--local", world.directory], stdin="\0\0\0\0\1\n")
    request = urllib.request.Request(
        f"{origin}/api/records?topic=orders", headers={"Authorization": f"Bearer {token}"}
    )
    (record,) = eventually(
        lambda: json.loads(http_get(request) or "{}").get("records"), "the page shows the record"
    )
    contains(record["valueError"], "cannot reach the schema registry at 127.0.0.1:1", "the reason")

    # The address must outlast a failure of the brokers.
    killed = world.broker_pid()
    world.signal_broker(signal.SIGKILL)
    eventually(lambda: world.broker_pid() not in (None, killed), "the broker runs again", LONG)
    world.ready("Cluster", "main", LONG)
    equal((origin, token), await_page(world), "the address after a restart of the broker")

    since, world.port = len(world.operator.lines), free_port()
    world.write("all.yaml", world.cluster(internalTls=False), topic("orders"))
    new_origin, _ = await_page(world, since)
    equal(None, http_get(origin), "the old page")
    world.kill()
    eventually(lambda: http_get(new_origin) is None, "the page ends with the operator")
