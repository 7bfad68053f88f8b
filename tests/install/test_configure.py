"""Checks that the README's second command reuses what its first command has compiled."""

import subprocess

from harness import packages
from install.commands import PROGRAMS


def compile_commands(directory, tests):
    """Configures `directory`, and returns the commands that compile the programs."""
    configure = ["cmake", "--preset", "release", "-B", directory, "-Wno-dev", f"-DDOHLE_TESTS={tests}"]
    subprocess.run(configure, cwd=packages.ROOT, check=True)
    commands = subprocess.check_output(["ninja", "-C", directory, "-t", "commands", *PROGRAMS], text=True)
    return {command for command in commands.splitlines() if " -c " in command}


def test_adding_the_tests_changes_no_command_of_the_programs(tmp_path):
    before = compile_commands(tmp_path, "OFF")
    assert before
    assert before - compile_commands(tmp_path, "ON") == set()
