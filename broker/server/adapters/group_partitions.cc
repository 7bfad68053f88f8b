#include "broker/server/adapters/group_partitions.h"

#include "broker/server/adapters/deleted_topics.h"

#include <utility>
#include <vector>

#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/group_offsets.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/restore_properties.h"
#include "lib/link/messages.h"

namespace dohle::server {
namespace {

class PinnedTopicLookup final : public coordinator::TopicLookup {
 public:
  explicit PinnedTopicLookup(metadata::ImagePtr image) : image_(std::move(image)) {}

  std::optional<Topic> Find(std::string_view name) const override {
    const metadata::TopicImage* topic = image_->topics.Find(name);
    if (topic == nullptr) return std::nullopt;
    const metadata::ConfigMap& settings = image_->configs.Topic(name);
    const auto partitioner = settings.find(kafka::kPartitionerProperty);
    const bool mirror = settings.contains(kafka::kLinkSourceProperty);
    return Topic{topic->id,
                 topic->partition_count(),
                 settings.contains(kafka::kRestoreSourceProperty),
                 settings.contains(kafka::kRestorePendingProperty),
                 partitioner != settings.end() && kafka::KeyOrder::IsEnabledBy(partitioner->second),
                 mirror,
                 mirror || settings.contains(kafka::kLinkResultProperty)};
  }

  std::optional<int64_t> PromotionTimeMs(std::string_view name) const override {
    const metadata::ConfigMap& settings = image_->configs.Topic(name);
    const auto result = settings.find(kafka::kLinkResultProperty);
    const auto promotion =
        result == settings.end() ? std::nullopt : link::Parse<link::Promotion>(result->second);
    return promotion ? std::optional(promotion->time_ms) : std::nullopt;
  }

  std::optional<OrderedTopic> FindOrdered(std::string_view name) const override {
    std::optional<kafka::KeyOrder> order = image_->KeyOrderOf(image_->topics.Find(name));
    if (!order) return std::nullopt;
    return OrderedTopic{*Find(name), std::move(order->growths)};
  }

  std::optional<std::string> NameOf(const Uuid& id) const override {
    const metadata::TopicImage* topic = image_->topics.Find(id);
    if (topic == nullptr) return std::nullopt;
    return topic->name;
  }

 private:
  const metadata::ImagePtr image_;
};

}  // namespace

std::optional<coordinator::TopicLookup::Topic> ImageTopicLookup::Find(std::string_view name) const {
  return PinnedTopicLookup(metadata_.Current()).Find(name);
}

std::optional<std::string> ImageTopicLookup::NameOf(const Uuid& id) const {
  return PinnedTopicLookup(metadata_.Current()).NameOf(id);
}

std::optional<int64_t> ImageTopicLookup::PromotionTimeMs(std::string_view name) const {
  return PinnedTopicLookup(metadata_.Current()).PromotionTimeMs(name);
}

std::optional<coordinator::TopicLookup::OrderedTopic> ImageTopicLookup::FindOrdered(
    std::string_view name) const {
  return PinnedTopicLookup(metadata_.Current()).FindOrdered(name);
}

std::shared_ptr<const coordinator::TopicLookup> ImageTopicLookup::Pin() const {
  return std::make_shared<const PinnedTopicLookup>(metadata_.Current());
}

env::Task<void> GroupPublisher::Publish(const metadata::MetadataUpdate& update) {
  leadership_.Apply(update, groups_);
  std::vector<coordinator::DeletedTopic> deleted;
  for (const auto& [id, name] : DeletedTopicsOf(update)) deleted.push_back({id, name});
  if (!deleted.empty()) groups_.OnTopicsDeleted(std::move(deleted));
  co_return;
}

}  // namespace dohle::server
