// Apache Kafka's broker keys that can only be set dynamically.
// This file is included by config_def.cc, whose struct Line defines the columns.
{"follower.replication.throttled.rate", kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal,
 "Bytes each second that throttled replicas of this broker catch up with as followers."},
{"leader.replication.throttled.rate", kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal,
 "Bytes each second that this broker sends to throttled replicas as their leader."},
{"replica.alter.log.dirs.io.max.bytes.per.second", kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal,
 "Bytes each second that are copied between the log directories of a broker."},
