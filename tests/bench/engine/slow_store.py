"""A minimal S3 server that delays each request, and leaves the processors to the brokers.

It moves the content of objects with splice and sendfile. It verifies neither signatures nor checksums,
and never syncs.
"""

import concurrent.futures
import contextlib
import fcntl
import http.client
import http.server
import os
import re
import threading
import time
import urllib.parse
import uuid

from bench.engine.sizes import MIB
from harness.process import Failure

DELAY_S = 0.03
URL = "s3://bench/archive"
CREDENTIALS = {"AWS_ACCESS_KEY_ID": "bench", "AWS_SECRET_ACCESS_KEY": "unchecked"}
PAGE_OBJECTS = 1000
DOWNLOAD_CONNECTIONS = 8
DOWNLOAD_RANGE_BYTES = 8 * MIB


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(ConnectionError):  # The benchmarks kill brokers.
            super().handle()

    def _begin(self):
        """Counts and delays the request, and returns its key and its query."""
        with self.server.lock:
            self.server.requests += 1
        time.sleep(DELAY_S)
        url = urllib.parse.urlsplit(self.path)
        return url.path[1:].partition("/")[2], dict(urllib.parse.parse_qsl(url.query))

    def _respond(self, status, text="", headers=None):
        self.send_response(status)
        for name, value in {"Content-Length": len(text), "ETag": '"0"', **(headers or {})}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(text.encode())

    def _fail(self, status, code):
        self._respond(status, f"<Error><Code>{code}</Code></Error>")

    def _receive(self, path, size):
        source, sink = os.pipe()
        with open(source, "rb"), open(sink, "wb"), open(path, "wb", buffering=0) as file:
            fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, MIB)
            # The buffer from which the headers were parsed can hold the start of the body.
            size -= file.write(self.rfile.read1(min(size, MIB)))
            while size:
                piped = os.splice(self.connection.fileno(), sink, size)
                if not piped:
                    raise ConnectionResetError
                size -= piped
                while piped:
                    piped -= os.splice(source, file.fileno(), piped)

    def do_PUT(self):
        key, _ = self._begin()
        keep = self.server.keep_chunks or "/chunks/" not in key
        path = self.server.directory / uuid.uuid4().hex if keep else None
        size = int(self.headers["Content-Length"])
        self._receive(path or os.devnull, size)
        entry = (path, size)
        if self.server.commit_refused and "/journal/" in key and not key.endswith(".copy"):
            self.server.commit_refused.set()
            self._fail(503, "RefusedByTheBenchmark")
        elif self.server.objects.setdefault(key, entry) is entry:
            self._respond(200)
        else:
            self._fail(412, "PreconditionFailed")

    def do_DELETE(self):
        path, _ = self.server.objects.pop(self._begin()[0], (None, 0))
        if path:
            path.unlink()
        self._respond(204)

    def do_GET(self):
        key, query = self._begin()
        if not key:
            self._list(query.get("prefix", ""), query.get("continuation-token", ""))
            return
        path, size = self.server.objects.get(key, (None, None))
        first, last = map(int, re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers["Range"]).groups())
        if size is None:
            self._fail(404, "NoSuchKey")
        elif not path and first == last < size:
            # The controller reads one byte of each chunk, only to see that the chunk exists.
            self._respond(206, "0", {"Content-Range": f"bytes {first}-{last}/{size}"})
        elif not path:
            self._fail(500, "DiscardedByTheBenchmark")
        elif first >= size:
            self._fail(416, "InvalidRange")
        else:
            length = min(last + 1, size) - first
            content_range = f"bytes {first}-{first + length - 1}/{size}"
            self._respond(206, headers={"Content-Length": length, "Content-Range": content_range})
            with open(path, "rb") as file:
                self.connection.sendfile(file, first, length)

    def _list(self, prefix, after):
        objects = self.server.objects.copy()
        keys = sorted(key for key in objects if key.startswith(prefix) and key > after)
        page = keys[:PAGE_OBJECTS]
        text = "".join(f"<Contents><Key>{key}</Key><Size>{objects[key][1]}</Size></Contents>" for key in page)
        text += f"<IsTruncated>{str(page != keys).lower()}</IsTruncated>"
        if page != keys:
            text += f"<NextContinuationToken>{page[-1]}</NextContinuationToken>"
        self._respond(200, f"<ListBucketResult>{text}</ListBucketResult>")


class SlowStore(http.server.ThreadingHTTPServer):
    """Serves one bucket on loopback while its context is active. `requests` counts the requests.

    Without `keep_chunks`, it discards uploaded records, so that it does not compete for the brokers' disk.
    Reading them then fails.
    """

    request_queue_size = 1024

    def __init__(self, base, keep_chunks):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        self.directory = base / f"store-{uuid.uuid4().hex}"
        self.keep_chunks = keep_chunks
        self.objects = {}  # Maps each key to a path and a size.
        self.lock = threading.Lock()
        self.requests = 0
        self.commit_refused = None  # If it is an Event, each commit of the journal fails and sets it.
        (self.directory / "credentials").mkdir(parents=True)
        for name, value in CREDENTIALS.items():
            (self.directory / "credentials" / name).write_text(value)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def properties(self):
        return {
            "dohle.object.storage.url": URL,
            "dohle.object.storage.endpoint": self.endpoint,
            "dohle.object.storage.credentials.dir": str(self.directory / "credentials"),
        }

    def chunks(self, kind="chunks"):
        """Returns the sizes of the objects with records by their keys. `kind` may also be "packs"."""
        return {key: size for key, (_, size) in self.objects.copy().items() if f"/{kind}/" in key}

    def download_mb_per_s(self, kind="chunks"):
        """Downloads all chunks or packs in ranges on parallel connections, and returns the throughput."""
        chunks = self.chunks(kind)
        ranges = [(key, at) for key, size in chunks.items() for at in range(0, size, DOWNLOAD_RANGE_BYTES)]

        def download(index):
            buffer, received = bytearray(DOWNLOAD_RANGE_BYTES), 0
            with contextlib.closing(http.client.HTTPConnection(*self.server_address)) as connection:
                for key, at in ranges[index::DOWNLOAD_CONNECTIONS]:
                    connection.request(
                        "GET", f"/bench/{key}", headers={"Range": f"bytes={at}-{at + len(buffer) - 1}"}
                    )
                    received += connection.getresponse().readinto(buffer)
            return received

        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(DOWNLOAD_CONNECTIONS) as pool:
            total = sum(pool.map(download, range(DOWNLOAD_CONNECTIONS)))
        if total != sum(chunks.values()):
            raise Failure(f"The plain download received {total} of {sum(chunks.values())} bytes.")
        return total / 1e6 / (time.monotonic() - began)
