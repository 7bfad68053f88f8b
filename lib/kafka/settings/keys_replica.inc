// Apache Kafka's broker keys for replication.
// config_def.h explains the rows.
DOHLE_SETTING(num_replica_fetchers, kInt, "1", kHigh, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "The number of fetchers for each source broker.")
DOHLE_SETTING(replica_fetch_backoff_ms, kInt, "1000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The backoff after a fetch error.")
DOHLE_SETTING(replica_fetch_max_bytes, kInt, "1048576", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The maximum number of bytes that a follower fetches per partition.")
DOHLE_SETTING(replica_fetch_min_bytes, kInt, "1", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The minimum number of bytes that a follower's fetch waits for.")
DOHLE_SETTING(replica_fetch_response_max_bytes, kInt, "10485760", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The maximum number of bytes that a follower fetches in one request.")
DOHLE_SETTING(replica_fetch_wait_max_ms, kInt, "500", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The maximum time for which a follower's fetch waits for data.")
DOHLE_KEY(replica_high_watermark_checkpoint_interval_ms, kLong, "5000", kHigh, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because all checkpoints are written every log.flush.offset.checkpoint.interval.ms.")
DOHLE_SETTING(replica_lag_time_max_ms, kLong, "30000", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "How long a follower may lag before it leaves the in-sync set.")
DOHLE_KEY(replica_selector_class, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The selector that chooses the replica from which a consumer reads: the leader selector or the rack-aware one.")
DOHLE_KEY(replica_socket_receive_buffer_bytes, kInt, "65536", kHigh, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because the kernel sizes socket buffers automatically.")
DOHLE_SETTING(replica_socket_timeout_ms, kInt, "30000", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "How long a follower waits for a response from the leader.")
DOHLE_SETTING(follower_fetch_last_tiered_offset_enable, kBoolean, "false", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "Whether an empty follower of a tiered topic skips all uploaded records, even if its leader still has them.")
