"""Generates the parts of docs/performance.md and README.md that show the results of a run.

A generated part is the text between the lines `<!-- bench: NAME -->` and `<!-- bench: end -->`. NAME is
"about", "summary", "shortfalls", the name of a curve, or a list of sections.
"""

import json
import pathlib
import re
import textwrap

from bench.engine.benchmark import SECTIONS
from bench.engine.results import Results
from bench.report import tables, verdicts
from bench.rows.everyday import LIGHT_RECORDS_PER_S
from harness import packages
from harness.process import Failure, run

HERE = pathlib.Path(__file__).resolve().parent
RESULTS = "docs/performance.json"
PAGES = ("docs/performance.md", "README.md")
PART = re.compile(r"(<!-- bench: (?!end )(.+?) -->\n).*?(<!-- bench: end -->)", re.DOTALL)
# The rows of the README, as (benchmark, key, title). There are at most five, and all measure three brokers.
# A latency belongs here only if its load saturates neither broker. Rows without a result are omitted.
SUMMARY = [
    ("three-cpu", "mb_per_s", "Peak throughput with `acks=all`"),
    ("light-java", "p99_ms", f"Producer to consumer (p99) at {LIGHT_RECORDS_PER_S} records/s"),
    ("everyday-java", "cores", "CPU at 5,000 records/s"),
    ("everyday-java", "mib", "Memory at that load"),
    ("frozen-leader", "led_s", "Time to replace a frozen leader"),
]


def plot_path(benchmark):
    """Returns the path of a curve's plot, relative to docs/."""
    return f"images/performance-{benchmark.name.removeprefix('curve-')}.svg"


def describe_run(about):
    """Returns the end of the sentence "The results come from a run on ..."."""
    return (
        f"{about['date']}, with Apache Kafka {about['kafka']} and the preset `{about['preset']}` on a "
        f"machine with {about['machine']}"
    )


def _about(results):
    about = results.about
    text = about.get("note") or f"The results come from one run on {describe_run(about)}."
    origins = about.get("other_runs", {})
    for origin in dict.fromkeys(origins.values()):
        names = ", ".join(f"`{name}`" for name in origins if origins[name] == origin)
        text += f" Those of {names} come from a run on {origin}."
    return textwrap.fill(text, 110, break_on_hyphens=False)


def _summary(results, benchmarks):
    measured = {
        (benchmark.name, row.key): (benchmark, row, values)
        for benchmark, row, values in tables.measured_rows(results, benchmarks)
    }
    lines = [["Three brokers on two cores", "Dohle", f"Apache Kafka {results.about['kafka']}"]]
    for name, key, title in SUMMARY:
        if (name, key) in measured:
            benchmark, row, values = measured[name, key]
            lines.append(
                [
                    title,
                    *(
                        tables.cell(results, benchmark, kind, values.get(kind), row.unit)
                        for kind in ("dohle", "apache")
                    ),
                ]
            )
    table = tables.as_markdown(lines)
    footnote = (
        f"\n\n{tables.UNSTABLE} Apache Kafka's warm-up reached its time limit, so a longer one might "
        "improve this value."
    )
    return table + (footnote if tables.UNSTABLE in table else "")


def _shortfalls(results, benchmarks):
    rows = [
        (benchmark, row, values)
        for benchmark, row, values in tables.measured_rows(results, benchmarks)
        if verdicts.is_behind(row, values)
    ]
    return tables.as_markdown(tables.comparison(results, rows)) if rows else "This run has no such row."


def _not_measured(benchmarks):
    names = ", ".join(f"`{benchmark.name}`" for benchmark in benchmarks)
    return textwrap.fill(f"These results do not include {names}.", 110, break_on_hyphens=False)


def _curve(results, benchmark):
    if not results.points(benchmark.name):
        return _not_measured([benchmark])
    picture = f"![The plot shows the values of the following table.]({plot_path(benchmark)})"
    return f"{picture}\n\n{tables.as_markdown(tables.curve(results, benchmark))}"


def _sections(results, benchmarks):
    rows = tables.measured_rows(results, benchmarks)
    missing = [benchmark for benchmark in benchmarks if not tables.measured_rows(results, [benchmark])]
    return "\n\n".join(
        [
            *([tables.as_markdown(tables.comparison(results, rows))] if rows else []),
            *([_not_measured(missing)] if missing else []),
        ]
    )


def _part(name, results, benchmarks):
    curves = {benchmark.name: benchmark for benchmark in benchmarks if benchmark.axis}
    if name == "about":
        return _about(results)
    if name == "summary":
        return _summary(results, benchmarks)
    if name == "shortfalls":
        return _shortfalls(results, benchmarks)
    if name in curves:
        return _curve(results, curves[name])
    if not set(name.split()) <= set(SECTIONS):
        raise Failure(f"A page asks for the generated part '{name}', which is neither a section nor a curve.")
    return _sections(results, [b for b in benchmarks if b.section in name.split() and not b.axis])


def update(text, results, benchmarks):
    """Returns the text of a page with all generated parts replaced."""
    return PART.sub(lambda match: f"{match[1]}\n{_part(match[2], results, benchmarks)}\n\n{match[3]}", text)


def _draw(results, benchmarks, docs):
    plots = []
    for benchmark in (benchmark for benchmark in benchmarks if benchmark.axis):
        path, points = docs / plot_path(benchmark), results.points(benchmark.name)
        path.unlink(missing_ok=True)
        panels = [
            {
                "title": f"{row.title} ({row.unit})",
                "series": {
                    name: [results.median(benchmark.name, kind, row.key, x) for x in points]
                    for kind, name in tables.NAMES.items()
                    if results.of(benchmark.name, kind)
                },
            }
            for row in benchmark.rows
        ]
        if points:
            plots.append({"path": str(path), "axis": benchmark.axis, "points": points, "panels": panels})
    if plots:
        run(
            [packages.python_venv(HERE / "requirements.txt"), HERE / "plots.py"],
            stdin=json.dumps(plots),
            timeout_s=300,
        )


def keep_published(results, published):
    """Adds the `published` benchmarks that `results` lacks, such as the slow ones, with their origins."""
    origins = published.about.get("other_runs", {})
    for name in results.adopt_missing(published):
        results.about.setdefault("other_runs", {})[name] = origins.get(name) or describe_run(published.about)


def publish(results, benchmarks, root=packages.ROOT):
    """Writes the results, the plots and the generated parts of the pages below `root`."""
    if results.about["changes"] or results.failures():
        raise Failure(
            "The documentation shows only runs with the default loads and settings, and without failed "
            "measurements."
        )
    keep_published(results, Results.read(root / RESULTS))
    results.write(root / RESULTS)
    for page in PAGES:
        (root / page).write_text(update((root / page).read_text(), results, benchmarks))
    _draw(results, benchmarks, root / "docs")
    print(f"Updated {RESULTS}, {', '.join(PAGES)} and the plots in docs/images.")
