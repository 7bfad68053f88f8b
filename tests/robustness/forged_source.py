"""Plays a Kafka cluster of one broker whose responses a test dictates, as the source of a link."""

import collections
import dataclasses
import struct
import time
import uuid

from harness import wire
from robustness.tenants.forged_broker import Server

# The newest version of each API that the source serves.
_VERSIONS = {
    "ApiVersions": 3,
    "DescribeConfigs": 4,
    "DescribeGroups": 5,
    "Fetch": 12,
    "FindCoordinator": 3,
    "ListGroups": 4,
    "ListOffsets": 6,
    "Metadata": 12,
    "OffsetFetch": 7,
}
_NODE, _UNKNOWN_TOPIC, _EARLIEST = 1, 3, -2


@dataclasses.dataclass
class Topic:
    """Describes a topic with one partition.

    `log` lists (next offset, batch). The source serves each batch to every fetch below that offset, whatever
    the batch's header says. `fetched` replaces fields of the partition in Fetch responses.
    """

    log: list = dataclasses.field(default_factory=list)
    settings: dict = dataclasses.field(default_factory=dict)
    fetched: dict = dataclasses.field(default_factory=dict)
    id: str = dataclasses.field(default_factory=lambda: uuid.uuid4().hex)

    def end(self):
        return self.log[-1][0] if self.log else 0

    def append(self, count=3):
        """Appends a valid batch, and returns self."""
        records = [wire.record(i, b"k", b"v") for i in range(count)]
        batch = wire.batch(records, int(time.time() * 1000), base_offset=self.end(), leader_epoch=0)
        self.log.append((self.end() + count, batch))
        return self


class ForgedSource:
    """Serves `topics` ({name: Topic}) and `groups` ({name: {topic: fields of OffsetFetch}}) until close().

    `forged` maps the name of an API to a function that takes the honest response and the version. It returns
    another response, or bytes that replace the whole frame. `requests` counts the requests of each API.
    """

    def __init__(self):
        self.topics, self.groups, self.forged = {}, {}, {}
        self.requests = collections.Counter()
        self.protocol = wire.Protocol()
        self._apis = {self.protocol.requests[api].key: api for api in _VERSIONS}
        self._server = Server(("127.0.0.1", 0), self._serve)
        self._address = {"host": "127.0.0.1", "port": self._server.server_address[1]}
        self.bootstrap = "{host}:{port}".format(**self._address)

    def close(self):
        self._server.shutdown()
        self._server.server_close()

    def _serve(self, received, send):
        while len(prefix := received.read(4)) == 4:
            reader = wire.Reader(received.read(int.from_bytes(prefix, "big")))
            key, version, correlation, client_id_size = struct.unpack(">hhih", reader.take(10))
            api = self._apis[key]
            schema = self.protocol.responses[api]
            reader.take(max(client_id_size, 0) + schema.flexible(version))
            request = self.protocol.requests[api].struct.read(reader, version)
            response = getattr(self, f"_{api}")(request)
            response = self.forged.get(api, lambda honest, _: honest)(response, version)
            if not isinstance(response, bytes):
                tags = b"\0" * (schema.flexible(version) and api != "ApiVersions")
                body = tags + schema.struct.write(response, version)
                response = struct.pack(">ii", len(body) + 4, correlation) + body
            self.requests[api] += 1
            send(response)

    def _ApiVersions(self, _):
        return {"apiKeys": [{"apiKey": k, "maxVersion": _VERSIONS[api]} for k, api in self._apis.items()]}

    def _Metadata(self, request):
        topics = dict(self.topics)
        names = topics if request["topics"] is None else [topic["name"] for topic in request["topics"]]
        partitions = [{"leaderId": _NODE, "leaderEpoch": 0, "replicaNodes": [_NODE], "isrNodes": [_NODE]}]
        return {
            "brokers": [{"nodeId": _NODE, **self._address}],
            "clusterId": "forged",
            "controllerId": _NODE,
            "topics": [
                {"name": name, "topicId": topics[name].id, "partitions": partitions}
                if name in topics
                else {"name": name, "errorCode": _UNKNOWN_TOPIC}
                for name in names
            ],
        }

    def _DescribeConfigs(self, request):
        def described(name):
            settings = self.topics.get(name, Topic()).settings
            configs = [{"name": key, "value": value} for key, value in settings.items()]
            return {"resourceType": 2, "resourceName": name, "configs": configs}

        return {"results": [described(resource["resourceName"]) for resource in request["resources"]]}

    def _Fetch(self, request):
        def fetched(topic, wanted):
            log = list(topic.log)
            end = log[-1][0] if log else 0
            return {
                "partitionIndex": wanted["partition"],
                "highWatermark": end,
                "lastStableOffset": end,
                "logStartOffset": 0,
                "records": b"".join(batch for following, batch in log if following > wanted["fetchOffset"]),
                **topic.fetched,
            }

        time.sleep(0.1)  # A real broker also delays a fetch that finds no records.
        return {
            "responses": [
                {
                    "topic": t["topic"],
                    "partitions": [fetched(self.topics.get(t["topic"], Topic()), p) for p in t["partitions"]],
                }
                for t in request["topics"]
            ]
        }

    def _ListOffsets(self, request):
        def listed(name, wanted):
            offset = 0 if wanted["timestamp"] == _EARLIEST else self.topics.get(name, Topic()).end()
            return {"partitionIndex": wanted["partitionIndex"], "offset": offset}

        return {
            "topics": [
                {"name": t["name"], "partitions": [listed(t["name"], p) for p in t["partitions"]]}
                for t in request["topics"]
            ]
        }

    def _FindCoordinator(self, _):
        return {"nodeId": _NODE, **self._address}

    def _ListGroups(self, _):
        state = {"protocolType": "consumer", "groupState": "Empty"}
        return {"groups": [{"groupId": name, **state} for name in list(self.groups)]}

    def _DescribeGroups(self, request):
        return {"groups": [{"groupId": name, "groupState": "Empty"} for name in request["groups"]]}

    def _OffsetFetch(self, request):
        offsets = self.groups.get(request["groupId"], {})
        return {"topics": [{"name": name, "partitions": [fields]} for name, fields in offsets.items()]}
