"""Provides a small Kubernetes API server over HTTP, which can serve far larger objects than it stores.

It has lists with pages and selectors, watches, and the writes that the operator uses. It has no validation,
no finalizers and no garbage collector. A padded object contains PADDING, which stands for a JSON text of any
size.
"""

import bisect
import collections
import http.server
import json
import re
import threading
import time
import urllib.parse
import uuid

PADDING = "@padding@"
Stored = collections.namedtuple("Stored", "version thing text padding")
_PATH = re.compile(r"/(?:api|apis/[^/]+)/[^/]+(?:/namespaces/([^/]+))?/([^/]+)(?:/([^/]+))?(?:/([^/]+))?")


def _merged(old, patch):
    if not isinstance(patch, dict):
        return patch
    old = old if isinstance(old, dict) else {}
    return {
        key: _merged(old.get(key), patch[key]) if key in patch else old[key]
        for key in {**old, **patch}
        if patch.get(key, True) is not None
    }


def _parts(stored):
    before, found, after = stored.text.partition(f'"{PADDING}"'.encode())
    return [before, stored.padding, after] if found else [before]


def _matcher(namespace, query):
    labels = [term.partition("=") for term in query.get("labelSelector", "").split(",") if term]
    fields = query.get("fieldSelector", "").split(",")
    names = [term.removeprefix("metadata.name=") for term in fields if term.startswith("metadata.name=")]

    def matches(stored):
        meta = stored.thing["metadata"]
        has = meta.get("labels", {})
        return (
            namespace in (None, meta["namespace"])
            and f"metadata.namespace!={meta['namespace']}" not in fields
            and names in ([], [meta["name"]])
            and all(key in has and (not equals or has[key] == value) for key, equals, value in labels)
        )

    return matches


class ApiServer(http.server.ThreadingHTTPServer):
    """Serves on a free port until close(). The methods are thread-safe. `plural` is a word like "pods"."""

    request_queue_size = 256

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.lock = threading.RLock()
        self.appended = collections.defaultdict(lambda: threading.Condition(self.lock))
        self.objects = collections.defaultdict(dict)  # Maps a plural and (namespace, name) to a Stored.
        self.history = collections.defaultdict(list)  # Holds the (type, Stored) of each plural, by version.
        self.version, self.closed = 1, False
        self.deleted_by_client = []  # Holds (plural, namespace, name).
        self.on_create = lambda _plural, thing: thing  # It may change an object that a client creates.
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        with self.lock:
            self.closed = True
            for appended in self.appended.values():
                appended.notify_all()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """Ignores the error, because the operator abandons responses that are too large."""

    def get(self, plural, namespace, name):
        stored = self.objects[plural].get((namespace, name))
        return stored and stored.thing

    def put(self, plural, thing, padding=None):
        """Creates or replaces an object. Without `padding`, it keeps the previous one."""
        with self.lock:
            meta = dict(thing["metadata"])
            old = self.objects[plural].get((meta["namespace"], meta["name"]))
            if old and padding is None and thing == old.thing:
                return old
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            first = {"uid": str(uuid.uuid4()), "creationTimestamp": now, "generation": 1}
            meta |= {key: old.thing["metadata"][key] for key in first} if old else first
            meta["generation"] += bool(old and old.thing.get("spec") != thing.get("spec"))
            kept = old.padding if old else b"null"
            return self._record(
                plural, "MODIFIED" if old else "ADDED", thing | {"metadata": meta}, padding or kept
            )

    def delete(self, plural, namespace, name):
        with self.lock:
            old = self.objects[plural].get((namespace, name))
            return old and self._record(plural, "DELETED", old.thing, old.padding)

    def _record(self, plural, change, thing, padding):
        self.version += 1
        meta = thing["metadata"] | {"resourceVersion": str(self.version)}
        thing = thing | {"metadata": meta}
        # Like Go, it sorts the keys, so the name of an object can follow its data.
        stored = Stored(self.version, thing, json.dumps(thing, sort_keys=True).encode(), padding)
        self.objects[plural][meta["namespace"], meta["name"]] = stored
        if change == "DELETED":
            del self.objects[plural][meta["namespace"], meta["name"]]
        self.history[plural].append((change, stored))
        self.appended[plural].notify_all()
        return stored


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = 1 << 16
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def _begin(self, code=200):
        self.wfile.write(b"HTTP/1.1 %d -\r\nTransfer-Encoding: chunked\r\n\r\n" % code)

    def _send(self, *parts):
        for part in parts:
            for at in range(0, len(part), 1 << 16):
                piece = part[at : at + (1 << 16)]
                self.wfile.write(b"%x\r\n%b\r\n" % (len(piece), piece))

    def _fail(self, code, reason, message=""):
        self._begin(code)
        self._send(json.dumps({"kind": "Status", "reason": reason, "message": message}).encode())

    def _serve(self):
        url = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        namespace, plural, name, part = _PATH.fullmatch(url.path).groups()
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        if self.command == "GET" and not name:
            serve = self._watch if "watch" in query else self._list
            serve(plural, query, _matcher(namespace, query))
        elif self.command == "POST" and "_" in body["metadata"]["name"]:
            self._fail(422, "Invalid", "metadata.name: Invalid value")
        elif self.command == "POST" and self.server.get(plural, namespace, body["metadata"]["name"]):
            self._fail(409, "AlreadyExists")
        else:
            with self.server.lock:
                stored = self._execute(plural, namespace, name, part, query, body)
            if stored:
                self._begin()
                self._send(*_parts(stored))
            else:
                self._fail(404, "NotFound")
        self.wfile.write(b"0\r\n\r\n")

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = _serve

    def _execute(self, plural, namespace, name, part, query, body):
        api = self.server
        old = api.objects[plural].get((namespace, name))
        applies = "fieldManager" in query
        if self.command == "GET" or (name and not old and (part or not applies)):
            return old
        if self.command == "DELETE":
            api.deleted_by_client.append((plural, namespace, name))
            return api.delete(plural, namespace, name)
        if "dryRun" in query:
            return Stored(0, body, json.dumps(body).encode(), b"")
        if not old:
            return api.put(plural, api.on_create(plural, body))
        if part == "status" and applies:
            return api.put(plural, old.thing | {"status": body["status"]})
        return api.put(plural, body if self.command == "PUT" else _merged(old.thing, body))

    def _list(self, plural, query, matches):
        with self.server.lock:
            version, *after = json.loads(query.get("continue", "0")) or [self.server.version, "", ""]
            objects = dict(self.server.objects[plural])
        keys = sorted(key for key in objects if key > tuple(after))
        page, token = [], ""
        for key in keys:
            if matches(objects[key]):
                page.append(objects[key])
                if len(page) == int(query.get("limit", 0)):
                    token = json.dumps([version, *key])
                    break
        self._begin()
        meta = json.dumps({"resourceVersion": str(version), "continue": token}).encode()
        self._send(b'{"metadata":%b,"items":[' % meta)
        for index, stored in enumerate(page):
            self._send(b"," if index else b"", *_parts(stored))
        self._send(b"]}")

    def _watch(self, plural, query, matches):
        api, history = self.server, self.server.history[plural]
        at = bisect.bisect(history, int(query["resourceVersion"]), key=lambda event: event[1].version)
        self._begin()
        while not api.closed:
            self.wfile.flush()
            with api.lock:
                while at == len(history) and not api.closed:
                    api.appended[plural].wait()
            for change, stored in history[at : at + 100]:
                at += 1
                if matches(stored):
                    self._send(b'{"type":"%b","object":' % change.encode(), *_parts(stored), b"}\n")
