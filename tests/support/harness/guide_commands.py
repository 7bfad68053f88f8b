"""Reads the shell commands of the documentation, so that the tests run exactly what the pages show."""

import re
import textwrap

from .packages import ROOT
from .scenario import check

# Matches the name of the tool where a command starts.
TOOL = re.compile(r"(?:^|(?<=[|;&] )|(?<=\$\()|(?<=-- ))\s*(?:build/bin/)?(kubectl dohle|dohle)(?= )")
_CODE = re.compile(r"^ *```(\w*)[^\n]*\n(.*?)^ *```|`([^`]+)`", re.M | re.S)


def console_commands(block):
    """Returns a list of each command in a `console` block and its expected output."""
    entries = re.split(r"^\$ ", block, flags=re.M)[1:]
    return [re.split(r"(?<![\\|])\n", entry, maxsplit=1) for entry in entries]


def shell_commands(page, inline=True):
    """Returns the commands in the `sh` and `console` blocks of `page`, each on one line.

    `page` is a path from the top of the tree. With `inline`, the code within sentences is included.
    """
    commands = []
    for language, block, span in _CODE.findall((ROOT / page).read_text()):
        block = re.sub(r"(?: *\\|(?<=\|))\n\s*", " ", textwrap.dedent(block))
        if language == "console":
            commands += [command for command, _ in console_commands(block)]
        elif language in ("sh", "bash", "shell"):
            commands += [line.strip() for line in block.splitlines()]
        elif span and inline:
            commands.append(" ".join(span.split()))
    return commands


def tool_commands(page, matching=""):
    """Returns the commands of `page` that call `dohle` or `kubectl dohle` and match a regular expression."""
    found = [line for line in shell_commands(page) if TOOL.search(line) and re.search(matching, line)]
    check(found, f"{page} has no command of dohle that matches '{matching}'")
    return found
