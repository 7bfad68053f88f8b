"""Sends the requests of a transactional producer through a Transcript, in any version and with any ids."""

import struct
import time

from harness import wire
from harness.scenario import check

# The versions that clients use without and with transaction.version 2 (KIP-890).
OLD, NEW = (
    {"Produce": 11, "TxnOffsetCommit": 4, "EndTxn": 4},
    {"Produce": 12, "TxnOffsetCommit": 5, "EndTxn": 5},
)
TRANSACTIONAL, _CONTROL = 0x10, 0x20  # These are bits in the attributes of a batch.
MAX_TIMEOUT_MS = 900_000
_BATCH_HEADER = struct.Struct(">qiibIhiqqqhii")


class TransactionalProducer:
    """Holds a transactional id with the producer id and the epoch that its next requests carry.

    The methods that send a request return its response. They pass further arguments to Transcript.ask().
    """

    def __init__(self, transcript, transactional_id, topic, versions=None):
        self.t, self.id, self.topic, self.versions = transcript, transactional_id, topic, versions or NEW
        self.group = f"{transactional_id}.group"
        self.producer_id, self.epoch = -1, -1

    def ids(self):
        return {"transactionalId": self.id, "producerId": self.producer_id, "producerEpoch": self.epoch}

    def init(self, version=5, with_ids=False, timeout_ms=MAX_TIMEOUT_MS, **more):
        ids = self.ids() if with_ids else {"transactionalId": self.id}
        return self._adopt(
            self.t.ask("InitProducerId", version, transactionTimeoutMs=timeout_ms, **ids, **more)
        )

    def addition(self, partitions=(0,), verify_only=False):
        """Returns this producer's entry in an AddPartitionsToTxn request of a broker."""
        return {
            **self.ids(),
            "verifyOnly": verify_only,
            "topics": [{"name": self.topic, "partitions": list(partitions)}],
        }

    def add_partitions(self, version=3, partitions=(0,), verify_only=False, **more):
        entry = self.addition(partitions, verify_only)
        return self.t.ask(
            "AddPartitionsToTxn",
            version,
            **more,
            **(
                {"transactions": [entry]}
                if version >= 4
                else {
                    f"v3AndBelow{name[0].upper()}{name[1:]}": value
                    for name, value in entry.items()
                    if name != "verifyOnly"
                }
            ),
        )

    def add_offsets(self, version=4, **more):
        return self.t.ask("AddOffsetsToTxn", version, groupId=self.group, **self.ids(), **more)

    def batch(self, sequence=0, attributes=TRANSACTIONAL):
        # With an old timestamp, the next marker would start a new segment, and a Fetch response would end
        # before it.
        return wire.batch(
            [wire.record(0, b"k", b"v")],
            int(time.time() * 1000),
            attributes,
            self.producer_id,
            self.epoch,
            sequence,
        )

    def produce(self, version=None, partition=0, sequence=0, attributes=TRANSACTIONAL, hide=(), **more):
        """Sends one record.

        The error message is not recorded, because it contains producer ids and offsets.
        """
        version = version or self.versions["Produce"]
        topic = self._topic(by_id=version >= 13)
        data = [
            {**topic, "partitionData": [{"index": partition, "records": self.batch(sequence, attributes)}]}
        ]
        return self.t.ask(
            "Produce",
            version,
            hide=("errorMessage", *hide),
            hide_request=("records",),
            acks=-1,
            timeoutMs=30000,
            topicData=data,
            **{"transactionalId": self.id, **more},
        )

    def commit_offset(self, version=None, offset=7, partition=0, metadata="", **more):
        offsets = [{"partitionIndex": partition, "committedOffset": offset, "committedMetadata": metadata}]
        version = self.versions["TxnOffsetCommit"] if version is None else version
        topics = [{**self._topic(by_id=version >= 6), "partitions": offsets}]
        return self.t.ask(
            "TxnOffsetCommit", version, groupId=self.group, **{"topics": topics, **self.ids(), **more}
        )

    def end(self, commit, version=None, **more):
        version = self.versions["EndTxn"] if version is None else version
        return self._adopt(self.t.ask("EndTxn", version, committed=commit, **self.ids(), **more))

    def write_marker(self, commit, partition=0, coordinator_epoch=0, transaction_version=0, **more):
        marker = {
            "producerId": self.producer_id,
            "producerEpoch": self.epoch,
            "transactionResult": commit,
            "coordinatorEpoch": coordinator_epoch,
            "transactionVersion": transaction_version,
            "topics": [{"name": self.topic, "partitionIndexes": [partition]}],
        }
        return self.t.ask("WriteTxnMarkers", 2, markers=[marker], **more)

    def describe(self, **more):
        return self.t.ask("DescribeTransactions", 0, transactionalIds=[self.id], **more)["transactionStates"][
            0
        ]

    def await_state(self, *states):
        """Waits until the coordinator reports one of the states. An unknown id has the state ""."""
        self.t.settle(
            "DescribeTransactions",
            0,
            lambda response: response["transactionStates"][0]["transactionState"] in states,
            transactionalIds=[self.id],
        )

    def await_markers(self):
        self.await_state("", "Empty", "Ongoing", "CompleteCommit", "CompleteAbort")

    def start(self, timeout_ms=MAX_TIMEOUT_MS):
        """Gets a producer id without recording the request, and returns this producer."""
        self._expect_success(self.init(timeout_ms=timeout_ms, quiet=True))
        return self

    def write(self, partition=0, sequence=0):
        """Writes a record as a client of this protocol version does, without recording the requests."""
        if self.versions is OLD:
            self._expect_success(self.add_partitions(partitions=[partition], quiet=True))
        self._expect_success(self.produce(partition=partition, sequence=sequence, quiet=True))
        return self

    def finish(self, commit):
        """Ends the transaction and waits for its markers, without recording the requests."""
        self._expect_success(self.end(commit, quiet=True))
        self.await_markers()
        return self

    def _topic(self, by_id):
        if not by_id:
            return {"name": self.topic}
        [topic] = self.t.ask("Metadata", 12, quiet=True, topics=[{"name": self.topic}])["topics"]
        return {"topicId": topic["topicId"]}

    def _expect_success(self, response):
        check(
            response is not None and not has_error(response),
            f"a preparatory request of {self.id} failed: {response}",
        )

    def _adopt(self, response):
        if response and response["errorCode"] == 0 and "producerId" in response:
            self.producer_id, self.epoch = response["producerId"], response["producerEpoch"]
        return response


def has_error(value):
    """Returns whether any error code in a decoded response is not NONE."""
    if isinstance(value, dict):
        return any(
            inner != 0 if key.endswith("rrorCode") else has_error(inner) for key, inner in value.items()
        )
    return isinstance(value, list) and any(has_error(inner) for inner in value)


def batches(data):
    """Decodes the batches of a Fetch response, without their checksums and timestamps."""
    found = []
    while data:
        offset, length, _, _, _, attributes, _, _, _, producer_id, epoch, sequence, count = (
            _BATCH_HEADER.unpack_from(data)
        )
        found.append(
            {
                "offset": offset,
                "attributes": attributes,
                "producerId": producer_id,
                "producerEpoch": epoch,
                "sequence": sequence,
                "count": count,
                "records": data[_BATCH_HEADER.size : 12 + length],
            }
        )
        data = data[12 + length :]
    return found


def read(t, topic, partition=0, offset=0, isolation_level=1, version=12):
    """Fetches from a partition, and records the response and its decoded batches."""
    partitions = [{"partition": partition, "fetchOffset": offset, "partitionMaxBytes": 1_000_000}]
    response = t.ask(
        "Fetch",
        version,
        hide=("records",),
        maxBytes=1_000_000,
        isolationLevel=isolation_level,
        topics=[{"topic": topic, "partitions": partitions}],
    )
    for batch in batches(response["responses"][0]["partitions"][0]["records"]):
        t.note(f"{'marker' if batch['attributes'] & _CONTROL else 'batch'} {t.text(batch)}")
