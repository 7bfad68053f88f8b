"""Plays the Pods of a tenant who has replaced the broker's image with a hostile program.

It runs in a process of its own, so that it does not slow down the test's API server. The arguments are a
Behaviour as JSON, and one loopback address for each Cluster.
"""

import collections
import contextlib
import functools
import json
import random
import socketserver
import struct
import sys
import threading
import time

from harness import wire

KAFKA_PORT, METRICS_PORT = (
    9092,
    9404,
)  # The operator dictates the second one, so each Pod has its own address.
KAFKA_BEHAVIOURS = ("silent", "announces", "drips", "extreme", "large", "large", "growing")
PAGE_BEHAVIOURS = ("silent", "topics", "groups", "chunked")
_SERIAL = "@serial@"  # Each copy of an element has another number in its place.
_EXTREMES = {"int8": 1 << 7, "int16": 1 << 15, "uint16": 1 << 15, "int32": 1 << 31, "int64": 1 << 63}

# `size` is the approximate number of bytes of a large response.
Behaviour = collections.namedtuple("Behaviour", "kafka page size seed")


@functools.cache
def _protocol():
    return wire.Protocol()


@functools.lru_cache(maxsize=32)
def _copies(element, size, first=0):
    """Returns the number and the bytes of copies of `element` that take about `size` bytes."""
    parts = element.split(_SERIAL.encode())
    count = size // len(element) + 1
    if len(parts) == 1:
        return count, element * count
    return count, b"".join((b"%08d" % (i % 10**8)).join(parts) for i in range(first, first + count))


class _Drawer:
    """Draws a message from its schema. One path of arrays is large, and the rest is mostly plausible."""

    def __init__(self, rng, behaviour, version, facts, first):
        self.rng, self.behaviour, self.version, self.facts, self.first = rng, behaviour, version, facts, first

    def struct(self, schema, size=0, copied=False):
        fields = [field for field in schema.fields if field.present(self.version)]
        arrays = [field for field in fields if field.array]
        large = size and arrays and self.rng.choice(arrays + arrays[-1:] * 2)
        return {field.name: self._field(field, size if field is large else 0, copied) for field in fields}

    def _field(self, field, size, copied):
        if not field.array:
            return self._one(field, 0, copied, 0)
        nested = field.struct and any(inner.array for inner in field.struct.fields)
        if not size or (nested and self.rng.random() < 0.4):
            return [self._one(field, size if i == 0 else 0, copied, i) for i in range(3)]
        element = field.write_element(self._one(field, 0, True, 0), self.version)
        return wire.EncodedArray(*_copies(element, size, self.first))

    def _one(self, field, size, copied, index):
        if field.struct:
            drawn = self.struct(field.struct, size, copied)
            ids = ("nodeId", "brokerId", "replicaId", "partitionIndex")
            return drawn | {name: index for name in ids if drawn.get(name) == 0}
        if field.name == "host" and copied:
            return f"127.0.0.1 {_SERIAL}"  # It is not a valid name, so no lookup leaves this machine.
        if field.name in self.facts:
            return self.facts[field.name]
        if field.element in _EXTREMES:
            limit = _EXTREMES[field.element]
            odd = self.behaviour.kafka == "extreme" and self.rng.random() < 0.1
            return (
                self.rng.choice([limit - 1, 7, 0 if field.element == "uint16" else -limit]) if odd else index
            )
        text = _SERIAL if copied else f"name-{self.rng.randrange(3)}"
        simple = {"string": text, "bool": False, "float64": 1.0, "uuid": f"{self.rng.getrandbits(128):032x}"}
        return simple.get(field.element, b"")


@functools.lru_cache(maxsize=64)
def _page(kind, size):
    topics = f'dohle_partition_bytes_in_total{{topic="{_SERIAL}",partition="0"}} 1\n'
    groups = f'dohle_consumergroup_start_offset{{consumergroup="{_SERIAL}",topic="t",partition="0"}} 1\n'
    body = _copies((groups if kind == "groups" else topics).encode(), size)[1]
    if kind == "chunked":
        return b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%b" % (len(body) + 1, body)
    return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)


class Server(socketserver.ThreadingTCPServer):
    """Calls serve(file, send) for each connection, in a thread of its own."""

    daemon_threads = allow_reuse_address = True
    request_queue_size = 128

    def __init__(self, address, serve):
        super().__init__(address, None)
        self.serve = serve
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, _address):
        with contextlib.suppress(OSError), request.makefile("rb") as received:
            self.serve(received, request.sendall)
            while received.read1():  # It keeps the connection open.
                pass


class _Broker:
    def __init__(self, host, behaviour):
        self.host, self._behaviour = host, behaviour
        self._responses, self._repeated = 0, {}
        Server((host, KAFKA_PORT), self._kafka)
        Server((host, METRICS_PORT), self._http)

    def _http(self, received, send):
        if received.readline() and self._behaviour.page != "silent":
            send(_page(self._behaviour.page, self._behaviour.size))

    def _kafka(self, received, send):
        kind = self._behaviour.kafka
        while kind != "silent" and len(prefix := received.read(4)) == 4:
            key, version, correlation = struct.unpack_from(
                ">hhi", received.read(int.from_bytes(prefix, "big"))
            )
            if kind in ("announces", "drips") and key != _protocol().requests["ApiVersions"].key:
                send(struct.pack(">i", min(self._behaviour.size * 4, 64 << 20)))
                while kind == "drips":
                    time.sleep(0.5)
                    send(b"\0")
                return
            body = self._repeated.get((key, version)) or self._response(key, version)
            if kind == "large":
                self._repeated[key, version] = body
            send(struct.pack(">ii", len(body) + 4, correlation) + body)

    def _response(self, key, version):
        api, schema = next(item for item in _protocol().responses.items() if item[1].key == key)
        if api == "ApiVersions":
            served = [
                {"apiKey": message.key, "minVersion": message.versions[0], "maxVersion": message.versions[-1]}
                for message in _protocol().requests.values()
                if message.versions
            ]
            return schema.struct.write({"apiKeys": served}, version)
        behaviour = self._behaviour
        self._responses += 1
        repeats = behaviour.kafka == "large"  # Other brokers invent new names for each response.
        rng = random.Random(f"{behaviour.seed} {api} {repeats or self._responses}")
        size = {"large": behaviour.size // 4, "growing": 100_000}.get(behaviour.kafka, 0) * (
            rng.random() < 0.6
        )
        facts = {
            "errorCode": 0,
            "host": self.host,
            "port": KAFKA_PORT,
            "clusterId": self.host.replace(".", "").ljust(22, "A"),
        }
        drawer = _Drawer(rng, behaviour, version, facts, 0 if repeats else self._responses * 10_000)
        return b"\0" * schema.flexible(version) + schema.struct.write(
            drawer.struct(schema.struct, size), version
        )


if __name__ == "__main__":
    for address in sys.argv[2:]:
        _Broker(address, Behaviour(*json.loads(sys.argv[1])))
    _protocol()
    print("listening", flush=True)
    sys.stdin.read()
