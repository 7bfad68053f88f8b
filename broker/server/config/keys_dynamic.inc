// Apache Kafka's broker keys that can only be set dynamically.
// This file is included by config_def.cc, whose struct Line defines the columns.
{"follower.replication.throttled.rate", kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal,
 "The maximum rate, in bytes per second, at which this broker fetches for its throttled follower replicas."},
{"leader.replication.throttled.rate", kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal,
 "The maximum rate, in bytes per second, at which this broker sends data to throttled replicas."},
{"replica.alter.log.dirs.io.max.bytes.per.second", kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal,
 "The maximum rate, in bytes per second, at which replicas are copied between the log directories of a broker."},
