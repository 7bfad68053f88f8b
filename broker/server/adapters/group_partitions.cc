#include "broker/server/adapters/group_partitions.h"

#include "broker/server/adapters/deleted_topics.h"

#include <utility>
#include <vector>

#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/group_offsets.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::server {

std::optional<coordinator::TopicLookup::Topic> ImageTopicLookup::Find(std::string_view name) const {
  const metadata::ImagePtr image = metadata_.Current();
  const metadata::TopicImage* topic = image->topics.Find(name);
  if (topic == nullptr) return std::nullopt;
  return Topic{topic->id, topic->partition_count(),
               image->configs.Topic(name).contains(kafka::kRestoreSourceProperty)};
}

std::optional<std::string> ImageTopicLookup::NameOf(const Uuid& id) const {
  const metadata::ImagePtr image = metadata_.Current();
  const metadata::TopicImage* topic = image->topics.Find(id);
  if (topic == nullptr) return std::nullopt;
  return topic->name;
}

env::Task<void> GroupPublisher::Publish(const metadata::MetadataUpdate& update) {
  leadership_.Apply(update, groups_);
  std::vector<coordinator::DeletedTopic> deleted;
  for (const auto& [id, name] : DeletedTopicsOf(update)) deleted.push_back({id, name});
  if (!deleted.empty()) groups_.OnTopicsDeleted(std::move(deleted));
  co_return;
}

}  // namespace dohle::server
