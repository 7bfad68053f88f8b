// Adapters that connect the group coordinator to the rest of the broker. They give it access to the
// topic metadata, and they notify it of leadership changes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "broker/coordinator/state/partition_log.h"
#include "broker/metadata/publisher.h"
#include "broker/server/adapters/coordinator_leadership.h"
#include "broker/server/config/internal_topics.h"

namespace dohle::coordinator {
class GroupCoordinator;
}

namespace dohle::server {

// Implements the two methods of TopicLookup that need the partitions' leaders. The functions must be thread-safe and
// must not block. They may be null in tests.
struct LeaderLookups {
  std::function<bool(const coordinator::ParentRange& range)> holds_no_record = nullptr;
  std::function<void(std::shared_ptr<coordinator::GroupStart> search)> find_start = nullptr;
};

// Implements the coordinator's TopicLookup on the current metadata image. `metadata` must outlive this object.
class ImageTopicLookup : public coordinator::TopicLookup {
 public:
  explicit ImageTopicLookup(const metadata::MetadataCache& metadata, LeaderLookups leaders = {})
      : metadata_(metadata), leaders_(std::move(leaders)) {}

  std::optional<Topic> Find(std::string_view name) const override;
  std::optional<std::string> NameOf(const Uuid& id) const override;
  std::optional<int64_t> PromotionTimeMs(std::string_view name) const override;
  std::optional<OrderedTopic> FindOrdered(std::string_view name) const override;
  bool HoldsNoRecord(const coordinator::ParentRange& range) const override {
    return leaders_.holds_no_record && leaders_.holds_no_record(range);
  }
  void FindStart(std::shared_ptr<coordinator::GroupStart> search) const override {
    leaders_.find_start ? leaders_.find_start(std::move(search)) : TopicLookup::FindStart(std::move(search));
  }
  std::shared_ptr<const TopicLookup> Pin() const override;

 private:
  const metadata::MetadataCache& metadata_;
  const LeaderLookups leaders_;
};

// Notifies the coordinator when this broker gains or loses the leadership of a partition of
// __consumer_offsets, and when topics are deleted. This publisher must be added
// after the one that updates the replicas, so that a partition can be read as soon as it has a coordinator.
class GroupPublisher : public metadata::MetadataPublisher {
 public:
  // `incarnation` is the incarnation id with which this process registers. Leaderships are ignored until the
  // metadata contains that registration. `groups` must outlive this object.
  GroupPublisher(NodeId node_id, const Uuid& incarnation, coordinator::GroupCoordinator& groups)
      : leadership_(kConsumerOffsetsTopic, node_id, incarnation), groups_(groups) {}

  std::string_view name() const override { return "groups"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  CoordinatorLeadership leadership_;
  coordinator::GroupCoordinator& groups_;
};

}  // namespace dohle::server
