#!/usr/bin/env python3
"""Adds the latest runs to results.json, and generates docs/reference/clients.md from that file."""

import json
import pathlib
import sys
import textwrap

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TESTS), str(TESTS / "support")]

from clients import checker, expectations, libraries, operations  # noqa: E402
from harness import packages  # noqa: E402

RESULTS = TESTS / "clients/results.json"  # Maps a broker, an operation and a library to the figures.
PAGE = packages.ROOT / "docs/reference/clients.md"
UNEXPLAINED = "The cause is not known yet."
_LATEST = packages.ROOT / "build/clients"
_WORDS = {
    "approvals": "waits for approval",
    "refusals": "does not take place",
    "lost": "{} lost",
    "skipped": "{} skipped",
    "repeated": "{} repeated",
    "reordered": "{} reordered",
    "failed": "{} failed",
    "exits": "{} exits",
}
_INTRODUCTION = """\
<!-- `make clients-table` generates this page from tests/clients. Do not edit it. -->

# Clients during operations

This page shows what happens to applications while you operate a cluster of three brokers. Each application
has a producer that sends ten keyed records per second, and a consumer group with one member. The applications
of Kafka Streams and Quix Streams have a state store with a changelog.

The libraries keep their default settings, with two exceptions. The writer of kafka-go uses `kafka.Hash`,
because its default ignores keys. The consumer of Platformatic uses `mode: 'committed'`, because its default
ignores the group's offsets. The program for librdkafka uses it through confluent-kafka for Python.

The time in each cell is the longest pause between sending a record and receiving it, without the periods in
which the consumer was stopped on purpose. A cell is *clean* if that pause is at most 15 seconds and nothing
else has happened. The other cells are bold, and the sections below compare them with Apache Kafka. All
figures come from one run on two cores, and those that depend on timing vary between runs.

| Word | Meaning |
|---|---|
| lost | The producer has reported success, but the topic does not have the record. |
| skipped | The topic has the record, but the group has not received it within a minute after the last send. |
| repeated | The group has received the record again. |
| reordered | The group has received the record after a later record with the same key. |
| failed | The producer has reported an error to the application. |
| exit | The library has raised an error that ended the process, which was then started again. |
| waits for approval | The growth needs [your approval](../how-to/add-partitions.md#approve-a-growth). |

## Overview"""


def save(broker, operation, cells):
    """Keeps the result of Trial.finish() for main()."""
    _LATEST.mkdir(parents=True, exist_ok=True)
    (_LATEST / f"{broker}.{operation}.json").write_text(json.dumps(cells, indent=1))


def describe(figures):
    """Returns a text such as "3 repeated, 1 exit, 12 s"."""
    words = [text.format(figures[name]) for name, text in _WORDS.items() if figures.get(name)]
    return ", ".join([*("1 exit" if w == "1 exits" else w for w in words), f"{figures['pause_s']:.0f} s"])


def render(results):
    """Returns the text of the page."""
    dohle = results["dohle"]
    overview = [
        [library.title, library.version, *(_summary(dohle[name][library.name]) for name in operations.ALL)]
        for library in libraries.ALL
    ]
    titles = [f"[{each.title}](#{each.title.lower().replace(' ', '-')})" for each in operations.ALL.values()]
    parts = [
        _INTRODUCTION,
        _table(["Library", "Version", *titles], overview),
    ]
    for name in operations.ALL:
        parts += _section(name, dohle[name], results["apache"][name])
    return "\n\n".join(parts) + "\n"


def _summary(figures):
    return f"**{describe(figures)}**" if checker.excess(figures) else describe(figures)


def _section(name, dohle, apache):
    """Returns the paragraphs that compare and explain the cells of an operation that are not clean."""
    operation = operations.ALL[name]
    parts = [f"## {operation.title}", _wrap(operation.on_dohle.__doc__)]
    unclean = [library for library in libraries.ALL if checker.excess(dohle[library.name])]
    if not unclean:
        return [*parts, "All cells are clean."]
    rows = [[each.title, describe(dohle[each.name]), describe(apache[each.name])] for each in unclean]
    causes = {}  # Maps each cause to the titles of its libraries.
    for library in unclean:
        for cause in _causes(name, library.name, dohle[library.name]):
            causes.setdefault(cause, []).append(library.title)
    return [
        *parts,
        _wrap(f"On Apache Kafka, {operation.on_apache.__doc__[0].lower()}{operation.on_apache.__doc__[1:]}"),
        _table(["Library", "Dohle", f"Apache Kafka {packages.KAFKA_VERSION}"], rows),
        "\n".join(_wrap(f"- **{', '.join(titles)}:** {cause}", "  ") for cause, titles in causes.items()),
    ]


def _causes(operation, library, figures):
    excess = checker.excess(figures)
    causes = [each.cause for each in expectations.of(operation, library) if excess.keys() & each.limits]
    return causes + [UNEXPLAINED] * bool(checker.excess(figures, expectations.limits(operation, library)))


def _table(header, rows):
    lines = [f"| {' | '.join(row)} |" for row in (header, *rows)]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])


def _wrap(text, indent=""):
    words = " ".join(text.split())
    return textwrap.fill(words, 110, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False)


def main():
    results = json.loads(RESULTS.read_text())
    for path in sorted(_LATEST.glob("*.json")):
        broker, operation = path.stem.split(".")
        for library, cell in json.loads(path.read_text()).items():
            figures = {
                name: figure for name, figure in cell["figures"].items() if figure or name == "pause_s"
            }
            results[broker].setdefault(operation, {})[library] = figures
    RESULTS.write_text(json.dumps(results, indent=1, sort_keys=True) + "\n")
    missing = [
        f"{operation} with {library.name} on {broker}"
        for broker in results
        for operation in operations.ALL
        for library in libraries.ALL
        if library.name not in results[broker].get(operation, {})
    ]
    if missing:
        sys.exit(f"There is no result for {', '.join(missing)}. Run `make clients-table` for these cells.")
    PAGE.write_text(render(results))


if __name__ == "__main__":
    main()
