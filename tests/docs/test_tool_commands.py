"""Checks that the documentation works with the shipped command-line tool."""

import itertools
import re
import shlex
import sys

import pytest

from harness.guide_commands import TOOL, shell_commands
from harness.packages import ROOT
from harness.process import run
from harness.tool import DOHLE, Tool

pytestmark = pytest.mark.quick

PAGES = ["README.md", *sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))]
OTHER_TOOLS = re.compile(r"(^|[\s/(])(kafka-[a-z-]+\.sh|kcat) +\S")
# These pages are about Apache Kafka's tools.
ABOUT_OTHER_TOOLS = ("docs/reference/", "docs/performance.md")


def _calls(command):
    """Yields the arguments of each call of the tool in a line of shell."""
    for match in TOOL.finditer(command):
        words = shlex.shlex(command[match.end() :].replace(" 2>", " >"), posix=True, punctuation_chars=True)
        words.whitespace_split = True
        yield tuple(itertools.takewhile(lambda word: not re.fullmatch(r"[|&;<>()]+", word), words))


def test_every_command_parses(tmp_path):
    # Only the parser's errors refer to --help. It checks --output last, so no command gets to run.
    tool, errors, calls = Tool(tmp_path), [], {}
    for page in PAGES:
        complete = shell_commands(page, inline=False)
        for command in shell_commands(page):
            calls.update({(words, command in complete): page for words in _calls(command)})
    assert len(calls) > 100
    for (words, is_complete), page in calls.items():
        error = tool.run(*words, "--output=none", "--output=none", code=None).err
        # A sentence may mention a command without its arguments.
        if error.endswith("--help\n") and (is_complete or "unknown" in error):
            errors.append(f"{page}: {shlex.join(words)}: {error}")
    assert not errors, "".join(errors)


def test_no_guide_needs_other_tools():
    found = [
        f"{page}: {command}"
        for page in PAGES
        if not page.startswith(ABOUT_OTHER_TOOLS)
        for command in shell_commands(page)
        if OTHER_TOOLS.search(command)
    ]
    assert not found, "\n".join(found)


def test_reference_is_current():
    generated = run([sys.executable, "-B", ROOT / "packaging/help_text.py", DOHLE])[1]
    assert (ROOT / "docs/reference/dohle.md").read_text() == generated, "Run `make cli-reference`."
