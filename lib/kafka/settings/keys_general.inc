// Apache Kafka's general broker keys.
// config_def.h explains the rows.
DOHLE_KEY(broker_id, kInt, "-1", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The older name of node.id. If both are set, they must be equal.")
DOHLE_KEY(node_id, kInt, kRequired, kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "Identifies this node within the cluster.")
DOHLE_KEY(process_roles, kList, kRequired, kHigh, kReadOnly, ListOf("broker,controller", kNeverEmpty), kHonoured, kPlain,
 "The roles of this node: broker, controller, or both.")
DOHLE_KEY(broker_rack, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The rack or zone of this broker, for replica placement and for reading from the closest replica.")
DOHLE_SETTING(num_partitions, kInt, "1", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The default number of partitions of a new topic.")
DOHLE_SETTING(default_replication_factor, kInt, "1", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The default replication factor of a new topic.")
DOHLE_SETTING(auto_create_topics_enable, kBoolean, "true", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "Whether a metadata request for an unknown topic creates the topic.")
DOHLE_SETTING(delete_topic_enable, kBoolean, "true", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "Whether topics may be deleted.")
DOHLE_SETTING(unclean_leader_election_interval_ms, kLong, "300000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kInternal,
 "How often the controller looks for partitions that need an unclean election.")
DOHLE_SETTING(auto_leader_rebalance_enable, kBoolean, "true", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "Whether leadership is moved back to preferred replicas in the background.")
DOHLE_SETTING(leader_imbalance_check_interval_seconds, kLong, "300", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the controller looks for partitions that are not led by their preferred replica.")
DOHLE_KEY(background_threads, kInt, "10", kHigh, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because Dohle has no background thread pool to size.")
DOHLE_KEY(num_io_threads, kInt, "8", kHigh, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because Dohle serves requests on event loops. See dohle.event.loops.")
DOHLE_KEY(num_network_threads, kInt, "3", kHigh, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because Dohle serves requests on event loops. See dohle.event.loops.")
DOHLE_SETTING(num_recovery_threads_per_data_dir, kInt, "2", kHigh, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "The number of logs per directory that are recovered in parallel at startup.")
DOHLE_KEY(queued_max_requests, kInt, "500", kHigh, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because requests are bounded by memory, not by a queue length.")
DOHLE_SETTING(queued_max_request_bytes, kLong, "-1", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The memory that clients may hold in requests, long polls and unsent responses. A value below 1 means 256 MiB, "
 "or a quarter of the container's memory limit if that is less.")
DOHLE_SETTING(request_timeout_ms, kInt, "30000", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "How long a transaction marker waits to be replicated. Other requests between nodes have their own timeouts.")
DOHLE_SETTING(controlled_shutdown_enable, kBoolean, "true", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "Whether this broker transfers its leaderships before it shuts down.")
DOHLE_KEY(delete_records_purgatory_purge_interval_requests, kInt, "1", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because completed requests are removed immediately.")
DOHLE_KEY(fetch_purgatory_purge_interval_requests, kInt, "1000", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because completed requests are removed immediately.")
DOHLE_KEY(producer_purgatory_purge_interval_requests, kInt, "1000", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because completed requests are removed immediately.")
DOHLE_KEY(share_fetch_purgatory_purge_interval_requests, kInt, "1000", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because completed requests are removed immediately.")
DOHLE_SETTING(fetch_max_bytes, kInt, "57671680", kMedium, kReadOnly, AtLeast("1024"), kHonoured, kPlain,
 "The maximum size of a fetch response, in bytes.")
DOHLE_SETTING(max_incremental_fetch_session_cache_slots, kInt, "1000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The maximum number of incremental fetch sessions.")
DOHLE_SETTING(max_request_partition_size_limit, kInt, "2000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of partitions in one DescribeTopicPartitions response.")
DOHLE_KEY(server_max_startup_time_ms, kLong, "9223372036854775807", kMedium, kReadOnly, AtLeast("0"), kAccepted, kInternal,
 "This setting has no effect, because startup has no deadline.")
DOHLE_KEY(unstable_api_versions_enable, kBoolean, "false", kHigh, kReadOnly, Any(), kAccepted, kInternal,
 "This setting has no effect, because Dohle serves all stable API versions and no others.")
DOHLE_KEY(unstable_feature_versions_enable, kBoolean, "false", kHigh, kReadOnly, Any(), kAccepted, kInternal,
 "This setting has no effect, because Dohle supports all stable feature versions and no others.")
DOHLE_KEY(metric_reporters, kList, "org.apache.kafka.common.metrics.JmxReporter", kLow, kClusterWide, ListOf("", kMayBeEmpty), kAccepted, kPlain,
 "This setting has no effect, because metrics are served in Prometheus format on metrics.port.")
DOHLE_KEY(kafka_metrics_reporters, kList, "", kLow, kReadOnly, ListOf("", kMayBeEmpty), kAccepted, kPlain,
 "This setting has no effect, because metrics are served in Prometheus format on metrics.port.")
DOHLE_KEY(kafka_metrics_polling_interval_secs, kInt, "10", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because metrics are collected when scraped.")
DOHLE_KEY(metrics_num_samples, kInt, "2", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the monitoring system computes rates from the counters.")
DOHLE_KEY(metrics_recording_level, kString, "INFO", kLow, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because all metrics are always recorded.")
DOHLE_KEY(metrics_sample_window_ms, kLong, "30000", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the monitoring system computes rates from the counters.")
DOHLE_SETTING(telemetry_max_bytes, kInt, "1048576", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum size of one push of client metrics, in bytes.")
DOHLE_KEY(config_providers, kList, "", kLow, kClusterWide, ListOf("", kMayBeEmpty), kHonoured, kStaticOnly,
 "The names of the providers that resolve placeholders. A dynamic value can only repeat the static one.")
DOHLE_KEY(create_topic_policy_class_name, kClass, kNull, kLow, kReadOnly, Any(), kRefused, kPlain,
 "Java policy classes cannot be loaded.")
DOHLE_KEY(alter_config_policy_class_name, kClass, kNull, kLow, kReadOnly, Any(), kRefused, kPlain,
 "Java policy classes cannot be loaded.")
DOHLE_KEY(client_quota_callback_class, kClass, kNull, kLow, kReadOnly, Any(), kRefused, kPlain,
 "Java quota classes cannot be loaded.")
DOHLE_SETTING(quota_window_num, kInt, "11", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of samples over which client quotas and the connection creation rate are measured.")
DOHLE_SETTING(quota_window_size_seconds, kInt, "1", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The length of one sample of client quotas and of the connection creation rate.")
DOHLE_SETTING(controller_quota_window_num, kInt, "11", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of samples whose partition mutations a client may use in one burst.")
DOHLE_SETTING(controller_quota_window_size_seconds, kInt, "1", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The length of one sample of the partition mutation rate.")
DOHLE_KEY(replication_quota_window_num, kInt, "11", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the replication throttle does not use sampling windows.")
DOHLE_KEY(replication_quota_window_size_seconds, kInt, "1", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the replication throttle does not use sampling windows.")
DOHLE_KEY(alter_log_dirs_replication_quota_window_num, kInt, "11", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The number of samples for the throttle of moves between log directories. This setting has no effect.")
DOHLE_KEY(alter_log_dirs_replication_quota_window_size_seconds, kInt, "1", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The length of one sample for the throttle of moves between log directories. This setting has no effect.")
