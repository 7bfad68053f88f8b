"""Provides a small share consumer (KIP-932) that sends its requests through wire.py.

It has no thread, so it sends heartbeats only inside poll(). It follows leaders and coordinators when they
move. It supports only plaintext listeners and uncompressed batches.
"""

import collections
import contextlib
import functools
import struct
import time
import uuid

from . import wire
from .process import PATIENCE, Failure
from .scenario import check, eventually

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)  # The types of acknowledgement.
RECORD_LIMIT = 1  # The acquire mode in which a fetch never acquires more than maxRecords.
_GROUP_RESOURCE = 32
_MUST_REJOIN = (25, 110)  # These are UNKNOWN_MEMBER_ID and FENCED_MEMBER_EPOCH.
_COORDINATOR_ERRORS = (14, 15, 16)
_SESSION_ERRORS = (122, 123)
_LEADER_ERRORS = (3, 5, 6, 56, 74, 75, 100)
_CONTROL_BATCH = 0x20

Record = collections.namedtuple("Record", "topic partition offset key value delivery_count")
_protocol = functools.cache(wire.Protocol)


def decode_records(data, headers=False):
    """Returns {offset: (key, value)} for the complete data batches in `data`.

    With `headers`, each tuple also has the list of the record's (name, value) pairs.
    """
    found, batches = {}, wire.Reader(data or b"")

    def signed():
        n = reader.varint()
        return (n >> 1) ^ -(n & 1)

    def sized():
        size = signed()
        return None if size < 0 else reader.take(size)

    while len(batches.data) - batches.at >= 12:
        base, size = struct.unpack(">qi", batches.take(12))
        if batches.at + size > len(batches.data):
            break
        reader = wire.Reader(batches.take(size))
        attributes, count = struct.unpack(">9xh34xi", reader.take(49))
        check(attributes & 7 == 0, f"the batch at offset {base} is compressed")
        for _ in range(0 if attributes & _CONTROL_BATCH else count):
            end = signed() + reader.at
            reader.take(1)
            signed()  # This is the timestamp.
            offset = base + signed()
            found[offset] = sized(), sized()
            if headers:
                found[offset] += ([(sized(), sized()) for _ in range(signed())],)
            reader.at = end
    return found


class ShareConsumer:
    """Acts as one member of a share group. As a context manager, it disconnects on exit without leaving.

    `bootstrap` is a list of host:port pairs with commas between them. The group reads from the latest offset
    unless configure() has changed that before the first poll(). `source` is the consumer's own address.
    """

    def __init__(self, bootstrap, group, topics, client_id="share-consumer", source=None):
        self.group, self.topics, self._client_id, self._source = group, list(topics), client_id, source
        self.member_id, self.member_epoch = uuid.uuid4().hex[:22], 0
        self.assignment = set()  # The (topic id, partition) pairs.
        self.throttle_ms = 0  # The sum of the throttle times of all ShareFetch responses.
        self._bootstrap = [(host, int(port)) for host, port in (a.split(":") for a in bootstrap.split(","))]
        self._connections = {}
        self._session_epochs = {}  # Maps an address to the epoch of the next request in its share session.
        self._session_partitions = {}
        self._names, self._leaders = {}, {}
        self._sources = {}  # Maps (topic, partition) to the topic id and the address that last delivered it.
        self._next_heartbeat_s = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.disconnect()

    def configure(self, **settings):
        """Changes settings of the group, such as auto_offset_reset="earliest", and waits for all brokers."""
        keys = {name: name if name.startswith("errors_") else f"share_{name}" for name in settings}
        wanted = {keys[name].replace("_", "."): str(value) for name, value in settings.items()}
        resource = {"resourceType": _GROUP_RESOURCE, "resourceName": self.group}
        configs = [{"name": name, "value": value} for name, value in wanted.items()]
        response = self._ask_any("IncrementalAlterConfigs", 1, resources=[{**resource, "configs": configs}])
        check(response["responses"][0]["errorCode"] == 0, f"cannot configure {self.group}: {response}")

        def applied(address):
            request = [{**resource, "configurationKeys": list(wanted)}]
            result = self.ask(address, "DescribeConfigs", 4, resources=request)["results"][0]
            return {c["name"]: c["value"] for c in result["configs"]} == wanted

        for broker in self._ask_any("Metadata", 12, topics=[])["brokers"]:
            eventually(lambda b=broker: applied((b["host"], b["port"])), f"{self.group} has {wanted}")
        return self

    def poll(self, max_records=500, max_wait_ms=100):
        """Fetches once from each leader, and returns the acquired Records, or none during a failure."""
        records = []
        with contextlib.suppress(ConnectionError):
            self._heartbeat()
            if not self.assignment <= set(self._leaders):
                self._refresh_metadata()
        for address in sorted({self._leaders.get(place) for place in self.assignment} - {None}):
            if len(records) < max_records:
                with contextlib.suppress(ConnectionError):
                    records += self._fetch(address, max_records - len(records), max_wait_ms)
        return records

    def take(self, count, timeout_s=60):
        """Polls until it has acquired exactly `count` records, and returns them unacknowledged."""
        records = []

        def enough():
            records.extend(self.poll(count - len(records)))
            check(len(records) >= count, f"{len(records)} records have arrived")
            return True

        eventually(enough, f"{self.group} receives {count} records", timeout_s, 0.01)
        return records

    def acknowledge(self, records, kind=ACCEPT):
        """Acknowledges Records, and returns those whose acknowledgement the broker has confirmed."""
        by_partition = collections.defaultdict(list)
        for record in records:
            by_partition[record.topic, record.partition].append(record)
        return [
            record
            for place, some in by_partition.items()
            if self._acknowledge(place, sorted(record.offset for record in some), kind)
            for record in some
        ]

    def offsets(self):
        """Returns {(topic, partition): (start offset, lag)}. Raises Failure if the response has an error."""
        try:
            group = self.ask(
                self._coordinator(),
                "DescribeShareGroupOffsets",
                1,
                groups=[{"groupId": self.group, "topics": None}],
            )["groups"][0]
        except ConnectionError as error:
            raise Failure(str(error)) from None
        partitions = [(t["topicName"], p) for t in group["topics"] for p in t["partitions"]]
        check(
            not group["errorCode"] and not any(p["errorCode"] for _, p in partitions),
            f"DescribeShareGroupOffsets: {group}",
        )
        return {(topic, p["partitionIndex"]): (p["startOffset"], p["lag"]) for topic, p in partitions}

    def leave(self):
        """Closes the share sessions, which releases the acquired records, and leaves the group."""
        for address in list(self._session_epochs):
            with contextlib.suppress(ConnectionError):
                self.ask(address, "ShareAcknowledge", 2, **self._identity(), shareSessionEpoch=-1)

        def left():
            with contextlib.suppress(ConnectionError):
                request = {**self._identity(), "memberEpoch": -1}
                response = self.ask(self._coordinator(), "ShareGroupHeartbeat", 1, **request)
                return response["errorCode"] not in _COORDINATOR_ERRORS

        eventually(left, f"{self.member_id} leaves {self.group}")
        self.member_epoch, self.assignment, self._next_heartbeat_s = 0, set(), 0
        self.disconnect()

    def disconnect(self):
        """Closes the connections, as a crash would."""
        for address in list(self._connections):
            self._drop(address)

    def ask(self, address, api, version, **body):
        """Sends a request to (host, port) and returns the response. Raises ConnectionError without one."""
        try:
            if address not in self._connections:
                self._connections[address] = wire.Connection(
                    address[1], 15 * PATIENCE, address[0], source=self._source
                )
            self._connections[address].send(_protocol().request(api, version, body, 1, self._client_id))
            data = self._connections[address].receive()
        except OSError:
            data = None
        if data is None:
            self._drop(address)
            self._leaders.clear()
            raise ConnectionError(f"{address} did not respond to {api}")
        return _protocol().response(api, version, data)[1]

    def _drop(self, address):
        self._session_epochs.pop(address, None)
        if address in self._connections:
            self._connections.pop(address).close()

    def _ask_any(self, api, version, **body):
        for address in self._bootstrap:
            with contextlib.suppress(ConnectionError):
                return self.ask(address, api, version, **body)
        raise ConnectionError(f"no broker responded to {api}")

    def _identity(self):
        return {"groupId": self.group, "memberId": self.member_id}

    def _coordinator(self):
        found = self._ask_any("FindCoordinator", 3, key=self.group)
        if found["errorCode"]:
            raise ConnectionError(f"FindCoordinator of {self.group}: error {found['errorCode']}")
        return found["host"], found["port"]

    def _heartbeat(self):
        if self.assignment and time.monotonic() < self._next_heartbeat_s:
            return
        response = self.ask(
            self._coordinator(),
            "ShareGroupHeartbeat",
            1,
            **self._identity(),
            memberEpoch=self.member_epoch,
            subscribedTopicNames=self.topics,
        )
        if response["errorCode"] in _MUST_REJOIN:
            self.member_epoch, self.assignment = 0, set()
        elif response["errorCode"] not in _COORDINATOR_ERRORS:
            assert response["errorCode"] == 0, f"ShareGroupHeartbeat: {response}"
            self.member_epoch = response["memberEpoch"]
            self._next_heartbeat_s = time.monotonic() + min(response["heartbeatIntervalMs"] / 1000, 0.5)
            if response["assignment"] is not None:
                topics = response["assignment"]["topicPartitions"]
                self.assignment = {(t["topicId"], index) for t in topics for index in t["partitions"]}

    def _refresh_metadata(self):
        names = [{"name": name} for name in self.topics]
        response = self._ask_any("Metadata", 12, topics=names, allowAutoTopicCreation=False)
        addresses = {b["nodeId"]: (b["host"], b["port"]) for b in response["brokers"]}
        self._names.update({t["topicId"]: t["name"] for t in response["topics"]})
        self._leaders = {
            (t["topicId"], p["partitionIndex"]): addresses[p["leaderId"]]
            for t in response["topics"]
            for p in t["partitions"]
            if p["leaderId"] in addresses
        }

    def _ask_in_session(self, address, api, **body):
        """Returns the response, or None if the share session has ended."""
        epoch = self._session_epochs.get(address, 0)
        response = self.ask(address, api, 2, **self._identity(), shareSessionEpoch=epoch, **body)
        if response["errorCode"] in _SESSION_ERRORS:
            self._session_epochs.pop(address, None)
            return None
        assert response["errorCode"] == 0, f"{api}: {response}"
        self._session_epochs[address] = epoch + 1
        return response

    def _fetch(self, address, max_records, max_wait_ms):
        wanted = {place for place in self.assignment if self._leaders.get(place) == address}
        known = self._session_partitions[address] if address in self._session_epochs else set()
        self._session_partitions[address] = wanted
        response = self._ask_in_session(
            address,
            "ShareFetch",
            maxWaitMs=max_wait_ms,
            minBytes=1,
            maxBytes=1 << 20,
            maxRecords=max_records,
            batchSize=max_records,
            shareAcquireMode=RECORD_LIMIT,
            topics=[
                {"topicId": t, "partitions": [{"partitionIndex": i} for i in indexes]}
                for t, indexes in _by_topic(wanted - known)
            ],
            forgottenTopicsData=[{"topicId": t, "partitions": some} for t, some in _by_topic(known - wanted)],
        )
        if response is None:
            return []
        self.throttle_ms += response["throttleTimeMs"]
        return [
            record
            for topic in response["responses"]
            for partition in topic["partitions"]
            for record in self._acquired(address, topic["topicId"], partition)
        ]

    def _acquired(self, address, topic_id, partition):
        """Returns the acquired Records of one partition, and acknowledges the other offsets as gaps."""
        topic, index = self._names[topic_id], partition["partitionIndex"]
        if partition["errorCode"] in _LEADER_ERRORS:
            self._leaders.pop((topic_id, index), None)
        present = decode_records(partition["records"])
        counts = {
            offset: acquired["deliveryCount"]
            for acquired in partition["acquiredRecords"]
            for offset in range(acquired["firstOffset"], acquired["lastOffset"] + 1)
        }
        if counts:
            self._sources[topic, index] = topic_id, address
        if gaps := sorted(set(counts) - set(present)):
            self._acknowledge((topic, index), gaps, GAP)
        return [Record(topic, index, o, *present[o], count) for o, count in counts.items() if o in present]

    def _acknowledge(self, place, offsets, kind):
        topic_id, address = self._sources[place]
        if address not in self._session_epochs:
            return False
        batches = []
        for offset in offsets:
            if batches and batches[-1]["lastOffset"] == offset - 1:
                batches[-1]["lastOffset"] = offset
            else:
                batches.append({"firstOffset": offset, "lastOffset": offset, "acknowledgeTypes": [kind]})
        partition = {"partitionIndex": place[1], "acknowledgementBatches": batches}
        try:
            response = self._ask_in_session(
                address,
                "ShareAcknowledge",
                isRenewAck=kind == RENEW,
                topics=[{"topicId": topic_id, "partitions": [partition]}],
            )
        except ConnectionError:
            return False
        return response is not None and response["responses"][0]["partitions"][0]["errorCode"] == 0


def _by_topic(places):
    """Groups (topic id, partition) pairs into (topic id, partitions) pairs."""
    return [(t, sorted(i for other, i in places if other == t)) for t in sorted({t for t, _ in places})]
