"""Builds SASL tokens and JAAS entries, and logs in to a broker with raw requests."""

import base64
import hashlib
import hmac
import secrets

from . import wire
from .process import PATIENCE
from .scenario import check

PLAIN, SCRAM_256, SCRAM_512 = "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"
MECHANISMS = (PLAIN, SCRAM_256, SCRAM_512)
_MODULES = {
    "plain": "org.apache.kafka.common.security.plain.PlainLoginModule",
    "scram": "org.apache.kafka.common.security.scram.ScramLoginModule",
}


def jaas(mechanism, **options):
    """Returns a JAAS entry with the login module of `mechanism`."""
    words = "".join(f' {key}="{value}"' for key, value in options.items())
    return f"{_MODULES[mechanism[:5].lower()]} required{words};"


def listener_properties(listener, plain_users, **login):
    """Returns the properties that enable all mechanisms on a listener.

    `login` holds the node's username and password.
    """
    prefix = f"listener.name.{listener.lower()}"
    users = {f"user_{name}": password for name, password in plain_users.items()}
    return {
        f"{prefix}.sasl.enabled.mechanisms": ",".join(MECHANISMS),
        **{
            f"{prefix}.{m.lower()}.sasl.jaas.config": jaas(m, **login, **(users if m == PLAIN else {}))
            for m in MECHANISMS
        },
    }


def add_scram_words(users):
    """Returns the options of `storage format` that create the users with both SCRAM mechanisms."""
    return [
        word
        for name, password in users.items()
        for mechanism in (SCRAM_256, SCRAM_512)
        for word in ("--add-scram", f"{mechanism}=[name={name},password={password}]")
    ]


def plain_token(user, password, authorization_id=""):
    return f"{authorization_id}\0{user}\0{password}".encode()


def token_password(token):
    """Returns the SCRAM password for a CreateDelegationToken response."""
    return base64.b64encode(token["hmac"]).decode()


class Scram:
    """Computes the messages of one SCRAM exchange."""

    def __init__(self, mechanism, user, password, extensions=""):
        self._hash = "sha" + mechanism[-3:]
        self._password = password
        self.nonce = secrets.token_hex(12)
        self._bare = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={self.nonce}{extensions}"
        self.server_final = None  # The message that the server must send last. final() sets it.

    def first(self, header="n,,"):
        return (header + self._bare).encode()

    def final(self, challenge, nonce_prefix=""):
        fields = dict(field.split("=", 1) for field in challenge.decode().split(","))
        salted = hashlib.pbkdf2_hmac(
            self._hash, self._password.encode(), base64.b64decode(fields["s"]), int(fields["i"])
        )
        without_proof = f"c=biws,r={nonce_prefix}{fields['r']}"
        signed = f"{self._bare},{challenge.decode()},{without_proof}".encode()
        client_key = hmac.digest(salted, b"Client Key", self._hash)
        signature = hmac.digest(hashlib.new(self._hash, client_key).digest(), signed, self._hash)
        proof = bytes(a ^ b for a, b in zip(client_key, signature))
        self.server_final = b"v=" + base64.b64encode(
            hmac.digest(hmac.digest(salted, b"Server Key", self._hash), signed, self._hash)
        )
        return f"{without_proof},p={base64.b64encode(proof).decode()}".encode()


def log_in(ask, mechanism, user, password, extensions=""):
    """Authenticates with ask(api, version, **fields).

    Returns the last response, or None if the connection was closed.
    """
    response = ask("SaslHandshake", 1, mechanism=mechanism)
    if response is None or response["errorCode"] != 0:
        return response
    if mechanism == PLAIN:
        return ask("SaslAuthenticate", 2, authBytes=plain_token(user, password))
    scram = Scram(mechanism, user, password, extensions)
    response = ask("SaslAuthenticate", 2, authBytes=scram.first())
    if response is None or response["errorCode"] != 0:
        return response
    response = ask("SaslAuthenticate", 2, authBytes=scram.final(response["authBytes"]))
    check(
        response is None or response["errorCode"] != 0 or response["authBytes"] == scram.server_final,
        "the server's signature is wrong",
    )
    return response


class Session:
    """Holds one connection to a SASL listener."""

    def __init__(self, protocol, port, host="localhost"):
        self._protocol = protocol
        self.connection = wire.Connection(port, 60 * PATIENCE, host)

    def ask(self, api, version, **fields):
        """Sends a request and returns the response, or None if the connection is closed."""
        try:
            self.connection.send(self._protocol.request(api, version, fields))
        except ConnectionError:
            return None
        data = self.connection.receive()
        return None if data is None else self._protocol.response(api, version, data)[1]

    def log_in(self, mechanism, user, password, extensions=""):
        """Returns whether the login succeeds."""
        response = log_in(self.ask, mechanism, user, password, extensions)
        return response is not None and response["errorCode"] == 0

    def is_open(self):
        """Returns whether the broker still serves this authenticated connection."""
        return self.ask("ApiVersions", 0) is not None

    def close(self):
        self.connection.close()
