#!/usr/bin/env python3
"""Draws docs/images/autoscaling.svg from the results of build/bin/dohle-cluster-benchmark."""

import csv
import os
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
# Each panel has a title, a part of the load's name, the unit of its axis, and the number of these units.
PANELS = (
    ("A step to four times the load", "step to 4", "minutes", 60),
    ("An hourly job of three minutes", "hourly", "hours", 4),
    ("A daily cycle", "daily", "hours", 24),
)
UNIT_SECONDS = {"minutes": 60, "hours": 3600}
LINES = (
    ("optimum", "Optimum that knows the future", "#009E73", 0.9),
    ("hpa", "Rule of the HPA", "#D55E00", 0.9),
    ("dohle", "Dohle", "#0072B2", 1.8),
)


def series_of(load):
    with tempfile.NamedTemporaryFile("r") as file:
        command = [ROOT / "build/bin/dohle-cluster-benchmark", "--only", load, "--series", file.name]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        return [{name: float(value) for name, value in row.items()} for row in csv.DictReader(file)]


def draw():
    import matplotlib
    from matplotlib.figure import Figure

    matplotlib.rcParams.update({"svg.hashsalt": "dohle", "svg.fonttype": "none", "font.size": 9})
    figure = Figure(figsize=(9, 3), layout="constrained")
    for axes, (title, load, unit, length) in zip(figure.subplots(1, len(PANELS)), PANELS):
        rows = [row for row in series_of(load) if row["seconds"] <= length * UNIT_SECONDS[unit]]
        rows = rows[:: max(len(rows) // 400, 1)]
        times = [row["seconds"] / UNIT_SECONDS[unit] for row in rows]
        demand = [row["load"] for row in rows]
        axes.fill_between(times, demand, color="#dddddd", linewidth=0, label="Brokers that the load needs")
        for column, label, colour, width in LINES:
            axes.plot(times, [row[column] for row in rows], color=colour, linewidth=width, label=label)
        axes.set(title=title, xlabel=f"Simulated {unit}", xlim=(0, length), ylim=0)
        axes.spines[["top", "right"]].set_visible(False)
    figure.axes[0].set_ylabel("Brokers")
    legend = figure.axes[0].get_legend_handles_labels()
    figure.legend(*legend, loc="outside lower center", ncols=len(LINES) + 1, frameon=False)
    figure.savefig(ROOT / "docs/images/autoscaling.svg", metadata={"Date": None})


if __name__ == "__main__":
    if sys.argv[1:] == ["--draw"]:
        draw()
    else:
        sys.dont_write_bytecode = True
        sys.path[:1] = [str(ROOT / "tests"), str(ROOT / "tests/support")]
        from harness import packages

        python = packages.python_venv(ROOT / "tests/bench/report/requirements.txt")
        os.execv(python, [python, __file__, "--draw"])
