"""Where a cluster's nodes have their addresses: ports of localhost, or each node in a network namespace of its own, so that the network between
any two of them, or between one and the clients, can be cut or made lossy, both ways or one way.

Namespaces need root. They are nested in the test's own namespaces (`private_namespaces`), so the machine never sees
their interfaces and mounts, and the kernel removes them when the test's processes have exited.
"""

import collections
import contextlib
import ctypes
import os
import pathlib

from . import broker as brokers
from .process import Failure, run

Place = collections.namedtuple("Place", "host port controller_port prefix")  # prefix: the words in front of the command that runs there

CLIENTS = 254  # the clients and this process, among the numbers of the nodes
_NAMES = pathlib.Path("/run/netns")
_CLONE_FS, _CLONE_NEWNS, _CLONE_NEWNET = 0x200, 0x20000, 0x40000000


class Loopback:
    """Ports of localhost, held from a node's making to the cluster's end."""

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
        raise Failure(f"Cannot create network namespaces: {error.strip()}. Run this test as root, with CAP_SYS_ADMIN and CAP_NET_ADMIN.")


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
            # The kernel refuses to change the mount namespace of a thread that shares its working directory with other threads.
            _system_call("unshare", _CLONE_FS)
            _system_call("setns", mounts.fileno(), _CLONE_NEWNS)
            _system_call("setns", network.fileno(), _CLONE_NEWNET)
            os.chdir(directory)


class Namespaces:
    """A bridge, with a namespace behind it for each node; the caller must be in private_namespaces(). A cut loses packets silently, as a broken switch
    does: no connection is closed."""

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
        for words in (["link", "set", "lo", "up"], ["address", "add", f"{self._host(node_id)}/24", "dev", "eth0"], ["link", "set", "eth0", "up"]):
            run(["ip", "-n", name, *words])
        self._nodes.append(node_id)
        return Place(self._host(node_id), 9092, 9093, tuple(self._within(node_id)))

    def _drop(self, source, target, *match):
        run([*self._within(target), "iptables", "-w", "-A", "INPUT", "-s", self._host(source), *match, "-j", "DROP"])

    def cut(self, source, target):
        """Nothing that the source sends comes to the target any more."""
        self._drop(source, target)

    def lose(self, source, target, share):
        """So much of it doesn't come, 0 to 1."""
        self._drop(source, target, "-m", "statistic", "--mode", "random", "--probability", share)

    def mend(self, source, target):
        """As if neither cut() nor lose() had been called for the two."""
        rules = run([*self._within(target), "iptables", "-w", "-S", "INPUT"])[1].splitlines()
        for rule in rules:
            if f"-s {self._host(source)}/" in rule:
                run([*self._within(target), "iptables", "-w", "-D", *rule.split()[1:]])

    def close(self):
        """Only so that the next cluster finds less; whatever is left goes with the run."""
        for node_id in self._nodes:
            run(["ip", "netns", "del", self._name(node_id)], check=False)
        run(["ip", "link", "del", self._bridge], check=False)
