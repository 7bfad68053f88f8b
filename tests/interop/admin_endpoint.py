"""Provides a client for the HTTP endpoint on which a Dohle broker serves its metrics and health checks."""

import http.client
import re

from harness.process import PATIENCE
from harness.scenario import check, equal

SAMPLE = re.compile(r"^([a-z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (NaN|[+-]?Inf|[-+0-9.e]+)$")
LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)"(?:,|$)')


class Admin:
    """Sends HTTP requests to a broker that was started with metrics.port=0."""

    def __init__(self, broker, host="localhost"):
        self.broker = broker
        self.host = host
        self.port = getattr(broker, "program", broker).metrics_port()  # It is a Node or a Broker.

    def ask(self, path, method="GET", timeout_s=120 * PATIENCE):
        """Sends a request and returns (status, headers, body)."""
        connection = http.client.HTTPConnection(self.host, self.port, timeout=timeout_s)
        try:
            connection.request(method, path)
            response = connection.getresponse()
            return response.status, response.headers, response.read().decode()
        finally:
            connection.close()

    def scrape(self):
        status, headers, text = self.ask("/metrics")
        equal(200, status, "the HTTP status of /metrics")
        equal(
            "text/plain; version=0.0.4; charset=utf-8",
            headers["Content-Type"],
            "the content type of /metrics",
        )
        return Scrape(text)


class Scrape:
    """Parses a metrics page.

    Raises Failure for a malformed line, a duplicate family or a duplicate series.
    """

    def __init__(self, text):
        self.text = text
        self.samples = {}
        self.families = {}
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                _, _, name, kind = line.split(" ")
                check(name not in self.families, f"the metric family {name} is declared twice")
                self.families[name] = kind
            elif not line.startswith("# HELP "):
                match = SAMPLE.match(line)
                check(match, f"the line is not a valid sample: {line!r}")
                labels = match.group(2) or ""
                check(
                    "".join(m.group(0) for m in LABEL.finditer(labels)) == labels,
                    f"the labels are malformed in {line!r}",
                )
                key = (match.group(1), frozenset(LABEL.findall(labels)))
                check(key not in self.samples, f"the series appears twice: {line!r}")
                self.samples[key] = float(match.group(3))

    def get(self, name, **labels):
        return self.samples.get((name, frozenset(labels.items())))
