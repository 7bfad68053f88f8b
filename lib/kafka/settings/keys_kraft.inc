// Apache Kafka's broker keys for the metadata quorum and its log.
// config_def.h explains the rows.
DOHLE_KEY(controller_quorum_voters, kList, "", kHigh, kReadOnly, QuorumVoters(), kHonoured, kPlain,
 "The voters of a static quorum, as id@host:port.")
DOHLE_KEY(controller_quorum_bootstrap_servers, kList, "", kHigh, kReadOnly, BootstrapServers(), kHonoured, kPlain,
 "The addresses that are used to discover the quorum, as host:port.")
DOHLE_SETTING(controller_quorum_auto_join_enable, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether a controller that is not a voter yet asks to become one.")
DOHLE_SETTING(controller_quorum_election_timeout_ms, kInt, "1000", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "How long a candidate waits for votes.")
DOHLE_SETTING(controller_quorum_election_backoff_max_ms, kInt, "1000", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The maximum backoff before a new election.")
DOHLE_SETTING(controller_quorum_fetch_timeout_ms, kInt, "2000", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The time without a successful fetch after which a voter starts an election. A leader resigns if a majority "
 "has not fetched for this long. Setting it turns off the faster detection of silent failures.")
DOHLE_KEY(controller_quorum_fetch_max_bytes, kInt, "1048576", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the size is fixed.")
DOHLE_KEY(controller_quorum_fetch_snapshot_max_bytes, kInt, "1048576", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the size is fixed.")
DOHLE_KEY(controller_quorum_append_linger_ms, kInt, "25", kMedium, kReadOnly, AtLeast("0"), kAccepted, kPlain,
 "This setting has no effect, because the leader writes records without a delay.")
DOHLE_SETTING(controller_quorum_request_timeout_ms, kInt, "2000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The timeout of a quorum request.")
DOHLE_SETTING(controller_quorum_retry_backoff_ms, kInt, "20", kLow, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The backoff before a quorum request is retried.")
DOHLE_SETTING(controller_socket_timeout_ms, kInt, "30000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "How long a broker waits for a response from the controller.")
DOHLE_KEY(controller_performance_always_log_threshold_ms, kLong, "2000", kMedium, kReadOnly, AtLeast("0"), kAccepted, kInternal,
 "This setting has no effect, because slow events are counted in metrics.")
DOHLE_KEY(controller_performance_sample_period_ms, kLong, "60000", kMedium, kReadOnly, AtLeast("100"), kAccepted, kInternal,
 "This setting has no effect, because slow events are counted in metrics.")
DOHLE_SETTING(broker_heartbeat_interval_ms, kInt, "2000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "How often a broker sends a heartbeat to the controller.")
DOHLE_SETTING(broker_session_timeout_ms, kInt, "9000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The time without a heartbeat after which the controller fences a broker. Setting it turns off the faster "
 "detection of silent failures.")
DOHLE_SETTING(initial_broker_registration_timeout_ms, kInt, "60000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "How long a starting broker tries to register.")
DOHLE_SETTING(metadata_log_dir, kString, kNull, kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The directory of the metadata log. The default is the first entry of log.dirs.")
DOHLE_SETTING(metadata_log_segment_bytes, kInt, "1073741824", kHigh, kReadOnly, AtLeast("8388608"), kHonoured, kPlain,
 "The size at which a metadata segment is closed.")
DOHLE_SETTING(metadata_log_segment_ms, kLong, "604800000", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The age at which a metadata segment is closed.")
DOHLE_SETTING(metadata_log_max_record_bytes_between_snapshots, kLong, "20971520", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of bytes of metadata records after which a snapshot is written.")
DOHLE_SETTING(metadata_log_max_snapshot_interval_ms, kLong, "3600000", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The maximum time between two snapshots while the metadata changes. Use 0 for no limit.")
DOHLE_SETTING(metadata_max_idle_interval_ms, kInt, "500", kLow, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "How often the active controller writes a no-op record while idle; 0 means never.")
DOHLE_SETTING(metadata_max_retention_bytes, kLong, "104857600", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The maximum total size of the metadata log and its snapshots.")
DOHLE_SETTING(metadata_max_retention_ms, kLong, "604800000", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The maximum age of metadata log segments and snapshots.")
DOHLE_KEY(internal_metadata_delete_delay_millis, kLong, "60000", kLow, kReadOnly, Any(), kAccepted, kInternal,
 "This setting has no effect, because the delay is fixed.")
DOHLE_KEY(internal_metadata_log_segment_bytes, kInt, kNull, kLow, kReadOnly, Any(), kHonoured, kInternal,
 "The size of a metadata segment, which may be below the public minimum. It is intended for tests.")
DOHLE_KEY(internal_metadata_max_batch_size_in_bytes, kInt, "8388608", kLow, kReadOnly, Any(), kAccepted, kInternal,
 "This setting has no effect, because the size is fixed.")
