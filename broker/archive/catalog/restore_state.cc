#include "broker/archive/catalog/restore_state.h"

#include <algorithm>

namespace dohle::archive {

std::optional<backup::ClusterRestore> ClusterRestoreOf(const metadata::MetadataImage& image) {
  const metadata::ConfigMap& defaults = image.configs.Find(metadata::ConfigResourceType::kBroker, "");
  const auto found = defaults.find(kafka::kRestoreStateProperty);
  return found == defaults.end() ? std::nullopt : backup::Parse<backup::ClusterRestore>(found->second);
}

bool IsRestoreBefore(const metadata::MetadataImage& image, RestorePhase phase) {
  const std::optional<backup::ClusterRestore> restore = ClusterRestoreOf(image);
  return restore && restore->phase < phase;
}

std::optional<backup::TopicRestore> TopicRestoreOf(const metadata::MetadataImage& image,
                                                   std::string_view topic, std::string_view property) {
  const metadata::ConfigMap& settings = image.configs.Topic(topic);
  const auto found = settings.find(property);
  return found == settings.end() ? std::nullopt : backup::Parse<backup::TopicRestore>(found->second);
}

std::optional<int64_t> OldestPointInUse(const metadata::MetadataImage& image) {
  const std::optional<backup::ClusterRestore> cluster = ClusterRestoreOf(image);
  std::optional<int64_t> oldest;
  for (const auto& [name, id] : image.topics.ids) {
    const std::optional<backup::TopicRestore> restore = TopicRestoreOf(image, name);
    if (restore && !restore->bucket && (!restore->with_cluster || (cluster && cluster->same_archive)))
      oldest = std::min(oldest.value_or(restore->point), restore->point);
  }
  return oldest;
}

}  // namespace dohle::archive
