"""Queries a cluster through the Kafka protocol for its leaders, in-sync replicas and offsets."""

import collections
import time

from . import wire
from .process import PATIENCE, Failure

# Brokers close a connection that has been idle for ten minutes.
_MAX_IDLE_S = 60
_TOPIC = 2  # The type of a resource in DescribeConfigs.

Partition = collections.namedtuple("Partition", "leader epoch replicas isr offline")
Quorum = collections.namedtuple("Quorum", "leader epoch high_watermark voters observers")


class ClusterState:
    """Sends requests to the nodes of a Cluster.

    A request that gets no response raises Failure, so that eventually() retries it.
    """

    _protocol = None

    def __init__(self, cluster):
        self._cluster = cluster
        self._connections = {}
        self._used_at = {}

    def ask(self, node, api, version, body):
        """Sends a request and returns the response.

        Waits for the request's own timeoutMs, if it has one, plus ten seconds.
        """
        if ClusterState._protocol is None:
            ClusterState._protocol = wire.Protocol()
        protocol = ClusterState._protocol
        if node in self._connections and time.monotonic() - self._used_at[node] > _MAX_IDLE_S:
            self._drop(node)
        self._used_at[node] = time.monotonic()
        try:
            connection = self._connections.get(node) or wire.Connection(
                node.port, timeout_s=10 * PATIENCE, host=node.host, tls=self._tls()
            )
            self._connections[node] = connection
            connection.set_timeout(body.get("timeoutMs", 0) / 1000 + 10 * PATIENCE)
            connection.send(protocol.request(api, version, body))
            data = connection.receive()
        except OSError as error:
            self._drop(node)
            raise Failure(f"{api} to node {node.node_id}: {error}") from None
        if data is None:
            self._drop(node)
            raise Failure(f"{api} to node {node.node_id}: the connection was closed")
        return protocol.response(api, version, data)[1]

    def _tls(self):
        # Some callers pass an object that only lists the brokers.
        return getattr(self._cluster, "tls", None)

    def _drop(self, node):
        connection = self._connections.pop(node, None)
        if connection:
            connection.close()

    def serving_broker(self):
        node = next((node for node in self._cluster.brokers() if node.serves()), None)
        if node is None:
            raise Failure("no broker is serving requests")
        return node

    def metadata(self, topics=None, node=None):
        """Returns the Metadata response for `topics`, or for all topics if it is None."""
        names = None if topics is None else [{"topicId": "0" * 32, "name": name} for name in topics]
        return self.ask(
            node or self.serving_broker(), "Metadata", 12, {"topics": names, "allowAutoTopicCreation": False}
        )

    def brokers(self, node=None):
        """Returns the ids of the unfenced brokers.

        Dohle's Metadata responses also list a leader that has just failed.
        """
        answer = self.ask(
            node or self.serving_broker(), "DescribeCluster", 0, {"includeClusterAuthorizedOperations": False}
        )
        return {broker["brokerId"] for broker in answer["brokers"]}

    def topics(self, names=None, node=None):
        """Returns {topic: {partition index: Partition}} for `names`, or for all topics if it is None."""
        found = {}
        for topic in self.metadata(names, node)["topics"]:
            if topic["errorCode"] not in (0, 5):  # 5 is LEADER_NOT_AVAILABLE, which the partitions also show.
                raise Failure(f"topic {topic['name']}: error {topic['errorCode']}")
            found[topic["name"]] = {
                p["partitionIndex"]: Partition(
                    p["leaderId"], p["leaderEpoch"], p["replicaNodes"], p["isrNodes"], p["offlineReplicas"]
                )
                for p in topic["partitions"]
            }
        return found

    def partitions(self, topic, node=None):
        return self.topics([topic], node)[topic]

    def leader(self, topic, partition=0):
        """Returns the Node that leads the partition, or None if the partition has no leader."""
        return self._cluster.nodes.get(self.partitions(topic)[partition].leader)

    def whole(self, topics=()):
        """Returns True if every serving broker reports all partitions as online and fully in sync.

        Otherwise it raises a Failure that names the partition, so that a timeout in eventually() shows the
        cause.
        """
        for node in [node for node in self._cluster.brokers() if node.serves()]:
            for name, partitions in self.topics(list(topics) or None, node).items():
                for index, p in partitions.items():
                    if p.leader < 0 or sorted(p.isr) != sorted(p.replicas) or p.offline:
                        raise Failure(f"{name}-{index} as reported by node {node.node_id}: {p}")
        return True

    def quorum(self):
        """Returns the active controller's description of the metadata quorum.

        A broker forwards the request.
        """
        body = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]}
        answer = self.ask(self.serving_broker(), "DescribeQuorum", 1, body)
        if answer["errorCode"] != 0:
            raise Failure(f"DescribeQuorum: error {answer['errorCode']}")
        p = answer["topics"][0]["partitions"][0]
        if p["errorCode"] != 0 or p["leaderId"] < 0:
            raise Failure(f"DescribeQuorum: {p}")
        ends = {
            kind: {r["replicaId"]: r["logEndOffset"] for r in p[kind]}
            for kind in ("currentVoters", "observers")
        }
        return Quorum(
            p["leaderId"], p["leaderEpoch"], p["highWatermark"], ends["currentVoters"], ends["observers"]
        )

    def active_controller(self):
        return self._cluster.nodes[self.quorum().leader]

    def high_watermark(self, topic, partition):
        """Returns the high watermark that the leader of the partition reports."""
        return self._listed_offset(topic, partition, isolation_level=0)

    def last_stable_offset(self, topic, partition):
        """Returns the offset up to which read_committed consumers can read."""
        return self._listed_offset(topic, partition, isolation_level=1)

    def log_start_offset(self, topic, partition):
        return self._listed_offset(topic, partition, isolation_level=0, timestamp=-2)

    def end_offsets(self, topic):
        """Returns the high watermarks of all partitions in their order."""
        return [self.high_watermark(topic, partition) for partition in sorted(self.partitions(topic))]

    def group_coordinator(self, group):
        """Returns the Node that coordinates a group."""
        found = self.ask(self.serving_broker(), "FindCoordinator", 3, {"key": group})
        if found["errorCode"] != 0:
            raise Failure(f"FindCoordinator of {group}: error {found['errorCode']}")
        return self._cluster.nodes[found["nodeId"]]

    def committed_offset(self, group, topic, partition=0):
        """Returns a group's offset, or -1 if it has none.

        Raises Failure while a transaction has a pending offset.
        """
        body = {
            "groupId": group,
            "requireStable": True,
            "topics": [{"name": topic, "partitionIndexes": [partition]}],
        }
        answer = self.ask(self.group_coordinator(group), "OffsetFetch", 7, body)
        if error := answer["errorCode"] or answer["topics"][0]["partitions"][0]["errorCode"]:
            raise Failure(f"OffsetFetch of {group}: error {error}")
        return answer["topics"][0]["partitions"][0]["committedOffset"]

    def _listed_offset(self, topic, partition, isolation_level, timestamp=-1):
        leader = self.leader(topic, partition)
        if leader is None:
            raise Failure(f"{topic}-{partition} has no leader")
        body = {
            "replicaId": -1,
            "isolationLevel": isolation_level,
            "topics": [
                {
                    "name": topic,
                    "partitions": [
                        {"partitionIndex": partition, "currentLeaderEpoch": -1, "timestamp": timestamp}
                    ],
                }
            ],
        }
        p = self.ask(leader, "ListOffsets", 7, body)["topics"][0]["partitions"][0]
        if p["errorCode"] != 0:
            raise Failure(f"ListOffsets of {topic}-{partition}: error {p['errorCode']}")
        return p["offset"]

    def fetch(self, node, topic, partition, offset=0, rack=""):
        """Sends one consumer Fetch request to `node`, and returns the partition's entry in the response."""
        ids = {t["name"]: t["topicId"] for t in self.metadata([topic])["topics"]}
        body = {
            "maxWaitMs": 500,
            "minBytes": 1,
            "maxBytes": 1 << 20,
            "isolationLevel": 0,
            "sessionId": 0,
            "sessionEpoch": -1,
            "rackId": rack,
            "forgottenTopicsData": [],
            "topics": [
                {
                    "topicId": ids[topic],
                    "partitions": [
                        {
                            "partition": partition,
                            "currentLeaderEpoch": -1,
                            "fetchOffset": offset,
                            "lastFetchedEpoch": -1,
                            "logStartOffset": -1,
                            "partitionMaxBytes": 1 << 20,
                        }
                    ],
                }
            ],
        }
        answer = self.ask(node, "Fetch", 13, body)
        if answer["errorCode"] != 0 or not answer["responses"]:
            raise Failure(f"Fetch of {topic}-{partition}: error {answer['errorCode']}")
        return answer["responses"][0]["partitions"][0]

    def produce(self, topic, partition, batch):
        """Sends one batch to the leader with acks=all, and returns the partition's entry in the response."""
        data = [{"name": topic, "partitionData": [{"index": partition, "records": batch}]}]
        body = {"acks": -1, "timeoutMs": 30000, "topicData": data}
        answer = self.ask(self.leader(topic, partition), "Produce", 9, body)
        return answer["responses"][0]["partitionResponses"][0]

    def topic_settings(self, topic):
        """Returns the effective value of each setting of a topic."""
        body = {"resources": [{"resourceType": _TOPIC, "resourceName": topic, "configurationKeys": None}]}
        result = self.ask(self.serving_broker(), "DescribeConfigs", 4, body)["results"][0]
        if result["errorCode"] != 0:
            raise Failure(f"DescribeConfigs of {topic}: error {result['errorCode']}")
        return {entry["name"]: entry["value"] for entry in result["configs"]}

    def create_topic(self, name, partitions, replication_factor=-1, assignment=None, configs=None):
        """Creates a topic. If `assignment` ({partition: [node ids]}) is given, it replaces the two counts."""
        topic = {
            "name": name,
            "numPartitions": -1 if assignment else partitions,
            "replicationFactor": -1 if assignment else replication_factor,
            "assignments": [{"partitionIndex": p, "brokerIds": ids} for p, ids in (assignment or {}).items()],
            "configs": [{"name": key, "value": str(value)} for key, value in (configs or {}).items()],
        }
        body = {"topics": [topic], "timeoutMs": 60000, "validateOnly": False}
        answer = self.ask(self.serving_broker(), "CreateTopics", 7, body)["topics"][0]
        if answer["errorCode"] != 0:
            raise Failure(f"CreateTopics of {name}: error {answer['errorCode']} {answer['errorMessage']}")

    def delete_topic(self, name):
        body = {"topics": [{"name": name, "topicId": "0" * 32}], "timeoutMs": 60000}
        answer = self.ask(self.serving_broker(), "DeleteTopics", 6, body)["responses"][0]
        if answer["errorCode"] != 0:
            raise Failure(f"DeleteTopics of {name}: error {answer['errorCode']}")

    def elect_preferred(self):
        """Elects the preferred leader of every partition whose first replica is in sync."""
        answer = self.ask(
            self.serving_broker(),
            "ElectLeaders",
            2,
            {"electionType": 0, "topicPartitions": None, "timeoutMs": 30000},
        )
        if answer["errorCode"] != 0:
            raise Failure(f"ElectLeaders: error {answer['errorCode']}")

    def close(self):
        for node in list(self._connections):
            self._drop(node)
