"""Provides a member of a share group (KIP-932), which sends its requests through a Transcript."""

from harness.scenario import eventually
from harness.share_consumer import decode_records

CLOSE = -1  # The epoch that closes a share session, and also the one that leaves a group.
_LONG_WAIT_MS, _SHORT_WAIT_MS = 30_000, 100


def acknowledgement(first, last, *types):
    return {"firstOffset": first, "lastOffset": last, "acknowledgeTypes": list(types)}


class ShareMember:
    """Remembers the member epoch, the assignment and the epoch of the share session.

    In every method, `fields` replace fields of the request. Fetches and acknowledgements concern partition 0
    of the topic `topic_id`, unless `topics` is among the fields.
    """

    def __init__(self, t, group, name, topics=(), topic_id=None):
        self.t, self.group, self.id, self.topics = t, group, f"member-{name}", list(topics)
        self.topic_id = topic_id
        self.epoch, self.assignment, self.session_epoch = 0, [], 0

    def heartbeat(self, quiet=False, hide=(), **fields):
        body = {"groupId": self.group, "memberId": self.id, "memberEpoch": self.epoch, **fields}
        response = self.t.ask("ShareGroupHeartbeat", 1, quiet=quiet, hide=hide, hide_request=hide, body=body)
        if response["errorCode"] == 0:
            self.epoch = response["memberEpoch"]
            if response["assignment"] is not None:
                self.assignment = response["assignment"]["topicPartitions"]
        return response

    def join(self, **fields):
        return self.heartbeat(**{"memberEpoch": 0, "subscribedTopicNames": self.topics, **fields})

    def leave(self, **fields):
        return self.heartbeat(memberEpoch=CLOSE, **fields)

    def await_partitions(self, count):
        """Joins if necessary, and sends unrecorded heartbeats until the member has `count` partitions."""

        def assigned():
            self.heartbeat(quiet=True) if self.epoch > 0 else self.join(quiet=True)
            return sum(len(topic["partitions"]) for topic in self.assignment) == count

        eventually(assigned, f"{self.id} has {count} partitions", interval_s=0.02)
        return self

    def fetch(self, *acknowledgements, version=2, empty=False, **fields):
        """Sends ShareFetch, and records the offsets in the response instead of its bytes.

        Pass `empty=True` if no records are expected, because the request otherwise waits for them.
        """
        limits = {"minBytes": 1, "maxBytes": 1 << 20, "maxRecords": 500, "batchSize": 500}
        wait = {"maxWaitMs": _SHORT_WAIT_MS if empty else _LONG_WAIT_MS}
        response = self._ask("ShareFetch", version, acknowledgements, {**wait, **limits, **fields})
        for topic in response["responses"] if response else ():
            for partition in topic["partitions"]:
                if partition["records"]:
                    self.t.note(f"the records have the offsets {list(decode_records(partition['records']))}")
        return response

    def acknowledge(self, *acknowledgements, version=2, **fields):
        return self._ask("ShareAcknowledge", version, acknowledgements, fields)

    def _ask(self, api, version, acknowledgements, fields):
        partition = {"partitionIndex": 0, "acknowledgementBatches": list(acknowledgements)}
        body = {
            "groupId": self.group,
            "memberId": self.id,
            "shareSessionEpoch": self.session_epoch,
            "topics": [{"topicId": self.topic_id, "partitions": [partition]}],
            **fields,
        }
        response = self.t.ask(api, version, hide=("records",), body=body)
        if response and response["errorCode"] == 0:
            self.session_epoch = body["shareSessionEpoch"] + 1
        return response
