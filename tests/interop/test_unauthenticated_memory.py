"""Measures the memory that a client can hold in a broker before it has authenticated."""

import contextlib
import socket
import struct

import pytest

from harness import sasl, wire
from harness.certificates import Authority, client_context
from harness.scenario import check, equal, eventually
from interop.admin_endpoint import Admin

CONNECTIONS = 60
LIMIT_BYTES = 64 * 1024
LARGEST_REQUEST_BYTES = 48 * 1024
PROTOCOL = wire.Protocol()


class _Target:
    """Runs a broker with a SASL_SSL listener."""

    def __init__(self, testbed):
        authority = Authority(testbed.directory / "ca")
        self.context = client_context(authority.certificate)
        login = sasl.listener_properties("CLIENT", {"node": "secret"}, username="node", password="secret")
        self.broker = testbed.new_broker(
            "broker",
            **authority.issue("node").stores(),
            **login,
            **{
                "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:SASL_SSL",
                "inter.broker.listener.name": "CLIENT",
                "sasl.mechanism.inter.broker.protocol": sasl.PLAIN,
            },
        )
        self.broker.listener, self.broker.tls = "CLIENT", self.context
        self.port = self.broker.start().port

    def bytes_for_each(self, attack):
        """Calls attack(self) for several connections, and returns the heap that each of them holds."""

        def heap_bytes():
            return Admin(self.broker).scrape().get("dohle_heap_allocated_bytes")

        attack(self).close()  # The first connection also fills caches.
        before = heap_bytes()
        with contextlib.ExitStack() as stack:
            for _ in range(CONNECTIONS):
                stack.enter_context(contextlib.closing(attack(self)))
            _idle(self).close()  # The broker has read the earlier bytes when it has finished this handshake.
            held = (heap_bytes() - before) / CONNECTIONS
        eventually(lambda: heap_bytes() - before < CONNECTIONS * 4096, "the memory is released")
        return held


def _idle(target):
    connection = wire.Connection(target.port, tls=target.context)
    _ask(connection, "ApiVersions", 0)
    return connection


def _ask(connection, api, version, **fields):
    with contextlib.suppress(OSError):
        connection.send(PROTOCOL.request(api, version, fields))
        return connection.receive()


def _unfinished_request(target, connection=None):
    connection = connection or _idle(target)
    with contextlib.suppress(OSError):
        connection.send_raw(struct.pack(">i", LARGEST_REQUEST_BYTES) + bytes(LARGEST_REQUEST_BYTES - 1))
    return connection


def _large_scram_state(target, size):
    """Makes the broker remember a large first message, and then starts the largest request."""
    connection = _idle(target)
    _ask(connection, "SaslHandshake", 1, mechanism=sasl.SCRAM_512)
    _ask(connection, "SaslAuthenticate", 2, authBytes=b"n,,n=a,r=" + b"x" * size)
    return _unfinished_request(target, connection)


def _unread_responses(target):
    connection = _idle(target)
    request = PROTOCOL.request("ApiVersions", 0, {})
    with contextlib.suppress(OSError):
        connection.send_raw((struct.pack(">i", len(request)) + request) * 2000)
    return connection


ATTACKS = {
    "unfinished_request": _unfinished_request,
    "unread_responses": _unread_responses,
    **{
        f"scram_nonce_{size}": lambda target, size=size: _large_scram_state(target, size)
        for size in (4080, 40_000)
    },
}


def test_a_client_holds_at_most_64_kib_beyond_the_tls_state(testbed):
    target = _Target(testbed)
    idle_bytes = target.bytes_for_each(_idle)
    beyond = {name: round(target.bytes_for_each(attack) - idle_bytes) for name, attack in ATTACKS.items()}
    print(f"An idle connection holds {idle_bytes:.0f} bytes. The attacks add: {beyond}")
    check(
        beyond["unfinished_request"] > LARGEST_REQUEST_BYTES / 2, "the measurement does not see the requests"
    )
    equal(
        {},
        {name: size for name, size in beyond.items() if size > LIMIT_BYTES},
        "the attacks that exceed the limit",
    )


def _client_hello(key_shares):
    """Returns a record with a minimal ClientHello for TLS 1.3, X25519 and ECDSA."""

    def sized(data, width=2):
        return len(data).to_bytes(width, "big") + data

    extensions = bytes.fromhex("002b 0003 020304  000a 0004 0002001d  000d 0004 00020403  0033") + sized(
        sized(key_shares)
    )
    body = b"\x03\x03" + bytes(32) + bytes.fromhex("00 00021302 0100") + sized(extensions)
    return b"\x16\x03\x03" + sized(b"\x01" + sized(body, 3))


@pytest.mark.parametrize("announced_bytes", [None, 130_000])
def test_a_second_client_hello_must_fit_into_a_record(testbed, announced_bytes):
    target = _Target(testbed)
    with socket.create_connection(("localhost", target.port), 20) as stream:
        # Without a key share, the broker asks for one (RFC 8446, section 4.1.4).
        stream.sendall(_client_hello(b""))
        check(
            bytes.fromhex("cf21ad74e59a6111") in stream.recv(4096),
            "the broker did not send a HelloRetryRequest",
        )
        if announced_bytes is None:
            stream.sendall(_client_hello(bytes.fromhex("001d 0020 09") + bytes(31)))
            equal(b"\x16", stream.recv(1), "the type of the record with the ServerHello")
        else:
            stream.sendall(b"\x16\x03\x03\x00\x08\x01" + announced_bytes.to_bytes(3, "big") + bytes(4))
            equal(b"", stream.recv(1), "the response")
