// Apache Kafka's broker keys for group coordination and committed offsets.
// config_def.h explains the rows.
DOHLE_SETTING(offset_metadata_max_bytes, kInt, "4096", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The maximum size of the metadata of a committed offset, in bytes.")
DOHLE_SETTING(offsets_commit_timeout_ms, kInt, "5000", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long an offset commit waits to be replicated.")
DOHLE_KEY(offsets_load_buffer_size, kInt, "5242880", kHigh, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the offsets topic is read in chunks of a fixed size.")
DOHLE_SETTING(offsets_retention_check_interval_ms, kLong, "600000", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the coordinator checks for expired offsets.")
DOHLE_SETTING(offsets_retention_minutes, kInt, "10080", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long offsets of an empty group are kept.")
DOHLE_SETTING(offsets_topic_compression_codec, kInt, "0", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The compression codec of the offsets topic: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd).")
DOHLE_SETTING(offsets_topic_num_partitions, kInt, "50", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of partitions with which the offsets topic is created.")
DOHLE_SETTING(offsets_topic_replication_factor, kShort, "3", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The replication factor with which the offsets topic is created.")
DOHLE_SETTING(offsets_topic_segment_bytes, kInt, "104857600", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The segment size of the offsets topic.")
DOHLE_SETTING(group_initial_rebalance_delay_ms, kInt, "3000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "How long a new group waits for more members before its first rebalance.")
DOHLE_SETTING(group_max_session_timeout_ms, kInt, "1800000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The longest session timeout that a member of a classic group may ask for.")
DOHLE_SETTING(group_min_session_timeout_ms, kInt, "6000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The shortest session timeout that a member of a classic group may ask for.")
DOHLE_SETTING(group_max_size, kInt, "2147483647", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of members of a classic group.")
DOHLE_KEY(group_coordinator_append_linger_ms, kInt, "-1", kMedium, kReadOnly, AtLeast("-1"), kAccepted, kPlain,
 "This setting has no effect, because the coordinator batches records only while a write is in progress.")
DOHLE_KEY(group_coordinator_cached_buffer_max_bytes, kInt, "1048588", kMedium, kClusterWide, AtLeast("524288"), kAccepted, kPlain,
 "This setting has no effect, because buffers are allocated as needed.")
DOHLE_KEY(group_coordinator_background_threads, kInt, "2", kHigh, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because regular expressions are matched on the event loops.")
DOHLE_KEY(group_coordinator_threads, kInt, "4", kHigh, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because groups share the event loops.")
DOHLE_KEY(group_coordinator_rebalance_protocols, kList, "classic,consumer,streams", kMedium, kReadOnly, ListOf("consumer,classic,share,streams", kNeverEmpty), kHonoured, kPlain,
 "The enabled group protocols. Dohle always serves classic, and serves consumer and streams if they are listed. Share groups depend only on the feature share.version.")
DOHLE_KEY(group_consumer_assignment_interval_ms, kInt, "1000", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPlain,
 "The shortest time between two target assignments of a consumer group. Unless it is set, it applies only to a burst of changes.")
DOHLE_KEY(group_consumer_assignor_offload_enable, kBoolean, "true", kMedium, kClusterWide, Any(), kAccepted, kInternal,
 "This setting has no effect, because assignments are computed on the event loops.")
DOHLE_KEY(group_consumer_assignors, kList, "uniform,range", kMedium, kReadOnly, ListOf("", kNeverEmpty), kHonoured, kPlain,
 "The assignors that members of consumer groups may choose, which can be uniform and range. The first one is the default.")
DOHLE_KEY(group_consumer_heartbeat_interval_ms, kInt, "5000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The heartbeat interval of the members of consumer groups. Members whose partitions are moving get a shorter one.")
DOHLE_KEY(group_consumer_max_assignment_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The largest value of consumer.assignment.interval.ms that a group may have.")
DOHLE_KEY(group_consumer_max_heartbeat_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest value of consumer.heartbeat.interval.ms that a group may have.")
DOHLE_KEY(group_consumer_max_session_timeout_ms, kInt, "60000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest value of consumer.session.timeout.ms that a group may have.")
DOHLE_SETTING(group_consumer_max_size, kInt, "2147483647", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of members of a consumer group.")
DOHLE_KEY(group_consumer_migration_policy, kString, "bidirectional", kMedium, kReadOnly, OneOfAnyCase("DISABLED,DOWNGRADE,UPGRADE,BIDIRECTIONAL"), kHonoured, kPlain,
 "Whether a group with members may change its protocol: from classic to consumer (upgrade), back (downgrade), both (bidirectional) or never (disabled).")
DOHLE_KEY(group_consumer_min_assignment_interval_ms, kInt, "0", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The smallest value of consumer.assignment.interval.ms that a group may have.")
DOHLE_KEY(group_consumer_min_heartbeat_interval_ms, kInt, "5000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The smallest value of consumer.heartbeat.interval.ms that a group may have.")
DOHLE_KEY(group_consumer_min_session_timeout_ms, kInt, "45000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The smallest value of consumer.session.timeout.ms that a group may have.")
DOHLE_KEY(group_consumer_regex_refresh_interval_ms, kInt, "600000", kMedium, kReadOnly, AtLeast("10000"), kAccepted, kInternal,
 "This setting has no effect, because regular expressions are resolved again whenever a topic or an ACL changes.")
DOHLE_KEY(group_consumer_session_timeout_ms, kInt, "45000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The time without a heartbeat after which a member of a consumer group is removed.")
