"""Measures what TLS and ACLs cost on a single node."""

import concurrent.futures
import contextlib
import pathlib
import statistics
import sys

import rows
from servers import Malfunction, load

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from harness import acls, certificates, wire  # noqa: E402

# Maps each row about handshakes to the listener that has a key of its type.
HANDSHAKES = {"tls-handshake": "EC", "tls-handshake-rsa": "RSA"}
HANDSHAKE_CLIENTS = 4
ACL_COUNT = 10_000


def tls_settings(directory):
    """Returns the properties that add the listeners EC and RSA, which differ in the type of their key."""
    authority = certificates.Authority(directory)
    listeners = "PLAINTEXT://127.0.0.1:{port},EC://127.0.0.1:{ec_port},RSA://127.0.0.1:{rsa_port}"
    return {"listeners": listeners + ",CONTROLLER://127.0.0.1:{controller_port}", "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EC:SSL,RSA:SSL",
            "ssl.keystore.type": "PEM",
            **{f"listener.name.{key}.ssl.keystore.location": str(authority.issue(key, key=key).pem) for key in ("ec", "rsa")}}


def handshakes(server, port, seconds):
    """Lets several clients connect, send one request and disconnect, for `seconds`."""
    before = server.cpu_s()
    with concurrent.futures.ThreadPoolExecutor(HANDSHAKE_CLIENTS) as pool:
        count = sum(pool.map(lambda _: load("handshakes", port, seconds=seconds)["requests"], range(HANDSHAKE_CLIENTS)))
    return {"cpu_ms": (server.cpu_s() - before) * 1000 / count, "per_s": count / seconds}


def one_tls_round(name, server, sizes, warmup_s):
    if name in HANDSHAKES:
        port = server.ports[f"{HANDSHAKES[name].lower()}_port"]
        handshakes(server, port, 2 * warmup_s)
        return handshakes(server, port, sizes.window_s)
    topic = rows.new_topic(server, 8)
    common = {"topic": topic, "tls": 1, "pid": server.pid, "warmup": warmup_s, "bytes": sizes.window_bytes}
    try:
        if name == "tls-produce":
            return load("produce", server.ports["ec_port"], record_bytes=1024, **common)
        load("produce", server.port, topic=topic, record_bytes=1024, bytes=sizes.fetch_data, warmup=0)
        return load("fetch", server.ports["ec_port"], max_bytes=rows.MIB, **common)
    finally:
        rows.drop_topic(server, topic)


def measure_tls(names, makers, base, sizes, say):
    """Returns {row name: {server name: results}}. The servers take turns in each round."""
    results = {name: {maker.name: [] for maker in makers} for name in names}
    settings = tls_settings(base / "authority")
    with contextlib.ExitStack() as stack:
        running = [stack.enter_context(maker(settings)) for maker in makers]
        for server in running:
            server.start()
        for name in names:
            for round_number in range(sizes.rounds):
                for server in running:
                    result = one_tls_round(name, server, sizes, rows.warmup(server, sizes, round_number))
                    results[name][server.name].append(result)
                    say(f"{name} {server.name}: {result.get('cpu_s_per_gb') or result['cpu_ms']:.4g}")
    return results


def create_acls(server):
    """Creates ACL_COUNT ACLs. One allows the load to write, and half of the others concern the same principal."""
    entries = [acls.acl(acls.TOPIC, "bench-", "WRITE", pattern=acls.PREFIXED)]
    entries += [acls.acl(acls.TOPIC, f"team-{i}", "WRITE", pattern=acls.PREFIXED if i % 3 == 0 else acls.LITERAL,
                         principal="User:ANONYMOUS" if i % 2 else f"User:user-{i}") for i in range(1, ACL_COUNT)]
    protocol = wire.Protocol()
    with contextlib.closing(wire.Connection(server.port, 60)) as connection:
        for first in range(0, ACL_COUNT, 1000):
            connection.send(protocol.request("CreateAcls", 3, {"creations": entries[first:first + 1000]}))
            response = protocol.response("CreateAcls", 3, connection.receive())[1]
            if any(result["errorCode"] for result in response["results"]):
                raise Malfunction(f"{server.name} refused an ACL")


def measure_acls(maker, sizes):
    """Compares the processor time of a small Produce request on two servers, of which one checks ACLs.

    The difference is smaller than the noise of one measurement, so the servers alternate in many short rounds.
    """
    authorizer = {**acls.AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}
    with maker() as open_server, maker(authorizer) as checking_server:
        topics = {}
        for server in (open_server, checking_server):
            server.start()
            topics[server] = rows.new_topic(server, 64)
        create_acls(checking_server)

        def cost_us(server, warmup_s):
            return load("single", server.port, topic=topics[server], connections=64, partitions=64, seconds=0.5,
                        pid=server.pid, warmup=warmup_s)["cpu_us_per_request"]

        for server in topics:
            cost_us(server, rows.warmup(server, sizes, 0))
        pairs = [(cost_us(open_server, 0.05), cost_us(checking_server, 0.05)) for _ in range(10 * sizes.rounds)]
    return [{"share": statistics.median(checking / unchecked for unchecked, checking in pairs),
             "without_us": statistics.median(pair[0] for pair in pairs),
             "with_us": statistics.median(pair[1] for pair in pairs)}]
