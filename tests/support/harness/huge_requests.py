"""Generates well-formed requests with huge arrays, or with huge responses, for any API.

The requests are derived from Kafka's schemas, so a new API or a new array field needs no change here.

    protocol = wire.Protocol()
    generator = HugeRequests(protocol, Names(topic="orders", topic_id=topic_id))
    for api, versions in served_apis(protocol, connection).items():
        for path in generator.array_paths(api, versions[-1]):
            connection.send(generator.with_array(api, versions[-1], path, EQUAL))

The requests have their normal effects. DeleteTopics deletes `Names.topic`, and UnregisterBroker unregisters
`Names.broker_id`. A caller that must not damage the cluster passes expendable names and skips such APIs.
"""

import dataclasses
import struct

from . import wire
from .broker import CLUSTER_ID

# All elements are the same, and they name something that exists.
EQUAL = "equal"
# The elements differ in their first identifying field. Numbers count from 0, so the first partitions exist.
DISTINCT = "distinct"
# The elements name the same thing, but differ in their last field. This defeats a comparison of whole
# elements.
SIMILAR = "similar"

_INT32_MAX = 2**31 - 1
_METADATA_TOPIC, _METADATA_TOPIC_ID = "__cluster_metadata", f"{1:032x}"
_QUORUM_APIS = {"BeginQuorumEpoch", "DescribeQuorum", "EndQuorumEpoch", "FetchSnapshot", "Vote"}
_MEMBER_APIS = {"DescribeGroups", "Heartbeat", "LeaveGroup", "SyncGroup"}
_VARIABLE_TYPES = ("string", "uuid", "int32", "int64")
_TOPIC_RESOURCE = 2


@dataclasses.dataclass
class Names:
    """Names the objects that the requests refer to.

    Requests for a missing object only reach an error path.
    """

    topic: str = "huge"
    topic_id: str = "1" * 32
    group: str = "huge-offsets"  # This group has committed offsets and no members.
    joined_group: str = "huge-members"  # `member_id` leads generation 1 of this group.
    member_id: str = ""
    broker_id: int = 1
    broker_epoch: int = -1
    cluster_id: str = CLUSTER_ID
    log_dir: str = ""


def served_apis(protocol, connection):
    """Returns {API name: range of versions} for the APIs that the listener announces and the schemas
    describe.
    """
    connection.send(protocol.request("ApiVersions", 0, {}))
    announced = {
        api["apiKey"]: api for api in protocol.response("ApiVersions", 0, connection.receive())[1]["apiKeys"]
    }
    served = {}
    for name, message in sorted(protocol.requests.items()):
        if (api := announced.get(message.key)) and message.versions:
            served[name] = range(
                max(api["minVersion"], message.versions[0]), min(api["maxVersion"], message.versions[-1]) + 1
            )
    return served


class HugeRequests:
    """Builds requests as bytes without the length prefix, ready for wire.Connection.send()."""

    def __init__(self, protocol, names, for_controller=False):
        """Creates a generator.

        With `for_controller`, Fetch reads the metadata log, as on a controller listener.
        """
        self._protocol, self._names, self._for_controller = protocol, names, for_controller
        self._batch = wire.batch([wire.record(0, b"key", b"value")], timestamp=-1)

    def array_paths(self, api, version):
        """Returns the path of every array in the request, for example ("topics", "partitions")."""

        def below(message_struct, prefix):
            for field in _fields(message_struct, version):
                if field.array:
                    yield (*prefix, field.name)
                if field.struct:
                    yield from below(field.struct, (*prefix, field.name))

        return list(below(self._protocol.requests[api].struct, ()))

    def with_array(self, api, version, path, kind, count=100_000):
        """Returns a request whose array at `path` has `count` elements of `kind`.

        Other arrays have one or none.
        """
        body = self._body(api, version, path)
        parent, message_struct = body, self._protocol.requests[api].struct
        for name in path[:-1]:
            field = _field(message_struct, name)
            parent, message_struct = parent[name][0] if field.array else parent[name], field.struct
        field = _field(message_struct, path[-1])
        parent[field.name] = _repeat(field, version, parent[field.name][0], kind, count)
        return self._protocol.request(api, version, body)

    def with_extreme_values(self, api, version):
        """Yields (field name, request) for the longest and the empty string, and for the limits of each
        integer.
        """
        longest = "x" * 32767
        extremes = {
            "string": ("", longest),
            **{f"int{bits}": (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) for bits in (8, 16, 32, 64)},
        }

        def below(message_struct, path):
            for field in _fields(message_struct, version):
                if field.struct:
                    yield from below(field.struct, (*path, field))
                for value in extremes.get(field.element, ()):
                    parent = body = self._body(api, version, tuple(step.name for step in path))
                    for step in path:
                        parent = parent[step.name][0] if step.array else parent[step.name]
                    parent[field.name] = [value] if field.array else value
                    yield field.name, self._protocol.request(api, version, body)

        yield (
            "clientId",
            self._protocol.request(api, version, self._body(api, version, ()), client_id=longest),
        )
        yield from below(self._protocol.requests[api].struct, ())

    def for_everything(self, api, version):
        """Returns requests that ask for all objects.

        Depending on the API, a null or an empty array means "all".
        """
        bodies = [self._body(api, version, ())]
        for field in _fields(self._protocol.requests[api].struct, version):
            if field.array:
                bodies.append({**bodies[0], field.name: []})
                if field.nullable(version):
                    bodies.append({**bodies[0], field.name: None})
        return [self._protocol.request(api, version, body) for body in bodies]

    def _body(self, api, version, path):
        return self._struct_value(api, version, self._protocol.requests[api].struct, path, parent=None)

    def _struct_value(self, api, version, message_struct, path, parent):
        value = {}
        for field in _fields(message_struct, version):
            on_path = path[:1] == (field.name,)
            if not on_path and _is_better_left_out(field, version, parent):
                value[field.name] = None if field.nullable(version) else field.default()
                continue
            if field.struct:
                element = self._struct_value(
                    api, version, field.struct, path[1:] if on_path else (), field.name
                )
            else:
                element = self._scalar(api, field, parent)
            value[field.name] = [element] if field.array else element
        return value

    def _scalar(self, api, field, parent):
        """Returns a value that passes the broker's early checks, so that the request reaches the expensive
        code.
        """
        names = self._names
        reads_metadata_log = api in _QUORUM_APIS or (api == "Fetch" and self._for_controller)
        topic = (
            _METADATA_TOPIC if reads_metadata_log else "new-topic" if api == "CreateTopics" else names.topic
        )
        group = names.joined_group if api in _MEMBER_APIS else names.group
        if field.name == "name":
            return {"configs": "retention.ms", "listeners": "CONTROLLER", "features": "metadata.version"}.get(
                parent, topic
            )
        known = {
            **dict.fromkeys(("topic", "topicName", "topicNames", "resourceName"), topic),
            **dict.fromkeys(("groupId", "groups", "groupsNames", "coordinatorKeys"), group),
            **dict.fromkeys(("brokerIds", "replicas", "newIsr", "voterId", "controllerId"), names.broker_id),
            **dict.fromkeys(("maxBytes", "partitionMaxBytes", "responsePartitionLimit"), _INT32_MAX),
            **dict.fromkeys(("numPartitions", "replicationFactor", "replicaId"), -1),
            **dict.fromkeys(("timeoutMs", "rebalanceTimeoutMs"), 1000),
            "brokerId": names.broker_id + 1000 if api == "BrokerRegistration" else names.broker_id,
            "topicId": _METADATA_TOPIC_ID if reads_metadata_log else names.topic_id,
            "memberId": names.member_id if api in _MEMBER_APIS else "",
            "acks": -1,
            "brokerEpoch": names.broker_epoch,
            "clusterId": names.cluster_id,
            "configurationKeys": "retention.ms",
            "feature": "metadata.version",
            "generationId": 1,
            "host": "localhost",
            "path": names.log_dir,
            "port": 1,
            "records": self._batch,
            "resourceType": _TOPIC_RESOURCE,
            "resourceTypes": _TOPIC_RESOURCE,
            "sessionTimeoutMs": 60_000,
            "statesFilter": "Empty",
            "typesFilter": "classic",
            "value": "86400000",
            "clientSoftwareName": "huge",
            "clientSoftwareVersion": "1",
            "protocolType": "huge",
        }
        value = known.get(field.name)
        if value is not None and isinstance(value, (str, bytes)) == (
            field.element in ("string", "uuid", "records")
        ):
            return value
        if field.element == "bool" and field.name.startswith("include"):
            return True
        return {"string": "x", "uuid": "1" * 32}.get(field.element, 0) if field.array else field.default()


def _fields(message_struct, version):
    return [field for field in message_struct.fields if field.present(version)]


def _field(message_struct, name):
    return next(field for field in message_struct.fields if field.name == name)


def _is_better_left_out(field, version, parent):
    """Returns whether a value in this field would narrow the response or make the request fail early."""
    if field.array:
        return field.name.endswith(("Filter", "Filters")) or (
            parent is not None and field.name in ("configurationKeys", "assignments")
        )
    return (field.struct is not None and field.nullable(version)) or field.name in (
        "transactionalId",
        "groupInstanceId",
    )


def _repeat(field, version, element, kind, count):
    """Returns `count` variations of `element`.

    Only two are encoded from the schema, and the others are spliced.
    """
    varied = field
    if field.struct:
        candidates = [
            inner
            for inner in _fields(field.struct, version)
            if inner.type in _VARIABLE_TYPES and not inner.tagged(version)
        ]
        if kind == SIMILAR:
            candidates = candidates[1:][-1:]
        varied = candidates[0] if candidates else None
    if (
        kind == EQUAL
        or (kind == SIMILAR and not field.struct)
        or varied is None
        or varied.element not in _VARIABLE_TYPES
    ):
        return wire.EncodedArray(count, field.write_element(element, version) * count)

    # The two probes differ in every byte of the variable part, which shows where that part is.
    probes, encode = {
        "string": (("n0000000", "n1111111"), lambda n: b"%07d" % n),
        "uuid": (("7" * 24 + "0" * 8, "7" * 24 + "f" * 8), struct.Struct(">i").pack),
        "int32": ((0, -1), struct.Struct(">i").pack),
        "int64": ((0, -1), struct.Struct(">q").pack),
    }[varied.element]
    first, second = (
        field.write_element({**element, varied.name: probe} if field.struct else probe, version)
        for probe in probes
    )
    start = next(at for at, (a, b) in enumerate(zip(first, second)) if a != b)
    before, after = first[:start], first[start + len(encode(0)) :]
    return wire.EncodedArray(count, before + (after + before).join(map(encode, range(count))) + after)
