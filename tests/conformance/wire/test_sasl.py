"""Runs SASL exchanges and delegation token requests, and compares the responses with Apache Kafka's in
expected/sasl/.
"""

import contextlib
import struct
import types

import pytest

from conformance.wire.test_wire import EXPECTED, compare
from conformance.wire.transcript import Transcript
from harness import sasl
from harness.broker import KINDS, free_port
from harness.sasl import PLAIN, SCRAM_256, SCRAM_512
from harness.scenario import eventually

USERS = {"alice": "alice-secret", "bob": "bob-secret", "carol": "carol-secret"}
# The session lifetimes of the listeners, in milliseconds.
LISTENERS = {"UNLIMITED": 0, "LIMITED": 3_000_000, "SHORT": 2000}
TOKEN = ",tokenauth=true"
SCENARIOS = {}


def scenario(listener="UNLIMITED"):
    def register(function):
        SCENARIOS[function.__name__] = (function, listener)
        return function

    return register


class SaslTranscript(Transcript):
    """Adds the steps of an authentication.

    Tokens with nonces are not recorded, because they differ in each run.
    """

    def __init__(self, schemas, broker, listener):
        self.port = broker.sasl_ports[listener]
        super().__init__(schemas, types.SimpleNamespace(port=self.port, data=broker.data))

    def case(self, title):
        """Starts a case on a new connection."""
        self.close()
        self.note(title)

    def handshake(self, mechanism, version=1):
        return self.ask(
            "SaslHandshake",
            version,
            mechanism=mechanism,
            hide=["mechanisms"] if mechanism in sasl.MECHANISMS else [],
        )

    def token(self, token, version=2):
        return self.ask("SaslAuthenticate", version, authBytes=token)

    def summarize(self, response):
        if response is None:
            self.lines.append("< closed")
        else:
            lifetime = response.get("sessionLifetimeMs", 0)
            # The lifetime of a token depends on the time.
            shown = (
                lifetime if lifetime in LISTENERS.values() else f"about {round(lifetime / 3_600_000)} hours"
            )
            self.lines.append(
                f"< error {response['errorCode']}, message {response.get('errorMessage')!r}, lifetime {shown}"
            )
        return response

    def unrecorded(self, api, version, **fields):
        return self.ask(api, version, quiet=True, **fields)

    def log_in(self, mechanism, user, password=None, extensions=""):
        self.lines.append(f"> log in with {mechanism} as {'a token' if extensions == TOKEN else user}")
        return self.summarize(
            sasl.log_in(self.unrecorded, mechanism, user, password or USERS[user], extensions)
        )

    def probe(self):
        """Records whether the connection serves ordinary requests."""
        self.lines.append("< the connection is " + ("open" if self.unrecorded("ListGroups", 0) else "closed"))


@scenario()
def before_the_handshake(t):
    t.case("ApiVersions twice")
    t.ask("ApiVersions", 0, hide=["apiKeys"])
    t.ask("ApiVersions", 0)
    t.case("an unsupported version of ApiVersions, and then a supported one")
    t.raw("ApiVersions 99", struct.pack(">hhih", 18, 99, 7, -1) + b"\0")
    t.ask("ApiVersions", 0, hide=["apiKeys"])
    t.log_in(PLAIN, "alice")
    t.probe()
    t.case("other requests")
    t.ask("Metadata", 1, topics=None)
    t.token(sasl.plain_token("alice", USERS["alice"]))
    t.raw("a Kerberos token without a handshake", b"\x60\x82\x01\x00" + bytes(20))
    t.raw("a size above sasl.server.max.receive.size", struct.pack(">i", 524_289), frame=False)
    for mechanism in ("NOPE", "plain", "GSSAPI", ""):
        t.case("a mechanism that is not enabled")
        response = t.unrecorded("SaslHandshake", 1, mechanism=mechanism)
        t.lines.append(
            f"< {mechanism!r}: error {response['errorCode']} with {sorted(response['mechanisms'])}"
        )
        t.probe()


@scenario()
def between_the_handshake_and_the_token(t):
    requests = [
        ("SaslHandshake", 1, {"mechanism": PLAIN}),
        ("ApiVersions", 0, {}),
        ("ListGroups", 2, {}),
        ("Heartbeat", 4, {"groupId": "g", "generationId": 1, "memberId": "m"}),
        ("Metadata", 1, {"topics": [{"name": "t"}]}),
        ("Metadata", 13, {"topics": [{"name": "t"}]}),
    ]
    for api, version, body in requests:
        t.case(api)
        t.handshake(PLAIN)
        t.ask(api, version, body=body)
        t.probe()


@scenario()
def plain(t):
    for version in t.versions("SaslAuthenticate"):
        t.case("success")
        t.handshake(PLAIN)
        t.token(sasl.plain_token("alice", USERS["alice"], "alice" if version else ""), version)
        t.token(b"again", version)
        t.ask("SaslHandshake", 1, mechanism=PLAIN)
        t.probe()
    for token in (
        b"\0alice\0wrong",
        b"\0nobody\0wrong",
        b"bob\0alice\0alice-secret",
        b"\0\0x",
        b"\0alice\0",
        b"alice\0alice-secret",
        b"\0alice\0alice-secret\0",
        b"\0\0\0\0\0",
        b"",
    ):
        t.case("failure")
        t.handshake(PLAIN)
        t.token(token)
        t.probe()


@scenario()
def bare_tokens(t):
    for password in (USERS["alice"], "wrong"):
        t.case(f"PLAIN with the password {password}")
        t.handshake(PLAIN, 0)
        t.raw("the token", sasl.plain_token("alice", password))
        t.probe()
    t.case("an empty token")
    t.handshake(PLAIN, 0)
    t.raw("the token", b"")
    t.case("SCRAM")
    t.handshake(SCRAM_512, 0)
    scram = sasl.Scram(SCRAM_512, "alice", USERS["alice"])
    last = t.exchange(scram.final(t.exchange(scram.first())))
    t.lines.append(f"< the server's signature is right: {last == scram.server_final}")
    t.probe()


@scenario()
def scram(t):
    for mechanism in (SCRAM_256, SCRAM_512):
        for user, password, extensions in (
            ("alice", None, ""),
            ("alice", None, ",colour=blue"),
            ("alice", "wrong", ""),
            ("nobody", "wrong", ""),
            ("alice", USERS["alice"], TOKEN),
        ):
            t.case(f"password {password}, extensions {extensions!r}")
            t.log_in(mechanism, user, password, extensions)
            t.probe()
    for first in (
        b"y,,n=alice,r=abc",
        b"p=tls-unique,,n=alice,r=abc",
        b"n,a=bob,n=alice,r=abc",
        "n,,n=müller,r=abc".encode(),
        b"n,,n=a=b,r=abc",
        b"n,,n=alice",
        b"n,,n=alice,r=",
        b"",
    ):
        t.case("an invalid first message")
        t.handshake(SCRAM_256)
        t.token(first)
    for header, nonce_prefix in (("n,a=alice,", ""), ("n,,", "x")):
        t.case(f"header {header}, {nonce_prefix!r} before the nonce")
        t.handshake(SCRAM_256)
        exchange = sasl.Scram(SCRAM_256, "alice", USERS["alice"])
        challenge = t.unrecorded("SaslAuthenticate", 2, authBytes=exchange.first(header))["authBytes"]
        t.summarize(t.unrecorded("SaslAuthenticate", 2, authBytes=exchange.final(challenge, nonce_prefix)))


@scenario("LIMITED")
def reauthentication(t):
    for mechanism in (PLAIN, SCRAM_256):
        for title, user, password in (
            ("the same user", "alice", None),
            ("another user", "bob", None),
            ("a wrong password", "alice", "wrong"),
        ):
            t.case(title)
            t.log_in(mechanism, "alice")
            t.log_in(mechanism, user, password)
            t.probe()
    t.case("two handshakes within a second, which are sent together")
    t.log_in(PLAIN, "alice")
    handshake = t.protocol.request("SaslHandshake", 1, {"mechanism": PLAIN})
    token = t.protocol.request(
        "SaslAuthenticate", 2, {"authBytes": sasl.plain_token("alice", USERS["alice"])}
    )
    t.exchange(
        b"".join(struct.pack(">i", len(frame)) + frame for frame in (handshake, token, handshake)),
        frame=False,
    )
    t.raw("the response to the token", b"", frame=False)
    t.raw("the response to the second handshake", b"", frame=False)
    t.probe()
    t.case("another mechanism")
    t.log_in(PLAIN, "alice")
    t.handshake(SCRAM_256)
    t.token(b"n,,n=alice,r=abc")
    t.case("another request in between")
    t.log_in(PLAIN, "alice")
    t.handshake(PLAIN)
    t.ask("ListGroups", 2)
    t.probe()


@scenario("SHORT")
def expired_sessions(t):
    def await_expiry():
        with contextlib.closing(sasl.Session(t.protocol, t.port)) as later:
            later.log_in(PLAIN, "bob", USERS["bob"])
            eventually(lambda: not later.is_open(), "a later session expires")

    t.log_in(PLAIN, "alice")
    await_expiry()
    t.log_in(PLAIN, "alice")
    t.probe()
    await_expiry()
    t.ask("ApiVersions", 0)


def _create_token(t, version=3, **fields):
    fields = {"renewers": [{"principalType": "User", "principalName": "bob"}], "maxLifetimeMs": -1, **fields}
    token = t.ask(
        "CreateDelegationToken",
        version,
        hide=["tokenId", "hmac", "expiryTimestampMs", "maxTimestampMs"],
        body=fields,
    )
    t.note(
        f"it expires after {token['expiryTimestampMs'] - token['issueTimestampMs']} ms, "
        f"and at the latest after {token['maxTimestampMs'] - token['issueTimestampMs']} ms"
    )
    if token["errorCode"] == 0:
        t.settle(
            "DescribeDelegationToken",
            3,
            lambda r: any(x["tokenId"] == token["tokenId"] for x in r["tokens"]),
            owners=None,
        )
    return token


def _change_token(t, api, token, period_ms):
    field = "renewPeriodMs" if api.startswith("Renew") else "expiryTimePeriodMs"
    response = t.unrecorded(api, 2, hmac=token["hmac"], **{field: period_ms})
    expiry = response["expiryTimestampMs"]
    shown = (
        expiry if expiry <= 0 else f"after {round((expiry - token['issueTimestampMs']) / 3_600_000)} hours"
    )
    t.lines.append(f"> {api} by {period_ms} ms\n< error {response['errorCode']}, expiry {shown}")


@scenario()
def delegation_tokens(t):
    renew, expire = "RenewDelegationToken", "ExpireDelegationToken"
    t.log_in(SCRAM_256, "alice")
    token = _create_token(t)
    _create_token(t, renewers=[{"principalType": "Group", "principalName": "g"}])
    for owners in (None, [], *([{"principalType": "User", "principalName": name}] for name in USERS)):
        t.ask(
            "DescribeDelegationToken",
            3,
            hide=["tokenId", "hmac", "expiryTimestamp", "maxTimestamp"],
            owners=owners,
        )
    for mechanism in (SCRAM_256, SCRAM_512):
        t.case("a login with the token")
        t.log_in(mechanism, token["tokenId"], sasl.token_password(token), TOKEN)
    _create_token(t)
    _change_token(t, renew, token, 1)
    _change_token(t, expire, token, 1)
    t.ask("DescribeDelegationToken", 3, owners=None)
    t.case("a wrong HMAC")
    t.log_in(SCRAM_256, token["tokenId"], "wrong", TOKEN)
    for user in ("carol", "bob", "alice"):
        t.case(f"changes by {user}")
        t.log_in(PLAIN, user)
        for api in (renew, expire):
            for period_ms in (7_200_000, 2**62):
                _change_token(t, api, token, period_ms)
        _change_token(t, renew, token, -1)
    for api in (renew, expire):
        _change_token(t, api, {**token, "hmac": b"unknown"}, 1)
    # This case comes last, because Apache Kafka 4.3.1 was seen to stop applying changes to tokens after it.
    t.note("an expired token")
    _change_token(t, expire, token, 0)
    t.settle(expire, 2, lambda r: r["errorCode"] != 0, hmac=token["hmac"], expiryTimePeriodMs=0)
    for api, period_ms in ((renew, 1000), (expire, 1000), (expire, -1)):
        _change_token(t, api, token, period_ms)


@pytest.fixture(scope="module")
def broker(broker_kind, tmp_path_factory):
    node = KINDS[broker_kind](tmp_path_factory.mktemp("sasl"))
    node.port, node.controller_port = free_port(), free_port()
    node.sasl_ports = {name: free_port() for name in LISTENERS}
    advertised = ",".join(
        f"{name}://localhost:{port}" for name, port in {"PLAINTEXT": node.port, **node.sasl_ports}.items()
    )
    node.overrides.update(
        {
            "listeners": f"{advertised},CONTROLLER://localhost:{node.controller_port}",
            "advertised.listeners": advertised,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
            + ",".join(f"{name}:SASL_PLAINTEXT" for name in LISTENERS),
            "delegation.token.secret.key": "conformance",
            "connection.failed.authentication.delay.ms": "0",
        }
    )
    for name, lifetime_ms in LISTENERS.items():
        node.overrides.update(
            {
                **sasl.listener_properties(name, USERS),
                f"listener.name.{name.lower()}.connections.max.reauth.ms": lifetime_ms,
            }
        )
    node.format(node.write_properties(), "--standalone", *sasl.add_scram_words(USERS))
    yield node.start(300)
    node.kill()


@pytest.mark.parametrize("name", SCENARIOS)
def test_sasl_transcript_matches_apache_kafka(name, record, protocol, broker):
    run, listener = SCENARIOS[name]
    with contextlib.closing(SaslTranscript(protocol, broker, listener)) as transcript:
        run(transcript)
    path = EXPECTED / "sasl" / f"{name}.txt"
    text = "".join(f"{line}\n" for line in transcript.lines)
    if record:
        path.write_text(text)
    else:
        compare(path.read_text().splitlines(), text.splitlines())
