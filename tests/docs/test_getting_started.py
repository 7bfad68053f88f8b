"""Runs the commands of docs/getting-started.md, and compares their output with the guide.

The test runs each line that starts with `$ ` in a `console` block. The following lines are the expected
output. Differences in white space and in the measurements of `dohle get` are ignored. A comment
before a block changes how it runs:

    <!-- test: background -->   The command keeps running until the block that is marked `stop`.
    <!-- test: retry -->        The commands only read, so they are repeated until their output matches.
    <!-- test: stop -->         The background command gets Ctrl-C before the block runs.

The commands run in a copy of the few files that they need, with free ports instead of the documented ones.
`make run` uses the programs in build/bin and does not compile them. tests/install covers the build from a
fresh clone.
"""

import contextlib
import os
import re
import signal

import pytest

from harness.broker import free_port
from harness.guide_commands import console_commands
from harness.packages import ROOT
from harness.process import Child, run
from harness.scenario import check, equal, eventually

GUIDE = ROOT / "docs/getting-started.md"
BLOCK = re.compile(r"(?:<!-- test: (\w+) -->\n)?```console\n(.*?)```", re.DOTALL)
CLIENT_PORT, EXTERNAL_PORT, METRICS_PORT = "9092", "9094", "9404"
TIMEOUT_S = 120
# Matches the last columns of a table, which hold the throughput, the lag and the age.
MEASUREMENTS = re.compile(r"(( +[\d.]+ \w*B/s){2} +\S+)? {2,}(\d+[smh])+$", re.MULTILINE)


class Checkout:
    """A directory that stands for the reader's clone of the repository."""

    def __init__(self, directory):
        self._directory = directory
        self._ports = {port: str(free_port()) for port in (CLIENT_PORT, EXTERNAL_PORT, METRICS_PORT)}
        self._background = None
        for path in ("Makefile", "manifests/samples/quickstart.yaml"):
            self._create(path).write_text(self.with_free_ports((ROOT / path).read_text()))
        self._create("build/bin").symlink_to(ROOT / "build/bin")
        self._create("cmake/install_dependencies.sh").symlink_to("/bin/true")
        flags = f"NINJA=true CONFIGURE_PROGRAMS=true ARGS=--metrics-port={self._ports[METRICS_PORT]}"
        self._environment = {**os.environ, "MAKEFLAGS": flags, "LC_ALL": "C", "no_proxy": "localhost"}

    def _create(self, path):
        (self._directory / path).parent.mkdir(parents=True, exist_ok=True)
        return self._directory / path

    def with_free_ports(self, text):
        return re.sub("|".join(self._ports), lambda match: self._ports[match[0]], text)

    def start(self, command):
        # The command gets its own process group, because a terminal sends Ctrl-C to the whole group.
        self._background = Child(
            ["setsid", "bash", "-c", command],
            self._directory / "background.log",
            self._environment,
            self._directory,
        )

    def stop(self):
        os.killpg(self._background.process.pid, signal.SIGINT)
        self._background.finish(TIMEOUT_S)

    def close(self):
        if self._background:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._background.process.pid, signal.SIGKILL)
            self._background.kill()

    def check_output(self, command, expected):
        output = run(
            ["bash", "-o", "pipefail", "-c", command], TIMEOUT_S, env=self._environment, cwd=self._directory
        )[1]
        check(
            MEASUREMENTS.sub("", expected).split() == MEASUREMENTS.sub("", output).split(),
            f"`{command}` printed:\n{output}\nThe guide shows:\n{expected}",
        )
        return True

    def describe_failure(self):
        """Returns the text that the pytest plugin adds to the report of a failed test."""
        return f"{self._background.output_tail()}\n{self._background.log_tail()}" if self._background else ""


@pytest.fixture
def checkout(tmp_path):
    with contextlib.closing(Checkout(tmp_path)) as created:
        yield created


@pytest.mark.quick
def test_getting_started_commands_work(checkout):
    guide = GUIDE.read_text()
    check(
        "```sh" not in guide,
        "Put the guide's commands into `console` blocks, because the test runs only those.",
    )
    blocks = BLOCK.findall(checkout.with_free_ports(guide))
    equal(
        ("background", "stop"), (blocks[0][0], blocks[-1][0]), "the markers of the first and the last block"
    )
    for marker, block in blocks:
        if marker == "stop":
            checkout.stop()
        for command, expected in console_commands(block):
            if marker == "background":
                checkout.start(command)
            elif marker == "retry":
                eventually(
                    lambda: checkout.check_output(command, expected), command, TIMEOUT_S, interval_s=0.5
                )
            else:
                checkout.check_output(command, expected)
