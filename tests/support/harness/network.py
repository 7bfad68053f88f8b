"""Assigns addresses to the nodes of a cluster, either on localhost or in one network namespace per node.

With namespaces, a test can drop some or all packets between two nodes, or between a node and the clients, in
either direction.

Namespaces need root. They are nested in the test's own namespaces (`private_namespaces`), so the machine
never sees their interfaces and mounts, and the kernel removes them when the test's processes have exited.
"""

import collections
import contextlib
import ctypes
import os
import pathlib

from . import broker as brokers
from .process import Failure, run

# The addresses of a node. `prefix` holds the arguments that run a command in the node's network namespace.
Place = collections.namedtuple("Place", "host port controller_port prefix")

CLIENTS = 254  # The pseudo node id of the clients and of this process.
_NAMES = pathlib.Path("/run/netns")
_CLONE_FS, _CLONE_NEWNS, _CLONE_NEWNET = 0x200, 0x20000, 0x40000000


class Loopback:
    """Gives each node two ports on localhost, which stay reserved until close()."""

    def __init__(self):
        self._holders = []

    def place(self, _node_id):
        holders = [brokers.held_port(), brokers.held_port()]
        self._holders += holders
        return Place("localhost", *(holder.getsockname()[1] for holder in holders), ())

    def close(self):
        for holder in self._holders:
            holder.close()


def check_privileges():
    """Raises Failure unless this process may create network and mount namespaces."""
    code, _, error = run(["unshare", "--net", "--mount", "true"], check=False)
    if code != 0:
        raise Failure(
            f"Cannot create network namespaces: {error.strip()}. Run this test as root, with CAP_SYS_ADMIN "
            "and CAP_NET_ADMIN."
        )


def _system_call(name, *arguments):
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


@contextlib.contextmanager
def private_namespaces():
    """Moves the calling thread into new network and mount namespaces, and moves it back on exit.

    The threads and processes that it starts in the meantime inherit the new namespaces.
    """
    directory = os.getcwd()
    with open("/proc/thread-self/ns/net") as network, open("/proc/thread-self/ns/mnt") as mounts:
        _system_call("unshare", _CLONE_NEWNET | _CLONE_NEWNS)
        try:
            run(["mount", "--make-rprivate", "/"])
            run(["ip", "link", "set", "lo", "up"])
            _NAMES.mkdir(exist_ok=True)
            run(["mount", "-t", "tmpfs", "none", _NAMES])
            yield
        finally:
            # The kernel refuses to change the mount namespace of a thread that shares its working directory
            # with other threads.
            _system_call("unshare", _CLONE_FS)
            _system_call("setns", mounts.fileno(), _CLONE_NEWNS)
            _system_call("setns", network.fileno(), _CLONE_NEWNET)
            os.chdir(directory)


class Namespaces:
    """Gives each node a network namespace, and connects the namespaces with a bridge.

    The caller must be inside private_namespaces(). Faults drop packets silently, as a broken switch does, so
    they do not close any connection.
    """

    _made = 0

    def __init__(self):
        Namespaces._made += 1
        self._number = Namespaces._made
        self._bridge = f"bridge{self._number}"
        self._nodes = []
        run(["ip", "link", "add", self._bridge, "type", "bridge"])
        run(["ip", "address", "add", f"{self._host(CLIENTS)}/24", "dev", self._bridge])
        run(["ip", "link", "set", self._bridge, "up"])

    def _host(self, node_id):
        return f"10.77.{self._number}.{node_id}"

    def _name(self, node_id):
        return f"c{self._number}n{node_id}"

    def _within(self, node_id):
        return [] if node_id == CLIENTS else ["nsenter", f"--net={_NAMES / self._name(node_id)}"]

    def place(self, node_id):
        name, outer = self._name(node_id), f"o{self._name(node_id)}"
        run(["ip", "netns", "add", name])
        run(["ip", "link", "add", outer, "type", "veth", "peer", "name", "eth0", "netns", name])
        run(["ip", "link", "set", outer, "master", self._bridge, "up"])
        for words in (
            ["link", "set", "lo", "up"],
            ["address", "add", f"{self._host(node_id)}/24", "dev", "eth0"],
            ["link", "set", "eth0", "up"],
        ):
            run(["ip", "-n", name, *words])
        self._nodes.append(node_id)
        return Place(self._host(node_id), 9092, 9093, tuple(self._within(node_id)))

    def _drop(self, source, target, *match):
        run(
            [
                *self._within(target),
                "iptables",
                "-w",
                "-A",
                "INPUT",
                "-s",
                self._host(source),
                *match,
                "-j",
                "DROP",
            ]
        )

    def cut(self, source, target):
        """Drops all packets from `source` to `target`. The other direction is not affected."""
        self._drop(source, target)

    def lose(self, source, target, share):
        """Drops a random fraction `share` (0 to 1) of the packets from `source` to `target`."""
        self._drop(source, target, "-m", "statistic", "--mode", "random", "--probability", share)

    def mend(self, source, target):
        """Undoes all calls of cut() and lose() for the direction from `source` to `target`."""
        rules = run([*self._within(target), "iptables", "-w", "-S", "INPUT"])[1].splitlines()
        for rule in rules:
            if f"-s {self._host(source)}/" in rule:
                run([*self._within(target), "iptables", "-w", "-D", *rule.split()[1:]])

    def close(self):
        """Removes the namespaces and the bridge.

        Ignores errors, because the kernel cleans up after the test run.
        """
        for node_id in self._nodes:
            run(["ip", "netns", "del", self._name(node_id)], check=False)
        run(["ip", "link", "del", self._bridge], check=False)
