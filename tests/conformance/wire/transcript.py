"""Sends requests to a broker and records the exchange as text, masking the values that differ
between runs.
"""

import copy
import json
import re
import struct
import time

from harness import wire
from harness.process import PATIENCE

_TIMEOUT_S = 60 * PATIENCE  # No scenario expects silence, so this timeout only detects a hang.
_TRANSACTIONAL_ID_NOT_FOUND = 105

# These numbers depend on the time or on the order of the scenarios.
_HIDDEN_NUMBERS = {
    "port": "<port>",
    "throttleTimeMs": "<ms>",
    "finalizedFeaturesEpoch": "<epoch>",
    "logAppendTimeMs": "<time>",
    "brokerEpoch": "<epoch>",
    "highWatermarkTime": "<time>",
    "totalBytes": "<bytes>",
    "usableBytes": "<bytes>",
    "lastFetchTimestamp": "<time>",
    "lastCaughtUpTimestamp": "<time>",
    "sessionId": "<session>",
}
_NAMED = {
    "topicId": "topic id",
    "memberId": "member",
    "leader": "member",
    "producerId": "producer",
    "clusterId": "cluster",
    "replicaDirectoryId": "directory",
    "voterDirectoryId": "directory",
}


# The timestamp of all produced records. A fixed value makes their bytes and checksums the same in every run.
# Retention is disabled, so the broker keeps such old records.
RECORD_TIME = 1_700_000_000_000


class Transcript:
    def __init__(self, protocol, broker, port=None, source=None):
        """`port` selects another listener than the broker's, and `source` the address of the client."""
        self.protocol = protocol
        self.lines = []
        self._port = port or broker.port
        self._source = source
        self.unordered = _UNORDERED  # The names of the lists that are sorted before they are recorded.
        self._log_directory = str(broker.data)
        self._connection = None
        # For each kind of id, maps a value to the placeholder that it got when it first appeared.
        self._names = {}
        self._correlation_id = 0
        self.now = RECORD_TIME
        self._clock = int(time.time() * 1000)

    def close(self):
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def on_new_connection(self):
        """Returns a transcript that has its own connection, but shares this one's lines and placeholders."""
        other = copy.copy(self)
        other._connection = None
        return other

    def name_topic_ids(self, ids):
        """Assigns the placeholders of these topic ids now, so that they do not depend on the later
        responses.
        """
        for topic_id in ids:
            self._name("topic id", topic_id)

    def restart_numbering(self, kind, first):
        """Forgets the placeholders of one kind of id, and gives the number 1 to the id `first`."""
        self._names.pop(kind, None)
        self._name(kind, first)

    def note(self, text):
        self.lines.append(f"# {text}")

    def versions(self, api):
        return self.protocol.versions(api)

    def ask(self, api, version, hide=(), quiet=False, body=None, client_id="wire", hide_request=(), **fields):
        """Sends a request, records it with its response, and returns the decoded response.

        Returns None if the connection is closed or the response is malformed. `hide` names the response
        fields that the scenario cannot compare, and `hide_request` names such fields of the request. With
        `quiet`, a normal exchange is not recorded.
        """
        body = {**(body or {}), **fields}
        self._correlation_id += 1
        data = self.protocol.request(api, version, body, self._correlation_id, client_id)
        answer = self.exchange(data)
        value = None
        if client_id != "wire":
            self.lines.append(f"# as client {client_id}")
        if not quiet:
            self.lines.append(f"> {api} {version} {self.text(body, hide_request)}")
        if answer is None:
            if not quiet:
                self.lines.append("< closed")
            return None
        try:
            correlation_id, value = self.protocol.response(api, version, answer)
            if correlation_id != self._correlation_id:
                self.lines.append(f"< correlation id {correlation_id}")
        except (wire.Malformed, UnicodeDecodeError) as error:
            self.lines.append(f"< malformed ({error}): {answer.hex()}")
            return None
        if not quiet:
            self.lines.append(f"< {self.text(value, hide)}")
        return value

    def exchange(self, data, frame=True):
        """Sends bytes and returns the response's bytes, or None if the broker disconnects or times out."""
        if self._connection is None:
            self._connection = wire.Connection(self._port, _TIMEOUT_S, source=self._source)
        try:
            if frame:
                self._connection.send(data)
            else:
                self._connection.send_raw(data)
            answer = self._connection.receive()
        except TimeoutError:
            self.lines.append("< silence")
            answer = None
        except ConnectionError:
            answer = None
        if answer is None:
            self.close()
        return answer

    def send_only(self, api, version, **fields):
        """Sends and records a request that has no response, such as Produce with acks=0."""
        self._correlation_id += 1
        if self._connection is None:
            self._connection = wire.Connection(self._port, _TIMEOUT_S, source=self._source)
        self._connection.send(self.protocol.request(api, version, fields, self._correlation_id))
        self.lines.append(f"> {api} {version} {self.text(fields, ())} (no answer)")

    def raw(self, what, data, frame=True):
        """Sends bytes that are not a valid request.

        Records the description `what` and the response's bytes.
        """
        self.lines.append(f"> {what}")
        answer = self.exchange(data, frame)
        port = struct.pack(">i", self._port).hex()
        self.lines.append("< closed" if answer is None else f"< {answer.hex().replace(port, '<port>')}")

    def settle(self, api, version, done, **fields):
        """Repeats a request until done(response) is true, and returns that response, without recording it.

        This waits for changes that take effect after their own response. A timeout is recorded and returns
        None.
        """
        end = time.monotonic() + _TIMEOUT_S
        while time.monotonic() < end:
            answer = self.ask(api, version, quiet=True, **fields)
            if answer is not None and done(answer):
                return answer
            time.sleep(0.01)
        self.lines.append(f"# {api} does not settle")
        return None

    def await_group_coordinator(self):
        """Makes the broker create __consumer_offsets, and waits until it has loaded all three partitions."""
        for group in ("a", "b", "c"):  # Each of these names belongs to a different partition.
            self.settle("FindCoordinator", 3, lambda a: a["errorCode"] == 0, key=group, keyType=0)
            self.settle("OffsetFetch", 7, lambda a: a["errorCode"] == 0, groupId=group, topics=None)

    def await_transaction_coordinator(self):
        """Makes the broker create __transaction_state, and waits until it has loaded it and has
        producer ids.
        """
        for key in ("a", "b", "c"):  # Each of these names belongs to a different partition.
            self.settle("FindCoordinator", 3, lambda a: a["errorCode"] == 0, key=key, keyType=1)
            self.settle(
                "DescribeTransactions",
                0,
                lambda a: a["transactionStates"][0]["errorCode"] == _TRANSACTIONAL_ID_NOT_FOUND,
                transactionalIds=[key],
            )
        self.settle("InitProducerId", 4, lambda a: a["errorCode"] == 0, transactionalId=None)

    def await_leaders(self, name, partitions):
        self.settle(
            "ListOffsets",
            7,
            lambda a: all(p["errorCode"] == 0 for t in a["topics"] for p in t["partitions"]),
            replicaId=-1,
            topics=[
                {
                    "name": name,
                    "partitions": [{"partitionIndex": p, "timestamp": -1} for p in range(partitions)],
                }
            ],
        )

    def topic(self, name, partitions=1, configs=()):
        """Creates a topic, waits until its leaders respond, and returns its id."""
        self.ask(
            "CreateTopics",
            7,
            quiet=True,
            timeoutMs=10000,
            topics=[
                {
                    "name": name,
                    "numPartitions": partitions,
                    "replicationFactor": 1,
                    "configs": [{"name": k, "value": v} for k, v in configs],
                }
            ],
        )
        self.await_leaders(name, partitions)
        answer = self.settle(
            "Metadata", 12, lambda a: a["topics"][0]["errorCode"] == 0, topics=[{"name": name}]
        )
        self.lines.append(f"# topic {name}, {partitions} partitions {dict(configs) or ''}".rstrip())
        return answer["topics"][0]["topicId"]

    def text(self, value, hide=()):
        """Returns a decoded value as it appears in the transcript."""
        return json.dumps(self._masked(value, hide, ""), ensure_ascii=False, separators=(", ", ": "))

    def _masked(self, value, hide, key):
        if key in hide:
            return "<hidden>"
        if key == "documentation" and value:
            return "<text>"
        if isinstance(value, dict):
            return {k: self._masked(v, hide, k) for k, v in value.items()}
        if isinstance(value, list):
            masked = [self._masked(v, hide, key) for v in value]
            return (
                sorted(masked, key=str)
                if all(isinstance(v, dict) for v in value) and key in self.unordered
                else masked
            )
        if isinstance(value, bytes):
            return f"{len(value)} bytes {value.hex() if len(value) < 5000 else value[:100].hex() + '…'}"
        if isinstance(value, bool) or value is None:
            return value
        if isinstance(value, int):
            if key in _HIDDEN_NUMBERS and value >= 0:
                return _HIDDEN_NUMBERS[key]
            if key in ("producerId", "v3AndBelowProducerId") and value >= 0:
                return self._name("producer", value)
            if abs(value - self._clock) < 3_600_000:
                return "<now>"
            return value
        if isinstance(value, str):
            if key in _NAMED and value and value.strip("0"):
                return self._name(_NAMED[key], value)
            return self._words(value)
        return value

    def _name(self, kind, value):
        names = self._names.setdefault(kind, {})
        return names.setdefault(value, f"<{kind} {len(names) + 1}>")

    def _words(self, text):
        """Masks the ids, ports, times and paths inside a message text."""
        text = text.replace(f":{self._port}", ":<port>")
        for kind in ("member", "topic id"):
            for value, name in self._names.get(kind, {}).items():
                text = text.replace(str(value), name)
        text = re.sub(r"within \[-?\d+, \d+\]", "within [<time>, <time>]", text)
        return text.replace(self._log_directory, "<log dir>")


# The order of these lists has no meaning, and it differs between runs of the same broker.
_UNORDERED = {
    "topics",
    "partitions",
    "apiKeys",
    "supportedFeatures",
    "finalizedFeatures",
    "groups",
    "responses",
    "configs",
    "results",
    "configSynonyms",
    "synonyms",
    "partitionResponses",
    "members",
    "entity",
}
