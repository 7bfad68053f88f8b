// Apache Kafka's broker keys for partition logs.
// config_def.h explains the rows.
DOHLE_KEY(log_dir, kList, "/tmp/kafka-logs", kHigh, kReadOnly, ListOf("", kNeverEmpty), kHonoured, kPlain,
 "The directory of the logs, when log.dirs is not set.")
DOHLE_SETTING(log_dirs, kList, kNull, kHigh, kReadOnly, ListOf("", kMayBeNull), kHonoured, kPlain,
 "The directories of the logs.")
DOHLE_SETTING(cordoned_log_dirs, kList, "", kMedium, kPerBroker, ListOf("", kMayBeEmptyOrNull), kHonoured, kPlain,
 "The log directories that receive no new partitions, or * for all directories.")
DOHLE_KEY(log_dir_failure_timeout_ms, kLong, "30000", kLow, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because a broker with a failed log directory keeps serving its other directories.")
DOHLE_KEY(log_roll_ms, kLong, kNull, kHigh, kClusterWide, Any(), kHonoured, kPlain,
 "The age at which a new segment is rolled. It overrides log.roll.hours.")
DOHLE_KEY(log_roll_hours, kInt, "168", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The age in hours at which a new segment is rolled.")
DOHLE_KEY(log_roll_jitter_ms, kLong, kNull, kHigh, kClusterWide, Any(), kHonoured, kPlain,
 "The maximum random jitter that is subtracted from log.roll.ms. It overrides log.roll.jitter.hours.")
DOHLE_KEY(log_roll_jitter_hours, kInt, "0", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The maximum random jitter, in hours, that is subtracted from log.roll.ms.")
DOHLE_KEY(log_retention_ms, kLong, kNull, kHigh, kClusterWide, Any(), kHonoured, kPlain,
 "How long records are kept, or -1 for no limit. It overrides log.retention.minutes.")
DOHLE_KEY(log_retention_minutes, kInt, kNull, kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "How long records are kept in minutes; overrides log.retention.hours.")
DOHLE_KEY(log_retention_hours, kInt, "168", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "How long records are kept in hours.")
DOHLE_SETTING(log_retention_check_interval_ms, kLong, "300000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the broker checks for segments to delete.")
DOHLE_KEY(log_flush_interval_ms, kLong, kNull, kHigh, kClusterWide, Any(), kHonoured, kPlain,
 "The maximum time for which a record stays unsynced. The default is log.flush.scheduler.interval.ms.")
DOHLE_KEY(log_flush_scheduler_interval_ms, kLong, "9223372036854775807", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "How often the broker checks for logs that need to be synced.")
DOHLE_SETTING(log_flush_offset_checkpoint_interval_ms, kInt, "60000", kHigh, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "How often the recovery points are written.")
DOHLE_KEY(log_flush_start_offset_checkpoint_interval_ms, kInt, "60000", kHigh, kReadOnly, AtLeast("0"), kAccepted, kPlain,
 "This setting has no effect, because all checkpoints are written every log.flush.offset.checkpoint.interval.ms.")
DOHLE_SETTING(log_initial_task_delay_ms, kLong, "30000", kLow, kReadOnly, AtLeast("0"), kHonoured, kInternal,
 "The delay after startup before the background tasks of the logs begin.")
DOHLE_SETTING(log_cleaner_enable, kBoolean, "true", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "Whether log compaction is enabled.")
DOHLE_SETTING(log_cleaner_threads, kInt, "1", kMedium, kClusterWide, AtLeast("0"), kAccepted, kPlain,
 "The number by which log.cleaner.dedupe.buffer.size is divided. Dohle compacts one log at a time.")
DOHLE_SETTING(log_cleaner_backoff_ms, kLong, "15000", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPlain,
 "How long the cleaner sleeps when no log needs compaction.")
DOHLE_SETTING(log_cleaner_dedupe_buffer_size, kLong, "134217728", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "The total memory for the key maps of all compactions.")
DOHLE_KEY(log_cleaner_io_buffer_load_factor, kDouble, "0.9", kMedium, kClusterWide, Any(), kAccepted, kPlain,
 "This setting has no effect, because the key map grows with the keys, up to log.cleaner.dedupe.buffer.size.")
DOHLE_KEY(log_cleaner_io_buffer_size, kInt, "524288", kMedium, kClusterWide, AtLeast("0"), kAccepted, kPlain,
 "This setting has no effect, because compaction uses about 100 KiB for its I/O.")
DOHLE_SETTING(log_cleaner_io_max_bytes_per_second, kDouble, "1.7976931348623157E308", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "Limits the sum of the bytes that compaction reads and writes per second.")
DOHLE_KEY(num_replica_alter_log_dirs_threads, kInt, kNull, kHigh, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because moves between log directories need no threads of their own.")
