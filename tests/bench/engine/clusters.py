"""Starts clusters of three nodes.

Both brokers get the same properties, with Kafka's defaults for the timeouts.
"""

import contextlib
import subprocess

from bench.engine import servers
from harness import broker as brokers
from harness import certificates
from harness.cluster import BOTH, Cluster
from harness.process import Failure, die_with_parent, run

NODE_IDS = (1, 2, 3)
# The test harness changes these settings, which would distort the results. None restores the default.
DEFAULTS = dict.fromkeys(
    [
        "broker.session.timeout.ms",
        "broker.heartbeat.interval.ms",
        "group.initial.rebalance.delay.ms",
        "log.retention.check.interval.ms",
        "offsets.topic.num.partitions",
        "transaction.state.log.num.partitions",
        "group.consumer.min.session.timeout.ms",
        "group.consumer.session.timeout.ms",
        "group.consumer.min.heartbeat.interval.ms",
        "group.consumer.heartbeat.interval.ms",
        "dohle.event.loops",
    ]
)


class _Apache(brokers.Apache):
    """Runs Apache Kafka with the JVM options of its own start script."""

    def _java(self):
        return servers.java_of_apache()


class _Baseline(brokers.Dohle):
    """Runs the build of Dohle's broker that --baseline names."""

    def format(self, properties, *words):
        run(
            [servers.Baseline.binary, "storage", "format", *words, "-t", brokers.CLUSTER_ID, "-c", properties]
        )

    def command(self, properties):
        return [str(servers.Baseline.binary), str(properties)]


def new_cluster(kind, directory, overrides=None, network=None):
    """Returns a harness Cluster that has not been started."""
    return Cluster(
        directory,
        {i: (kind, BOTH) for i in NODE_IDS},
        overrides={**DEFAULTS, **(overrides or {})},
        programs={"apache": _Apache, "dohle": brokers.Dohle, "baseline": _Baseline},
        network=network,
    )


def add_tls_listener(cluster):
    """Adds a TLS listener for clients to each node, and returns the librdkafka properties that select it."""
    authority = certificates.Authority(cluster.directory / "authority")
    stores = authority.issue("node").stores()
    addresses = []
    for node in cluster.nodes.values():
        addresses.append(f"{node.host}:{brokers.free_port()}")
        listeners = f"PLAINTEXT://{node.bootstrap},SSL://{addresses[-1]}"
        node.overrides.update(
            stores,
            **{
                "listeners": f"{listeners},CONTROLLER://{node.controller_address}",
                "advertised.listeners": listeners,
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            },
        )
    return {
        "bootstrap.servers": ",".join(addresses),
        "security.protocol": "SSL",
        "ssl.ca.location": str(authority.certificate),
    }


def pids_of(cluster):
    return [node.pid for node in cluster.nodes.values()]


def create_spread_topic(cluster, name, partitions, configs=None):
    """Creates a topic whose leaders are assigned round-robin, and returns the ports and the flags for load().

    The fixed assignment lets each connection of the load generator go directly to its partition's leader.
    """
    ids = list(cluster.nodes)
    assignment = {p: [ids[(p + i) % len(ids)] for i in range(len(ids))] for p in range(partitions)}
    cluster.state.create_topic(
        name, partitions, assignment=assignment, configs={"min.insync.replicas": 2, **(configs or {})}
    )
    cluster.await_whole(name)
    return {
        "port": ",".join(str(cluster.nodes[i].port) for i in ids),
        "topic": name,
        "partitions": partitions,
        "connections": partitions,
        "acks": -1,
        "warmup": 0,
    }


@contextlib.contextmanager
def bare_cluster(directory, topic, partitions):
    """Runs the three processes of load/bare_node.h, and yields their bootstrap address and their pids."""
    ports = [brokers.free_port() for _ in NODE_IDS]
    with contextlib.ExitStack() as stack:
        processes = []
        for index in range(len(ports)):
            data = directory / f"bare-{index}"
            data.mkdir()
            command = servers.load_command(
                "bare-node",
                ",".join(map(str, ports)),
                index=index,
                directory=data,
                topic=topic,
                partitions=partitions,
            )
            processes.append(
                stack.enter_context(
                    subprocess.Popen(command, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
                )
            )
            stack.callback(processes[-1].kill)
        if not all(process.stdout.readline() for process in processes):
            raise Failure("A node of the bare loop did not start.")
        yield f"127.0.0.1:{ports[0]}", [process.pid for process in processes]
