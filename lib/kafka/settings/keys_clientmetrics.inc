// Apache Kafka's configuration keys for client metrics subscriptions.
// config_def.h explains the rows.
DOHLE_KEY(interval_ms, kInt, "300000", kMedium, kDynamic, Any(), kHonoured, kPlain,
 "How often clients push their metrics.")
DOHLE_KEY(match, kList, "", kMedium, kDynamic, ListOf("", kMayBeEmpty), kHonoured, kPlain,
 "The clients to which the subscription applies, as name=regular expression.")
DOHLE_KEY(metrics, kList, "", kMedium, kDynamic, ListOf("", kMayBeEmpty), kHonoured, kPlain,
 "The name prefixes of the metrics that clients push, or * for all metrics.")
