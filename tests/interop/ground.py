"""Provides the fixture of the cluster tests, with its nodes, load generators and final consistency checks."""

from harness import broker as brokers
from harness import history, log_files
from harness.cluster import APACHE, Cluster, combined
from harness.scenario import check, eventually
from interop import jvm, tools

RF = 3
PREVIOUS_APACHE = "previous-apache"  # The kind of a node that runs the previous release of Apache Kafka.


class _SmallApache(brokers.Apache):
    heap = "256m"  # A cluster has several of these JVMs.


class _SmallPreviousApache(brokers.PreviousApache):
    heap = _SmallApache.heap


def stream_argv(client, properties=None):
    """Returns the command of the load generator for "java" or "librdkafka"."""
    if client == "java":
        return history.configured(jvm.command("Stream", options=["-Xmx128m"]), properties)
    return history.librdkafka(properties)


class Ground:
    """Controls a cluster with its load generators and tools.

    As a context manager, it starts the cluster and stops everything on exit.
    """

    _made = 0

    def __init__(self, testbed, name, nodes=None, voters=None, network=None, **overrides):
        nodes = nodes or combined(testbed.nodes, len(testbed.nodes))
        self.testbed = testbed
        Ground._made += 1
        self.directory = testbed.directory / f"{name}-{Ground._made}"
        self.directory.mkdir()
        self.cluster = Cluster(
            self.directory,
            nodes,
            voters or testbed.voters,
            overrides,
            {**brokers.KINDS, APACHE: _SmallApache, PREVIOUS_APACHE: _SmallPreviousApache},
            network,
        )
        self.state = self.cluster.state
        self.tools = tools.Tools(self.cluster)
        self.streams = []
        # The certificates.Identity with which the clients connect, if the cluster uses TLS.
        self.identity = None
        self._count = 0

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.close()

    def start(self):
        try:
            self.cluster.start()
        except BaseException:
            self.cluster.close()
            raise
        return self

    def close(self):
        for death in filter(None, (node.death() for node in self.nodes.values())):
            print(death)
        for stream in self.streams:
            stream.kill()
        self.tools.close()
        self.cluster.close()

    @property
    def nodes(self):
        return self.cluster.nodes

    def topic(self, hint, partitions=3, replication_factor=RF, **configs):
        self._count += 1
        topic = f"{hint}.{self._count}"
        configs = {"min.insync.replicas": min(2, replication_factor), **configs}
        self.cluster.create_topic(topic, partitions, replication_factor, configs=configs)
        return topic

    def _security(self, client):
        """Returns the TLS properties for "java" or "librdkafka", if the cluster uses TLS."""
        return self.identity and (self.identity.java() if client == "java" else self.identity.librdkafka())

    def stream(self, client, topic, partitions=3, **options):
        self._count += 1
        name = f"{client}.{self._count}"
        stream = history.Stream(
            stream_argv(client, self._security(client)),
            self.cluster.bootstrap,
            topic,
            partitions,
            name,
            self.directory / f"{name}.log",
            **{"group": f"readers.{name}", **options},
        )
        self.streams.append(stream)
        return stream

    def load(self, topic, partitions=3, **options):
        """Starts a stream of each selected client on the topic, and waits until all of them make progress."""
        for client in self.testbed.streams:
            self.stream(client, topic, partitions, **options)
        self.progress("at first", 90)

    def progress(self, what, timeout_s=60):
        for stream in self.streams:
            stream.await_progress(what, timeout_s)

    def read_all(self, topic, partitions=3):
        return history.read_logs(self.cluster.bootstrap, topic, partitions, self._security("librdkafka"))

    def settle(self, topic, partitions=3):
        """Stops the streams, checks their histories against the logs, and compares the replicas.

        Returns the records whose sending failed.
        """

        def read():
            self.cluster.await_whole(topic)
            return self.read_all(topic, partitions)

        self.cluster.check_alive()
        refused = history.finish(self.streams, read, repeating=self._repeating)
        streams, self.streams = self.streams, []
        size = sum(self.check_replicas(topic, p) for p in range(partitions))
        print(
            f"{sum(len(s.acks()) for s in streams)} acknowledged, {len(refused)} refused, {size} bytes the "
            "same on all replicas",
            flush=True,
        )
        return refused

    def _repeating(self):
        """Returns the names of the idempotent streams that may have written duplicates.

        An Apache Kafka leader rejects a batch as out of order if it follows a rejected one. librdkafka then
        starts a new producer epoch in all partitions, and resends the unacknowledged records
        (confluentinc/librdkafka#4953).
        """
        if not any(
            b"OutOfOrderSequenceException" in log.read_bytes() for log in self.directory.glob("*/apache.log")
        ):
            return set()
        return {stream.name for stream in self.streams if stream.name.startswith("librdkafka")}

    def check_replicas(self, topic, partition):
        """Checks that all replicas are identical below the high watermark, and returns the bytes compared."""
        high_watermark = self.state.high_watermark(topic, partition)
        replicas = self.state.partitions(topic)[partition].replicas
        return log_files.check_equal_below(
            {
                f"node {i} ({self.nodes[i].kind})": self.nodes[i].partition_directory(topic, partition)
                for i in replicas
            },
            high_watermark,
            f"{topic}-{partition}",
        )

    def check_internal_replicas(self, topic="__consumer_offsets"):
        """Checks that the replicas of an internal topic are identical below the high watermark."""
        for partition in self.state.partitions(topic):
            self.check_replicas(topic, partition)

    def check_metadata_logs(self):
        """Checks that the metadata logs of all nodes are identical below the quorum's high watermark."""
        quorum = self.state.quorum()
        directories = {
            f"node {node.node_id} ({node.kind})": node.data / "__cluster_metadata-0"
            for node in self.nodes.values()
        }
        eventually(
            lambda: self._metadata_at(quorum.high_watermark), "all nodes have replicated the metadata log"
        )
        check(
            log_files.check_equal_below(directories, quorum.high_watermark, "__cluster_metadata") > 0,
            "the nodes have no metadata batches in common",
        )

    def _metadata_at(self, high_watermark):
        found = {
            node.node_id: log_files.batches(node.data / "__cluster_metadata-0")
            for node in self.nodes.values()
        }
        return all(batches and batches[-1][1] + 1 >= high_watermark for batches in found.values())
