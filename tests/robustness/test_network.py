"""A hostile client cannot take the memory, the connections, the health probes or the log away from others.

All clients connect from the same address, as they do behind a proxy.
"""

import concurrent.futures
import contextlib
import pathlib
import re
import selectors
import socket
import struct

import pytest

from harness import wire
from harness.scenario import check, contains, equal, eventually

MIB = 1 << 20
MAX_RESIDENT_BYTES = 450 * MIB


@pytest.fixture(scope="module")
def protocol():
    return wire.Protocol()


@pytest.fixture
def node(new_cluster):
    """Returns a running node that has the topic "orders"."""
    cluster = new_cluster(1).start()
    cluster.create_topic("orders", 1)
    yield cluster.nodes[1]
    cluster.check_alive()


@pytest.fixture
def connect():
    """Returns a function that opens a socket to a port. The fixture closes all sockets."""
    with contextlib.ExitStack() as sockets:
        yield lambda port: sockets.enter_context(socket.create_connection(("localhost", port), timeout=60))


def framed(request):
    return struct.pack(">i", len(request)) + request


def metric(node, name, label=""):
    """Returns the sum of the samples of a metric whose labels contain `label`."""
    check(node.program.samples(name), f"The broker does not publish {name}.")
    return sum(node.program.samples(name, label))


def check_peak_memory(node, max_bytes=MAX_RESIDENT_BYTES):
    peak_bytes = (
        int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text()).group(1))
        * 1024
    )
    print(f"The broker's peak resident memory was {peak_bytes // MIB} MiB.")
    check(peak_bytes <= max_bytes, f"The broker used {peak_bytes // MIB} MiB.")


def exchange(node, request):
    """Sends one request on a new connection.

    Returns the response, or None if the broker closes the connection.
    """
    with contextlib.closing(wire.Connection(node.port, timeout_s=60)) as connection:
        connection.send(request)
        return connection.receive()


def check_produce(node, protocol, value_bytes=200_000):
    batch = wire.batch([wire.record(0, None, bytes(value_bytes))], timestamp=1)
    body = {
        "acks": -1,
        "timeoutMs": 30_000,
        "topicData": [{"name": "orders", "partitionData": [{"index": 0, "records": batch}]}],
    }
    with contextlib.closing(wire.Connection(node.port, timeout_s=30)) as connection:
        connection.send(protocol.request("Produce", 7, body))
        response = connection.receive()
    check(response is not None, "The broker closed the connection of an ordinary producer.")
    equal(
        0,
        protocol.response("Produce", 7, response)[1]["responses"][0]["partitionResponses"][0]["errorCode"],
        "the error code of Produce",
    )


def send_to_all(sockets, data):
    """Sends `data` on all sockets in parallel, and gives up when no socket has accepted anything for half a
    second.
    """
    with selectors.DefaultSelector() as selector:
        for one in sockets:
            one.setblocking(False)
            selector.register(one, selectors.EVENT_WRITE, memoryview(data))
        while selector.get_map() and (ready := selector.select(0.5)):
            for key, _ in ready:
                try:
                    rest = key.data[key.fileobj.send(key.data) :]
                except ConnectionError:
                    rest = b""
                if rest:
                    selector.modify(key.fileobj, selectors.EVENT_WRITE, rest)
                else:
                    selector.unregister(key.fileobj)


def fetch_request(protocol, topic, partitions, **fields):
    entries = [{"partition": index, "partitionMaxBytes": MIB} for index in partitions]
    return protocol.request(
        "Fetch", 11, {"minBytes": 1, "topics": [{"topic": topic, "partitions": entries}], **fields}
    )


@pytest.mark.quick
def test_announced_requests_do_not_reserve_memory(node, protocol, connect):
    for size in [100_000_000] * 5 + [MIB] * 300:
        connect(node.port).sendall(struct.pack(">i", size) + bytes(8))
    check_produce(node, protocol)
    check(
        exchange(node, protocol.request("ApiVersions", 0, {}) + bytes(5 * MIB)),
        "A large request was not answered.",
    )


@pytest.mark.parametrize("connections, size", [(600, MIB), (8, 90 * MIB)])
def test_incomplete_requests_give_way(node, protocol, connect, connections, size):
    send_to_all([connect(node.port) for _ in range(connections)], struct.pack(">i", size) + bytes(size - 1))
    check_produce(node, protocol, 900_000)
    eventually(
        lambda: metric(node, "dohle_connections_closed_total", '"memory"') > 0,
        "a stalled connection is closed",
    )
    check_peak_memory(node)


def test_large_requests_do_not_deadlock(node, protocol):
    request = framed(protocol.request("ApiVersions", 0, {}) + bytes(70 * MIB))

    def ask(_):
        with contextlib.closing(wire.Connection(node.port, timeout_s=120)) as connection:
            connection.send_raw(request)
            return connection.receive()

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        check(
            all(pool.map(ask, range(8))), "The broker closed a connection that was sending a valid request."
        )
    check_peak_memory(node)


def test_a_request_cannot_decode_to_much_more_than_its_size(node, protocol):
    def find_coordinators(count):
        empty = protocol.request("FindCoordinator", 4, {"coordinatorKeys": []})
        return empty[:-2] + wire.varint(count + 1) + b"\x01" * count + b"\0"

    check(exchange(node, find_coordinators(100_000)), "A request with 100,000 elements was refused.")
    equal(
        None,
        exchange(node, find_coordinators(20_000_000) + bytes(70 * MIB)),
        "the response to 20 million elements",
    )
    equal(
        None,
        exchange(node, fetch_request(protocol, "t" * 32_000, range(20_000))),
        "the response to 640 MB of topic names",
    )
    check_peak_memory(node, 250 * MIB)


def test_unread_responses_are_bounded(node, protocol, connect):
    # The response repeats the unknown topic names, which have 1 MB together.
    topics = [
        {"name": f"{index}{'t' * 30_000}", "partitions": [{"partitionIndex": 0}]} for index in range(33)
    ]
    request = framed(protocol.request("ListOffsets", 2, {"replicaId": -1, "topics": topics}))
    send_to_all([connect(node.port) for _ in range(40)], request * 30)
    check_produce(node, protocol)
    check_peak_memory(node)


@pytest.mark.quick
def test_a_long_poll_ends_when_its_client_disconnects(node, protocol, connect):
    def waiting():
        return metric(node, "kafka_server_delayedoperationpurgatory_purgatorysize", "Fetch")

    client = connect(node.port)
    client.sendall(framed(fetch_request(protocol, "orders", [0] * 100, maxWaitMs=2**31 - 1)) * 10)
    eventually(lambda: waiting() == 10, "the fetches wait")
    client.close()
    eventually(lambda: waiting() == 0, "the fetches end", 10)
    eventually(lambda: metric(node, "dohle_memory_pool_used_bytes", "clients") == 0, "the memory is released")


def test_fetch_sessions_are_bounded(node, protocol):
    request = fetch_request(protocol, "t" * 10_000, range(1000), sessionEpoch=0)
    for _ in range(30):
        check(exchange(node, request), "A Fetch request was refused.")
    check_peak_memory(node, 250 * MIB)
    response = protocol.response(
        "Fetch", 11, exchange(node, fetch_request(protocol, "orders", [0], sessionEpoch=0))
    )[1]
    check(response["sessionId"] != 0, "An ordinary consumer got no fetch session.")


def test_a_waiting_group_member_does_not_keep_its_request(node, protocol, connect):
    join = start_endless_rebalance(node, protocol)
    for _ in range(6):
        connect(node.port).sendall(framed(join + bytes(60 * MIB)))
    eventually(
        lambda: metric(node, "dohle_memory_pool_used_bytes", "clients") < MIB, "the requests are freed"
    )


@pytest.mark.alone
def test_responses_are_charged_while_they_are_built(node, protocol, connect):
    resources = [{"resourceType": 4, "resourceName": "1", "configurationKeys": None}] * 500
    request = framed(
        protocol.request("DescribeConfigs", 3, {"resources": resources, "includeSynonyms": True})
    )
    clients = [connect(node.port) for _ in range(70)]
    send_to_all(clients, request)
    for client in clients:
        client.settimeout(120)
        with contextlib.suppress(ConnectionError):
            client.recv(1)
    # The responses would take 1,900 MiB. The broker's estimates leave out the overhead of the allocator.
    check_peak_memory(node, 900 * MIB)
    check_produce(node, protocol)


def start_endless_rebalance(node, protocol):
    """Returns a JoinGroup request that waits for ten minutes, because the group's first member
    never rejoins.
    """
    body = {
        "groupId": "g",
        "sessionTimeoutMs": 600_000,
        "rebalanceTimeoutMs": 600_000,
        "protocolType": "consumer",
        "protocols": [{"name": "range", "metadata": b""}],
    }
    join = protocol.request("JoinGroup", 3, body)
    eventually(
        lambda: node.cluster.state.ask(node, "FindCoordinator", 2, {"key": "g"})["errorCode"] == 0,
        "the group has a coordinator",
    )
    eventually(
        lambda: protocol.response("JoinGroup", 3, exchange(node, join))[1]["errorCode"] == 0,
        "the first member joins",
    )
    return join


@pytest.mark.parametrize("queued_api", ["ApiVersions", "JoinGroup"])
def test_a_closed_connection_releases_requests_behind_a_waiting_member(node, protocol, connect, queued_api):
    def used_bytes():
        return metric(node, "dohle_memory_pool_used_bytes", "clients")

    join = start_endless_rebalance(node, protocol)
    queued = join if queued_api == "JoinGroup" else protocol.request("ApiVersions", 0, {})
    client = connect(node.port)
    client.sendall(framed(join) + framed(queued) * 100)
    eventually(lambda: used_bytes() > 150_000, "the requests are queued")
    client.close()
    eventually(lambda: used_bytes() == 0, "the memory is released", 10)


def test_requests_behind_a_waiting_member_give_way(new_cluster, protocol, connect):
    cluster = new_cluster(
        1,
        overrides={
            "queued.max.request.bytes": str(4 * MIB),
            "socket.request.max.bytes": str(MIB),
        },
    ).start()
    node = cluster.nodes[1]
    join = start_endless_rebalance(node, protocol)
    # The broker stops reading from these connections, because each has too many open requests.
    for _ in range(40):
        connect(node.port).sendall(framed(join) * 130)
    eventually(
        lambda: metric(node, "dohle_connections_closed_total", '"memory"') > 0, "a connection is closed", 20
    )
    eventually(
        lambda: metric(node, "dohle_memory_pool_used_bytes", "clients") <= 4 * MIB,
        "the pool returns to its limit",
        20,
    )


def test_a_flood_of_connections_does_not_stop_replication(new_cluster, protocol, connect):
    cluster = new_cluster(3)
    for member in cluster.nodes.values():
        member.program.prefix = ("prlimit", "--nofile=256")
    cluster.start()
    leader, follower = cluster.nodes[1], cluster.nodes[2]
    follower.stop()
    for port in (leader.port, leader.controller_port, leader.program.metrics_port()):
        for _ in range(280):
            connect(port)
    equal("alive\n", leader.program.http_get("/healthz"), "the health probe")

    # The leader needs descriptors for a new log and for the connections of both followers.
    follower.start()
    cluster.await_brokers()
    cluster.create_topic("orders", 1, assignment={0: [1, 2, 3]}, configs={"min.insync.replicas": 3})
    check_produce(leader, protocol)
    cluster.check_alive()


@pytest.mark.quick
@pytest.mark.parametrize(
    "request_bytes",
    [b"", b"GET /heal", b"GET /metrics HTTP/1.1\r\n\r\n" * 40],
    ids=["idle", "slow", "unread"],
)
def test_health_probes_succeed_whatever_other_clients_do(node, connect, request_bytes):
    port = node.program.metrics_port()
    for count in range(400):
        connect(port).sendall(request_bytes)
        if count % 40 == 39:
            equal("alive\n", node.program.http_get("/healthz"), "the liveness probe")
            equal("ready\n", node.program.http_get("/readyz"), "the readiness probe")
    contains(node.program.http_get("/metrics"), "dohle_scrape_partitions", "the metrics")
    check_peak_memory(node, 150 * MIB)


@pytest.mark.quick
@pytest.mark.parametrize(
    "data, cause, reason",
    [
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "TLS", "wrong_protocol"),
        (b"GET / HTTP/1.1\r\n\r\n", "HTTP", "wrong_protocol"),
        (framed(struct.pack(">hhi", 999, 0, 1)), "API 999", "invalid_request"),
        (framed(struct.pack(">hhih", 3, 1, 1, -1) + b"\x7f"), "Metadata", "invalid_request"),
    ],
    ids=["tls", "http", "unknown_api", "malformed"],
)
def test_a_client_cannot_fill_the_log(node, data, cause, reason):
    node.program.metrics_port()
    lines_before = len(node.log_path.read_text().splitlines())
    for _ in range(300):
        with contextlib.closing(wire.Connection(node.port)) as connection:
            connection.send_raw(data)
            equal(None, connection.receive(), "the response")
    lines = node.log_path.read_text().splitlines()[lines_before:]
    check(len(lines) <= 30, f"300 connections caused {len(lines)} log lines.")
    contains("\n".join(lines), cause, "the log")
    equal(
        300, metric(node, "dohle_connections_closed_total", f'"{reason}"'), "the number of closed connections"
    )


def test_group_ids_cannot_break_the_metrics_page(node, protocol):
    eventually(
        lambda: node.cluster.state.ask(node, "FindCoordinator", 2, {"key": "g"})["errorCode"] == 0,
        "groups have a coordinator",
    )
    for group in ("ordinary", "g" * 20_000, "not-utf8"):
        body = {
            "groupId": group,
            "topics": [{"name": "orders", "partitions": [{"partitionIndex": 0, "committedOffset": 0}]}],
        }
        request = protocol.request("OffsetCommit", 2, body).replace(b"not-utf8", b"not-\xff\xfe\xc0\x80")
        eventually(lambda r=request: exchange(node, r).endswith(b"\0\0"), "the offset is committed")
    groups = set(re.findall(r'consumergroup="([^"]*)"', node.program.http_get("/metrics")))
    equal({"ordinary"}, groups, "the groups on the metrics page")
