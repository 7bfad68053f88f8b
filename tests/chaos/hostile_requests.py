"""Generates random requests for every API from Apache Kafka's schemas.

A broker without authentication executes any administrative or inter-broker request. The generator therefore
names only its own topics and groups, and never the id of a real node. Within these rules, every field gets
small, extreme or very long values.
"""

import re
import time

from harness import wire

OWN_TOPICS = ["zz-hostile-a", "zz-hostile-b"]
_OWN_NAMES = [*OWN_TOPICS, "zz-hostile-c", "", "zz\nline", "z" * 250, "z" * 32767]
_TOPIC_SETTINGS = ["retention.ms", "cleanup.policy", "max.message.bytes", "compression.type", "zz.unknown"]
_SETTING_VALUES = ["60000", "-1", "compact", "delete,compact", "zstd", "9" * 30, "", "z" * 32767]
_NODE_ID = re.compile(r"(broker|replica|voter|leader|candidate|controller)Id$")
_UNKNOWN_NODE_IDS = [-1, 0, 77, 2**31 - 1]
_BITS = {"int8": 8, "int16": 16, "int32": 32, "int64": 64}
# A changed byte in any other request could produce the id of a real node, or a huge number of partitions.
_MAY_CHANGE_BYTES = {
    "Produce",
    "ListOffsets",
    "OffsetCommit",
    "OffsetFetch",
    "FindCoordinator",
    "JoinGroup",
    "Heartbeat",
    "LeaveGroup",
    "SyncGroup",
    "DescribeGroups",
    "DeleteGroups",
    "DescribeConfigs",
    "DeleteRecords",
}
_QUORUM_APIS = {"Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "DescribeQuorum", "FetchSnapshot", "Fetch"}


class HostileRequests:
    """Generates requests for one listener. `apis` maps each API that the listener serves to its versions."""

    def __init__(self, protocol, apis, cluster_id, rng):
        self._protocol, self._apis, self._cluster_id, self._rng = protocol, apis, cluster_id, rng

    def well_formed(self, api=None):
        """Returns a request that can be decoded, without its size prefix."""
        api = api or self._rng.choice(sorted(self._apis))
        version = self._rng.choice(self._apis[api])
        body = self._struct(api, self._protocol.requests[api].struct, version)
        client_id = "z" * 32767 if self._rng.random() < 0.02 else "hostile"
        return self._protocol.request(api, version, body, client_id=client_id)

    def damaged(self):
        """Returns a request that is truncated, or in which a byte after the API key and version is
        changed.
        """
        api = self._rng.choice(sorted(self._apis))
        request = bytearray(self.well_formed(api))
        if api in _MAY_CHANGE_BYTES:
            request[self._rng.randrange(4, len(request))] = self._rng.randrange(256)
            return bytes(request)
        return bytes(request[: self._rng.randrange(len(request))])

    def _struct(self, api, struct, version):
        return {
            field.name: self._field(api, field, version) for field in struct.fields if field.present(version)
        }

    def _field(self, api, field, version):
        # A null list of partitions would start elections in the topics of the other clients.
        if field.nullable(version) and api != "ElectLeaders" and self._rng.random() < 0.2:
            return None
        if field.array:
            return [self._value(api, field, version) for _ in range(self._rng.choice([0, 1, 1, 1, 2]))]
        return self._value(api, field, version)

    def _value(self, api, field, version):
        choice = self._rng.choice
        if field.struct:
            return self._struct(api, field.struct, version)
        if _NODE_ID.search(field.name):
            return choice(_UNKNOWN_NODE_IDS)
        if field.element in _BITS:
            limit = 2 ** (_BITS[field.element] - 1)
            return choice([0, 0, 0, 1, 2, -1, -1, -limit, limit - 2, limit - 1])
        if field.element == "string":
            return self._string(api, field.name)
        if field.element == "records":
            records = [wire.record(0, b"key", b"value")]
            return wire.batch(
                records,
                int(time.time() * 1000),
                producer_id=choice([-1, -1, 2**62]),
                producer_epoch=0,
                base_sequence=choice([0, 1, 2**31 - 1]),
                attributes=choice([0, 0, 0, 1, 16, 32]),
            )
        return choice(
            {
                "bool": [False, True],
                "uint16": [0, 65535],
                "float64": [0.0, -1.0, float("nan")],
                "uuid": ["0" * 32, "7" * 32],
                "bytes": [b"", bytes(10), b"\xff" * 1000],
            }[field.element]
        )

    def _string(self, api, name):
        if name == "clusterId":
            return self._cluster_id
        if api in _QUORUM_APIS and name in ("topicName", "topic", "name") and self._rng.random() < 0.7:
            return "__cluster_metadata"
        if "Configs" in api and name in ("name", "value"):
            return self._rng.choice(_TOPIC_SETTINGS if name == "name" else _SETTING_VALUES)
        if name == "resourceName":
            return self._rng.choice(OWN_TOPICS)  # An empty name would mean the defaults of all brokers.
        return self._rng.choice(OWN_TOPICS if self._rng.random() < 0.7 else _OWN_NAMES)
