"""Lists the requests with which test_permissions.py examines the permissions of each API.

Every request is sent with many sets of permissions, so it must not change the broker's state, or its effect
must be hidden. The permissions cover the names that start with "acl.". No client has any permission for the
name "secret".
"""

import collections
import struct

from conformance.wire.streams_member import subtopology, topology
from conformance.wire.transcript import RECORD_TIME
from harness import acls, wire

TOPICS = ["acl.topic", "secret", "acl.missing"]  # The first two exist.
GROUPS = ["acl.group", "secret", "acl.missing"]  # The first two have committed offsets.
TRANSACTIONAL_IDS = ["acl.open", "secret", "acl.missing"]  # The first two have an open transaction.
# Maps each group that has a member with the consumer protocol to the topic that is assigned to that member.
CONSUMER_GROUPS = {"acl.consumers": "acl.topic", "acl.secret.consumers": "secret"}
SHARE_GROUPS = {"acl.queue": "acl.topic", "acl.secret.queue": "secret"}  # The same for share groups.
EMPTY_SHARE_GROUPS = ["acl.altered.queue", "acl.unused.queue"]
STREAMS_GROUPS = {"acl.application": "acl.topic", "acl.secret.application": "secret"}
UNKNOWN_ID = "1" * 32
_METADATA_LOG = "__cluster_metadata"
# Nodes reject quorum requests with this cluster id after authorizing them.
_OTHER_CLUSTER = "AAAAAAAAAAAAAAAAAAAAAQ"

# `body` is the request, or a function of the version that returns it. `hide` names the response fields that
# are not compared. `first_version` is the oldest version that can express the request.
Case = collections.namedtuple("Case", "api name body hide first_version", defaults=((), 0))


def envelope(protocol, api, version, body, user, address):
    """Returns an Envelope request that carries a request of `user` from the IPv4 or IPv6 `address`
    in bytes.
    """
    principal = struct.pack(">h", 0) + b"\5User" + wire.varint(len(user) + 1) + user.encode() + b"\0\0"
    return {
        "requestData": protocol.request(api, version, body),
        "requestPrincipal": principal,
        "clientHostAddress": address,
    }


def _records(ids):
    def produce(attributes, **fields):
        batch = wire.batch([wire.record(0, b"k", b"v")], RECORD_TIME, attributes)
        return {
            "acks": 1,
            "timeoutMs": 10000,
            **fields,
            "topicData": [
                {"name": t, "topicId": ids[t], "partitionData": [{"index": 1, "records": batch}]}
                for t in TOPICS
            ],
        }

    def fetch(replica):
        topics = [
            {"topic": t, "topicId": ids[t], "partitions": [{"partition": 0, "partitionMaxBytes": 1000}]}
            for t in TOPICS
        ]
        return {
            "replicaId": replica,
            "replicaState": {"replicaId": replica, "replicaEpoch": -1},
            "clusterId": _OTHER_CLUSTER,
            "maxBytes": 1000,
            "sessionEpoch": -1,
            "topics": topics,
        }

    def offsets(replica):
        return {
            "replicaId": replica,
            "topics": [{"name": t, "partitions": [{"partitionIndex": 0, "timestamp": -1}]} for t in TOPICS],
        }

    return [
        Case("Produce", "records", produce(0), hide=("baseOffset",)),
        Case("Fetch", "consumer", fetch(-1)),
        Case("Fetch", "follower", fetch(7)),
        Case("ListOffsets", "consumer", offsets(-1)),
        Case("ListOffsets", "follower", offsets(7)),
        Case(
            "OffsetForLeaderEpoch",
            "topics",
            {"topics": [{"topic": t, "partitions": [{"partition": 0}]} for t in TOPICS]},
        ),
        Case(
            "DeleteRecords",
            "topics",
            {
                "timeoutMs": 10000,
                "topics": [{"name": t, "partitions": [{"partitionIndex": 0}]} for t in TOPICS],
            },
        ),
        Case(
            "DescribeProducers", "topics", {"topics": [{"name": t, "partitionIndexes": [0]} for t in TOPICS]}
        ),
        Case("InitProducerId", "idempotent", {"transactionalId": None}, hide=("producerId",)),
        Case(
            "WriteTxnMarkers",
            "marker",
            {"markers": [{"producerId": 5, "topics": [{"name": "acl.missing", "partitionIndexes": [0]}]}]},
        ),
    ]


def _transactions(ids):
    """Most requests name an unknown id, which the coordinator rejects after the authorization."""
    producer = {"transactionalId": "acl.missing", "producerId": 1 << 40, "producerEpoch": 0}
    batch = wire.batch([wire.record(0, b"k", b"v")], RECORD_TIME, 0x10, 1 << 40, 0, 0)
    offsets = [
        {"name": t, "topicId": ids[t], "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}
        for t in TOPICS
    ]

    def add_partitions(names):
        topics = [{"name": t, "partitions": [0]} for t in names]
        return {
            "transactions": [{**producer, "topics": topics}],
            "v3AndBelowTransactionalId": "acl.missing",
            "v3AndBelowTopics": topics,
        }

    return [
        Case(
            "FindCoordinator",
            "transactions",
            {"key": "acl.open", "coordinatorKeys": TRANSACTIONAL_IDS, "keyType": 1},
            first_version=1,
        ),
        Case(
            "InitProducerId", "transactional", {"transactionalId": "acl.missing", "transactionTimeoutMs": 0}
        ),
        Case(
            "Produce",
            "transactional",
            {
                "transactionalId": "acl.missing",
                "acks": -1,
                "timeoutMs": 10000,
                "topicData": [
                    {"name": t, "topicId": ids[t], "partitionData": [{"index": 1, "records": batch}]}
                    for t in TOPICS
                ],
            },
            hide=("errorMessage",),
        ),
        Case("AddPartitionsToTxn", "one topic", add_partitions(TOPICS[:1])),
        Case("AddPartitionsToTxn", "topics", add_partitions([*TOPICS, "__consumer_offsets"])),
        Case("AddOffsetsToTxn", "group", {**producer, "groupId": "acl.group"}),
        Case("TxnOffsetCommit", "topics", {**producer, "groupId": "acl.group", "topics": offsets}),
        Case("EndTxn", "commit", {**producer, "committed": True}),
        Case("DescribeTransactions", "ids", {"transactionalIds": TRANSACTIONAL_IDS}, hide=("producerId",)),
        Case("ListTransactions", "all", {}, hide=("producerId",)),
    ]


def _metadata(ids):
    operations = {"includeClusterAuthorizedOperations": True, "includeTopicAuthorizedOperations": True}
    named = [{"name": t} for t in TOPICS]
    return [
        Case(
            "ApiVersions",
            "any",
            {"clientSoftwareName": "a", "clientSoftwareVersion": "1"},
            hide=("apiKeys", "supportedFeatures", "finalizedFeatures", "finalizedFeaturesEpoch"),
        ),
        Case("Metadata", "all topics", lambda version: {"topics": None if version else [], **operations}),
        Case(
            "Metadata",
            "by name",
            {"topics": named, "allowAutoTopicCreation": False, **operations},
            first_version=4,
        ),
        Case(
            "Metadata",
            "by id",
            {"topics": [{"topicId": ids[t], "name": None} for t in TOPICS], **operations},
            first_version=12,
        ),
        # The name is invalid, so no client can create the topic.
        Case(
            "Metadata",
            "automatic creation",
            {"topics": [{"name": "acl.in valid"}], "allowAutoTopicCreation": True},
        ),
        Case("DescribeTopicPartitions", "all topics", {"topics": []}),
        Case("DescribeTopicPartitions", "by name", {"topics": named}),
        Case(
            "DescribeCluster",
            "brokers",
            {"includeClusterAuthorizedOperations": True, "endpointType": 1},
            first_version=1,
        ),
        Case(
            "DescribeCluster",
            "controllers",
            {"includeClusterAuthorizedOperations": True, "endpointType": 2},
            first_version=1,
        ),
    ]


def _groups(ids):
    member = {"groupId": "acl.missing", "memberId": "nobody", "generationId": 1}
    topics = [{"name": t, "topicId": ids[t], "partitionIndexes": [0]} for t in TOPICS]
    named = [{"name": t, "partitionIndexes": [0]} for t in TOPICS]
    commit = [
        {"name": t, "topicId": ids[t], "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}
        for t in TOPICS
    ]
    return [
        Case("FindCoordinator", "groups", {"key": "acl.group", "coordinatorKeys": GROUPS, "keyType": 0}),
        Case(
            "JoinGroup",
            "unknown member",
            {
                "groupId": "acl.missing",
                "memberId": "nobody",
                "sessionTimeoutMs": 10000,
                "protocolType": "c",
                "protocols": [{"name": "p"}],
            },
        ),
        Case("SyncGroup", "unknown member", {**member, "protocolType": "c", "protocolName": "p"}),
        Case("Heartbeat", "unknown member", member),
        Case(
            "LeaveGroup",
            "unknown member",
            {"groupId": "acl.missing", "memberId": "nobody", "members": [{"memberId": "nobody"}]},
        ),
        Case("OffsetCommit", "topics", {"groupId": "acl.group", "topics": commit}),
        Case(
            "OffsetFetch",
            "by name",
            {
                "groupId": "acl.group",
                "topics": named,
                "groups": [{"groupId": g, "topics": topics} for g in GROUPS],
            },
        ),
        Case(
            "OffsetFetch",
            "all topics",
            {
                "groupId": "acl.group",
                "topics": None,
                "groups": [{"groupId": g, "topics": None} for g in GROUPS],
            },
            first_version=2,
        ),
        Case(
            "OffsetDelete",
            "topics",
            {
                "groupId": "acl.group",
                "topics": [{"name": t, "partitions": [{"partitionIndex": 1}]} for t in TOPICS],
            },
        ),
        Case("DescribeGroups", "groups", {"groups": GROUPS, "includeAuthorizedOperations": True}),
        *(
            Case(
                "ConsumerGroupHeartbeat",
                name,
                {
                    "groupId": "acl.missing",
                    "memberId": "nobody",
                    "memberEpoch": 1,
                    "subscribedTopicNames": names,
                },
            )
            for name, names in (
                ("unchanged subscription", None),
                ("one topic", TOPICS[:1]),
                ("topics", TOPICS),
            )
        ),
        Case(
            "ConsumerGroupDescribe",
            "groups",
            {"groupIds": [*CONSUMER_GROUPS, *GROUPS], "includeAuthorizedOperations": True},
        ),
        Case("ListGroups", "all", {}),
        Case("DeleteGroups", "groups", {"groupsNames": GROUPS[1:]}),
    ]


def _share_groups(ids):
    member = {"groupId": "acl.queue", "memberId": "nobody"}
    # Apache Kafka fails a whole ShareFetch request that has an unknown topic id.
    by_id = [{"topicId": ids[t], "partitions": [{"partitionIndex": 7}]} for t in TOPICS[:2]]
    by_name = [{"topicName": t, "partitions": [1]} for t in TOPICS]
    state = {"groupId": "acl.queue", "topics": [{"topicId": UNKNOWN_ID, "partitions": [{"partition": 0}]}]}
    return [
        Case(
            "FindCoordinator",
            "share partition",
            {"coordinatorKeys": ["acl.queue:AAAAAAAAAAAAAAAAAAAAAQ:0"], "keyType": 2},
            first_version=6,
        ),
        *(
            Case("ShareGroupHeartbeat", name, {**member, "memberEpoch": 1, "subscribedTopicNames": names})
            for name, names in (
                ("unchanged subscription", None),
                ("one topic", TOPICS[:1]),
                ("topics", TOPICS),
            )
        ),
        Case(
            "ShareGroupDescribe",
            "groups",
            {"groupIds": [*SHARE_GROUPS, *GROUPS], "includeAuthorizedOperations": True},
            hide=("memberEpoch", "groupEpoch", "assignmentEpoch"),
        ),
        Case("ShareFetch", "topics", {**member, "maxRecords": 1, "batchSize": 1, "topics": by_id}),
        Case("ShareAcknowledge", "no session", {**member, "memberId": "other", "shareSessionEpoch": 1}),
        Case(
            "DescribeShareGroupOffsets",
            "by name",
            {"groups": [{"groupId": g, "topics": by_name} for g in ("acl.queue", "secret")]},
        ),
        Case(
            "DescribeShareGroupOffsets",
            "all topics",
            {"groups": [{"groupId": g, "topics": None} for g in SHARE_GROUPS]},
            hide=("partitions",),
        ),
        Case(
            "AlterShareGroupOffsets",
            "topics",
            {
                "groupId": EMPTY_SHARE_GROUPS[0],
                "topics": [{"topicName": t, "partitions": [{}]} for t in TOPICS],
            },
            hide=("topicId",),  # Apache Kafka reveals the ids of forbidden topics.
        ),
        # Apache Kafka omits the errors of other topics if one is forbidden, so each request has one topic.
        *(
            Case(
                "DeleteShareGroupOffsets", t, {"groupId": EMPTY_SHARE_GROUPS[1], "topics": [{"topicName": t}]}
            )
            for t in TOPICS
        ),
        *(
            Case(f"{verb}ShareGroupState", "unknown topic", state)
            for verb in ("Initialize", "Read", "Write", "Delete")
        ),
        Case("ReadShareGroupStateSummary", "unknown topic", state),
    ]


def _streams_groups():
    member = {"groupId": "acl.application", "memberId": "member", "memberEpoch": 1}
    return [
        Case("StreamsGroupHeartbeat", "no topology", {**member, "memberId": "nobody"}),
        # Only a join may have a topology, so an authorized request fails without an effect.
        *(
            Case("StreamsGroupHeartbeat", name, {**member, "topology": topology(subtopology("0", names))})
            for name, names in (("one topic", TOPICS[:1]), ("topics", TOPICS))
        ),
        Case(
            "StreamsGroupTopologyDescriptionUpdate",
            "member",
            {"groupId": "acl.application", "memberId": "member"},
        ),
        Case(
            "StreamsGroupDescribe",
            "groups",
            {"groupIds": [*STREAMS_GROUPS, *GROUPS], "includeAuthorizedOperations": True},
            hide=("assignmentEpoch", "groupState", "members"),
        ),
    ]


def _topics_and_configs(ids):
    new = [{"name": t, "numPartitions": 1, "replicationFactor": 1} for t in TOPICS]
    resources = [
        {"resourceType": kind, "resourceName": name}
        for kind, name in (
            (2, "acl.topic"),
            (2, "secret"),
            (2, "acl.missing"),
            (4, "1"),
            (4, ""),
            (16, "acl.metrics"),
            (32, "acl.group"),
        )
    ]
    logger = {"resourceType": 8, "resourceName": "1"}
    return [
        Case(
            "CreateTopics",
            "topics",
            {"topics": new, "validateOnly": True, "timeoutMs": 10000},
            hide=("topicId", "configs"),
        ),
        Case(
            "CreatePartitions",
            "topics",
            {
                "topics": [{"name": t, "count": 3, "assignments": None} for t in TOPICS],
                "validateOnly": True,
                "timeoutMs": 10000,
            },
        ),
        Case(
            "DeleteTopics",
            "by name",
            lambda version: {
                "timeoutMs": 10000,
                **(
                    {"topics": [{"name": t} for t in TOPICS[1:]]}
                    if version >= 6
                    else {"topicNames": TOPICS[1:]}
                ),
            },
        ),
        Case(
            "DeleteTopics",
            "by id",
            {"timeoutMs": 10000, "topics": [{"name": None, "topicId": ids[t]} for t in TOPICS[1:]]},
            first_version=6,
        ),
        Case(
            "DescribeConfigs",
            "resources",
            {"resources": [{**r, "configurationKeys": ["retention.ms"]} for r in [*resources, logger]]},
        ),
        Case("AlterConfigs", "resources", {"resources": resources, "validateOnly": True}),
        Case("IncrementalAlterConfigs", "resources", {"resources": resources, "validateOnly": True}),
        Case("ListConfigResources", "topics", {"resourceTypes": [2]}),
    ]


def _administration():
    ghost = acls.acl(acls.TOPIC, "ghost", "READ", principal="User:ghost")
    reassignment = [{"name": "acl.missing", "partitions": [{"partitionIndex": 0, "replicas": [1]}]}]
    voter = {"clusterId": _OTHER_CLUSTER, "voterId": 9, "voterDirectoryId": UNKNOWN_ID}
    return [
        Case("ElectLeaders", "partition", {"topicPartitions": [{"topic": "acl.topic", "partitions": [0]}]}),
        Case("AlterPartitionReassignments", "partition", {"topics": reassignment}),
        Case(
            "ListPartitionReassignments",
            "partition",
            {"topics": [{"name": "acl.topic", "partitionIndexes": [0]}]},
        ),
        Case("DescribeLogDirs", "no topics", {"topics": []}),
        Case(
            "AlterReplicaLogDirs",
            "partition",
            {"dirs": [{"path": "/nowhere", "topics": [{"name": "acl.topic", "partitions": [0]}]}]},
        ),
        Case(
            "DescribeQuorum",
            "log",
            {"topics": [{"topicName": _METADATA_LOG, "partitions": [{}]}]},
            hide=("partitions", "listeners"),
        ),
        Case(
            "UpdateFeatures",
            "unknown feature",
            {"featureUpdates": [{"feature": "unknown", "maxVersionLevel": 1}]},
        ),
        Case("UnregisterBroker", "unknown broker", {"brokerId": 9}),
        Case("UnregisterController", "unknown controller", {"controllerId": 9}),
        Case("AddRaftVoter", "other cluster", {**voter, "timeoutMs": 1000}),
        Case("RemoveRaftVoter", "other cluster", voter),
        Case("DescribeAcls", "no match", acls.acl_filter(principalFilter="User:nobody")),
        Case("CreateAcls", "one ACL", {"creations": [ghost]}),
        Case("DeleteAcls", "no match", {"filters": [acls.acl_filter(principalFilter="User:nobody")]}),
        Case("DescribeClientQuotas", "all", {}),
        Case(
            "AlterClientQuotas",
            "user",
            {
                "validateOnly": True,
                "entries": [
                    {
                        "entity": [{"entityType": "user", "entityName": "u"}],
                        "ops": [{"key": "producer_byte_rate", "value": 1000.0}],
                    }
                ],
            },
        ),
        Case("DescribeUserScramCredentials", "user", {"users": [{"name": "u"}]}),
        Case("AlterUserScramCredentials", "user", {"deletions": [{"name": "u", "mechanism": 1}]}),
        Case("SaslHandshake", "plaintext", {"mechanism": "PLAIN"}),
        Case("SaslAuthenticate", "plaintext", {}),
        Case("CreateDelegationToken", "plaintext", {}),
        Case("RenewDelegationToken", "plaintext", {}),
        Case("ExpireDelegationToken", "plaintext", {}),
        Case("DescribeDelegationToken", "plaintext", {"owners": None}),
    ]


def _between_nodes(protocol):
    quorum = {"clusterId": _OTHER_CLUSTER, "topics": [{"topicName": _METADATA_LOG, "partitions": [{}]}]}
    stale = {"brokerId": 9, "brokerEpoch": 1}
    return [
        Case(
            "Envelope",
            "DescribeQuorum",
            envelope(protocol, "DescribeQuorum", 0, {"topics": []}, "ANONYMOUS", bytes([127, 0, 0, 1])),
        ),
        Case("Vote", "other cluster", quorum),
        Case("BeginQuorumEpoch", "other cluster", quorum),
        Case("EndQuorumEpoch", "other cluster", quorum),
        Case(
            "FetchSnapshot",
            "other cluster",
            {"clusterId": _OTHER_CLUSTER, "topics": [{"name": _METADATA_LOG, "partitions": [{}]}]},
        ),
        Case(
            "UpdateRaftVoter",
            "other cluster",
            {"clusterId": _OTHER_CLUSTER, "voterId": 9},
            hide=("currentLeader",),
        ),
        Case("AlterPartition", "unknown broker", stale),
        Case("AllocateProducerIds", "unknown broker", stale),
        Case("AssignReplicasToDirs", "unknown broker", stale),
        Case("BrokerHeartbeat", "unknown broker", stale),
        Case("BrokerRegistration", "other cluster", {"brokerId": 9, "clusterId": _OTHER_CLUSTER}),
        Case("ControllerRegistration", "other node", {"controllerId": 9, "incarnationId": UNKNOWN_ID}),
    ]


def all_cases(protocol, ids):
    """Returns the cases. `ids` maps each of TOPICS to its topic id."""
    return [
        *_records(ids),
        *_transactions(ids),
        *_metadata(ids),
        *_groups(ids),
        *_share_groups(ids),
        *_streams_groups(),
        *_topics_and_configs(ids),
        *_administration(),
        *_between_nodes(protocol),
    ]
