"""Provides an identity provider that signs JSON Web Tokens, and serves its keys and a token endpoint."""

import base64
import http.server
import json
import ssl
import threading
import time
import urllib.parse

from . import packages
from .process import run

PACKAGE = "org.apache.kafka.common.security.oauthbearer."
ISSUER, AUDIENCE, SECRET = "https://issuer.example", "kafka", "client-secret"


def encode(value):
    """Returns the base64url form of bytes, or of a value as JSON."""
    return (
        base64.urlsafe_b64encode(value if isinstance(value, bytes) else json.dumps(value).encode())
        .decode()
        .rstrip("=")
    )


def claims(subject="alice", lifetime_s=3600, **changes):
    """Returns valid claims with `changes`. None removes a claim."""
    now = int(time.time())
    merged = {"sub": subject, "iss": ISSUER, "aud": AUDIENCE, "iat": now, "exp": now + lifetime_s, **changes}
    return {name: value for name, value in merged.items() if value is not None}


def message(token, authorization_id=""):
    return f"n,{authorization_id and 'a=' + authorization_id},\x01auth=Bearer {token}\x01\x01".encode()


def jaas(**options):
    return (
        PACKAGE
        + "OAuthBearerLoginModule required"
        + "".join(f' {key}="{value}"' for key, value in options.items())
        + ";"
    )


class Key:
    """Holds a private key for the algorithm RS256, PS256, ES256, Ed25519 or Ed448 in `directory`."""

    def __init__(self, directory, name, algorithm="RS256"):
        self.name, self.algorithm, self._path, self._lock = (
            name,
            algorithm,
            directory / f"{name}.key",
            threading.Lock(),
        )
        elliptic, edwards = algorithm == "ES256", algorithm.startswith("Ed")
        kind = (
            ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"] if elliptic else [algorithm if edwards else "RSA"]
        )
        self._path.write_bytes(self._openssl("genpkey", [], "-algorithm", *kind))
        self.public = self._openssl("pkey", [], "-in", self._path, "-pubout", "-outform", "DER")
        # The numbers are at fixed distances from the end of the DER encoding.
        numbers = (
            {"kty": "EC", "crv": "P-256", "x": encode(self.public[-64:-32]), "y": encode(self.public[-32:])}
            if elliptic
            else {"kty": "RSA", "n": encode(self.public[-261:-5]), "e": "AQAB"}
        )
        if edwards:
            self.algorithm, numbers = "EdDSA", {"kty": "OKP", "crv": algorithm, "x": encode(self.public[12:])}
        self.jwk = {"kid": name, "use": "sig", **numbers}

    def _openssl(self, command, files, *words):
        output = self._path.with_suffix(".out")
        run([packages.command("openssl", "openssl"), command, "-out", output, *words, *files])
        return output.read_bytes()

    def sign(self, payload, **header):
        """Returns a token. A header field with the value None is omitted."""
        header = {
            name: value
            for name, value in {"alg": self.algorithm, "kid": self.name, **header}.items()
            if value is not None
        }
        signed = f"{encode(header)}.{encode(payload)}"
        padding = (
            ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:32"]
            if self.algorithm == "PS256"
            else []
        )
        with self._lock:
            text = self._path.with_suffix(".in")
            text.write_text(signed)
            if self.algorithm == "EdDSA":
                signature = self._openssl("pkeyutl", [], "-sign", "-rawin", "-inkey", self._path, "-in", text)
            else:
                signature = self._openssl("dgst", [text], "-sha256", "-sign", self._path, *padding)
        if self.algorithm == "ES256":
            r_end = 4 + signature[3]
            signature = b"".join(
                int.from_bytes(n, "big").to_bytes(32, "big")
                for n in (signature[4:r_end], signature[r_end + 2 :])
            )
        return f"{signed}.{encode(signature)}"


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        provider = self.server.provider
        provider.key_fetches += 1
        self._respond(200 if provider.available else 503, provider.key_set())

    def do_POST(self):
        provider = self.server.provider
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        client, _, secret = base64.b64decode(self.headers["Authorization"].split()[1]).decode().partition(":")
        if secret != SECRET or form["grant_type"] != ["client_credentials"]:
            return self._respond(401, b'{"error": "invalid_client"}')
        provider.scopes[client] = form.get("scope")
        token = provider.keys[0].sign(claims(client, provider.lifetimes_s.get(client, 3600)))
        return self._respond(200, json.dumps({"access_token": token, "token_type": "Bearer"}).encode())

    def _respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Provider:
    """Serves `keys` for each GET, and a token signed by the first key for each POST.

    With an `identity`, it uses HTTPS.
    """

    def __init__(self, keys, identity=None):
        self.keys, self.available, self.key_fetches, self.scopes, self.lifetimes_s = keys, True, 0, {}, {}
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Handler)
        self._server.provider = self
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity.pem)
            self._server.socket = context.wrap_socket(
                self._server.socket, server_side=True, do_handshake_on_connect=False
            )
        self.url = f"{'https' if identity else 'http'}://localhost:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def key_set(self):
        return json.dumps({"keys": [key.jwk for key in self.keys]}).encode()

    def close(self):
        self._server.shutdown()
        self._server.server_close()
