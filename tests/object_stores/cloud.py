"""Imitates the XML API of Google Cloud Storage, and the identity services of the three clouds.

The store also accepts Amazon's signatures and Azure's tokens, so that every credential can be used on it.
"""

import http.server
import json
import re
import ssl
import threading
import time
import urllib.parse

from harness.object_stores import ACCESS_KEY, SECRET_KEY, v4_signature

LIFETIME_S = 3600
ROLE, CLIENT, TENANT = "arn:aws:iam::123456789012:role/dohle", "client-id", "tenant-id"
KEYS = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}


def _xml(**fields):
    return "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())


def _error(status, code):
    return status, _xml(Error=_xml(Code=code))


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def _serve(self):
        cloud = self.server
        size = int(self.headers.get("content-length", 0))
        self.body = self.rfile.read(size)
        if len(self.body) < size:
            return
        cloud.requests.append(self.client_address)
        response = cloud.faults.pop(0)(self) if cloud.faults else cloud.execute(self)
        if response is None:
            self.close_connection = True
        else:
            self.respond(*response)

    do_GET = do_PUT = do_POST = do_DELETE = _serve

    def respond(self, status, body="", headers=None):
        self.send_response(status)
        for name, value in {"ETag": '"tag"', "Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode() if isinstance(body, str) else body)

    def log_message(self, *_):
        pass


class Cloud(http.server.ThreadingHTTPServer):
    """Serves the bucket named "bucket". With an `identity`, it uses HTTPS."""

    request_queue_size = 64

    def __init__(self, identity=None):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.objects = {"hello": b"world"}
        self.requests = []  # The client's address for each request.
        # Each function handles one request, and returns the response, or None to close the connection.
        self.faults = []
        # Only the latest credential is valid.
        self.secret, self.session, self.issued = SECRET_KEY, None, 0
        self.account_token, self.identity_available = "account+token/1", True
        self.closed, self._lock = threading.Event(), threading.Lock()
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity.pem)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.address = f"127.0.0.1:{self.server_port}"
        self.url = f"{'https' if identity else 'http'}://{self.address}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.closed.set()
        self.shutdown()
        self.server_close()

    def hang(self, _request):
        self.closed.wait()

    def execute(self, request):
        path, _, query = request.path.partition("?")
        query = dict(urllib.parse.parse_qsl(query))
        with self._lock:
            if not path.startswith("/bucket"):
                return self._issue(request) if self.identity_available else (503,)
            if not self._authorized(request, query):
                return _error(403, "AccessDenied")
            if path == "/bucket":
                return self._list(query)
            return self._access(request, path.removeprefix("/bucket/"))

    def _authorized(self, request, query):
        header = request.headers.get("authorization", "")
        signed = re.fullmatch(
            rf"\S+ Credential={ACCESS_KEY}/(\S+), SignedHeaders=(\S+), Signature=(\S+)", header
        )
        if not signed:
            return header == f"Bearer {self.secret}" or query.get("sig") == self.secret
        headers = {name: request.headers[name] for name in signed[2].split(";")}
        extensions = {name for name in request.headers if name.startswith("x-")}
        return (
            extensions <= set(headers)
            and len({name.split("-")[1] for name in extensions}) == 1  # Google refuses a mixture of vendors.
            and headers.get("x-amz-security-token") == self.session
            and signed[3] == v4_signature(self.secret, signed[1], request.command, request.path, headers)
        )

    def _access(self, request, key):
        if request.command == "PUT":
            if key in self.objects and request.headers["x-goog-if-generation-match"] == "0":
                return _error(412, "PreconditionFailed")
            self.objects[key] = request.body
            return (200,)
        if key not in self.objects:
            return _error(404, "NoSuchKey")
        if request.command == "DELETE":
            del self.objects[key]
            return (204,)
        first, last = map(int, request.headers["range"].removeprefix("bytes=").split("-"))
        if part := self.objects[key][first : last + 1]:
            return (
                206,
                part,
                {"Content-Range": f"bytes {first}-{first + len(part) - 1}/{len(self.objects[key])}"},
            )
        return _error(416, "InvalidRange")

    def _list(self, query):
        after, limit = query.get("continuation-token", "").removeprefix("+="), int(query["max-keys"])
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > after)
        page = "".join(_xml(Contents=_xml(Key=key, Size=len(self.objects[key]))) for key in keys[:limit])
        if len(keys) > limit:
            page += _xml(NextContinuationToken="+=" + keys[limit - 1])
        return 200, _xml(ListBucketResult=page + _xml(IsTruncated=json.dumps(len(keys) > limit)))

    def _issue(self, request):
        sts = {
            "Action": "AssumeRoleWithWebIdentity",
            "Version": "2011-06-15",
            "RoleArn": ROLE,
            "RoleSessionName": "dohle",
            "WebIdentityToken": self.account_token,
        }
        entra = {
            "grant_type": "client_credentials",
            "scope": "https://storage.azure.com/.default",
            "client_id": CLIENT,
            "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
            "client_assertion": self.account_token,
        }
        posted = ("POST", "content-type", "application/x-www-form-urlencoded")
        method, header, value, form = {
            "/": (*posted, sts),
            f"/{TENANT}/oauth2/v2.0/token": (*posted, entra),
            "/v1/credentials": ("GET", "authorization", self.account_token, {}),
            "/computeMetadata/v1/instance/service-accounts/default/token": (
                "GET",
                "metadata-flavor",
                "Google",
                {},
            ),
        }[request.path]
        received = (
            request.command,
            request.headers[header],
            dict(urllib.parse.parse_qsl(request.body.decode())),
        )
        if received != (method, value, form):
            return 400, json.dumps({"error": "invalid_client", "error_description": str(received)})
        self.issued += 1
        self.secret, self.session = f"secret-{self.issued}", f"session+{self.issued}="
        if request.path.endswith("/token"):
            return 200, json.dumps({"access_token": self.secret, "expires_in": LIFETIME_S})
        expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + LIFETIME_S))
        keys = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": self.secret, "Expiration": expiry}
        if form is not sts:
            return 200, json.dumps({**keys, "Token": self.session})
        result = _xml(Credentials=_xml(**keys, SessionToken=self.session))
        return 200, _xml(AssumeRoleWithWebIdentityResponse=_xml(AssumeRoleWithWebIdentityResult=result))
