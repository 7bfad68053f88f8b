"""Measures what a request costs a broker.

Processor time and memory hardly depend on the load of the machine, unless that load makes the broker hand its
work to I/O threads. The number of context switches reveals that.
"""

import collections
import contextlib
import pathlib
import select
import socket
import struct

from harness.process import PATIENCE, Failure
from harness.scenario import check

MB = 1 << 20
MAX_GROWTH_BYTES = 512 * MB
# A measurement ends early at these costs, so that a faulty broker cannot exhaust the machine.
_ABORT_GROWTH_BYTES = 768 * MB
_POLL_INTERVAL_S = 0.05
_MAX_IDLE_POLLS = 300 * PATIENCE / _POLL_INTERVAL_S

# `response_bytes` is None if the broker closed the connection instead of responding.
Cost = collections.namedtuple("Cost", "cpu_s growth_bytes response_bytes switches")


def peak_resident_bytes(node):
    with open(f"/proc/{node.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith("VmHWM:"))


def _voluntary_switches(node):
    total = 0
    for path in pathlib.Path(f"/proc/{node.pid}/task").glob("*/status"):
        with contextlib.suppress(OSError):  # The thread may have ended.
            total += int(path.read_text().partition("\nvoluntary_ctxt_switches:")[2].split()[0])
    return total


def measure(node, port, request, baseline_bytes, max_cpu_s=15 * PATIENCE):
    """Sends `request`, discards the response, and returns the Cost.

    Growth is the peak memory above `baseline_bytes`.
    """
    cpu_before_s, switches_before = node.cpu_s(), _voluntary_switches(node)

    def cost(response_bytes):
        check(node.alive(), f"the broker ended:\n{node.program.log_tail()}")
        return Cost(
            node.cpu_s() - cpu_before_s,
            peak_resident_bytes(node) - baseline_bytes,
            response_bytes,
            max(0, _voluntary_switches(node) - switches_before),
        )

    with socket.create_connection((node.host, port), timeout=60 * PATIENCE) as connection:
        try:
            connection.sendall(struct.pack(">i", len(request)) + request)
            idle_polls = 0
            while not select.select([connection], [], [], _POLL_INTERVAL_S)[0]:
                so_far = cost(None)
                if so_far.cpu_s > max_cpu_s or so_far.growth_bytes > _ABORT_GROWTH_BYTES:
                    raise Failure(
                        f"no response after {so_far.cpu_s:.1f} s of processor time and "
                        f"{so_far.growth_bytes // MB} MB"
                    )
                idle_polls += 1
                check(idle_polls < _MAX_IDLE_POLLS, "the broker neither responded nor closed the connection")
            size = connection.recv(4, socket.MSG_WAITALL)
        except ConnectionError:
            return cost(None)
        return cost(struct.unpack(">i", size)[0] if len(size) == 4 else None)
