// CoordinatorLeadership follows which partitions of an internal topic this broker leads, and reports the changes
// to the coordinator that stores its state there. It must be used by one metadata publisher.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "broker/metadata/leader_recovery.h"
#include "broker/metadata/own_registration.h"
#include "broker/metadata/publisher.h"

namespace dohle::server {

class CoordinatorLeadership {
 public:
  // `topic` must outlive this object. `incarnation` is the incarnation id with which this process registers.
  // Leaderships are ignored until the metadata contains that registration.
  CoordinatorLeadership(std::string_view topic, NodeId node_id, const Uuid& incarnation)
      : name_(topic), node_id_(node_id), own_registration_(node_id, incarnation) {}

  // Calls OnDeleted(), OnTopicFound(), OnElected() and OnResigned() of `coordinator` as `update` requires. It
  // must be called for every update.
  template <typename Coordinator>
  void Apply(const metadata::MetadataUpdate& update, Coordinator& coordinator) {
    const metadata::TopicImage* after = update.after->topics.Find(name_);
    const metadata::TopicImage* before = update.before->topics.Find(name_);
    const bool led_before = own_registration_.begun();
    const bool begins = own_registration_.ObserveImage(*update.after);
    const bool touched = update.changes.everything || begins ||
                         (after != nullptr && update.changes.partitions.contains(after->id)) ||
                         (before != nullptr && update.changes.deleted_topics.contains(before->id));
    if (!touched) return;
    const PartitionIndex end(std::max(after == nullptr ? 0 : after->partition_count(),
                                      before == nullptr ? 0 : before->partition_count()));
    const TopicId now = after == nullptr ? TopicId() : after->id;
    const bool topic_replaced = now != id_;
    id_ = now;
    // If the topic was deleted or recreated, the coordinator must drop the state of the previous topic.
    for (PartitionIndex index(0); topic_replaced && index < end; ++index) coordinator.OnDeleted(index);
    if (topic_replaced && after != nullptr && after->partition_count() > 0)
      coordinator.OnTopicFound(after->partition_count());
    for (PartitionIndex index(0); index < end; ++index) {
      const auto was = led_before && !topic_replaced ? OwnEpoch(*update.before, before, index) : std::nullopt;
      const auto is = own_registration_.begun() ? OwnEpoch(*update.after, after, index) : std::nullopt;
      if (is && was != is) coordinator.OnElected(index, *is);
      if (!is && was) coordinator.OnResigned(index, *was);
    }
  }

 private:
  // Returns the partition's leader epoch if this broker is its leader, and has all records that it can get.
  std::optional<LeaderEpoch> OwnEpoch(const metadata::MetadataImage& image, const metadata::TopicImage* topic,
                                      PartitionIndex index) const {
    const auto* registration = topic == nullptr ? nullptr : topic->Partition(index);
    if (registration == nullptr || registration->leader != node_id_) return std::nullopt;
    if (metadata::AwaitsRefill(image, *registration)) return std::nullopt;
    return registration->leader_epoch;
  }

  const std::string_view name_;
  const NodeId node_id_;
  metadata::OwnRegistration own_registration_;
  TopicId id_;  // The id of the topic in the last update, or zero if the topic did not exist.
};

}  // namespace dohle::server
