// Describes the retention and the cleanup policy that a topic without such settings inherits from the brokers. They can
// stem from the nodes' properties, which the metadata lacks, so a restore point stores them too. The functions are
// pure.
#pragma once

#include <cstdint>

#include "broker/metadata/image.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::archive {

// The members have the meaning of those of kafka::TopicSettings.
struct RetentionDefaults {
  static RetentionDefaults Of(const kafka::TopicSettings& defaults);

  // Changes the values so that they remove no record that `other` keeps. Brokers can have different defaults.
  void Merge(const RetentionDefaults& other);
  // Returns the values as the settings of a topic.
  metadata::ConfigMap ToSettings() const;

  friend bool operator==(const RetentionDefaults&, const RetentionDefaults&) = default;

  bool cleanup_delete = false;
  bool cleanup_compact = false;
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  int64_t delete_retention_ms = 0;
  int64_t min_compaction_lag_ms = 0;
  int64_t max_compaction_lag_ms = 0;
};

// The archived metadata holds the defaults as the settings of a topic with an empty name, which cannot exist.
metadata::MetadataImage WithRetentionDefaults(metadata::MetadataImage image,
                                              const RetentionDefaults& defaults);
// Returns no settings if the archived image has no defaults.
const metadata::ConfigMap& ArchivedRetentionDefaults(const metadata::MetadataImage& archived);

}  // namespace dohle::archive
