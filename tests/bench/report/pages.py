"""Generates the parts of docs/performance.md and README.md that show the results of a run.

A generated part is the text between the lines `<!-- bench: NAME -->` and `<!-- bench: end -->`. NAME is
"about", "summary", "shortfalls", the name of a curve, or a list of sections.
"""

import json
import pathlib
import re
import textwrap

from bench.engine import spread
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
    ("everyday-java", "cores", "CPU at 5,000 records/s from Java clients"),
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


def _sentence(template, names):
    """Returns a list with the paragraph that mentions `names`, or an empty list if there are none."""
    text = template.format(", ".join(f"`{name}`" for name in dict.fromkeys(names)))
    return [textwrap.fill(text, 110, break_on_hyphens=False)] if names else []


def _shortfalls(results, clear, benchmarks):
    rows = [
        (benchmark, row, values)
        for benchmark, row, values in tables.measured_rows(clear, benchmarks)
        if verdicts.is_behind(row, values)
    ]
    # The omission of a noisy row must not hide that Dohle may be behind in it.
    unclear = [
        benchmark.name
        for benchmark in benchmarks
        for figure in spread.figures(results, benchmark)
        if {"dohle", "apache"} <= figure.samples.keys() and "apache" not in figure.clear
    ]
    return [
        tables.as_markdown(tables.comparison(clear, rows)) if rows else "This run has no such row.",
        *_sentence("Either broker may be ahead in the omitted figures of {}.", unclear),
    ]


def _omissions(results, benchmarks):
    missing = [b.name for b in benchmarks if not any(f.samples for f in spread.figures(results, b))]
    noisy = [b.name for b in benchmarks if spread.has_noisy_figure(results, b)]
    return [
        *_sentence("Noisy figures of {} are omitted.", noisy),
        *_sentence("These results do not include {}.", missing),
    ]


def _curve(clear, benchmark):
    table = tables.curve(clear, benchmark)
    picture = f"![The plot shows the values of the following table.]({plot_path(benchmark)})"
    return [picture, tables.as_markdown(table)] if table[1:] else []


def _sections(clear, benchmarks):
    rows = tables.measured_rows(clear, benchmarks)
    return [tables.as_markdown(tables.comparison(clear, rows))] if rows else []


def _paragraphs(name, results, clear, benchmarks):
    """Returns a generated part. `clear` holds those of the `results` that may be published."""
    curves = {benchmark.name: benchmark for benchmark in benchmarks if benchmark.axis}
    if name == "about":
        return [_about(results)]
    if name == "summary":
        return [_summary(clear, benchmarks)]
    if name == "shortfalls":
        return _shortfalls(results, clear, benchmarks)
    if name in curves:
        return _curve(clear, curves[name]) + _omissions(results, [curves[name]])
    if not set(name.split()) <= set(SECTIONS):
        raise Failure(f"A page asks for the generated part '{name}', which is neither a section nor a curve.")
    chosen = [b for b in benchmarks if b.section in name.split() and not b.axis]
    return _sections(clear, chosen) + _omissions(results, chosen)


def update(text, results, benchmarks):
    """Returns the text of a page with all generated parts replaced."""
    clear = spread.without_noise(results, benchmarks)
    return PART.sub(
        lambda match: (
            match[1] + "\n" + "\n\n".join([*_paragraphs(match[2], results, clear, benchmarks), match[3]])
        ),
        text,
    )


def _draw(clear, benchmarks, docs):
    plots = []
    for benchmark in (benchmark for benchmark in benchmarks if benchmark.axis):
        path, points = docs / plot_path(benchmark), clear.points(benchmark.name)
        path.unlink(missing_ok=True)
        panels = []
        for row in benchmark.rows:
            series = {
                name: [clear.median(benchmark.name, kind, row.key, x) for x in points]
                for kind, name in tables.NAMES.items()
                if any(kind in clear.samples(benchmark.name, row.key, x) for x in points)
            }
            if series:
                panels.append({"title": f"{row.title} ({row.unit})", "series": series})
        if panels:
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
    _draw(spread.without_noise(results, benchmarks), benchmarks, root / "docs")
    print(f"Updated {RESULTS}, {', '.join(PAGES)} and the plots in docs/images.")
