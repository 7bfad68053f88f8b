// Dohle's own broker keys, which Apache Kafka does not have.
// This file is included by config_def.cc, whose struct Line defines the columns.
{"metrics.port", kInt, "9404", kMedium, kReadOnly, Between("-1", "65535"), kHonoured, kPublic,
 "The HTTP port for /metrics, /healthz and /readyz. Use 0 for any free port, or -1 to disable the endpoint."},
{"metrics.host", kString, "0.0.0.0", kLow, kReadOnly, NotEmpty(), kHonoured, kPublic,
 "The address that metrics.port is bound to."},
{"dohle.log.level", kString, "info", kLow, kReadOnly, OneOf("debug,info,warn,warning,error"), kHonoured, kPublic,
 "The minimum severity of the messages that are logged."},
{"dohle.log.format", kString, "text", kLow, kReadOnly, OneOf("text,json"), kHonoured, kPublic,
 "The format of log lines."},
{"dohle.authorizer.log.level", kString, "info", kLow, kReadOnly, OneOf("off,info,debug,trace"), kHonoured, kPublic,
 "The level of the audit log. info logs denied operations, debug adds allowed ones, and trace adds all other checks."},
{"dohle.log.scrub.bytes.per.second", kLong, "4194304", kLow, kClusterWide, AtLeast("0"), kHonoured, kPublic,
 "The rate at which the broker reads its logs in the background to find damage. 0 turns the scrubber off."},
{"dohle.cluster.id", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The cluster id that is used to format unformatted log directories at startup. If it is empty and the quorum has "
 "other nodes, no directory is formatted."},
{"dohle.cluster.id.enforced", kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "If true, the node refuses to start with data whose cluster id differs from dohle.cluster.id. Directories that "
 "were formatted with another id but have never held any data are formatted again."},
{"dohle.restart.permit.until.ms", kLong, "0", kLow, kPerBroker, AtLeast("0"), kHonoured, kInternal,
 "The time, in milliseconds since the epoch, until which this broker may be stopped. The active controller grants "
 "the permit only if partitions keep min.insync.replicas and the quorum keeps its majority. The permit ends when "
 "the broker has restarted."},
{"dohle.initial.controllers", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The initial voters of a new metadata quorum, as a comma-separated list of id@host:port:directory-id. These nodes "
 "format their directories with this list and dohle.cluster.id. Other nodes and formatted nodes ignore it."},
{"dohle.quorum.recovery.file", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The file from which this node reads a request to recover the metadata quorum. By default, it is quorum-recovery in "
 "the metadata log directory."},
{"dohle.sasl.refused.users", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The user names that cannot log in with SASL, separated by semicolons. List the super users that authenticate with "
 "certificates, so that an identity provider cannot issue a token in their name."},
{"dohle.release.version", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The metadata.version that is used to format log directories at startup, such as 4.2 or 4.2-IV1. If it is empty, "
 "the latest version is used. It has no effect on an existing cluster."},
{"dohle.sasl.jaas.file", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The JAAS file for SASL listeners that have no sasl.jaas.config. By default, it is the file that "
 "-Djava.security.auth.login.config names in the environment variable KAFKA_OPTS."},
{"dohle.sasl.jaas.properties", kPassword, nullptr, kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The options of the form -Dname=value that replace ${name} in the JAAS file. By default, they are those of the "
 "environment variable KAFKA_OPTS if that variable names the file."},
{"dohle.ssl.allow.authority.changes", kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "Whether a listener between nodes accepts new stores that its current stores would reject. Enable it if an "
 "operator coordinates the replacement of authorities, so that a node can catch up after it has missed a step."},
{"dohle.listeners.locked", kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "Whether the node refuses and ignores dynamic values of all TLS settings, and of all settings of its controller "
 "listeners and of dohle.operator.listener. Replaced certificate files still take effect."},
{"dohle.operator.listener", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The only broker listener through which the user registry, restart permits and the operator's settings, such as "
 "min.insync.replicas, can be changed. If it is empty, every listener allows these changes."},
{"dohle.ssl.kernel.offload", kBoolean, "true", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "Whether the kernel encrypts the responses on TLS 1.3 connections, if its module tls is loaded."},
{"dohle.ssl.mode", kString, "require", kLow, kReadOnly, OneOf("require,prefer,allow"), kHonoured, kPublic,
 "Whether a TLS listener also accepts plaintext. With prefer and allow, it does. With allow, this node also connects "
 "in plaintext to that listener of other nodes. Use them only while a cluster switches between plaintext and TLS."},
{"dohle.event.loops", kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPublic,
 "The number of event loops, each of which has its own thread. Use 0 for one fewer than the number of cores, but at least one."},
{"dohle.io.threads", kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPublic,
 "The number of threads for syncs, uncached reads and recovery. Use 0 to let the broker choose."},
