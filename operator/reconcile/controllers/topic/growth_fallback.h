// When partitions are added to a topic, a consumer group with auto.offset.reset=latest can skip their first
// records. This class prevents that by committing the offset 0 for the new partitions, using only Kafka's
// standard protocol. It is the fallback for group coordinators that do not support Dohle's growth
// announcements (see partition_growth.h).
//
// The protocol accepts offsets only for partitions that exist, and only if the group has no members. Groups
// with members therefore remain at risk and are reported.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/env/task.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/growth_plan.h"

namespace dohle::reconcile {

// A selection of the shards of the group coordinator. Each shard is a partition of __consumer_offsets.
struct CoordinatorShards {
  int32_t count = 0;  // The total number of shards, selected or not.
  std::set<int32_t> selected;
};

// Use one object for each batch of topics that grow together. Its tasks must run on the executor of `kafka`,
// one at a time.
class GrowthFallback {
 public:
  // `kafka` must outlive this object, and this object must outlive its tasks.
  explicit GrowthFallback(KafkaClient& kafka) : kafka_(kafka) {}

  // Records which topics the groups of the selected shards subscribe to or have offsets for. Call this before
  // the partitions are added. Errors are reported by CommitStartOffsets.
  env::Task<void> FindConsumers(CoordinatorShards shards);

  // Commits the offset 0 for each new partition on behalf of the recorded groups, unless a group already has
  // an offset there. Call this after the partitions are added. Returns the groups for which it failed.
  env::Task<GroupsAtRisk> CommitStartOffsets(PartitionGrowth growth);

 private:
  void RecordSubscriptions(const std::vector<StatusOr<kafka::client::GroupDescription>>& groups);
  env::Task<Status> CommitForGroup(std::string group_id, PartitionGrowth growth);
  env::Task<Status> AlterShareOffsets(std::string group_id, PartitionGrowth growth);

  KafkaClient& kafka_;
  StringMap<std::set<std::string>> groups_by_topic_;
  std::set<std::string> share_groups_;
  Status lookup_;  // The first error of FindConsumers.
  int retries_ = 0;
};

}  // namespace dohle::reconcile
