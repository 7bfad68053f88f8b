"""Starts and checks the real Kafka clients that several scenarios use."""

import collections
import contextlib
import json
import types

from harness import history, packages
from harness.cluster_state import ClusterState
from harness.numbered_producer import NumberedProducer
from harness.process import run
from harness.scenario import equal, eventually
from local.world import LONG, ROOT, SOON

CLIENTS = ROOT / "tests/interop/clients/python"

_Broker = collections.namedtuple("_Broker", "node_id host port")


def start_stream(world, name, topic_name, partitions, **how):
    """Starts an idempotent producer and a consumer group on librdkafka.

    `how` holds options of history.Stream.
    """
    argv = [packages.python_venv(CLIENTS / "requirements.txt"), CLIENTS / "stream.py"]
    stream = history.Stream(
        argv,
        world.bootstrap,
        topic_name,
        partitions,
        name,
        world.log.parent / f"{name}.log",
        group=f"readers.{name}",
        **how,
    )
    world.cleanup.callback(stream.kill)
    stream.await_progress("at first", LONG)
    return stream


def _logs(world, topic_name, partitions):
    logs = {p: [] for p in range(partitions)}
    for line in world.kcat("-C", "-t", topic_name, "-o", "beginning", "-e", "-q", "-f", "%p %o %s\n")[
        1
    ].splitlines():
        partition, offset, value = line.split(" ")
        logs[int(partition)].append((int(offset), value))
    return logs


def finish_stream(world, stream, topic_name, partitions):
    """Stops the stream, and checks that no record was refused, lost, duplicated or reordered."""
    stream.await_progress("at the end", LONG)
    stream.drain(LONG)

    def complete_logs():
        # A new leader exposes the last records only after its followers have fetched from it.
        found = _logs(world, topic_name, partitions)
        hidden = [
            ack
            for ack in stream.acks()
            if not found[ack.partition] or ack.offset > found[ack.partition][-1][0]
        ]
        equal([], hidden, "acknowledged records beyond the end of their partition")
        return found

    logs = eventually(complete_logs, "the logs contain the last acknowledged records", SOON, 0.5)
    places = {(p, o) for p, found in logs.items() for o, _ in found}
    eventually(lambda: places <= stream.positions_read(), "the group reads to the end", LONG, 0.5)
    stream.end()
    history.check_history([stream], logs)
    equal([], stream.refused(), "records that were refused")
    print(
        f"{len(stream.acks())} acknowledged, longest gap {history.longest_gap_ms(stream.acks()):.0f} ms",
        flush=True,
    )


class Producer(NumberedProducer):
    """Runs a NumberedProducer against a World. The constructor waits for the first records to arrive."""

    def __init__(self, world, name):
        # With -E, kcat keeps running when it loses its only connection for a moment.
        super().__init__(
            [packages.command("kcat", "kcat")],
            world.bootstrap,
            name,
            world.log.parent / "producer.err",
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


def run_admin(world, *arguments):
    """Runs a command of tests/e2e/clients/admin.py and returns its result."""
    return json.loads(
        run(
            [
                packages.python_venv(CLIENTS / "requirements.txt"),
                ROOT / "tests/e2e/clients/admin.py",
                world.bootstrap,
                *arguments,
            ],
            timeout_s=LONG,
        )[1]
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
