// Dohle's own broker keys, which Apache Kafka does not have.
// config_def.h explains the rows.
DOHLE_SETTING(metrics_port, kInt, "9404", kMedium, kReadOnly, Between("-1", "65535"), kHonoured, kPlain,
 "The HTTP port for /metrics, /healthz and /readyz. Use 0 for any free port, or -1 to disable the endpoint.")
DOHLE_SETTING(metrics_host, kString, "0.0.0.0", kLow, kReadOnly, NotEmpty(), kHonoured, kPlain,
 "The address that metrics.port is bound to.")
DOHLE_SETTING(dohle_log_level, kString, "info", kLow, kReadOnly, OneOf("debug,info,warn,warning,error"), kHonoured, kPlain,
 "The minimum severity of the messages that are logged.")
DOHLE_SETTING(dohle_log_format, kString, "text", kLow, kReadOnly, OneOf("text,json"), kHonoured, kPlain,
 "The format of log lines.")
DOHLE_KEY(dohle_authorizer_log_level, kString, "info", kLow, kReadOnly, OneOf("off,info,debug,trace"), kHonoured, kPlain,
 "The level of the audit log. info logs denied operations, debug adds allowed ones, and trace adds all other checks.")
DOHLE_SETTING(dohle_log_scrub_bytes_per_second, kLong, "4194304", kLow, kClusterWide, AtLeast("0"), kHonoured, kPlain,
 "The rate at which the broker reads its logs in the background to find damage. 0 turns the scrubber off.")
DOHLE_SETTING(dohle_cluster_id, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The cluster id that is used to format unformatted log directories at startup. If it is empty and the quorum has "
 "other nodes, no directory is formatted.")
DOHLE_SETTING(dohle_cluster_id_enforced, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "If true, the node refuses to start with data whose cluster id differs from dohle.cluster.id. Directories that "
 "were formatted with another id but have never held any data are formatted again.")
DOHLE_KEY(dohle_restart_permit_ms, kLong, "0", kLow, kPerBroker, AtLeast("0"), kHonoured, kInternal | kStoredOnly,
 "The duration, in milliseconds, for which this broker may be stopped. The active controller grants "
 "the permit only if partitions keep min.insync.replicas and the quorum keeps its majority. The permit ends when "
 "the broker has restarted.")
DOHLE_SETTING(dohle_initial_controllers, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The initial voters of a new metadata quorum, as a comma-separated list of id@host:port:directory-id. These nodes "
 "format their directories with this list and dohle.cluster.id. Other nodes and formatted nodes ignore it.")
DOHLE_SETTING(dohle_quorum_recovery_file, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The file from which this node reads a request to recover the metadata quorum. By default, it is quorum-recovery in "
 "the metadata log directory.")
DOHLE_SETTING(dohle_sasl_refused_users, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The user names that cannot log in with SASL, separated by semicolons. List the super users that authenticate with "
 "certificates, so that an identity provider cannot issue a token in their name.")
DOHLE_SETTING(dohle_release_version, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The metadata.version that is used to format log directories at startup, such as 4.2 or 4.2-IV1. If it is empty, "
 "the latest version is used. It has no effect on an existing cluster.")
DOHLE_SETTING(dohle_sasl_jaas_file, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The JAAS file for SASL listeners that have no sasl.jaas.config. By default, it is the file that "
 "-Djava.security.auth.login.config names in the environment variable KAFKA_OPTS.")
DOHLE_KEY(dohle_sasl_jaas_properties, kPassword, kNull, kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The options of the form -Dname=value that replace ${name} in the JAAS file. By default, they are those of the "
 "environment variable KAFKA_OPTS if that variable names the file.")
DOHLE_KEY(dohle_ssl_allow_authority_changes, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether a listener between nodes accepts new stores that its current stores would reject. Enable it if an "
 "operator coordinates the replacement of authorities, so that a node can catch up after it has missed a step.")
DOHLE_SETTING(dohle_listeners_locked, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the node refuses and ignores dynamic values of TLS and SASL settings, and of all settings of its "
 "controller listeners and of dohle.operator.listener. Replaced certificate files still take effect.")
DOHLE_SETTING(dohle_operator_listener, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The only broker listener through which the user registry, restart permits and the operator's settings, such as "
 "min.insync.replicas, can be changed. If it is empty, every listener allows these changes.")
DOHLE_KEY(dohle_ssl_kernel_offload, kBoolean, "true", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the kernel encrypts the responses on TLS 1.3 connections, if its module tls is loaded.")
DOHLE_KEY(dohle_ssl_mode, kString, "require", kLow, kReadOnly, OneOf("require,prefer,allow"), kHonoured, kPerListener,
 "Whether a TLS listener also accepts plaintext. With prefer and allow, it does. With allow, this node also connects "
 "in plaintext to that listener of other nodes. Use them only while a cluster switches between plaintext and TLS.")
DOHLE_SETTING(dohle_event_loops, kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPlain,
 "The number of event loops, each of which has its own thread. With 0, the broker has one loop for each core that it may use, "
 "and the loops share threads while the load is light.")
DOHLE_SETTING(dohle_io_threads, kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPlain,
 "The number of threads for syncs, uncached reads and recovery. Use 0 to let the broker choose.")
DOHLE_SETTING(dohle_log_max_dirty_bytes, kLong, "134217728", kLow, kReadOnly, AtLeast("2048"), kHonoured, kPlain,
 "The amount of records in a log directory that may wait for the disk before their writers are slowed down. "
 "One partition may use an eighth of it.")
DOHLE_SETTING(dohle_object_storage_url, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The bucket and the prefix for tiered topics, as an s3://, gs://, azure:// or file:// URL. All nodes need it.")
DOHLE_SETTING(dohle_object_storage_endpoint, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The HTTP or HTTPS URL of the object store. If it is empty, the node uses the cloud provider's endpoint.")
DOHLE_SETTING(dohle_object_storage_region, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The region of an S3 bucket. If it is empty, the node uses AWS_REGION, or else us-east-1.")
DOHLE_SETTING(dohle_object_storage_credentials_dir, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "A directory with one file for each credential. If it is empty, the node uses its environment or workload identity.")
DOHLE_SETTING(dohle_object_storage_ca_file, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "A PEM file with the authorities that the node trusts for the object store, instead of the system's.")
DOHLE_SETTING(dohle_object_storage_kms_key, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The KMS key, or Azure's encryption scope, with which the object store encrypts new objects.")
DOHLE_SETTING(dohle_object_storage_owner, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "A text that distinguishes this cluster from copies of its volumes, which have the same cluster id.")
DOHLE_SETTING(dohle_object_storage_previous_owner, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The owner from which this cluster may take over its archive, for example after its volumes were restored.")
DOHLE_SETTING(dohle_object_storage_tier_by_default, kBoolean, "false", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the controller sets remote.storage.enable=true on topics that lack the key and are neither internal nor compacted.")
DOHLE_SETTING(dohle_object_storage_segment_bytes, kInt, "67108864", kMedium, kReadOnly, AtLeast("1024"), kHonoured, kPlain,
 "The size at which a tiered topic rolls and uploads a segment, unless its segment.bytes is lower.")
DOHLE_SETTING(dohle_object_storage_cache_bytes, kLong, "134217728", kMedium, kReadOnly, AtLeast("8388608"), kHonoured, kPlain,
 "The memory for records and indexes that were downloaded from the object store.")
DOHLE_SETTING(dohle_object_storage_delete_delay_ms, kLong, "3600000", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "How long an object is kept after retention or a deletion has removed its records.")
DOHLE_KEY(dohle_object_storage_archive_id, kString, "", kLow, kClusterWide, Any(), kHonoured, kStoredOnly,
 "The id of the cluster's archive. The controller stores it, and then refuses a bucket that lacks this archive.")
DOHLE_KEY(dohle_object_storage_archive_writer, kString, "", kLow, kClusterWide, Any(), kHonoured, kStoredOnly,
 "The last controller that was allowed to write the archive. The controller stores it to recognise copies of the volumes.")
DOHLE_SETTING(dohle_object_storage_encryption_keys_dir, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "A directory with one file for each named encryption key. If it is empty, the backup omits all secrets.")
DOHLE_SETTING(dohle_object_storage_encryption_key, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The name of the key that encrypts new objects. If it is empty, the file active-key-name or the only key applies.")
DOHLE_SETTING(dohle_backup_enable, kBoolean, "false", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the cluster continuously backs up its topics and metadata to dohle.object.storage.url. All nodes need it.")
DOHLE_SETTING(dohle_backup_interval_ms, kLong, "5000", kMedium, kReadOnly, Between("100", "60000"), kHonoured, kPlain,
 "The time between two restore points of a cluster that is not idle.")
DOHLE_SETTING(dohle_backup_retention_ms, kLong, "604800000", kMedium, kReadOnly, AtLeast("1000"), kHonoured, kPlain,
 "How long a restore point is kept.")
DOHLE_SETTING(dohle_restore_url, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The backup from which a new cluster is restored. All nodes need it. It has no effect on an existing cluster.")
DOHLE_SETTING(dohle_restore_endpoint, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The endpoint for dohle.restore.url. Unless it is set, dohle.object.storage.endpoint applies.")
DOHLE_SETTING(dohle_restore_region, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The region for dohle.restore.url. Unless it is set, dohle.object.storage.region applies.")
DOHLE_SETTING(dohle_restore_credentials_dir, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The credentials for dohle.restore.url. Unless it is set, dohle.object.storage.credentials.dir applies.")
DOHLE_SETTING(dohle_restore_ca_file, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The authorities for dohle.restore.url. Unless it is set, dohle.object.storage.ca.file applies.")
DOHLE_SETTING(dohle_restore_encryption_keys_dir, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The keys for dohle.restore.url. Unless it is set, dohle.object.storage.encryption.keys.dir applies.")
DOHLE_SETTING(dohle_restore_time, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The time to which the cluster is restored, such as 2027-01-05T09:30:00Z. If it is empty, the latest point is used.")
DOHLE_SETTING(dohle_restore_point, kLong, "-1", kLow, kReadOnly, AtLeast("-1"), kHonoured, kPlain,
 "The number of the point to which the cluster is restored. Unless it is -1, it takes precedence over the time.")
DOHLE_SETTING(dohle_restore_brokers, kInt, "0", kMedium, kReadOnly, AtLeast("0"), kHonoured, kPlain,
 "The number of brokers for which a restore waits. Use 0 for the highest replication factor in the backup.")
DOHLE_SETTING(dohle_restore_allow_partial, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the cluster may be restored to a point that lacks the newest records of some partitions.")
DOHLE_SETTING(
    dohle_restore_take_over_from, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
    "The owner whose archive the restored cluster may take over. A restore on the same prefix requires it.")
DOHLE_KEY(dohle_restore_state, kString, "", kLow, kClusterWide, Any(), kHonoured, kStoredOnly,
 "The point from which this cluster was restored, and the phase of that restore. Only the controller can change it.")
DOHLE_SETTING(dohle_link_bootstrap_servers, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The comma-separated host:port addresses of the Kafka cluster from which the link copies. All nodes need it.")
DOHLE_SETTING(dohle_link_client_config, kString, "", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The path of a Java client's properties file with the TLS and SASL settings for the source of the link.")
DOHLE_SETTING(dohle_link_topics, kString, ".*", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "The regular expression for the whole names of the topics that the link begins to copy.")
DOHLE_SETTING(dohle_link_exclude_topics, kString, "", kLow, kClusterWide, Any(), kHonoured, kPlain,
 "The regular expression for the topics that the link leaves out, although they match dohle.link.topics.")
DOHLE_SETTING(dohle_link_groups, kString, ".*", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "The regular expression for the whole names of the groups whose offsets the link copies.")
DOHLE_SETTING(dohle_link_throttled_rate, kLong, "-1", kMedium, kClusterWide, AtLeast("-1"), kHonoured, kPlain,
 "The number of bytes per second that each broker may fetch from the source of the link. Use -1 for no limit.")
DOHLE_SETTING(dohle_client_metrics_enable, kBoolean, "false", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the broker collects the metrics of its clients (KIP-714) and publishes them on metrics.port.")
DOHLE_SETTING(dohle_client_metrics_max_series, kInt, "10000", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The maximum number of series that one broker publishes for the metrics of its clients.")
