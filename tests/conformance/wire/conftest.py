"""Defines the fixtures that the modules with transcripts share."""

import re

import pytest

from conformance.wire import deliberate
from conformance.wire.test_wire import EXPECTED, compare
from harness import wire


@pytest.fixture(scope="module")
def record(pytestconfig, broker_kind):
    """Returns whether the transcripts are recorded instead of compared."""
    recording = pytestconfig.getoption("record_transcripts")
    if recording and broker_kind != "apache":
        pytest.exit(
            "--record-transcripts requires --broker apache, because only Apache Kafka defines the expected "
            "responses.",
            pytest.ExitCode.USAGE_ERROR,
        )
    return recording


@pytest.fixture(scope="module")
def protocol():
    return wire.Protocol()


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
