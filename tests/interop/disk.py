"""Injects disk errors with a preloaded library, which works for every user and on every file system."""

import pathlib

from harness import packages


class Disk:
    """Makes the file operations of a broker or a node fail. Create it before the process starts."""

    def __init__(self, broker):
        library = packages.c_library(pathlib.Path(__file__).parent / "faults/failing_disk.c")
        self._control = broker.directory / "failing"
        broker.environment.update({"LD_PRELOAD": str(library), "FAILING_DISK": str(self._control)})

    def fails(self, how, directory):
        fresh = self._control.with_suffix(".new")
        fresh.write_text(f"{how} {directory}\n")
        fresh.rename(self._control)

    def is_well(self):
        self._control.unlink()
