// Apache Kafka's broker keys for share groups and streams groups.
// config_def.h explains the rows.
DOHLE_SETTING(errors_deadletterqueue_auto_create_topics_enable, kBoolean, "false", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "Whether a missing dead-letter topic of a share group is created.")
DOHLE_SETTING(errors_deadletterqueue_topic_name_prefix, kString, "dlq.", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "The prefix that the name of a dead-letter topic must have. It may be empty.")
DOHLE_KEY(group_share_assignment_interval_ms, kInt, "1000", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPlain,
 "The shortest time between two target assignments of a share group. Unless it is set, it applies only to a burst of changes.")
DOHLE_KEY(group_share_assignor_offload_enable, kBoolean, "true", kMedium, kClusterWide, Any(), kAccepted, kInternal,
 "This setting has no effect, because assignments are computed on the event loops.")
DOHLE_KEY(group_share_assignors, kList, "simple", kMedium, kReadOnly, ListOf("", kNeverEmpty), kHonoured, kPlain,
 "The assignor of share groups, which must be simple.")
DOHLE_KEY(group_share_delivery_count_limit, kInt, "5", kMedium, kReadOnly, Between("2", "10"), kHonoured, kPlain,
 "The maximum number of delivery attempts for a record in a share group.")
DOHLE_KEY(group_share_dlq_manager_class_name, kString, "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager", kMedium, kReadOnly, Any(), kAccepted, kInternal,
 "The Java class that writes dead letters. This setting has no effect.")
DOHLE_KEY(group_share_heartbeat_interval_ms, kInt, "5000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The heartbeat interval that is sent to members of share groups.")
DOHLE_KEY(group_share_initialize_retry_interval_ms, kInt, "30000", kLow, kReadOnly, AtLeast("1"), kAccepted, kInternal,
 "This setting has no effect, because the next heartbeat repeats a failed initialisation of a share partition.")
DOHLE_KEY(group_share_max_assignment_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The largest assignment interval that a share group may be given.")
DOHLE_KEY(group_share_max_delivery_count_limit, kInt, "10", kMedium, kReadOnly, Between("5", "25"), kHonoured, kPlain,
 "The largest delivery count that a share group may be given.")
DOHLE_KEY(group_share_max_heartbeat_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest heartbeat interval that a share group may be given.")
DOHLE_KEY(group_share_max_partition_max_record_locks, kInt, "4000", kMedium, kReadOnly, Between("2000", "10000"), kHonoured, kPlain,
 "The largest number of record locks that a share group may be given.")
DOHLE_KEY(group_share_max_record_lock_duration_ms, kInt, "60000", kMedium, kReadOnly, Between("30000", "3600000"), kHonoured, kPlain,
 "The longest record lock that a share group may be given.")
DOHLE_KEY(group_share_max_session_timeout_ms, kInt, "60000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest session timeout that a share group may be given.")
DOHLE_SETTING(group_share_max_share_sessions, kInt, "2000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of share sessions per broker.")
DOHLE_SETTING(group_share_max_size, kInt, "200", kMedium, kReadOnly, Between("1", "1000"), kHonoured, kPlain,
 "The maximum number of members of a share group.")
DOHLE_KEY(group_share_min_assignment_interval_ms, kInt, "0", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The smallest assignment interval that a share group may be given.")
DOHLE_KEY(group_share_min_delivery_count_limit, kInt, "2", kMedium, kReadOnly, Between("2", "5"), kHonoured, kPlain,
 "The smallest delivery count that a share group may be given.")
DOHLE_KEY(group_share_min_heartbeat_interval_ms, kInt, "5000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The smallest heartbeat interval that a share group may be given.")
DOHLE_KEY(group_share_min_partition_max_record_locks, kInt, "100", kMedium, kReadOnly, Between("100", "2000"), kHonoured, kPlain,
 "The smallest number of record locks that a share group may be given.")
DOHLE_KEY(group_share_min_record_lock_duration_ms, kInt, "15000", kMedium, kReadOnly, Between("1000", "30000"), kHonoured, kPlain,
 "The shortest record lock that a share group may be given.")
DOHLE_KEY(group_share_min_session_timeout_ms, kInt, "45000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The smallest session timeout that a share group may be given.")
DOHLE_KEY(group_share_partition_max_record_locks, kInt, "2000", kMedium, kReadOnly, Between("100", "10000"), kHonoured, kPlain,
 "The maximum number of locked records per share partition.")
DOHLE_KEY(group_share_persister_class_name, kString, "org.apache.kafka.server.share.persister.DefaultStatePersister", kMedium, kReadOnly, Any(), kAccepted, kInternal,
 "The Java class that keeps the state of share groups. This setting has no effect.")
DOHLE_KEY(group_share_record_lock_duration_ms, kInt, "30000", kMedium, kReadOnly, Between("1000", "3600000"), kHonoured, kPlain,
 "How long a record stays locked for a member of a share group.")
DOHLE_KEY(group_share_session_timeout_ms, kInt, "45000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The time without a heartbeat after which a member of a share group is removed.")
DOHLE_KEY(share_coordinator_append_linger_ms, kInt, "-1", kMedium, kReadOnly, AtLeast("-1"), kAccepted, kPlain,
 "This setting has no effect, because the share coordinator batches records only while a write is in progress.")
DOHLE_KEY(share_coordinator_cached_buffer_max_bytes, kInt, "1048588", kMedium, kClusterWide, AtLeast("524288"), kAccepted, kPlain,
 "This setting has no effect, because buffers are allocated as needed.")
DOHLE_SETTING(share_coordinator_cold_partition_snapshot_interval_ms, kInt, "300000", kLow, kReadOnly, AtLeast("1"), kHonoured, kInternal,
 "How often a snapshot of an idle share partition is written.")
DOHLE_KEY(share_coordinator_load_buffer_size, kInt, "5242880", kHigh, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the share state topic is read in chunks of a fixed size.")
DOHLE_SETTING(share_coordinator_snapshot_update_records_per_snapshot, kInt, "500", kMedium, kReadOnly, Between("0", "500"), kHonoured, kPlain,
 "The number of updates between two snapshots of a share partition.")
DOHLE_SETTING(share_coordinator_state_topic_compression_codec, kInt, "0", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The compression codec of the share state topic: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd).")
DOHLE_SETTING(share_coordinator_state_topic_min_isr, kShort, "2", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The minimum number of in-sync replicas for the share state topic.")
DOHLE_SETTING(share_coordinator_state_topic_num_partitions, kInt, "50", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of partitions of the share state topic.")
DOHLE_SETTING(share_coordinator_state_topic_prune_interval_ms, kInt, "300000", kLow, kReadOnly, AtLeast("1"), kHonoured, kInternal,
 "How often old records of the share state topic are removed.")
DOHLE_SETTING(share_coordinator_state_topic_replication_factor, kShort, "3", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The replication factor of the share state topic.")
DOHLE_SETTING(share_coordinator_state_topic_segment_bytes, kInt, "104857600", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The segment size of the share state topic.")
DOHLE_KEY(share_coordinator_threads, kInt, "1", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the share coordinator shares the event loops.")
DOHLE_SETTING(share_coordinator_write_timeout_ms, kInt, "5000", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long a write of the share coordinator waits to be replicated.")
DOHLE_KEY(group_streams_acceptable_recovery_lag, kLong, "10000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kInternal,
 "The number of records by which a state store may lag and still count as caught up. It is sent to the members.")
DOHLE_KEY(group_streams_assignment_interval_ms, kInt, "1000", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPlain,
 "The shortest time between two target assignments of a streams group. Unless it is set, it applies only to a burst of changes.")
DOHLE_KEY(group_streams_assignor_offload_enable, kBoolean, "true", kMedium, kClusterWide, Any(), kAccepted, kInternal,
 "This setting has no effect, because assignments are computed on the event loops.")
DOHLE_KEY(group_streams_assignors, kList, "sticky", kMedium, kReadOnly, ListOf("", kNeverEmpty), kHonoured, kPlain,
 "The assignor of streams groups, which must be sticky.")
DOHLE_KEY(group_streams_heartbeat_interval_ms, kInt, "5000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The heartbeat interval that is sent to members of streams groups.")
DOHLE_KEY(group_streams_initial_rebalance_delay_ms, kInt, "3000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "How long a new streams group waits for more members.")
DOHLE_KEY(group_streams_max_assignment_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The largest assignment interval that a streams group may be given.")
DOHLE_KEY(group_streams_max_heartbeat_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest heartbeat interval that a streams group may be given.")
DOHLE_KEY(group_streams_max_session_timeout_ms, kInt, "60000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest session timeout that a streams group may be given.")
DOHLE_SETTING(group_streams_max_size, kInt, "2147483647", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of members of a streams group.")
DOHLE_KEY(group_streams_max_standby_replicas, kInt, "2", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The largest number of standby replicas that a streams group may be given.")
DOHLE_KEY(group_streams_max_warmup_replicas, kInt, "20", kMedium, kReadOnly, AtLeast("0"), kHonoured, kInternal,
 "The largest value of streams.num.warmup.replicas that a group may have.")
DOHLE_KEY(group_streams_min_assignment_interval_ms, kInt, "0", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The smallest assignment interval that a streams group may be given.")
DOHLE_KEY(group_streams_min_heartbeat_interval_ms, kInt, "5000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The smallest heartbeat interval that a streams group may be given.")
DOHLE_KEY(group_streams_min_session_timeout_ms, kInt, "45000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The smallest session timeout that a streams group may be given.")
DOHLE_KEY(group_streams_min_task_offset_interval_ms, kInt, "15000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kInternal,
 "The smallest value of streams.task.offset.interval.ms that a group may have.")
DOHLE_KEY(group_streams_num_standby_replicas, kInt, "0", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The number of standby replicas of each task of a streams group.")
DOHLE_KEY(group_streams_num_warmup_replicas, kInt, "2", kMedium, kReadOnly, AtLeast("0"), kAccepted, kInternal,
 "This setting has no effect, because the assignor creates no warm-up tasks.")
DOHLE_KEY(group_streams_rack_aware_assignment_tags, kList, "", kLow, kReadOnly, ListOf("", kMayBeEmpty), kHonoured, kPlain,
 "The client tags that the members of a streams group should have. A member that lacks one is warned.")
DOHLE_KEY(group_streams_session_timeout_ms, kInt, "45000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The time without a heartbeat after which a member of a streams group is removed.")
DOHLE_KEY(group_streams_task_offset_interval_ms, kInt, "60000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kInternal,
 "How often the members of a streams group report the offsets of their tasks.")
DOHLE_KEY(group_streams_topology_description_plugin_class, kClass, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because Java classes cannot be loaded. No descriptions of topologies are stored.")
