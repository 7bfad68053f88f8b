// Apache Kafka's configuration keys for client metrics subscriptions.
// This file is included by config_def.cc, whose struct Line defines the columns.
{"interval.ms", kInt, "300000", kMedium, kDynamic, Any(), kAccepted, kPublic,
 "How often clients push their metrics."},
{"match", kList, "", kMedium, kDynamic, ListOf("", kMayBeEmpty), kAccepted, kPublic,
 "The clients to which the subscription applies, as name=regular expression."},
{"metrics", kList, "", kMedium, kDynamic, ListOf("", kMayBeEmpty), kAccepted, kPublic,
 "The name prefixes of the metrics that clients push, or * for all metrics."},
