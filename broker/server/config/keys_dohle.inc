// Dohle's own broker keys, which Apache Kafka does not have.
// This file is included by config_def.cc, whose struct Line defines the columns.
{"metrics.port", kInt, "9404", kMedium, kReadOnly, Between("-1", "65535"), kHonoured, kPublic,
 "The port of /metrics, /healthz and /readyz; 0 lets the system choose, -1 serves none."},
{"metrics.host", kString, "0.0.0.0", kLow, kReadOnly, NotEmpty(), kHonoured, kPublic,
 "The address that metrics.port is bound to."},
{"dohle.log.level", kString, "info", kLow, kReadOnly, OneOf("debug,info,warn,warning,error"), kHonoured, kPublic,
 "The least important level that is logged."},
{"dohle.log.format", kString, "text", kLow, kReadOnly, OneOf("text,json"), kHonoured, kPublic,
 "The form of log lines."},
{"dohle.log.scrub.bytes.per.second", kLong, "4194304", kLow, kClusterWide, AtLeast("0"), kHonoured, kPublic,
 "The rate at which the broker reads its logs in the background to find damage. 0 turns the scrubber off."},
{"dohle.cluster.id", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The id with which log directories that aren't formatted are formatted at start; none are if it is empty and "
 "the quorum has other nodes."},
{"dohle.restart.permit.until.ms", kLong, "0", kLow, kPerBroker, AtLeast("0"), kHonoured, kInternal,
 "Until when this broker may be stopped any moment (milliseconds since the epoch). The active controller grants or "
 "refuses it so that partitions keep min.insync.replicas and the quorum its majority; it ends when the broker is back."},
{"dohle.initial.controllers", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The first voters of a new metadata quorum, id@host:port:directory-id with commas between: with dohle.cluster.id "
 "they format themselves so. Others, and those that are formatted, take no notice of it."},
{"dohle.release.version", kString, "", kLow, kReadOnly, Any(), kHonoured, kPublic,
 "The metadata.version with which log directories are formatted at start, as 4.2 or 4.2-IV1; the latest if it is empty. "
 "It is how a new cluster begins, and later of no effect."},
{"dohle.event.loops", kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPublic,
 "Event loops, each on a thread of its own; 0 means one for each core."},
{"dohle.io.threads", kInt, "0", kLow, kReadOnly, Between("0", "1024"), kHonoured, kPublic,
 "Threads for syncs, cold reads and recovery; 0 lets the broker choose."},
