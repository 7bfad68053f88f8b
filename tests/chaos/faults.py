"""Defines the faults that the chaos tests inject.

Each affects one node and has the methods begin() and end().
"""

import contextlib
import pathlib
import shutil

from harness import packages
from harness.cluster import APACHE, DOHLE
from harness.network import CLIENTS
from harness.process import run as run_process

FAULTS = pathlib.Path(__file__).parents[1] / "interop/faults"
DISK = "64m"
HOUR_MS = 3_600_000


class SmallDisk:
    """Puts a node's data directory on a small tmpfs, so that a test can fill the disk."""

    def __init__(self, node):
        self._path, self._filler = node.data, node.data / "filler"
        self._path.mkdir(parents=True)
        run_process(["mount", "-t", "tmpfs", "-o", f"size={DISK}", "none", self._path])

    def fill(self):
        with open(self._filler, "wb", buffering=0) as filler:
            for size in (1 << 20, 4096, 1):
                with contextlib.suppress(OSError):
                    while filler.write(bytes(size)) == size:
                        pass

    def clear(self):
        self._filler.unlink()

    def close(self, keep):
        """Unmounts the disk. With `keep`, first copies its contents to the sibling directory `data.kept`."""
        if keep:
            shutil.copytree(
                self._path, self._path.with_suffix(".kept"), ignore=shutil.ignore_patterns(self._filler.name)
            )
        run_process(["umount", "-l", self._path], check=False)


class Clock:
    """Shifts a node's wall clock. Create it before the node starts."""

    def __init__(self, node):
        library = packages.c_library(FAULTS / "jumping_clock.c")
        self._control = node.directory / "clock"
        node.environment.update({"LD_PRELOAD": str(library), "JUMPING_CLOCK": str(self._control)})

    def off_by(self, ms):
        fresh = self._control.with_suffix(".new")
        fresh.write_text(f"{ms}\n")
        fresh.rename(self._control)


class Fault:
    what = "?"

    def __init__(self, ground, node, chance):
        self.ground, self.node = ground, node
        self.hurts = ("node", node.node_id)  # Only one fault with the same key can be active at a time.

    def __str__(self):
        return f"node {self.node.node_id} ({self.node.kind}): {self.what}"


class Killed(Fault):
    what = "kill -9"

    def begin(self):
        self.node.kill()

    def end(self):
        self.node.launch()


class Paused(Fault):
    what = "SIGSTOP"

    def begin(self):
        self.node.pause()

    def end(self):
        self.node.resume()


class _NetworkFault(Fault):
    """Drops the packets between the node and `others`, which by default are all other nodes."""

    from_clients = False
    hears = speaks = False  # Whether the node can still receive packets, and whether it can still send them.

    def __init__(self, ground, node, chance, others=None):
        super().__init__(ground, node, chance)
        self._others = others or [i for i in ground.nodes if i != node.node_id] + (
            [CLIENTS] if self.from_clients else []
        )

    def begin(self):
        self.node.apart = True
        for source, target in self._ways():
            self._hurt(source, target)

    def end(self):
        for source, target in self._ways():
            self.ground.cluster.network.mend(source, target)
        self.node.apart = False

    def _ways(self):
        me = self.node.node_id
        return [
            way
            for other in self._others
            for way in ([] if self.hears else [(other, me)]) + ([] if self.speaks else [(me, other)])
        ]

    def _hurt(self, source, target):
        self.ground.cluster.network.cut(source, target)


class CutFromNodes(_NetworkFault):
    what = "cut from the other nodes"


class CutFromAll(_NetworkFault):
    what = "cut from nodes and clients"
    from_clients = True


class Deaf(_NetworkFault):
    what = "hears no other node"
    speaks = True


class Mute(_NetworkFault):
    what = "can't be heard by the other nodes"
    hears = True


class CutFromOne(_NetworkFault):
    """Disconnects two nodes from each other, while the remaining nodes can still reach both."""

    def __init__(self, ground, node, chance):
        other = chance.choice([i for i in ground.nodes if i != node.node_id])
        super().__init__(ground, node, chance, [other])
        self.what = f"cut from node {other}"


class Lossy(_NetworkFault):
    from_clients = True
    shares = (0.02, 0.1, 0.3)

    def __init__(self, ground, node, chance):
        super().__init__(ground, node, chance)
        self._share = chance.choice(self.shares)
        self.what = f"{self._share:.0%} of its packets are lost"

    def _hurt(self, source, target):
        self.ground.cluster.network.lose(source, target, self._share)


class HeavyLoss(Lossy):
    shares = (0.3,)


class FullDisk(Fault):
    what = "full disk"

    def begin(self):
        self.ground.disks[self.node.node_id].fill()

    def end(self):
        self.ground.disks[self.node.node_id].clear()


class WrongClock(Fault):
    """Shifts the node's clock, and later shifts it back.

    The offsets are limited. A day forward would make the broker forget its producers
    (producer.id.expiration.ms) and accept a retried batch twice. More than an hour backward would make the
    producers' timestamps exceed message.timestamp.after.max.ms.
    """

    def __init__(self, ground, node, chance):
        super().__init__(ground, node, chance)
        self.hurts = ("clock", node.node_id)
        self._ms = chance.choice([-HOUR_MS * 9 // 10, -60_000, -1500, 1500, 60_000, HOUR_MS, 23 * HOUR_MS])
        self.what = f"its clock jumps by {self._ms} ms"

    def begin(self):
        self.ground.clocks[self.node.node_id].off_by(self._ms)

    def end(self):
        self.ground.clocks[self.node.node_id].off_by(0)


_ALL = [Killed, Killed, Paused, CutFromNodes, CutFromAll, Deaf, Mute, CutFromOne, Lossy, FullDisk, WrongClock]
# The faults that each kind of node can survive. Apache Kafka exits when its only log directory rejects a
# write. If one of its fetches fails while its clock is ahead, its follower stays out of sync after the clock
# has been set back.
BORNE_BY = {DOHLE: _ALL, APACHE: [fault for fault in _ALL if fault not in (FullDisk, WrongClock)]}
