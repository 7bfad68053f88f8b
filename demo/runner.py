"""Assembles the cluster, the monitoring and the load."""

import contextlib
import math
import pathlib
import shutil
import time

from . import story
from .cluster import LocalCluster
from .monitoring import Grafana, Prometheus, find_grafana
from .narrator import VERDICT_QUERY, Narrator
from .processes import PACKAGES, DemoError, choose_port, find_program

PROGRAMS = pathlib.Path(__file__).resolve().parents[1] / "build/bin"
NEEDED_BYTES = 10**9


class Demo:
    """Runs the demo in the empty directory `directory` while the context is entered. It is not thread-safe.

    A port of 0 means any free port. Grafana starts only if it is installed and `grafana_port` is not None.
    `report` receives a sentence for each step of the story and for each reaction of Dohle. Story explains
    `abandons_group`. All methods can raise DemoError.

    Entering the context sets `bootstrap`, `page_url`, `prometheus_url`, `alerts_url`, `grafana_url` (None
    without Grafana) and `prometheus_data`, which is Prometheus's database. Leaving it stops all processes and
    keeps the files.
    """

    def __init__(
        self,
        directory,
        programs=PROGRAMS,
        kafka_port=0,
        prometheus_port=0,
        grafana_port=None,
        report=lambda _: None,
        abandons_group=True,
    ):
        self.directory = pathlib.Path(directory).resolve()
        self._programs = pathlib.Path(programs).resolve()
        self._ports = kafka_port, prometheus_port, grafana_port
        self._report = report
        self._abandons_group = abandons_group
        self._servers = []
        self._started = None
        self.bootstrap = self.prometheus_url = self.prometheus_data = self.grafana_url = None
        self.alerts_url = self.page_url = None

    def __enter__(self):
        with contextlib.ExitStack() as cleanup:
            self._start(cleanup)
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *_):
        self._cleanup.close()

    def run(self, seconds=math.inf):
        """Plays the story for `seconds`. Another call resumes it. The load continues after the last step."""
        self._started = self._started or time.monotonic()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            steps = self._story.steps
            if steps and time.monotonic() - self._started >= steps[0][0]:
                _, description, action = steps.pop(0)
                self._say(description)
                if outcome := action():
                    self._say(outcome)
            self._story.check_order()
            for process in [*self._servers, *(client.process for client in self._story.clients.values())]:
                process.check()
            self._observe()
            time.sleep(1)

    def query(self, expression):
        """Returns the instant vector of a PromQL expression as a list of (labels, value)."""
        return self._prometheus.query(expression)

    def _start(self, cleanup):
        def own(server):
            cleanup.callback(server.process.stop)
            self._servers.append(server.process)
            return server

        # Everything that the user may have to correct is checked before the first process starts.
        kafka_port, prometheus_port, grafana_port = self._ports
        grafana = grafana_port is not None and find_grafana()
        kafka_port = choose_port(kafka_port, "the brokers", "--kafka-port")
        prometheus_port = choose_port(prometheus_port, "Prometheus", "--prometheus-port")
        grafana_port = grafana and choose_port(grafana_port, "Grafana", "--grafana-port")
        for name in PACKAGES:
            find_program(name)
        logs = self.directory / "logs"
        # The operator's log contains the token of the page.
        logs.mkdir(mode=0o700, parents=True, exist_ok=True)
        if (free := shutil.disk_usage(logs).free) < NEEDED_BYTES:
            raise DemoError(
                f"The demo needs {NEEDED_BYTES // 10**6} MB in {self.directory}, but only {free // 10**6} "
                "MB are "
                "free. Choose another file system with `make demo ARGS=--directory=DIR`."
            )

        bucket = self.directory / "bucket"
        resources = story.resources(kafka_port, bucket)
        self.cluster = own(LocalCluster(self.directory / "manifests", self._programs, resources, logs))
        address = self.cluster.process.wait_until(self.cluster.address, "the operator")
        self._prometheus = own(Prometheus(self.directory / "prometheus", prometheus_port, address, logs))
        self.bootstrap = f"localhost:{kafka_port}"
        self.prometheus_url, self.prometheus_data = self._prometheus.url, self._prometheus.data
        if grafana:
            started = own(
                Grafana(self.directory / "grafana", grafana_port, self.prometheus_url, grafana, logs)
            )
            started.wait_until_ready()
            self.grafana_url = started.url
        self.cluster.wait_until_ready(len(resources))
        self.page_url = self.cluster.process.wait_until(self.cluster.page_url, "the page of `dohle ui`")
        self._prometheus.discover(self.cluster.objects("Pod"))
        self._prometheus.wait_until_ready()
        self.alerts_url = self._prometheus.alerts_url()
        self._narrator = Narrator(self.cluster.objects("Event"))
        self._story = story.Story(self.cluster, kafka_port, bucket, logs, self._abandons_group)
        cleanup.callback(self._story.stop)

    def _observe(self):
        """Passes new Pods to Prometheus, and reports the reactions of Dohle."""
        objects = self.cluster.objects("Pod", "Event", "Cluster", "Topic")
        if objects:
            self._prometheus.discover([pod for pod in objects if pod["kind"] == "Pod"])
        sentences = list(self._narrator.describe_objects(objects))
        # A busy Prometheus may miss one query. run() notices if it has ended.
        with contextlib.suppress(DemoError):
            sentences += self._narrator.describe_verdicts(self.query(VERDICT_QUERY))
        for sentence in sentences:
            self._say(f"  {sentence}")

    def _say(self, text):
        minutes, seconds = divmod(int(time.monotonic() - self._started), 60)
        self._report(f"{minutes:2}:{seconds:02}  {text}")
