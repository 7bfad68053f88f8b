#include "broker/server/adapters/consumer_group_metadata.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "broker/coordinator/assignors/metadata_hash.h"
#include "broker/coordinator/state/group.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::server {
namespace {

class ImageTopicSnapshot : public coordinator::TopicSnapshot {
 public:
  explicit ImageTopicSnapshot(metadata::ImagePtr image) : image_(std::move(image)) {}

  std::optional<Topic> Find(std::string_view name) const override {
    const metadata::TopicImage* topic = image_->topics.Find(name);
    return topic == nullptr ? std::nullopt : std::optional(Topic{topic->id, topic->partition_count()});
  }

  std::optional<std::string> NameOf(const Uuid& id) const override {
    const metadata::TopicImage* topic = image_->topics.Find(id);
    return topic == nullptr ? std::nullopt : std::optional(topic->name);
  }

  int64_t offset() const override { return image_->provenance.last_contained_offset.value(); }

  std::vector<std::string_view> Names() const override {
    std::vector<std::string_view> names;
    names.reserve(image_->topics.by_id.size());
    for (const auto& [id, topic] : image_->topics.by_id) names.push_back(topic.name);
    return names;
  }

  int64_t TopicHash(std::string_view name) const override {
    const metadata::TopicImage* topic = image_->topics.Find(name);
    DOHLE_CHECK(topic != nullptr);
    const auto append_racks = [&](int32_t index, std::vector<std::string_view>& racks) {
      const metadata::PartitionRegistration* partition = topic->Partition(PartitionIndex(index));
      if (partition == nullptr) return;
      for (const NodeId replica : partition->replicas) {
        const metadata::BrokerRegistration* broker = image_->cluster.brokers.Find(replica);
        if (broker != nullptr && broker->rack) racks.push_back(*broker->rack);
      }
    };
    return coordinator::HashTopic(topic->id, name, topic->partition_count(), append_racks);
  }

 private:
  const metadata::ImagePtr image_;
};

bool AddsOrRemovesPartitions(const metadata::MetadataUpdate& update) {
  if (!update.changes.created_topics.empty() || !update.changes.deleted_topics.empty()) return true;
  return std::ranges::any_of(update.changes.partitions, [&](const auto& changed) {
    const metadata::TopicImage* before = update.before->topics.Find(changed.first);
    const metadata::TopicImage* after = update.after->topics.Find(changed.first);
    return before == nullptr || after == nullptr || before->partition_count() != after->partition_count();
  });
}

bool ChangesSettingsOf(const metadata::ImageChanges& changes, metadata::ConfigResourceType type) {
  return std::ranges::any_of(
      changes.configs, [type](const metadata::ConfigResource& changed) { return changed.type == type; });
}

}  // namespace

ImageConsumerMetadata::ImageConsumerMetadata(const metadata::MetadataCache& metadata,
                                             std::function<GroupProtocolsConfig()> current_config)
    : metadata_(metadata), current_config_(std::move(current_config)) {
  config_.Set(std::make_shared<const GroupProtocolsConfig>(current_config_()));
}

std::shared_ptr<const coordinator::TopicSnapshot> ImageConsumerMetadata::Topics() const {
  return std::make_shared<const ImageTopicSnapshot>(metadata_.Current());
}

coordinator::GroupSettings ImageConsumerMetadata::SettingsOf(coordinator::GroupType type,
                                                             std::string_view group_id) const {
  const metadata::ImagePtr image = metadata_.Current();
  const auto config = config_.Current();
  const auto& overrides = image->configs.Find(metadata::ConfigResourceType::kGroup, group_id);
  const GroupTimes times = TimesOfGroup(type == coordinator::GroupType::kShare     ? config->share
                                        : type == coordinator::GroupType::kStreams ? config->streams
                                                                                   : config->consumer,
                                        overrides);
  coordinator::GroupSettings settings;
  settings.session_timeout_ms = times.session_timeout_ms;
  settings.heartbeat_interval_ms = times.heartbeat_interval_ms;
  if (times.assignment_interval_is_set) settings.assignment_interval_ms = times.assignment_interval_ms;
  settings.num_standby_replicas =
      ValueOfGroup(config->streams_num_standby_replicas, overrides, "streams.num.standby.replicas");
  settings.initial_rebalance_delay_ms = ValueOfGroup(config->streams_initial_rebalance_delay_ms, overrides,
                                                     "streams.initial.rebalance.delay.ms");
  settings.task_offset_interval_ms =
      ValueOfGroup(config->streams_task_offset_interval_ms, overrides, "streams.task.offset.interval.ms");
  settings.acceptable_recovery_lag = config->streams_acceptable_recovery_lag;
  if (const auto lag = overrides.find("streams.acceptable.recovery.lag"); lag != overrides.end())
    settings.acceptable_recovery_lag =
        ParseJavaLong(JavaTrim(lag->second)).value_or(settings.acceptable_recovery_lag);
  const auto tags = overrides.find("streams.rack.aware.assignment.tags");
  settings.rack_aware_tags = absl::StrJoin(
      tags != overrides.end() ? kafka::SplitList(tags->second) : config->streams_rack_aware_tags, ",");
  return settings;
}

env::Task<void> ImageConsumerMetadata::Publish(const metadata::MetadataUpdate& update) {
  const metadata::ImageChanges& changes = update.changes;
  bool changed = changes.everything || changes.acls || AddsOrRemovesPartitions(update) ||
                 ChangesSettingsOf(changes, metadata::ConfigResourceType::kGroup);
  if (changes.everything || ChangesSettingsOf(changes, metadata::ConfigResourceType::kBroker)) {
    // The operator often changes throttles and restart permits, which do not concern any group.
    auto config = std::make_shared<const GroupProtocolsConfig>(current_config_());
    changed = changed || *config != *config_.Current();
    config_.Set(std::move(config));
  }
  if (changed) version_.fetch_add(1, std::memory_order_release);
  co_return;
}

}  // namespace dohle::server
