// Apache Kafka's configuration keys for individual groups.
// config_def.h explains the rows.
DOHLE_KEY(consumer_assignment_interval_ms, kInt, "1000", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The shortest time between two target assignments. Unless it is set, it applies only to a burst of changes.")
DOHLE_KEY(consumer_assignor_offload_enable, kBoolean, "true", kMedium, kDynamic, Any(), kAccepted, kInternal,
 "This setting has no effect, because assignments are computed on the event loops.")
DOHLE_KEY(consumer_heartbeat_interval_ms, kInt, "5000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The heartbeat interval that is sent to members. Members whose partitions are moving get a shorter one.")
DOHLE_KEY(consumer_session_timeout_ms, kInt, "45000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The time without a heartbeat after which a member is removed.")
DOHLE_KEY(errors_deadletterqueue_copy_record_enable, kBoolean, "false", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether a dead letter has the key and the value of its record. Otherwise it has only headers.")
DOHLE_KEY(errors_deadletterqueue_topic_name, kString, "", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "The topic that receives a dead letter for each record that a share group rejects or gives up.")
DOHLE_KEY(share_assignment_interval_ms, kInt, "1000", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The shortest time between two assignments.")
DOHLE_KEY(share_assignor_offload_enable, kBoolean, "true", kMedium, kDynamic, Any(), kAccepted, kInternal,
 "This setting has no effect, because assignments are computed on the event loops.")
DOHLE_KEY(share_auto_offset_reset, kString, "latest", kMedium, kDynamic, OffsetReset(), kHonoured, kPlain,
 "Where a share group without a position starts.")
DOHLE_KEY(share_delivery_count_limit, kInt, "5", kMedium, kDynamic, AtLeast("2"), kHonoured, kPlain,
 "The maximum number of delivery attempts for a record.")
DOHLE_KEY(share_heartbeat_interval_ms, kInt, "5000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The heartbeat interval that is sent to members.")
DOHLE_KEY(share_isolation_level, kString, "read_uncommitted", kMedium, kDynamic, OneOf("read_committed,read_uncommitted"), kHonoured, kPlain,
 "Whether records of open and aborted transactions are delivered.")
DOHLE_KEY(share_partition_max_record_locks, kInt, "2000", kMedium, kDynamic, AtLeast("100"), kHonoured, kPlain,
 "The maximum number of locked records per partition.")
DOHLE_KEY(share_record_lock_duration_ms, kInt, "30000", kMedium, kDynamic, AtLeast("1000"), kHonoured, kPlain,
 "How long a record stays locked for a member.")
DOHLE_KEY(share_renew_acknowledge_enable, kBoolean, "true", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether a member may renew the lock of a record.")
DOHLE_KEY(share_session_timeout_ms, kInt, "45000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The time without a heartbeat after which a member is removed.")
DOHLE_KEY(streams_acceptable_recovery_lag, kLong, "10000", kMedium, kDynamic, AtLeast("0"), kHonoured, kInternal,
 "The number of records by which a state store may lag and still count as caught up. It is sent to the members.")
DOHLE_KEY(streams_assignment_interval_ms, kInt, "1000", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The shortest time between two assignments.")
DOHLE_KEY(streams_assignor_name, kString, kNull, kMedium, kDynamic, Any(), kHonoured, kPlain,
 "The assignor of the tasks, which must be sticky.")
DOHLE_KEY(streams_assignor_offload_enable, kBoolean, "true", kMedium, kDynamic, Any(), kAccepted, kInternal,
 "This setting has no effect, because assignments are computed on the event loops.")
DOHLE_KEY(streams_heartbeat_interval_ms, kInt, "5000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The heartbeat interval that is sent to members.")
DOHLE_KEY(streams_initial_rebalance_delay_ms, kInt, "3000", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "How long a new group waits for more members.")
DOHLE_KEY(streams_num_standby_replicas, kInt, "0", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The number of standby replicas of each task.")
DOHLE_KEY(streams_num_warmup_replicas, kInt, "2", kMedium, kDynamic, AtLeast("0"), kAccepted, kInternal,
 "This setting has no effect, because the assignor creates no warm-up tasks.")
DOHLE_KEY(streams_rack_aware_assignment_tags, kList, "", kLow, kDynamic, ListOf("", kMayBeEmpty), kHonoured, kPlain,
 "The client tags that the members should have. A member that lacks one is warned.")
DOHLE_KEY(streams_session_timeout_ms, kInt, "45000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The time without a heartbeat after which a member is removed.")
DOHLE_KEY(streams_task_offset_interval_ms, kInt, "60000", kMedium, kDynamic, AtLeast("1"), kHonoured, kInternal,
 "How often the members report the offsets of their tasks.")
