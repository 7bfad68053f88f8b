// Apache Kafka's broker keys that can only be set dynamically.
// config_def.h explains the rows.
DOHLE_KEY(follower_replication_throttled_rate, kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal | kStoredOnly,
 "The maximum rate, in bytes per second, at which this broker fetches for its throttled follower replicas.")
DOHLE_KEY(leader_replication_throttled_rate, kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal | kStoredOnly,
 "The maximum rate, in bytes per second, at which this broker sends data to throttled replicas.")
DOHLE_KEY(replica_alter_log_dirs_io_max_bytes_per_second, kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("0"), kHonoured, kInternal | kStoredOnly,
 "The maximum rate, in bytes per second, at which replicas are copied between the log directories of a broker.")
