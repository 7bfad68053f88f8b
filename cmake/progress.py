#!/usr/bin/env python3
"""Runs Ninja, and shows one line with the progress and the remaining time.

    progress.py -j JOBS -C DIRECTORY [TARGET...]

A terminal gets one line that is redrawn every second, and a log gets a line every minute. The compiler's
messages are passed through, and the exit code is Ninja's. A build of less than two seconds prints nothing.
"""

import argparse
import os
import pathlib
import re
import select
import subprocess
import sys
import tempfile
import time

TOP = pathlib.Path(__file__).resolve().parent.parent
MARK = "@finished "

# The processor time of the steps on a slow core. Only the first estimate depends on the absolute values.
SECONDS_FOR_EACH_COMPILATION = 5
SECONDS_FOR_EACH_SOURCE_BYTE = 130e-6
SECONDS_FOR_EACH_PRECOMPILED_HEADER = 12
SECONDS_FOR_OTHER_STEPS = 0.3
# The estimate trusts the measured speed more than the figures above once this much time has passed.
LEARNING_SECONDS = 30


def weight(directory, description):
    """Returns the expected processor time of the step with Ninja's `description`, in seconds."""
    if description.endswith(".pch"):
        return SECONDS_FOR_EACH_PRECOMPILED_HEADER
    match = re.fullmatch(r"Building CXX object (.*?)CMakeFiles/[^/]+\.dir/(.*)\.o", description)
    if not match or match[2].endswith(("/empty.cc", "_owners.cc")):
        return SECONDS_FOR_OTHER_STEPS
    batch = directory / match[1] / match[2]
    members = re.findall(r'#include "(.*)"', batch.read_text()) if batch.is_file() else []
    paths = [root / member for member in members for root in (TOP, directory / "generated")]
    size = sum(path.stat().st_size for path in paths if path.is_file())
    return SECONDS_FOR_EACH_COMPILATION + SECONDS_FOR_EACH_SOURCE_BYTE * size


class Estimate:
    """Predicts the end of a build from the steps that have finished. Times are seconds since the start."""

    def __init__(self, weights, jobs):
        self.pending = dict(weights)
        self.total = sum(weights.values())
        self.jobs = jobs
        self.last_finish = 0

    def finish(self, step, now):
        self.pending.pop(step, None)
        self.last_finish = now

    def text(self, now):
        left = sum(self.pending.values())
        # The other jobs are half way through their steps on average, and that work is not counted yet.
        typical_step = sum(value * value for value in self.pending.values()) / left if left else 0
        started = min(left, (self.jobs - 1) * typical_step) / 2 if self.last_finish else 0
        done = self.total - left + started
        speed = (done + self.jobs * LEARNING_SECONDS) / (self.last_finish + LEARNING_SECONDS)
        remaining = max(0, (left - started) / speed - (now - self.last_finish))
        percent = min(99, int(100 * now / (now + remaining))) if now else 0
        if remaining < 45:
            return f"Compiling: {percent}% done, less than a minute left"
        minutes = round(remaining / 60)
        return f"Compiling: {percent}% done, about {minutes} minute{'s' * (minutes != 1)} left"


def pending_steps(directory, targets, environment):
    """Returns the descriptions of the steps that Ninja will run."""
    # A dry run of build.ninja itself would stop after its check whether CMake must run again.
    with tempfile.NamedTemporaryFile("w", suffix=".ninja") as manifest:
        print("include build.ninja", file=manifest, flush=True)
        command = ["ninja", "-C", directory, "-f", manifest.name, "-n", *targets]
        lines = subprocess.run(command, env=environment, capture_output=True, text=True).stdout.splitlines()
    return [line.removeprefix(MARK) for line in lines if line.startswith(MARK)]


def lines_and_ticks(stream):
    """Yields the lines of `stream`, and None whenever a second passes without one."""
    rest = b""
    while True:
        if not select.select([stream], [], [], 1)[0]:
            yield None
        elif data := os.read(stream.fileno(), 65536):
            *lines, rest = (rest + data).split(b"\n")
            yield from (line.decode(errors="replace") for line in lines)
        else:
            return


def build(directory, jobs, targets):
    environment = os.environ | {"NINJA_STATUS": MARK}
    command = ["ninja", "-C", directory, "-j", str(jobs)]
    # CMake runs first if it has to, because it changes the list of steps. The build reports any error again.
    subprocess.run([*command, "build.ninja"], capture_output=True)
    steps = pending_steps(directory, targets, environment)
    estimate = Estimate({step: weight(directory, step) for step in steps}, min(jobs, os.cpu_count()))

    on_terminal = sys.stdout.isatty() and os.environ.get("TERM") != "dumb"
    erase = "\r\x1b[K" if on_terminal else ""
    start, next_report = time.monotonic(), 2
    with subprocess.Popen([*command, *targets], env=environment, stdout=subprocess.PIPE) as ninja:
        for line in lines_and_ticks(ninja.stdout):
            now = time.monotonic() - start
            if line is not None and line.startswith(MARK):
                estimate.finish(line.removeprefix(MARK), now)
            elif line is not None and not line.startswith(("ninja: Entering", "ninja: no work")):
                print(erase + line, flush=True)
            if now >= next_report:
                print(erase + estimate.text(now), end="" if on_terminal else "\n", flush=True)
                next_report = now + (0.9 if on_terminal else 60)
    seconds = int(time.monotonic() - start)
    done = f"Compiled in {seconds // 60} min {seconds % 60} s.\n"
    print(erase + (done if ninja.returncode == 0 and seconds >= 2 else ""), end="")
    return ninja.returncode


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("-j", dest="jobs", type=int, required=True)
    parser.add_argument("-C", dest="directory", type=pathlib.Path, required=True)
    parser.add_argument("targets", nargs="*")
    options = parser.parse_args()
    try:
        sys.exit(build(options.directory, options.jobs, options.targets))
    except KeyboardInterrupt:
        sys.exit(130)
