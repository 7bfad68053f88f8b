"""Lists the APIs that Apache Kafka advertises and Dohle does not. The tests allow only these differences."""

SHARE = "share groups (KIP-932) aren't served"
STREAMS = "streams groups (KIP-1071) aren't served"

# Maps the (key, name) of each API that only Apache Kafka advertises on its broker listener to the reason.
# Dohle closes the connection when it receives such a request.
NOT_ANNOUNCED = {
    (76, "ShareGroupHeartbeat"): SHARE,
    (77, "ShareGroupDescribe"): SHARE,
    (78, "ShareFetch"): SHARE,
    (79, "ShareAcknowledge"): SHARE,
    (83, "InitializeShareGroupState"): SHARE,
    (84, "ReadShareGroupState"): SHARE,
    (85, "WriteShareGroupState"): SHARE,
    (86, "DeleteShareGroupState"): SHARE,
    (87, "ReadShareGroupStateSummary"): SHARE,
    (88, "StreamsGroupHeartbeat"): STREAMS,
    (89, "StreamsGroupDescribe"): STREAMS,
    (90, "DescribeShareGroupOffsets"): SHARE,
    (91, "AlterShareGroupOffsets"): SHARE,
    (92, "DeleteShareGroupOffsets"): SHARE,
}
