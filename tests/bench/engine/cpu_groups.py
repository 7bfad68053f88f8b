"""Gives each broker of local mode a CPU limit, which local mode does not enforce itself."""

import contextlib
import os
import pathlib
import shlex
import shutil

from harness.local_operator import PROGRAM

PERIOD_US = 100_000
CGROUPS = pathlib.Path("/sys/fs/cgroup")


class Unavailable(Exception):
    """Reports that this process cannot create control groups with a CPU limit."""


def _create_parent():
    """Returns a new control group, the name of its file for the quota, and the format of that file."""
    name = f"dohle-bench-{os.getpid()}"
    try:
        if (CGROUPS / "cpu/cpu.cfs_quota_us").exists():
            (CGROUPS / "cpu" / name).mkdir()
            return CGROUPS / "cpu" / name, "cpu.cfs_quota_us", "{}"
        if "cpu" not in (CGROUPS / "cgroup.subtree_control").read_text().split():
            raise Unavailable(f"The controller cpu is not enabled in {CGROUPS}/cgroup.subtree_control.")
        (CGROUPS / name).mkdir()
        (CGROUPS / name / "cgroup.subtree_control").write_text("+cpu")
        return CGROUPS / name, "cpu.max", f"{{}} {PERIOD_US}"
    except OSError as error:
        raise Unavailable(f"Cannot create a control group, which usually needs root: {error}.") from None


@contextlib.contextmanager
def limited_operator(directory, millicores):
    """Yields the path of an operator that starts each broker in a control group of its own.

    The operator runs the dohle-broker in its own directory, so this function puts a copy of the operator
    into the new `directory`, next to a script of that name. The brokers must have ended before the context
    does. Raises Unavailable.
    """
    parent, quota_file, quota_format = _create_parent()
    try:
        directory.mkdir()
        program = pathlib.Path(PROGRAM).resolve()
        shutil.copy(program, directory / "dohle-operator")
        script = directory / "dohle-broker"
        script.write_text(
            f"#!/bin/sh -e\ngroup={parent}/$$\nmkdir -p $group\n"
            f"echo {quota_format.format(millicores * PERIOD_US // 1000)} > $group/{quota_file}\n"
            "echo $$ > $group/cgroup.procs\n"
            f'exec {shlex.quote(str(program.with_name("dohle-broker")))} "$@"\n'
        )
        script.chmod(0o755)
        yield directory / "dohle-operator"
    finally:
        for group in [*filter(pathlib.Path.is_dir, parent.iterdir()), parent]:
            group.rmdir()
