#!/usr/bin/env python3
"""Reports the compiler's work for a finished build, and compares it with the budgets.

    budget.py DIRECTORY

A measured time depends on the machine and on the compiler cache, so it could not be checked. This script
therefore estimates the time from the compiler's output, which grows with every function that the compiler
instantiates and optimises. The exit code is 1 if the work is outside its budget.
"""

import json
import pathlib
import re
import subprocess
import sys

# The budgets are estimated seconds of one core. docs/building.md explains what to do if one is exceeded.
BUDGETS = {"make programs": 1200, "make programs and make test": 2040}
# A budget that is far too high fails too, because it would hide the next regression.
MIN_RATIO = 0.8

# These factors were fitted to the measured times of the units on x86-64. A single unit can be off by a third.
SECONDS_PER_MB = {"-O2": 29.5, "-Oz": 11.2, "-O0": 1.55}
PRECOMPILED_SECONDS_PER_MB = 0.2
SECONDS_PER_COMPILATION = 1.2
SECONDS_PER_COMPILATION_WITHOUT_PRECOMPILED_HEADER = 4


def compilations(directory, *targets):
    """Returns the set of the compiler's command lines that the targets need."""
    command = ["ninja", "-C", directory, "-t", "commands", *targets]
    lines = subprocess.run(command, check=True, capture_output=True, text=True).stdout.splitlines()
    return {line for line in lines if "/cmake/compile.py" in line}


def output_of(command):
    return re.search(r" -o (\S+)", command)[1]


def estimate_seconds(directory, command):
    output = directory / output_of(command)
    megabytes = output.stat().st_size / 1e6
    if output.suffix == ".pch":
        return PRECOMPILED_SECONDS_PER_MB * megabytes
    if megabytes < 0.005:  # The source is one of the build's own stubs.
        return 0
    parts = max(1, len(list(output.parent.glob(output.name + ".*.cc"))))
    precompiled = "-include-pch" in command
    start = SECONDS_PER_COMPILATION if precompiled else SECONDS_PER_COMPILATION_WITHOUT_PRECOMPILED_HEADER
    return parts * start + SECONDS_PER_MB[re.findall(r" (-O\w)", command)[-1]] * megabytes


def main(directory):
    everything = compilations(directory)
    if missing := [name for name in map(output_of, everything) if not (directory / name).exists()]:
        sys.exit(f"{directory}/{missing[0]} does not exist. Run `make` first.")
    seconds = {command: estimate_seconds(directory, command) for command in everything}
    for command in sorted(everything, key=seconds.get, reverse=True)[:10]:
        print(f"{seconds[command]:6.0f} s  {pathlib.Path(output_of(command)).name.partition('.')[0]}")
    if any(json.loads(path.read_text())["edited"] for path in directory.rglob("*.o.history")):
        print("Edited directories were compiled apart, so a fresh clone needs a little less.")

    passed = True
    programs = compilations(directory, "dohle-broker", "dohle-operator", "dohle")
    for (name, budget), commands in zip(BUDGETS.items(), (programs, everything)):
        total = sum(seconds[command] for command in commands)
        print(f"{name}: {total:.0f} s of compiler time, which is {total / budget:.0%} of its budget.")
        if total > budget:
            print('The budget is exceeded. "The budget" in docs/building.md explains what to do.')
        elif total < MIN_RATIO * budget:
            print("The budget is too generous. Lower it in cmake/budget.py.")
        passed = passed and MIN_RATIO * budget <= total <= budget
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
