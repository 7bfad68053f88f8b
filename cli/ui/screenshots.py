#!/usr/bin/env python3
"""Plays the demo, and saves pictures of `dohle ui` while replicas move to a new broker."""

import pathlib
import sys
import tempfile

sys.dont_write_bytecode = True
ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "tests/support")]

from demo import Demo, DemoError  # noqa: E402
from harness import packages  # noqa: E402
from harness.browser import Browser  # noqa: E402
from harness.process import Failure, run  # noqa: E402

SCHEMES = ("light", "dark")
# The demo's rolling restart begins after this time.
STORY_SECONDS = 300


def moves_shown(browser):
    """Returns the number of moving replicas, or 0 unless the cluster is healthy and has a new broker."""
    ready = browser.count("#health.healthy") and browser.count("#map .joined")
    return browser.count("#map .arrow") if ready and "unknown" not in browser.text("main") else 0


def take_pictures(demo, browser):
    """Returns the PNG file for each scheme from the last moment with the most moves."""
    browser.open(demo.page_url)
    most, best = 1, None
    for _ in range(STORY_SECONDS // 2):
        demo.run(seconds=2)
        moves = moves_shown(browser)
        if best and not moves:
            return best
        if moves >= most:
            pictures = {}
            for scheme in SCHEMES:
                browser.set_scheme(scheme)
                pictures[scheme] = browser.screenshot()
            if moves_shown(browser) == moves:
                most, best = moves, pictures
    raise Failure(
        f"The page never showed replicas that move to a new broker. It shows:\n{browser.text('main')}"
    )


def main():
    pngquant = packages.command("pngquant", "pngquant")
    print("Playing the demo until it has added a broker.", flush=True)
    with (
        tempfile.TemporaryDirectory(prefix="dohle-demo-") as directory,
        Demo(directory) as demo,
        Browser(height=720, scale=2) as browser,
    ):
        for scheme, picture in take_pictures(demo, browser).items():
            path = ROOT / f"docs/images/ui-{scheme}.png"
            path.write_bytes(picture)
            run([pngquant, "--force", "--strip", "--nofs", "--output", path, path])
            print(f"Updated {path.relative_to(ROOT)}.")


if __name__ == "__main__":
    try:
        main()
    except (DemoError, Failure) as error:
        sys.exit(f"cli/ui/screenshots.py: {error}")
