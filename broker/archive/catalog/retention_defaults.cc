#include "broker/archive/catalog/retention_defaults.h"

#include <algorithm>
#include <string>

namespace dohle::archive {
namespace {

int64_t HigherLimit(int64_t a, int64_t b) { return a < 0 || b < 0 ? -1 : std::max(a, b); }

}  // namespace

RetentionDefaults RetentionDefaults::Of(const kafka::TopicSettings& defaults) {
  return {defaults.cleanup_delete,       defaults.cleanup_compact,     defaults.retention_ms,
          defaults.retention_bytes,      defaults.delete_retention_ms, defaults.min_compaction_lag_ms,
          defaults.max_compaction_lag_ms};
}

void RetentionDefaults::Merge(const RetentionDefaults& other) {
  cleanup_delete = cleanup_delete && other.cleanup_delete;
  cleanup_compact = cleanup_compact && other.cleanup_compact;
  retention_ms = HigherLimit(retention_ms, other.retention_ms);
  retention_bytes = HigherLimit(retention_bytes, other.retention_bytes);
  delete_retention_ms = std::max(delete_retention_ms, other.delete_retention_ms);
  min_compaction_lag_ms = std::max(min_compaction_lag_ms, other.min_compaction_lag_ms);
  max_compaction_lag_ms = std::max(max_compaction_lag_ms, other.max_compaction_lag_ms);
}

metadata::ConfigMap RetentionDefaults::ToSettings() const {
  std::string policy = cleanup_compact ? "compact" : "";
  if (cleanup_delete) policy += cleanup_compact ? ",delete" : "delete";
  return {{"cleanup.policy", policy},
          {"retention.ms", std::to_string(retention_ms)},
          {"retention.bytes", std::to_string(std::max<int64_t>(retention_bytes, -1))},
          {"delete.retention.ms", std::to_string(delete_retention_ms)},
          {"min.compaction.lag.ms", std::to_string(min_compaction_lag_ms)},
          {"max.compaction.lag.ms", std::to_string(max_compaction_lag_ms)}};
}

metadata::MetadataImage WithRetentionDefaults(metadata::MetadataImage image,
                                              const RetentionDefaults& defaults) {
  image.configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kTopic, ""),
                                defaults.ToSettings());
  return image;
}

const metadata::ConfigMap& ArchivedRetentionDefaults(const metadata::MetadataImage& archived) {
  return archived.configs.Topic("");
}

}  // namespace dohle::archive
