#!/usr/bin/env python3
"""Renders the dashboards from the metrics of `make demo`, and updates the pictures in docs/images.

The first run plays the demo for seven minutes and keeps the data of its Prometheus. Later runs reuse that
recording. The demo's cluster counts as healthy only if its disk would not fill up within a day, so set TMPDIR
to a file system with at least 200 GB of free space.

The pictures do not come from a Grafana server. The program in render/ draws the panels with Grafana's React
components in headless Chromium.
"""

import argparse
import json
import pathlib
import shutil
import sys
import tempfile
import time

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent
sys.path[:0] = [str(ROOT), str(ROOT / "tests/support")]

from demo import Demo, DemoError  # noqa: E402
from harness import packages  # noqa: E402
from harness.process import Failure, run  # noqa: E402
from harness.prometheus import Prometheus  # noqa: E402

STORY_SECONDS = 420
SCRAPE_SECONDS = 5
# The documentation shows these pictures.
PUBLISHED = ["first-screen", "operator", "consumer-lag"]
# The demo has no share group, so the picture of this dashboard ends above the row that would be empty.
OMITTED_ROWS = {"consumer-lag": "Are the records of share groups failing?"}


def record(directory, programs):
    """Plays the demo with the executables in `programs`, and keeps its metrics in `directory`."""
    shutil.rmtree(directory / "data", ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix="dohle-demo-") as scratch:
        with Demo(scratch, programs=programs, abandons_group=False) as demo:
            start = int(time.time())
            demo.run(seconds=STORY_SECONDS)
        shutil.copytree(demo.prometheus_data, directory / "data")
    (directory / "start").write_text(str(start))


class Replay(Prometheus):
    """Serves a recording. `first` and `last` are its limits in seconds since the epoch."""

    def __init__(self, directory):
        super().__init__(directory, [])
        self.first = int((directory / "start").read_text())
        self.last = self.first + STORY_SECONDS

    def last_reassignment(self):
        """Returns the last time at which a reassignment had much left to copy, or else the end of the
        recording.
        """
        query = (
            "dohle_cluster_reassignment_remaining_seconds > 5 and "
            "dohle_cluster_reassignment_remaining_bytes > 1e6"
        )
        rows = self.get("query_range", query=query, start=self.first, end=self.last, step=SCRAPE_SECONDS)[
            "result"
        ]
        return max((row["values"][-1][0] for row in rows), default=self.last)


def render(replay, output, end=None):
    """Writes a PNG file of each dashboard to `output`, as it looked at the time `end`.

    Raises Failure if one fails.

    By default, the dashboards that show the operator's work end during a reassignment, and the others end
    with the demo.
    """
    ends = {} if end else dict.fromkeys(["dohle-overview", "dohle-operator"], replay.last_reassignment())
    output.mkdir(parents=True, exist_ok=True)
    settings = {
        "modules": str(packages.node_modules(HERE / "render") / "node_modules"),
        "output": str(output),
        "chromium": packages.command("chromium", "chromium"),
        "dashboards": [json.loads(path.read_text()) for path in sorted(HERE.glob("*.json"))],
        "prometheus": {
            "url": f"http://127.0.0.1:{replay.port}",
            "from": replay.first,
            "to": end or replay.last,
            "scrapeSeconds": SCRAPE_SECONDS,
        },
        "ends": ends,
        "omittedRows": OMITTED_ROWS,
    }
    run(
        [packages.command("node", "nodejs"), HERE / "render/src/main.mjs"],
        stdin=json.dumps(settings),
        timeout_s=900,
    )


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--directory",
        type=pathlib.Path,
        default=ROOT / "build/screenshots",
        help="keep the recording and all pictures here (default: build/screenshots)",
    )
    parser.add_argument(
        "--programs",
        type=pathlib.Path,
        default=ROOT / "build/bin",
        help="run the demo with these executables (default: build/bin)",
    )
    parser.add_argument(
        "--record", action="store_true", help="play the demo again even if a recording exists"
    )
    parser.add_argument(
        "--until",
        type=int,
        metavar="SECONDS",
        help="show the dashboards this long after the start of the demo",
    )
    options = parser.parse_args()
    if options.until is not None and not 0 < options.until <= STORY_SECONDS:
        parser.error(f"--until must be between 1 and {STORY_SECONDS}")
    directory = options.directory.resolve()
    if options.record or not (directory / "start").exists():
        print(f"Playing the demo for {STORY_SECONDS} seconds.", flush=True)
        record(directory, options.programs.resolve())
    with Replay(directory) as replay:
        render(replay, directory, options.until and replay.first + options.until)
    for name in PUBLISHED:
        run(
            [
                packages.command("pngquant", "pngquant"),
                "--force",
                "--strip",
                "--nofs",
                "--output",
                ROOT / f"docs/images/dashboard-{name}.png",
                directory / f"{name}.png",
            ]
        )
    print(f"Updated docs/images. The pictures of all dashboards are in {directory}.")


if __name__ == "__main__":
    try:
        main()
    except (DemoError, Failure) as error:
        sys.exit(f"dashboards/screenshots.py: {error}")
