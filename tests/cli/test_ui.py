"""Tests `dohle ui` with plain brokers. tests/local/test_demo.py opens the page of a managed cluster."""

import base64
import http.client
import json
import pathlib
import shutil
import socket
import urllib.parse

import pytest

from harness.browser import Browser
from harness.cluster import BOTH, DOHLE, Cluster
from harness.scenario import check, contains, equal, eventually
from harness.tool import Tool

MARKUP = "<img src=http://127.0.0.1:1/x onerror=alert(1)></pre><script>alert(2)</script>"
needs_chromium = pytest.mark.skipif(not shutil.which("chromium"), reason="Chromium is not installed")


class Page:
    """Starts `dohle ui`, and sends requests to it. The Tool ends the process."""

    def __init__(self, dohle, *flags, **options):
        self.child = dohle.start("ui", *flags, **options)
        self.url = self.child.wait_for(lambda lines: lines, "the address")[0]
        parts = urllib.parse.urlsplit(self.url)
        self.port, self.token = parts.port, parts.fragment

    def request(self, target, method="GET", **headers):
        """Returns the response, with its `body`."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        connection.request(method, target, headers={"Authorization": f"Bearer {self.token}", **headers})
        response = connection.getresponse()
        response.body = response.read()
        connection.close()
        return response

    def part(self, name):
        """Returns a part of the snapshot, or an empty dict if it is unknown."""
        return (json.loads(self.request("/api/snapshot").body)[name] or {}).get("data", {})

    def await_item(self, part, kind, name, ready=lambda _: True):
        def find():
            return [item for item in self.part(part).get(kind, []) if item["name"] == name and ready(item)]

        return eventually(find, f"the page shows {name}")[0]

    def records(self, **query):
        return json.loads(self.request(f"/api/records?{urllib.parse.urlencode(query)}").body)


def produce_hostile_records(dohle, topic):
    """Writes three records to partition 0, and returns their values."""
    values = [MARKUP.encode(), b'\xff\x00"}]', "\u202e".encode() + b"x" * 500_000]
    header = {"key": MARKUP, "value": MARKUP}
    records = [
        {"key": MARKUP, "value_base64": base64.b64encode(v).decode(), "headers": [header]} for v in values
    ]
    dohle(
        "topic", "produce", topic, "--partition", 0, "--from-json", stdin="\n".join(map(json.dumps, records))
    )
    return values


@pytest.mark.quick
def test_only_the_holder_of_the_token_reads_the_cluster(offline):
    with socket.create_server(("127.0.0.1", 0)) as busy:
        page = Page(offline, "--port", busy.getsockname()[1])
    for target in ("/api/snapshot", "/api/records?topic=a"):
        equal(200, page.request(target).status, target)
        for wrong in ("", "Bearer ", f"Bearer {page.token[:-1]}", f"Bearer {page.token}0"):
            equal(403, page.request(target, Authorization=wrong).status, f"{target} with {wrong!r}")
        equal(405, page.request(target, "POST").status, f"a POST to {target}")
    for target in ("/", "/api/snapshot"):
        equal(403, page.request(target, Host=f"example.com:{page.port}").status, f"{target} for another site")
    start = page.request("/", Authorization="")
    contains(start.getheader("Content-Security-Policy"), "default-src 'none'", "the policy")
    equal(None, start.getheader("Set-Cookie"), "the cookie")
    arguments = pathlib.Path(f"/proc/{page.child.process.pid}/cmdline").read_bytes()
    check(page.token.encode() not in start.body + arguments, "the token is public")
    with socket.socket() as other:
        check(other.connect_ex(("127.0.0.2", page.port)) != 0, "the page listens on more than one address")
    check(Page(offline).token != page.token, "two pages have the same token")
    cluster = eventually(lambda: page.part("cluster"), "the page reports on the cluster")
    check(not cluster["reachable"] and cluster["verdict"] != "healthy", f"the cluster is {cluster}")


def test_reading_records_changes_nothing(cluster, dohle, new_topic, unique):
    topic, group, missing = new_topic(2), unique("group"), unique("missing")
    values = produce_hostile_records(dohle, topic)
    dohle("topic", "consume", topic, "--group", group, "--count", 1)
    page = Page(dohle)
    page.await_item("cluster", "topics", topic, lambda item: item["written"] == 3)
    lag = page.await_item("lag", "groups", group, lambda item: item["records"] == 2)
    groups = {item["name"] for item in page.part("lag")["groups"]}

    newest = page.records(topic=topic)
    equal([], newest["notes"], "the notes")
    equal(
        [(len(value), value[:8192]) for value in reversed(values)],
        [(record["value"][0], base64.b64decode(record["value"][1])) for record in newest["records"]],
        "the newest records",
    )
    equal(
        ["1"], [record["offset"] for record in page.records(**lag["oldest"])["records"]], "the stuck record"
    )
    contains(page.records(topic=missing)["error"], "no such topic", "the error")
    contains(page.records(topic=topic, partition=0, offset=99)["notes"][0], "OFFSET_OUT_OF_RANGE", "the note")
    equal(400, page.request(f"/api/records?topic={topic}&offset=-1").status, "the status for a bad query")
    equal(400, page.request("/api/group?name=xy").status, "the status for a bad name")

    check(missing not in dohle("topic", "list"), "the page has created a topic")
    equal(1, cluster.state.committed_offset(group, topic, 0), "the committed offset")
    check(len(dohle.json("group", "list")) <= len(groups), "the page has created a group")


@needs_chromium
def test_the_browser_shows_hostile_input_as_text_and_a_lost_cluster_as_unknown(tmp_path):
    with Cluster(tmp_path, {1: (DOHLE, BOTH)}) as cluster, Browser() as browser:
        cluster.start()
        dohle = Tool(tmp_path, cluster.bootstrap)
        cluster.create_topic("hostile", 1, 1)
        produce_hostile_records(dohle, "hostile")
        dohle("topic", "consume", "hostile", "--group", MARKUP, "--count", 1)
        page = Page(dohle)
        browser.open(page.url)
        browser.wait_for_text("#groups tbody", MARKUP)
        equal("", browser.evaluate("location.hash"), "the token in the address bar")
        equal(0, browser.count("#operator:not([hidden])"), "the operator's panels")
        # The first read meets a former leader, so the page must repeat it.
        browser.evaluate("""{
          const real = window.fetch;
          window.fetch = async (path, options) => {
            if (!path.includes("/api/records")) return real(path, options);
            window.fetch = real;
            return Response.json({ records: [], notes: ["NOT_LEADER_OR_FOLLOWER"], leaderMoved: true });
          };
          true
        }""")
        browser.click("#groups tbody tr")
        browser.wait_for_text("#records", "(binary) ff 00 22 7d 5d")
        browser.wait_for_text("#group", "hostile-0")
        contains(browser.text("#group"), MARKUP, "the explanation")
        browser.click("#records-close")
        browser.click("#topics tbody tr", "hostile")
        browser.wait_for_text("#records", MARKUP)
        contains(browser.text("#records"), "\\u{202e}xxx", "the records")
        equal(0, browser.count("main img, dialog img, body script"), "the injected elements")
        equal([], browser.errors, "the errors in the console")
        equal(
            [],
            [url for url in browser.requests if not url.startswith(page.url.split("#")[0])],
            "the requests",
        )
        browser.click("#records-close")

        cluster.brokers()[0].pause()
        browser.wait_for_text("#map", "The replicas are unknown.")
        contains(browser.text("#topics"), "Nothing is known", "the topics")
        browser.wait_for_text("#groups", "unknown")
        cluster.brokers()[0].resume()
        browser.wait_for_text("#health.healthy", "1 of 1")
        dohle.close()
        browser.wait_for_text("#health.unknown", "The state of the cluster is unknown.")


@needs_chromium
def test_the_map_fits_a_phone_and_responds_to_a_tap(cluster, dohle, new_topic):
    topic = new_topic(12)
    with Browser(width=360, height=740) as browser:
        browser.open(Page(dohle).url)
        browser.wait_for_text("#summary", "broker")
        browser.type("#map-filter", topic)
        browser.wait_for_text("#map-note", "12 partitions")
        equal(360, browser.evaluate("document.documentElement.scrollWidth"), "the width of the page")
        equal(12, browser.count("#map .leader"), "the leaders on the map")
        width = browser.evaluate("""{
          const { x, y, width } = document.querySelector("#map .leader").getBoundingClientRect();
          const tap = new MouseEvent("click", { clientX: x + 2, clientY: y + 2 });
          document.getElementById("map").dispatchEvent(tap);
          width
        }""")
        check(width >= 16, f"a replica is only {width} pixels wide")
        contains(browser.text("#tip"), f"{topic}/0 is ", "the details")
        equal([], browser.errors, "the errors in the console")
