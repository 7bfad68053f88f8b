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
DOHLE_KEY(dohle_restart_permit_until_ms, kLong, "0", kLow, kPerBroker, AtLeast("0"), kHonoured, kInternal | kStoredOnly,
 "The time, in milliseconds since the epoch, until which this broker may be stopped. The active controller grants "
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
 "Whether the node refuses and ignores dynamic values of all TLS settings, and of all settings of its controller "
 "listeners and of dohle.operator.listener. Replaced certificate files still take effect.")
DOHLE_SETTING(dohle_operator_listener, kString, "", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "The only broker listener through which the user registry, restart permits and the operator's settings, such as "
 "min.insync.replicas, can be changed. If it is empty, every listener allows these changes.")
DOHLE_KEY(dohle_ssl_kernel_offload, kBoolean, "true", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether the kernel encrypts the responses on TLS 1.3 connections, if its module tls is loaded.")
DOHLE_KEY(dohle_ssl_mode, kString, "require", kLow, kReadOnly, OneOf("require,prefer,allow"), kHonoured, kPerListener,
 "Whether a TLS listener also accepts plaintext. With prefer and allow, it does. With allow, this node also connects "
 "in plaintext to that listener of other nodes. Use them only while a cluster switches between plaintext and TLS.")
DOHLE_SETTING(dohle_event_loops, kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPlain,
 "The number of event loops, each of which has its own thread. Use 0 for one fewer than the number of cores, but at least one.")
DOHLE_SETTING(dohle_io_threads, kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPlain,
 "The number of threads for syncs, uncached reads and recovery. Use 0 to let the broker choose.")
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
