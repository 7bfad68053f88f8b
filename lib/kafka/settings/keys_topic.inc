// Apache Kafka's configuration keys for topics.
// config_def.h explains the rows.
DOHLE_KEY(cleanup_policy, kList, "delete", kMedium, kDynamic, ListOf("compact,delete", kMayBeEmpty), kHonoured, kRetention,
 "The cleanup policy for old segments: delete, compact, both, or an empty list for no cleanup.",
 .synonyms = "log.cleanup.policy")
DOHLE_SETTING(compression_gzip_level, kInt, "-1", kMedium, kDynamic, GzipLevel(), kHonoured, kPlain,
 "The level used when the broker compresses with gzip.",
 .synonyms = "compression.gzip.level")
DOHLE_SETTING(compression_lz4_level, kInt, "9", kMedium, kDynamic, Between("1", "17"), kHonoured, kPlain,
 "The level used when the broker compresses with lz4.",
 .synonyms = "compression.lz4.level")
DOHLE_KEY(compression_type, kString, "producer", kMedium, kDynamic, OneOf("uncompressed,zstd,lz4,snappy,gzip,producer"), kHonoured, kPlain,
 "The compression codec of stored batches. The value producer keeps the codec that the producer used.",
 .synonyms = "compression.type", .synonym_importance = kHigh)
DOHLE_SETTING(compression_zstd_level, kInt, "3", kMedium, kDynamic, Between("-131072", "22"), kHonoured, kPlain,
 "The level used when the broker compresses with zstd.",
 .synonyms = "compression.zstd.level")
DOHLE_SETTING(delete_retention_ms, kLong, "86400000", kMedium, kDynamic, AtLeast("0"), kHonoured, kRetention,
 "How long tombstones are kept.",
 .synonyms = "log.cleaner.delete.retention.ms")
DOHLE_KEY(dohle_key_order_growths, kString, "", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal,
 "The growths that have kept the order of the keys, with their barriers. Only the controller can change it.")
DOHLE_KEY(dohle_key_order_late_records, kString, "accept", kLow, kDynamic, OneOf("refuse,accept"), kHonoured, kDohleOnly | kInternal,
 "Whether a partition stores a record whose key has moved to a new partition. Such a record may be read out of order.")
DOHLE_KEY(dohle_key_order_partitioner, kString, "none", kLow, kDynamic, OneOf("none,unknown,murmur2,crc32,fnv1a"), kHonoured, kDohleOnly | kInternal,
 "The producers' partitioner. With any value except none, the topic grows only if the order of its keys is kept.")
DOHLE_KEY(dohle_link_result, kString, "", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal | kStoredOnly,
 "The source from which the link copied the topic until its promotion. Only the controller can change it.")
DOHLE_SETTING(dohle_link_source, kString, "", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal,
 "The source from which the link copies the topic, which is read-only. Only the controller can change it.")
DOHLE_SETTING(dohle_remote_log_recall, kBoolean, "false", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal,
 "Whether every replica of a tiered topic downloads the remote records and keeps them. Uploads stop meanwhile.")
DOHLE_KEY(dohle_restore_pending, kString, "", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal | kStoredOnly,
 "Announces that a restore is about to replace the topic. Only the controller can change it.")
DOHLE_KEY(dohle_restore_result, kString, "", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal | kStoredOnly,
 "The point from which the topic was restored, and its stale partitions. Only the controller can change it.")
DOHLE_SETTING(dohle_restore_source, kString, "", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal,
 "The point from which the topic is being restored. Only the controller can change it.")
DOHLE_SETTING(dohle_retention_hold_until_ms, kLong, "0", kLow, kDynamic, AtLeast("0"), kHonoured, kDohleOnly | kInternal,
 "The time, in milliseconds since the epoch, before which retention.ms deletes nothing. A restore sets it.")
DOHLE_SETTING(errors_deadletterqueue_group_enable, kBoolean, "false", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether share groups may use the topic for their dead letters.")
DOHLE_SETTING(file_delete_delay_ms, kLong, "60000", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "How long a deleted segment stays on disk.",
 .synonyms = "log.segment.delete.delay.ms", .synonym_importance = kHigh)
DOHLE_SETTING(flush_messages, kLong, "9223372036854775807", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The number of records that are written before the log is synced to disk.",
 .synonyms = "log.flush.interval.messages", .synonym_importance = kHigh,
 .synonym_documentation = "The number of records that are written to a partition before it is synced to disk.")
DOHLE_SETTING(flush_ms, kLong, "9223372036854775807", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The maximum time for which a record stays unsynced.",
 .synonyms = "log.flush.interval.ms,log.flush.scheduler.interval.ms")
DOHLE_KEY(follower_replication_throttled_replicas, kList, "", kMedium, kDynamic, ThrottledReplicas(), kHonoured, kPlain,
 "The replicas whose replication is throttled on the follower, as partition:broker, or * for all replicas.")
DOHLE_SETTING(index_interval_bytes, kInt, "4096", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The number of bytes of records between two entries of the offset index.",
 .synonyms = "log.index.interval.bytes",
 .synonym_documentation = "The number of bytes of records between two entries of an offset index.")
DOHLE_KEY(internal_segment_bytes, kInt, kNull, kMedium, kDynamic, Any(), kHonoured, kInternal,
 "The segment size, which may be below the public minimum. It is intended for tests.")
DOHLE_KEY(leader_replication_throttled_replicas, kList, "", kMedium, kDynamic, ThrottledReplicas(), kHonoured, kPlain,
 "The replicas whose replication is throttled on the leader, as partition:broker, or * for all replicas.")
DOHLE_SETTING(local_retention_bytes, kLong, "-2", kMedium, kDynamic, AtLeast("-2"), kHonoured, kPlain,
 "The size above which a tiered partition drops local copies of uploaded segments, or -2 for retention.bytes.",
 .synonyms = "log.local.retention.bytes",
 .synonym_documentation = "The default of local.retention.bytes. A topic's lower retention.bytes takes precedence.")
DOHLE_SETTING(local_retention_ms, kLong, "-2", kMedium, kDynamic, AtLeast("-2"), kHonoured, kPlain,
 "The age at which a tiered partition drops local copies of uploaded segments, or -2 for retention.ms.",
 .synonyms = "log.local.retention.ms",
 .synonym_documentation = "The default of local.retention.ms. A topic's lower retention.ms takes precedence.")
DOHLE_SETTING(max_compaction_lag_ms, kLong, "9223372036854775807", kMedium, kDynamic, AtLeast("1"), kHonoured, kRetention,
 "The maximum time for which a record stays uncompacted.",
 .synonyms = "log.cleaner.max.compaction.lag.ms")
DOHLE_SETTING(max_decompressed_message_bytes, kInt, "2147483639", kMedium, kDynamic, Between("1", "2147483639"), kHonoured, kPlain,
 "The maximum size of one record of a compressed batch that a producer sends, in bytes after decompression.",
 .synonyms = "max.decompressed.message.bytes")
DOHLE_SETTING(max_message_bytes, kInt, "1048588", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The largest record batch that is accepted, after compression, in bytes.",
 .synonyms = "message.max.bytes", .synonym_importance = kHigh)
DOHLE_SETTING(message_timestamp_after_max_ms, kLong, "3600000", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The maximum time by which the timestamp of a record may be in the future.",
 .synonyms = "log.message.timestamp.after.max.ms")
DOHLE_SETTING(message_timestamp_before_max_ms, kLong, "9223372036854775807", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The maximum time by which the timestamp of a record may be in the past.",
 .synonyms = "log.message.timestamp.before.max.ms")
DOHLE_KEY(message_timestamp_type, kString, "CreateTime", kMedium, kDynamic, OneOf("CreateTime,LogAppendTime"), kHonoured, kPlain,
 "Whether the timestamp of a record is its creation time or its log append time.",
 .synonyms = "log.message.timestamp.type")
DOHLE_SETTING(min_cleanable_dirty_ratio, kDouble, "0.5", kMedium, kDynamic, Between("0", "1"), kHonoured, kRetention,
 "The fraction of uncompacted bytes at which the log is compacted.",
 .synonyms = "log.cleaner.min.cleanable.ratio",
 .synonym_documentation = "The fraction of uncompacted bytes at which a log is compacted.")
DOHLE_SETTING(min_compaction_lag_ms, kLong, "0", kMedium, kDynamic, AtLeast("0"), kHonoured, kRetention,
 "The minimum time for which a record stays uncompacted.",
 .synonyms = "log.cleaner.min.compaction.lag.ms")
DOHLE_SETTING(min_insync_replicas, kInt, "1", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The minimum number of in-sync replicas that a write with acks=all requires.",
 .synonyms = "min.insync.replicas", .synonym_importance = kHigh)
DOHLE_KEY(preallocate, kBoolean, "false", kMedium, kDynamic, Any(), kAccepted, kPlain,
 "This setting has no effect, because segments grow as they are written.",
 .synonyms = "log.preallocate")
DOHLE_SETTING(remote_copy_lag_bytes, kLong, "-1", kMedium, kDynamic, AtLeast("-1"), kHonoured, kPlain,
 "A closed segment is uploaded at the latest when this many bytes follow it. -1 selects the local retention.",
 .synonyms = "log.remote.copy.lag.bytes")
DOHLE_SETTING(remote_copy_lag_ms, kLong, "0", kMedium, kDynamic, AtLeast("-1"), kHonoured, kPlain,
 "A closed segment is uploaded at the latest when its last record has this age. -1 selects the local retention.",
 .synonyms = "log.remote.copy.lag.ms")
DOHLE_SETTING(remote_log_copy_disable, kBoolean, "false", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether a tiered topic stops uploading. Its remote records stay readable.")
DOHLE_SETTING(remote_log_delete_on_disable, kBoolean, "false", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether remote.storage.enable may be turned off, which deletes the records that are only in the object store.")
DOHLE_SETTING(remote_storage_enable, kBoolean, "false", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether the topic keeps its older records in the object store.")
DOHLE_SETTING(retention_bytes, kLong, "-1", kMedium, kDynamic, Any(), kHonoured, kRetention,
 "The size above which old segments of a partition are deleted, or -1 for no limit.",
 .synonyms = "log.retention.bytes", .synonym_importance = kHigh)
DOHLE_SETTING(retention_ms, kLong, "604800000", kMedium, kDynamic, AtLeast("-1"), kHonoured, kRetention,
 "How long records are kept, or -1 for no limit.",
 .synonyms = "log.retention.ms,log.retention.minutes,log.retention.hours")
DOHLE_SETTING(segment_bytes, kInt, "1073741824", kMedium, kDynamic, AtLeast("1048576"), kHonoured, kPlain,
 "The size at which a new segment is rolled.",
 .synonyms = "log.segment.bytes", .synonym_importance = kHigh)
DOHLE_SETTING(segment_index_bytes, kInt, "10485760", kMedium, kDynamic, AtLeast("4"), kHonoured, kPlain,
 "The largest size of an offset index.",
 .synonyms = "log.index.size.max.bytes")
DOHLE_SETTING(segment_jitter_ms, kLong, "0", kMedium, kDynamic, AtLeast("0"), kHonoured, kPlain,
 "The maximum random jitter that is subtracted from segment.ms.",
 .synonyms = "log.roll.jitter.ms,log.roll.jitter.hours")
DOHLE_SETTING(segment_ms, kLong, "604800000", kMedium, kDynamic, AtLeast("1"), kHonoured, kPlain,
 "The age at which a new segment is rolled.",
 .synonyms = "log.roll.ms,log.roll.hours")
DOHLE_SETTING(unclean_leader_election_enable, kBoolean, "false", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "Whether a replica that is not in sync may become the leader, which can lose records.",
 .synonyms = "unclean.leader.election.enable", .synonym_importance = kHigh)
