// Apache Kafka's broker keys for transactions and idempotent producers.
// config_def.h explains the rows.
DOHLE_SETTING(producer_id_expiration_ms, kInt, "86400000", kLow, kClusterWide, AtLeast("1"), kHonoured, kPlain,
 "How long the state of an inactive producer is kept.")
DOHLE_SETTING(producer_id_expiration_check_interval_ms, kInt, "600000", kLow, kReadOnly, AtLeast("1"), kHonoured, kInternal,
 "How often the broker checks for expired producers.")
DOHLE_SETTING(transaction_max_timeout_ms, kInt, "900000", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The longest transaction timeout that a producer may request.")
DOHLE_SETTING(transactional_id_expiration_ms, kInt, "604800000", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long the coordinator keeps a transactional id that has no open transaction and is not used.")
DOHLE_SETTING(transaction_abort_timed_out_transaction_cleanup_interval_ms, kInt, "10000", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the coordinator aborts the transactions that have exceeded their timeout.")
DOHLE_SETTING(transaction_remove_expired_transaction_cleanup_interval_ms, kInt, "3600000", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the coordinator removes expired transactional ids.")
DOHLE_SETTING(transaction_partition_verification_enable, kBoolean, "true", kLow, kClusterWide, Any(), kHonoured, kPlain,
 "Whether a leader asks the coordinator if its partition is in the transaction before it accepts records from an older client.")
DOHLE_KEY(transaction_two_phase_commit_enable, kBoolean, "false", kLow, kReadOnly, Any(), kRefused, kPlain,
 "Two-phase commit is not supported.")
DOHLE_SETTING(transaction_state_log_load_buffer_size, kInt, "5242880", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of bytes in one read while a partition of __transaction_state is loaded.")
DOHLE_SETTING(transaction_state_log_min_isr, kInt, "2", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The min.insync.replicas with which __transaction_state is created.")
DOHLE_SETTING(transaction_state_log_num_partitions, kInt, "50", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The number of partitions with which __transaction_state is created.")
DOHLE_SETTING(transaction_state_log_replication_factor, kShort, "3", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The replication factor of __transaction_state. Transactions cannot start until this many brokers are available.")
DOHLE_SETTING(transaction_state_log_segment_bytes, kInt, "104857600", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The segment.bytes with which __transaction_state is created.")
DOHLE_SETTING(add_partitions_to_txn_retry_backoff_ms, kInt, "20", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long a leader waits before it repeats a request that a coordinator has answered with CONCURRENT_TRANSACTIONS.")
DOHLE_SETTING(add_partitions_to_txn_retry_backoff_max_ms, kInt, "100", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "How long a request waits for the previous transaction of its producer to complete before the client has to retry.")
