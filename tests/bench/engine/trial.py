"""Gives a measurement its servers, and keeps the servers that several benchmarks share."""

import contextlib
import itertools
import math
import shutil
import time

from bench.engine import clusters, servers, warmup
from bench.engine.benchmark import NODE, TLS_NODE
from bench.engine.sizes import MIB

DELETION_WAIT_S = 10  # The longest time to wait until the servers have removed the files of deleted topics.
NEGLIGIBLE_DELETION_BYTES = 100 * MIB
_numbers = itertools.count(1)


@contextlib.contextmanager
def new_directory(base):
    """Yields a new directory below `base`, and deletes it afterwards."""
    directory = base / str(next(_numbers))
    directory.mkdir()
    try:
        yield directory
    finally:
        shutil.rmtree(directory, ignore_errors=True)


@contextlib.contextmanager
def _new_node(kind, base, settings):
    with new_directory(base) as directory:
        server = servers.KINDS[kind](directory, settings)
        try:
            server.prepare()
            yield server
        finally:
            server.kill()


def _bytes_to_delete(nodes):
    """Returns the size of the logs of deleted topics that the nodes have not removed yet."""
    try:
        return sum(
            path.stat().st_size for node in nodes for path in node.directory.glob("data/*-delete/*.log")
        )
    except FileNotFoundError:  # A node is removing them right now.
        return math.inf


class SharedServers:
    """Starts the shared servers on first use. `settings` holds further properties for all brokers.

    Single nodes of all kinds run side by side, so that they can take turns. A cluster always runs alone,
    because even an idle one uses a noticeable share of two cores.
    """

    def __init__(self, base, settings):
        self.base, self.settings = base, settings
        self._stack = contextlib.ExitStack()
        self._group = None
        self._running = {}
        self._loaded = set()  # The kinds whose running server has had a warm-up.

    def prepare_for(self, uses, kind):
        """Stops the servers that must not run during a measurement with this value of Benchmark.uses.

        Also waits until the remaining nodes have removed the topics of the previous measurement.
        """
        group = uses if uses in (NODE, TLS_NODE) else (uses, kind)
        if group != self._group:
            self.close()
        self._group = group
        self.await_deletions()

    def await_deletions(self):
        """Waits a limited time until the shared servers have removed the files of large deleted topics.

        A broker removes them in the background, which would add to the cost and the latency of the next
        window.
        """
        if self._group in (NODE, TLS_NODE):
            nodes = list(self._running.values())
        else:
            nodes = [node for cluster, _ in self._running.values() for node in cluster.nodes.values()]
        if not nodes:
            return
        time.sleep(0.3)  # A broker renames the directories of a topic after it has responded to DeleteTopics.
        deadline = time.monotonic() + DELETION_WAIT_S
        while _bytes_to_delete(nodes) > NEGLIGIBLE_DELETION_BYTES and time.monotonic() < deadline:
            time.sleep(0.1)

    def claim_first_warmup(self, kind):
        """Returns True for the first call after the shared server of this kind has started, and otherwise
        False.
        """
        first = kind in self._running and kind not in self._loaded
        self._loaded.add(kind)
        return first

    def node(self, kind):
        if kind not in self._running:
            tls = (
                servers.tls_settings(self._stack.enter_context(new_directory(self.base)))
                if self._group == TLS_NODE
                else {}
            )
            self._running[kind] = self._stack.enter_context(
                _new_node(kind, self.base, {**tls, **self.settings})
            )
            self._running[kind].start()
        return self._running[kind]

    def cluster(self, kind):
        """Returns the cluster, and the librdkafka properties for its TLS listener."""
        if kind not in self._running:
            directory = self._stack.enter_context(new_directory(self.base))
            cluster = self._stack.enter_context(clusters.new_cluster(kind, directory, self.settings))
            self._running[kind] = cluster, clusters.add_tls_listener(cluster)
            cluster.start()
        return self._running[kind]

    def close(self):
        self._running, self._loaded = {}, set()
        self._stack.close()


class Trial:
    """Provides what one call of Benchmark.measure needs.

    `kind` is "dohle", "apache", "bare" or "baseline". `directory` is empty, and is deleted after the call.
    """

    def __init__(self, kind, directory, sizes, shared, say, warmed):
        self.kind, self.directory, self.sizes, self.say = kind, directory, sizes, say
        self._shared = shared
        # True if an earlier round has already warmed up the shared server for this load.
        self._warmed = warmed

    @property
    def node(self):
        """Returns the shared node of a benchmark that uses NODE or TLS_NODE."""
        return self._shared.node(self.kind)

    @property
    def cluster(self):
        """Returns the shared cluster of a benchmark that uses CLUSTER.

        All its nodes must run again afterwards.
        """
        return self._shared.cluster(self.kind)[0]

    @property
    def tls_client(self):
        """Returns the librdkafka properties that connect to the shared cluster with TLS."""
        return self._shared.cluster(self.kind)[1]

    def new_node(self, settings=None, kind=None):
        """Returns a context that yields a formatted node. The caller starts the node."""
        return _new_node(kind or self.kind, self.directory, {**self._shared.settings, **(settings or {})})

    @contextlib.contextmanager
    def new_cluster(self, overrides=None, network=None, configure=lambda cluster: None):
        """Yields a running cluster of three nodes. `configure` can change the cluster before it starts."""
        settings = {**self._shared.settings, **(overrides or {})}
        with (
            new_directory(self.directory) as directory,
            clusters.new_cluster(self.kind, directory, settings, network) as cluster,
        ):
            configure(cluster)
            yield cluster.start()

    def new_name(self):
        """Returns a topic name that has not been used in this run."""
        return f"bench-{next(_numbers)}"

    @contextlib.contextmanager
    def new_topic(self, node, partitions):
        """Yields the name of a new topic on a single node, and then deletes the topic.

        The bare loop has no topics.
        """
        name = self.new_name()
        if self.kind != "bare":
            servers.load("create", node.port, topic=name, partitions=partitions)
        yield name
        if self.kind != "bare":
            servers.load("delete", node.port, topic=name)

    def await_deletions(self):
        """Waits a limited time until the shared servers have removed the files of large deleted topics."""
        self._shared.await_deletions()

    def warm_up(self, window, pids, limit_s):
        """Calls window(), which returns the cost of a short load, until Apache Kafka's cost is stable.

        The warm-up ends after `limit_s`, except that the first load on a shared server may take as long as
        Sizes.first_warmup_s. The other servers have no JIT compiler, so they get one window. Returns values
        to add to a result.
        """
        if self._warmed:
            return {}
        if self.kind != "apache":
            window()
            return {}
        if self._shared.claim_first_warmup(self.kind):
            limit_s = max(limit_s, self.sizes.first_warmup_s)
        return warmup.warm_up(window, pids, limit_s, self.say)
