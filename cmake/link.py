#!/usr/bin/env python3
"""The linker launcher: puts the best optimised libraries first.

    link.py COMPILER ARGUMENT...

Many objects contain the same template instantiation, and the linker keeps the first copy. Without this order,
a copy from unoptimised code could slow down the broker's data path or a simulation. DohleTargets.cmake names
a library after its optimisation level, unless that is the build type's own. Only mold accepts any order.
"""

import os
import sys


def rank(path):
    """Returns the position of an input's class. The objects of a program or a test are optimised least."""
    if path.endswith((".o", "-O0.a")):
        return 2
    return 1 if path.endswith("-Oz.a") else 0


def reorder(arguments):
    """Sorts the build's own libraries and objects, whose paths are relative, and removes repeated ones."""

    def is_input(word):
        return word.endswith((".a", ".o")) and not word.startswith(("/", "-"))

    inputs = sorted(dict.fromkeys(filter(is_input, arguments)), key=rank)
    return arguments[:1] + inputs + [word for word in arguments[1:] if not is_input(word)]


if __name__ == "__main__":
    os.execvp(sys.argv[1], reorder(sys.argv[1:]))
