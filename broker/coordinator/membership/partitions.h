// The types and functions for groups whose units are partitions, which are consumer groups and share groups. The
// functions are pure.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/coordinator/assignors/assignor.h"
#include "broker/coordinator/membership/member.h"
#include "broker/coordinator/state/partition_log.h"
#include "lib/kafka/text.h"

namespace dohle::coordinator {

using OwnedPartition = OwnedUnit<AssignedPartition>;
using OwnedPartitions = std::vector<OwnedPartition>;  // Distinct and in ascending order of `id`.
using CurrentAssignment = MemberAssignment<AssignedPartition>;

// Returns the distinct partitions in a message's list of topics, in ascending order.
template <typename Topic>
AssignedPartitions FlattenPartitions(const std::vector<Topic>& topics) {
  AssignedPartitions all;
  for (const Topic& topic : topics) {
    for (const int32_t partition : topic.partitions) all.push_back({topic.topic_id, partition});
  }
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

// Adds `partition` to a message's list of topics. The partitions of one topic must be added consecutively.
template <typename Topic>
void ListPartition(const AssignedPartition& partition, std::vector<Topic>& topics) {
  if (topics.empty() || topics.back().topic_id != partition.topic)
    topics.emplace_back().topic_id = partition.topic;
  topics.back().partitions.push_back(partition.partition);
}

// Fills the list of topics in the description of a member. It leaves out the topics that `lookup` does not know.
template <typename Topic>
void ListNamedPartitions(const AssignedPartitions& partitions, const TopicLookup& lookup,
                         std::vector<Topic>& topics) {
  for (const AssignedPartition& partition : partitions) ListPartition(partition, topics);
  for (Topic& topic : topics)
    topic.topic_name = kafka::Text::Copy(lookup.NameOf(topic.topic_id).value_or(""));
  std::erase_if(topics, [](const Topic& topic) { return topic.topic_name.empty(); });
}

// A UnitFilter that accepts the partitions of the existing topics for which G::Subscribes() is true. Consecutive
// questions about one topic are cheap.
template <typename G, typename Member>
class SubscribedPartitions {
 public:
  SubscribedPartitions(const G& group, const Member& member) : group_(group), member_(member) {}

  bool Includes(const AssignedPartition& partition) {
    if (last_topic_ != partition.topic) {
      const auto name = group_.cache.topic_names.find(partition.topic);
      last_result_ = name != group_.cache.topic_names.end() && group_.Subscribes(member_, name->second);
      last_topic_ = partition.topic;
    }
    return last_result_;
  }

 private:
  const G& group_;
  const Member& member_;
  TopicId last_topic_;  // No topic has the initial, zero ID.
  bool last_result_ = false;
};

}  // namespace dohle::coordinator
