"""Runs each scenario and compares the responses with Apache Kafka's transcript in expected/."""

import contextlib
import difflib
import pathlib
import re

import pytest

from conformance.wire import deliberate, scenarios
from conformance.wire.transcript import Transcript
from harness import wire
from harness.broker import KINDS
from harness.process import Failure

EXPECTED = pathlib.Path(__file__).resolve().parent / "expected"
CONFIG = {"auto.create.topics.enable": "true", "message.max.bytes": "100000", "log.retention.ms": "-1"}
MAX_DIFF_LINES, MAX_LINE_LENGTH = 60, 1200

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def record(pytestconfig, broker_kind):
    """Returns whether the transcripts are recorded instead of compared."""
    recording = pytestconfig.getoption("record_transcripts")
    if recording and broker_kind != "apache":
        pytest.exit("--record-transcripts requires --broker apache, because only Apache Kafka defines the expected responses.",
                    pytest.ExitCode.USAGE_ERROR)
    return recording


@pytest.fixture(scope="module")
def protocol():
    return wire.Protocol()


@pytest.fixture(scope="module")
def broker(broker_kind, tmp_path_factory):
    started = KINDS[broker_kind](tmp_path_factory.mktemp("wire"), CONFIG).start()
    yield started
    started.kill()


def compare(expected, actual):
    if expected != actual:
        diff = list(difflib.unified_diff(expected, actual, "Apache Kafka", "this broker", n=1, lineterm=""))
        shown = [line if len(line) < MAX_LINE_LENGTH else line[:MAX_LINE_LENGTH] + "…" for line in diff[:MAX_DIFF_LINES]]
        if len(diff) > MAX_DIFF_LINES:
            shown.append(f"… and {len(diff) - MAX_DIFF_LINES} more lines")
        raise Failure("\n".join(shown))


@pytest.fixture
def verify(request, record, broker_kind):
    """Returns a function that compares lines with Apache Kafka's transcript of this test, or records them.

    The test's module names the subdirectory of expected/ in the variable TRANSCRIPTS. The test
    test_matches_apache_kafka_on_SUBJECT has the transcript SUBJECT.txt there.
    """
    subject = request.node.name.removeprefix("test_matches_apache_kafka_on_")
    name = f"{request.module.TRANSCRIPTS}/" + re.sub(r"\W+", "_", subject).rstrip("_")

    def verify_lines(lines):
        path = EXPECTED / f"{name}.txt"
        if record:
            path.write_text("".join(f"{line}\n" for line in lines))
        expected = path.read_text().splitlines()
        compare(expected if broker_kind == "apache" else deliberate.expected(name, expected), lines)

    return verify_lines


@pytest.mark.parametrize("name", scenarios.ALL)
def test_transcript_matches_apache_kafka(name, record, protocol, broker, broker_kind):
    if not broker.alive():
        broker.start()  # An earlier scenario has crashed the broker, and that scenario has failed.
    with contextlib.closing(Transcript(protocol, broker)) as transcript:
        scenarios.ALL[name](transcript)
    path = EXPECTED / f"{name}.txt"
    if record:
        path.write_text("".join(f"{line}\n" for line in transcript.lines))
    elif broker_kind == "apache":
        compare(path.read_text().splitlines(), transcript.lines)
    else:
        compare(deliberate.expected(name, path.read_text().splitlines()), deliberate.comparable(name, transcript.lines))
