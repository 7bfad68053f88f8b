// Apache Kafka's broker keys for tiered storage.
// config_def.h explains the rows.
DOHLE_SETTING(remote_fetch_max_wait_ms, kInt, "500", kMedium, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "How long a fetch waits for tiered data.")
DOHLE_SETTING(remote_list_offsets_request_timeout_ms, kLong, "30000", kMedium, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "How long listing offsets waits for tiered data.")
DOHLE_KEY(remote_log_index_file_cache_total_size_bytes, kLong, "1073741824", kLow, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "The disk space for cached indexes of tiered segments.")
DOHLE_KEY(remote_log_index_file_cache_ttl_ms, kLong, "900000", kLow, kReadOnly, AtLeast("-1"), kAccepted, kInternal,
 "How long cached indexes of tiered segments are kept.")
DOHLE_KEY(remote_log_manager_copier_thread_pool_size, kInt, "10", kMedium, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "The number of threads that copy segments to remote storage.")
DOHLE_SETTING(remote_log_manager_copy_max_bytes_per_second, kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of bytes per second that are copied to remote storage.")
DOHLE_KEY(remote_log_manager_copy_quota_window_num, kInt, "11", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The number of samples for the remote copy quota.")
DOHLE_KEY(remote_log_manager_copy_quota_window_size_seconds, kInt, "1", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The length of one sample for the remote copy quota.")
DOHLE_KEY(remote_log_manager_expiration_thread_pool_size, kInt, "10", kMedium, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "The number of threads that delete segments from remote storage.")
DOHLE_SETTING(remote_log_manager_fetch_max_bytes_per_second, kLong, "9223372036854775807", kMedium, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of bytes per second that are read from remote storage.")
DOHLE_KEY(remote_log_manager_fetch_quota_window_num, kInt, "11", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The number of samples for the remote fetch quota.")
DOHLE_KEY(remote_log_manager_fetch_quota_window_size_seconds, kInt, "1", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The length of one sample for the remote fetch quota.")
DOHLE_KEY(remote_log_manager_follower_thread_pool_size, kInt, "2", kMedium, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "The number of threads that track remote offsets for followers.")
DOHLE_SETTING(remote_log_manager_task_interval_ms, kLong, "30000", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the remote storage tasks run.")
DOHLE_KEY(remote_log_manager_task_retry_backoff_max_ms, kLong, "30000", kLow, kReadOnly, AtLeast("1"), kAccepted, kInternal,
 "The maximum backoff before a failed remote storage task is retried.")
DOHLE_KEY(remote_log_manager_task_retry_backoff_ms, kLong, "500", kLow, kReadOnly, AtLeast("1"), kAccepted, kInternal,
 "The initial backoff before a failed remote storage task is retried.")
DOHLE_KEY(remote_log_manager_task_retry_jitter, kDouble, "0.2", kLow, kReadOnly, Between("0", "0.5"), kAccepted, kInternal,
 "The random jitter of the backoff for remote storage tasks.")
DOHLE_KEY(remote_log_manager_thread_pool_size, kInt, "2", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The number of threads that schedule remote storage tasks.")
DOHLE_KEY(remote_log_metadata_custom_metadata_max_bytes, kInt, "128", kLow, kReadOnly, AtLeast("0"), kAccepted, kPlain,
 "The maximum size of a plug-in's custom metadata, in bytes.")
DOHLE_KEY(remote_log_metadata_manager_class_name, kString, "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager", kMedium, kReadOnly, NotEmpty(), kAccepted, kPlain,
 "The Java class that keeps the metadata of tiered segments.")
DOHLE_KEY(remote_log_metadata_manager_class_path, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The class path of the remote log metadata manager.")
DOHLE_KEY(remote_log_metadata_manager_impl_prefix, kString, "rlmm.config.", kMedium, kReadOnly, NotEmpty(), kAccepted, kPlain,
 "The prefix of the properties of the remote log metadata manager.")
DOHLE_KEY(remote_log_metadata_manager_listener_name, kString, kNull, kMedium, kReadOnly, NotEmpty(), kAccepted, kPlain,
 "The listener that the remote log metadata manager connects to.")
DOHLE_KEY(remote_log_reader_max_pending_tasks, kInt, "100", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "The maximum number of pending reads from remote storage.")
DOHLE_KEY(remote_log_reader_threads, kInt, "10", kMedium, kClusterWide, AtLeast("1"), kAccepted, kPlain,
 "The number of threads that read from remote storage.")
DOHLE_KEY(remote_log_storage_manager_class_name, kString, kNull, kMedium, kReadOnly, NotEmpty(), kAccepted, kPlain,
 "The Java class that stores tiered segments. This setting has no effect.")
DOHLE_KEY(remote_log_storage_manager_class_path, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The class path of the remote storage manager.")
DOHLE_KEY(remote_log_storage_manager_impl_prefix, kString, "rsm.config.", kMedium, kReadOnly, NotEmpty(), kAccepted, kPlain,
 "The prefix of the storage class's properties.")
DOHLE_SETTING(remote_log_storage_system_enable, kBoolean, "false", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "Whether topics can be tiered. Setting dohle.object.storage.url turns it on, and it cannot be true without that key.")
