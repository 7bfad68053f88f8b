"""Lists the intentional differences between Dohle's responses and Apache Kafka's. All others must be equal.

expected() applies these differences to Apache Kafka's transcript, and the result is compared exactly.
The tests of consumer, share and streams groups describe further differences, which concern only timing.
"""

import re

# The harness sets these keys only for Dohle. DescribeConfigs must not return any other key that Apache Kafka
# lacks.
OWN_CONFIGS = ("metrics.port", "dohle.event.loops")

# Maps (scenario, prefix of the request) to (pattern in Apache Kafka's response, replacement, reason).
ANSWERS = {
    **{
        ("settings/changes_of_listeners", change): ("0", "42", reason)
        for change, reason in {
            "move the inter-broker listener": "the next start would cut the broker off from the others",
            "move the controller listener": "the node needs that listener before it can read the metadata",
            "add TLS without a key": "no client could use the listener",
            "add SASL without a JAAS entry": "the listener could not be opened",
            "configure a missing listener": "a misspelled name would leave a listener without its protection",
        }.items()
    },
    ("settings/dynamic_providers", "copy a variable into a visible setting"): (
        "0",
        "42",
        "DescribeConfigs would reveal the variables and files of the broker",
    ),
    **{
        ("tiered/settings", settings): (
            r"4[02] .*local\.retention\.bytes.*",
            "0 None",
            "a local retention that a topic inherits never makes its settings invalid",
        )
        for settings in (
            "{'retention.bytes': 1000}",
            "{'log.retention.bytes': 1000}",
            "{'remote.log.copy.disable': 'true'}",
        )
    },
    ("tiered/settings", "{'log.cleanup.policy': 'compact'}"): (
        "0 None",
        "40 Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an "
        "empty list. The tiered topic altered inherits log.cleanup.policy. Set its cleanup.policy first.",
        "a tiered topic cannot be compacted, so the default could not take effect",
    ),
    ("tiered/newest_record", "ListOffsets -3"): (
        '"timestamp": 1700000000014, "offset": 14',
        '"timestamp": 1700000000099, "offset": 0',
        "the record with the greatest timestamp can be remote",
    ),
    ("tiered/outage", "Fetch 0"): (
        '"errorCode": -1',
        '"errorCode": 56',
        "clients must retry while the object store is unreachable",
    ),
    (
        "metadata_auto_creation",
        'Metadata 9 {"topics": [{"name": "metadata.made"}], "allowAutoTopicCreation": true}',
    ): (
        r'"errorCode": 3, "name": "metadata.made", "isInternal": false, "partitions": \[\]',
        '"errorCode": 0, "name": "metadata.made", "isInternal": false, "partitions": [{"errorCode": 0, '
        '"partitionIndex": 0, "leaderId": 1, "leaderEpoch": 0, "replicaNodes": [1], "isrNodes": [1], '
        '"offlineReplicas": []}]',
        "a topic that is made automatically is made before the answer, so that no client must ask twice",
    ),
    ("produce_wrong_offset_deltas", "Produce"): (
        r'"errorCode": 0, "baseOffset": [02],',
        '"errorCode": 87, "baseOffset": -1,',
        "such a batch would give two records one offset, or one record none: every later reader of the log "
        "would have to bear it",
    ),
    (
        "consumer_groups/join_move_and_leave",
        'ConsumerGroupHeartbeat 1 {"groupId": "move", "memberId": "<member 1>", "memberEpoch": 2, '
        '"rackId": null}',
    ): (
        r'"errorCode": 110, .*',
        '"errorCode": 0, "errorMessage": null, "memberId": "<member 1>", "memberEpoch": 3, '
        '"heartbeatIntervalMs": 5000, "assignment": {"topicPartitions": [{"topicId": "<topic id 1>", '
        '"partitions": [0, 1]}]}}',
        "a member whose response was lost must not lose its partitions (KAFKA-19222)",
    ),
    (
        "consumer_groups/invalid_heartbeats",
        'ConsumerGroupHeartbeat 1 {"groupId": "invalid", "memberId": "<member 1>", "memberEpoch": 0, '
        '"topicPartitions": null',
    ): (
        r'"errorCode": 42, .*',
        '"errorCode": 0, "errorMessage": null, "memberId": "<member 1>", "memberEpoch": 2, '
        '"heartbeatIntervalMs": 5000, "assignment": {"topicPartitions": [{"topicId": "<topic id 1>", '
        '"partitions": [0, 1, 2, 3]}]}}',
        "librdkafka can rejoin with a null list of partitions, and the error would be fatal for it",
    ),
    (
        "consumer_group_heartbeat_refusals",
        'ConsumerGroupHeartbeat 1 {"groupId": "modern", "memberId": "<member 1>", "memberEpoch": 0, '
        '"rebalanceTimeoutMs": 5000}',
    ): (
        "TopicPartitions must be empty",
        "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null",
        "a null list of partitions is accepted, so the next check fails",
    ),
    (
        "share_groups/first_join",
        'ShareGroupHeartbeat 1 {"groupId": "first_join", "memberId": "<member 1>", "memberEpoch": 0',
    ): (
        '"heartbeatIntervalMs": 5000',
        '"heartbeatIntervalMs": 50',
        "the first member must not wait five seconds for partitions whose states already exist",
    ),
    (
        "share_groups/invalid_heartbeats",
        'ShareGroupHeartbeat 1 {"groupId": "invalid_heartbeats", "memberId": "<member 1>", "memberEpoch": 1}',
    ): (
        r", and it does not match the previous member epoch \(0\)",
        "",
        "all kinds of group have the same message",
    ),
    ("streams_groups/task_offsets", "StreamsGroupDescribe 1"): (
        r'"taskOffsets": \[\]',
        '"taskOffsets": [{"subtopologyId": "0", "partition": 0, "offset": 10}, '
        '{"subtopologyId": "0", "partition": 1, "offset": 11}, '
        '{"subtopologyId": "0", "partition": 7, "offset": 17}]',
        "the first assignment needs the offsets of the member that has created the group too",
    ),
    ("share_groups/unknown_partitions", 'ShareFetch 2 {"groupId": "never.joined"'): (
        '"partitionIndex": 0, "errorCode": -1',
        '"partitionIndex": 0, "errorCode": 0',
        "a worker must survive until the group coordinator has created a lost state again",
    ),
    (
        "share_groups/fetch_limits",
        'ShareFetch 2 {"groupId": "fetch_limits", "memberId": "<member 1>", "shareSessionEpoch": 4,',
    ): (
        r'"lastOffset": 27, "deliveryCount": 1}, {"firstOffset": 28, ',
        "",
        "adjacent ranges are joined, which gives the member the same records",
    ),
    **{
        (f"transactions/{name}", request): (
            '"errorCode": 48',
            '"errorCode": 90',
            "a commit after an abort by the coordinator must not kill Kafka Streams (KAFKA-20785)",
        )
        for name, request in (
            ("timeout", 'EndTxn 5 {"committed": true'),
            *(
                (f"state_{state}", "EndTxn that commits, previous epoch, versions 5")
                for state in ("complete_abort_v1", "complete_abort_v2", "fenced_v1", "fenced_v2")
            ),
        )
    },
}


def _without_abort_by_old_epoch(lines):
    """Expects InitProducerId with an old epoch to be refused like one with another producer id.

    Apache Kafka aborts the open transaction first, so that a fenced producer can stop its successor.
    """
    old, other = "> InitProducerId with ids, previous epoch", "> InitProducerId with ids, other producer id"
    refusals = [
        text
        for i, line in enumerate(lines)
        if line.startswith(other)
        for text in (line.replace(other, old), lines[i + 1])
    ]
    [at] = [i for i, line in enumerate(lines) if line.startswith(old)]
    return lines[:at] + refusals + lines[at + 2 :]


# Dohle sends a member its unchanged assignment if the member may have missed it. Each value lists the
# positions, counted from 1, of those responses among the ones in which Apache Kafka sends no assignment.
REPEATED_ASSIGNMENTS = {"consumer_groups/join_move_and_leave": (8,), "consumer_groups/restart": (1, 2)}


def _with_repeated_assignments(lines, positions):
    latest, position = {}, 0
    for line in lines:
        found = re.fullmatch(r'(< [^[]*"memberId": (.*), "memberEpoch".*"assignment": )(.*)}', line)
        if found and found[3] != "null":
            latest[found[2]] = found[3]
        elif found:
            position += 1
            if position in positions:
                line = f"{found[1]}{latest[found[2]]}}}"
        yield line


def _with_rejoining_members(lines):
    """Expects UNKNOWN_MEMBER_ID for a member of a missing group, because GROUP_ID_NOT_FOUND is fatal."""
    is_member = False
    for line in lines:
        if line.startswith("> "):
            is_member = bool(re.match(r'> \w+GroupHeartbeat .*"memberEpoch": [1-9]', line))
        yield line.replace('"errorCode": 69,', '"errorCode": 25,', 1) if is_member else line


def expected(scenario, lines):
    """Returns the transcript that Dohle must produce, given the lines of Apache Kafka's transcript."""
    if scenario.startswith("transactions/state_ongoing"):
        lines = _without_abort_by_old_epoch(lines)
    if scenario in REPEATED_ASSIGNMENTS:
        lines = _with_repeated_assignments(lines, REPEATED_ASSIGNMENTS[scenario])
    result = []
    request = ""
    for line in _with_rejoining_members(lines):
        if line.startswith("> "):
            request = line[2:]
        elif line.startswith("< "):
            for (name, begin), (found, instead, _) in ANSWERS.items():
                if name == scenario and request.startswith(begin):
                    assert re.search(found, line), (
                        f"Apache Kafka's response to {begin} does not contain {found}"
                    )
                    line = re.sub(found, lambda _, instead=instead: instead, line, count=1)
        result.append(line)
    return result


def expected_permissions(lines):
    """Does the same for the responses to permission_cases.py, whose heartbeats all come from members."""
    return [
        re.sub(r'69(, "errorMessage": "Consumer group \S+ not found.", "memberId")', r"25\1", line)
        for line in lines
    ]


def comparable(scenario, lines):
    """Returns Dohle's transcript without the lines for OWN_CONFIGS, after asserting that they are present."""
    if scenario != "describe_all_broker_configs":
        return lines
    own = [f"{{'name': '{name}'," for name in OWN_CONFIGS]
    assert all(any(line.startswith(begin) for line in lines) for begin in own), (
        "a Dohle-specific configuration key is missing"
    )
    return [line for line in lines if not line.startswith(tuple(own))]
