"""Runs each scenario and compares the responses with Apache Kafka's transcript in expected/."""

import contextlib
import difflib
import pathlib

import pytest

from conformance.wire import deliberate, scenarios
from conformance.wire.transcript import Transcript
from harness.broker import KINDS
from harness.process import Failure

EXPECTED = pathlib.Path(__file__).resolve().parent / "expected"
CONFIG = {"auto.create.topics.enable": "true", "message.max.bytes": "100000", "log.retention.ms": "-1"}
MAX_DIFF_LINES, MAX_LINE_LENGTH = 60, 1200

pytestmark = pytest.mark.quick


@pytest.fixture(scope="module")
def broker(broker_kind, tmp_path_factory):
    started = KINDS[broker_kind](tmp_path_factory.mktemp("wire"), CONFIG).start()
    yield started
    started.kill()


def compare(expected, actual):
    if expected != actual:
        diff = list(difflib.unified_diff(expected, actual, "Apache Kafka", "this broker", n=1, lineterm=""))
        shown = [
            line if len(line) < MAX_LINE_LENGTH else line[:MAX_LINE_LENGTH] + "…"
            for line in diff[:MAX_DIFF_LINES]
        ]
        if len(diff) > MAX_DIFF_LINES:
            shown.append(f"… and {len(diff) - MAX_DIFF_LINES} more lines")
        raise Failure("\n".join(shown))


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
        compare(
            deliberate.expected(name, path.read_text().splitlines()),
            deliberate.comparable(name, transcript.lines),
        )
