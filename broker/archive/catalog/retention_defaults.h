// Describes the brokers' default retention and cleanup policy, which apply to topics that do not set their
// own. These defaults can come from the nodes' properties files, and are then not in the cluster's metadata.
// A restore point therefore stores them in addition to the metadata. The functions are pure.
#pragma once

#include <cstdint>

#include "broker/metadata/image.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::archive {

// The members have the meaning of those of kafka::TopicSettings.
struct RetentionDefaults {
  static RetentionDefaults Of(const kafka::TopicSettings& defaults);

  // Combines the defaults of two brokers, which can differ. Each value becomes the one that retains more, so
  // that the result removes no record that either broker would keep.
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

// Returns `image` with `defaults` added, so that they are archived with the rest of the metadata. They are
// stored as the settings of a topic with an empty name, which no real topic can have.
metadata::MetadataImage WithRetentionDefaults(metadata::MetadataImage image,
                                              const RetentionDefaults& defaults);
// Returns no settings if the archived image has no defaults.
const metadata::ConfigMap& ArchivedRetentionDefaults(const metadata::MetadataImage& archived);

}  // namespace dohle::archive
