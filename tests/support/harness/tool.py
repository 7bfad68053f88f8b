"""Runs the command-line tool `dohle`: build/bin/dohle, or the executable that DOHLE_TOOL names."""

import collections
import json
import os
import re

from .guide_commands import TOOL, tool_commands
from .packages import ROOT
from .process import Child, run
from .scenario import check

DOHLE = ROOT / os.environ.get("DOHLE_TOOL", "build/bin/dohle")
Result = collections.namedtuple("Result", "code out err")

_TARGET_FLAGS = re.compile(r" (-b|--bootstrap-server|--command-config|-n|--namespace|--cluster)[ =][^\s)]+")


class Tool:
    """Runs `dohle` in `directory`. The addresses and the properties file are passed in the environment."""

    def __init__(self, directory, bootstrap="", command_config=""):
        self.directory = directory
        self.environment = {
            **os.environ,
            "PATH": f"{DOHLE.parent}:{os.environ['PATH']}",
            "KUBECONFIG": str(directory / "kubeconfig"),
            "DOHLE_BOOTSTRAP_SERVER": bootstrap,
            "DOHLE_COMMAND_CONFIG": str(command_config),
        }
        self._children = []

    def __call__(self, *words, **options):
        """Does the same as run(), but returns only the standard output."""
        return self.run(*words, **options).out

    def run(self, *words, code=0, stdin=None, program=DOHLE):
        """Returns the Result. Raises Failure unless the exit code is `code`, or `code` is None."""
        result = Result(
            *run([program, *words], stdin=stdin, env=self.environment, cwd=self.directory, check=False)
        )
        check(
            code in (None, result.code),
            f"{words} exited with code {result.code} instead of {code}\n{result.out[-2000:]}{result.err}",
        )
        return result

    def json(self, *words, **options):
        """Adds `-o json`, and returns the parsed output."""
        return json.loads(self(*words, "-o", "json", **options))

    def shell(self, command, **options):
        """Runs a line of bash with the tool in the PATH, and returns the Result."""
        return self.run("-o", "pipefail", "-c", command, program="bash", **options)

    def start(self, *words, program=DOHLE):
        """Returns the Child of a command that keeps running. close() kills it."""
        log = self.directory / f"dohle-{len(self._children)}.log"
        self._children.append(Child([program, *words], log, self.environment, self.directory))
        return self._children[-1]

    def run_page(self, page, matching="", replace=None, code=0, stdin="yes\n"):
        """Runs the commands that tool_commands() finds, and returns a list of their Results.

        The commands act on the test's cluster, whichever cluster the page names. `replace` maps whole words
        of the page, such as a topic's name or a placeholder, to those of the test.
        """
        results = []
        for command in tool_commands(page, matching):
            for old, new in (replace or {}).items():
                command = re.sub(rf"(?<![\w-]){re.escape(old)}(?![\w-])", str(new), command)
            stages = [
                _TARGET_FLAGS.sub("", TOOL.sub("dohle", stage)) if TOOL.search(stage) else stage
                for stage in command.split(" | ")
            ]
            results.append(self.shell(" | ".join(stages), code=code, stdin=stdin))
        return results

    def close(self):
        for child in self._children:
            child.kill()
