"""Provides the Kafka clients that several scenarios use."""

import collections
import contextlib
import types

from harness import packages
from harness.cluster_state import ClusterState
from harness.numbered_producer import NumberedProducer
from harness.scenario import equal, eventually
from local.world import LONG, SOON

_Broker = collections.namedtuple("_Broker", "node_id host port")


def start_load(world, name, rate, *options, size=0):
    """Starts a NumberedProducer whose records are padded with spaces to `size` bytes."""
    load = NumberedProducer(
        [packages.command("kcat", "kcat")],
        world.bootstrap,
        name,
        world.scratch / f"{name}.producer.err",
        "-X",
        "sticky.partitioning.linger.ms=0",
        *options,
        rate=rate,
        record=lambda number: str(number).ljust(size),
    )
    world.cleanup.callback(load.kill)
    return load


class Producer(NumberedProducer):
    """Runs a NumberedProducer against a World. The constructor waits for the first records to arrive."""

    def __init__(self, world, name):
        # With -E, kcat keeps running when it loses its only connection for a moment.
        super().__init__(
            [packages.command("kcat", "kcat")],
            world.bootstrap,
            name,
            world.scratch / "producer.err",
            "-E",
            "-X",
            "message.timeout.ms=180000",
        )
        world.cleanup.callback(self.kill)
        # The consumer reads a fixed number of records, because the topic keeps growing. Its broker may not
        # know the topic yet.
        eventually(
            lambda: world.kcat("-C", "-t", name, "-o", "beginning", "-c", "11", "-q"),
            "the first records arrive",
            LONG,
        )


class BootstrapNode:
    """Lets ClusterState use the bootstrap address of a World as a node. Any broker can respond there."""

    node_id = -1

    def __init__(self, world):
        self.host, self.port = "localhost", world.port

    def serves(self):
        return True


def cluster_state(world):
    """Returns a ClusterState that sends its requests to the bootstrap address."""
    node = BootstrapNode(world)
    return ClusterState(types.SimpleNamespace(brokers=lambda: [node]))


def described_config(world, topic_name=None):
    """Returns the settings of a topic, or else the cluster-wide ones, as a broker reports them."""
    resource = {
        "resourceType": 2 if topic_name else 4,
        "resourceName": topic_name or "",
        "configurationKeys": None,
    }
    body = {"resources": [resource], "includeSynonyms": False, "includeDocumentation": False}
    with contextlib.closing(cluster_state(world)) as state:
        result = state.ask(BootstrapNode(world), "DescribeConfigs", 4, body)["results"][0]
    return {entry["name"]: entry["value"] for entry in result["configs"]}


def await_topic_on_all_brokers(world, name, partitions):
    """Waits until every broker reports the given number of partitions for the topic.

    A broker can learn of a change later than the operator. If a consumer with default settings gets metadata
    from such a broker, it may not refresh the metadata for five minutes.
    """

    def known():
        with contextlib.closing(cluster_state(world)) as state:
            brokers = [_Broker(b["nodeId"], b["host"], b["port"]) for b in state.metadata([name])["brokers"]]
            for broker in brokers:
                equal(
                    partitions,
                    len(state.partitions(name, broker)),
                    f"the partitions of {name} on broker {broker.node_id}",
                )
        return brokers

    eventually(known, f"every broker knows {partitions} partitions of {name}", SOON)
