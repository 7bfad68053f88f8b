"""Provides members of both group protocols, which send their requests through a Transcript."""

import struct

REBALANCE_TIMEOUT_MS = 60_000
LEAVE, LEAVE_TEMPORARILY = -1, -2


class ConsumerMember:
    """Sends ConsumerGroupHeartbeat (KIP-848), and remembers the epoch and the assignment of the last
    successful response.

    In every method, `fields` replace fields of the request. Pass `waits=True` if the member must revoke
    partitions or wait for them after the response. Dohle shortens the heartbeat interval only then, so only
    then is it left out.
    """

    def __init__(self, t, group, name, topics=(), **identity):
        self.t, self.group, self.id, self.topics, self._identity = (
            t,
            group,
            f"member-{name}",
            list(topics),
            identity,
        )
        self.epoch, self.assignment = 0, []

    def heartbeat(self, version=1, waits=False, quiet=False, **fields):
        body = {
            "groupId": self.group,
            "memberId": self.id,
            "memberEpoch": self.epoch,
            **self._identity,
            **fields,
        }
        response = self.t.ask(
            "ConsumerGroupHeartbeat",
            version,
            hide=("heartbeatIntervalMs",) if waits else (),
            quiet=quiet,
            body=body,
        )
        if response["errorCode"] == 0:
            self.epoch = response["memberEpoch"]
            if response["assignment"] is not None:
                self.assignment = response["assignment"]["topicPartitions"]
        return response

    def acknowledge(self, **fields):
        return self.heartbeat(**{"topicPartitions": self.assignment, **fields})

    def full_heartbeat(self, **fields):
        return self.acknowledge(
            **{"rebalanceTimeoutMs": REBALANCE_TIMEOUT_MS, "subscribedTopicNames": self.topics, **fields}
        )

    def join(self, **fields):
        return self.full_heartbeat(**{"memberEpoch": 0, "topicPartitions": [], **fields})

    def leave(self, epoch=LEAVE, **fields):
        return self.heartbeat(memberEpoch=epoch, **fields)

    def partitions(self):
        return sorted(index for topic in self.assignment for index in topic["partitions"])


def _string(text):
    return struct.pack(">h", len(text)) + text.encode()


def _topic_partitions(topic, partitions):
    if not partitions:
        return struct.pack(">i", 0)
    return (
        struct.pack(">i", 1)
        + _string(topic)
        + struct.pack(f">i{len(partitions)}i", len(partitions), *partitions)
    )


class ClassicMember:
    """Sends the requests of the classic protocol with version 3 of the consumer's subscription and
    assignment.
    """

    def __init__(self, t, group, topic, instance_id=None):
        self.t, self.group, self.topic, self._instance_id = t, group, topic, instance_id
        self.id, self.generation = "", -1

    def _ask(self, api, version, **fields):
        return self.t.ask(
            api,
            version,
            body={"groupId": self.group, "memberId": self.id, "groupInstanceId": self._instance_id, **fields},
        )

    def join(self, owned=(), protocol="range", **fields):
        # The subscription has no user data and no rack.
        subscription = (
            struct.pack(">hi", 3, 1)
            + _string(self.topic)
            + struct.pack(">i", -1)
            + _topic_partitions(self.topic, owned)
            + struct.pack(">ih", self.generation, -1)
        )
        response = self._ask(
            "JoinGroup",
            9,
            **{
                "sessionTimeoutMs": 30_000,
                "rebalanceTimeoutMs": REBALANCE_TIMEOUT_MS,
                "protocolType": "consumer",
                "protocols": [{"name": protocol, "metadata": subscription}],
                **fields,
            },
        )
        self.id, self.generation = response["memberId"], response["generationId"]
        return response

    def enter(self, **fields):
        """Joins as a new member, which takes two requests unless the member is static."""
        if self.join(**fields)["errorCode"] == 79:  # This is MEMBER_ID_REQUIRED.
            self.join(**fields)
        return self

    def sync(self, assign=None, user_data=None, **fields):
        """If `assign` is given, the member acts as the leader and assigns those partitions to itself."""
        data = struct.pack(">i", -1) if user_data is None else struct.pack(">i", len(user_data)) + user_data
        assignments = (
            [
                {
                    "memberId": self.id,
                    "assignment": struct.pack(">h", 3) + _topic_partitions(self.topic, assign) + data,
                }
            ]
            if assign
            else []
        )
        return self._ask(
            "SyncGroup",
            5,
            **{
                "generationId": self.generation,
                "protocolType": "consumer",
                "protocolName": "range",
                "assignments": assignments,
                **fields,
            },
        )

    def heartbeat(self, **fields):
        return self._ask("Heartbeat", 4, **{"generationId": self.generation, **fields})

    def leave(self):
        return self.t.ask(
            "LeaveGroup",
            5,
            groupId=self.group,
            members=[{"memberId": self.id, "groupInstanceId": self._instance_id}],
        )
