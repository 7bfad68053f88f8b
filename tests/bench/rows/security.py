"""Measures what TLS and ACLs cost on a single node."""

import concurrent.futures
import contextlib

from bench.engine.benchmark import TLS_NODE, Benchmark, Row
from bench.engine.servers import load
from bench.rows import single_node
from harness import acls, wire
from harness.process import Failure

HANDSHAKE_CLIENTS = 4
ACL_COUNT = 10_000


def _handshakes(key):
    """Returns a measurement in which several clients connect, send one request and disconnect."""

    def measure(trial):
        node, seconds = trial.node, trial.sizes.window_s

        def window():
            before = node.cpu_s()
            with concurrent.futures.ThreadPoolExecutor(HANDSHAKE_CLIENTS) as pool:
                count = sum(
                    pool.map(
                        lambda _: load("handshakes", node.ports[f"{key}_port"], seconds=seconds)["requests"],
                        range(HANDSHAKE_CLIENTS),
                    )
                )
            return {"cpu_ms": (node.cpu_s() - before) * 1000 / count, "per_s": count / seconds}

        return single_node.warm_round(trial, window, "cpu_ms")

    return measure


def _create_acls(server):
    """Creates ACL_COUNT ACLs.

    One allows the load to write, and half of the others concern the same principal.
    """
    entries = [acls.acl(acls.TOPIC, "bench-", "WRITE", pattern=acls.PREFIXED)]
    entries += [
        acls.acl(
            acls.TOPIC,
            f"team-{i}",
            "WRITE",
            pattern=acls.PREFIXED if i % 3 == 0 else acls.LITERAL,
            principal="User:ANONYMOUS" if i % 2 else f"User:user-{i}",
        )
        for i in range(1, ACL_COUNT)
    ]
    protocol = wire.Protocol()
    with contextlib.closing(wire.Connection(server.port, 60)) as connection:
        for first in range(0, ACL_COUNT, 1000):
            connection.send(protocol.request("CreateAcls", 3, {"creations": entries[first : first + 1000]}))
            response = protocol.response("CreateAcls", 3, connection.receive())[1]
            if any(result["errorCode"] for result in response["results"]):
                raise Failure(f"{server.name} refused an ACL")


def _acls(trial):
    """Compares the processor time of a small Produce request on two servers, of which one checks ACLs.

    The difference is smaller than the noise of one measurement, so the servers alternate in many short
    rounds.
    """
    authorizer = {**acls.AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}
    topic = trial.new_name()

    def cost_us(node):
        return load(
            "single",
            node.port,
            topic=topic,
            connections=64,
            partitions=64,
            seconds=0.5,
            pid=node.pid,
            warmup=0.05,
        )["cpu_us_per_request"]

    with trial.new_node() as unchecked, trial.new_node(authorizer) as checking:
        for node in (unchecked, checking):
            node.start()
            load("create", node.port, topic=topic, partitions=64)
        _create_acls(checking)
        for node in (unchecked, checking):
            trial.warm_up(lambda n=node: cost_us(n), [node.pid], trial.sizes.node_warmup_s)
        return [{"share": cost_us(checking) / cost_us(unchecked)} for _ in range(10 * trial.sizes.rounds)]


def _tls(name, measure, row, slow=False):
    return Benchmark(f"tls-{name}", measure, "security", [row], uses=TLS_NODE, rounds=True, slow=slow)


BENCHMARKS = [
    _tls(
        "produce",
        single_node.produce(1024, tls=True),
        Row("Produce 64 KiB batches with TLS", "cpu_s_per_gb", "CPU-s/GB", to_apache=1 / 2),
        slow=True,
    ),
    _tls(
        "fetch",
        single_node.fetch(tls=True),
        Row("Fetch 1 MiB with TLS", "cpu_s_per_gb", "CPU-s/GB", to_apache=1 / 2),
        slow=True,
    ),
    _tls(
        "handshake",
        _handshakes("ec"),
        Row("A new TLS connection with an ECDSA key", "cpu_ms", "CPU-ms", to_apache=1 / 3),
        slow=True,
    ),
    _tls(
        "handshake-rsa",
        _handshakes("rsa"),
        Row("A new TLS connection with an RSA key", "cpu_ms", "CPU-ms", to_apache=1 / 3),
        slow=True,
    ),
    Benchmark(
        "acls",
        _acls,
        "security",
        [
            Row(
                "CPU time of a small Produce request with 10,000 ACLs, relative to none",
                "share",
                "",
                limit=1.02,
            )
        ],
        slow=True,
    ),
]
