#include "operator/reconcile/balancing/balance_history.h"

#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace dohle::reconcile {
void BalanceHistory::Observe(const Topology& topology, const BalanceGoals& goals, int64_t now_ms) {
  seen_ms_ = now_ms;
  const bool over = now_ms - active_ms_ >= kBalanceHistoryRetentionMs;
  const bool other_brokers = brokers_ != goals.brokers || drained_ != goals.drained;
  if (over || other_brokers) moved_.clear();
  if (other_brokers) pending_.clear();
  brokers_ = goals.brokers;
  drained_ = goals.drained;
  for (const PartitionInfo& info : topology.partitions) {
    if (info.adding.empty()) continue;
    Add(topology, info, info.adding);
  }
  if (settled() || pending_.empty() || now_ms - searched_ms_ >= kBalanceSearchIntervalMs)
    searched_ms_ = now_ms;
}

void BalanceHistory::RecordStarted(const Topology& topology, const ReassignPartitions& moves) {
  absl::flat_hash_map<std::pair<std::string, int32_t>, const Replicas*> to;
  for (const ReassignPartitions::Move& move : moves.moves) to[{move.topic, move.partition}] = &move.replicas;
  for (const PartitionInfo& info : topology.partitions) {
    const auto move = to.find({topology.topics[info.topic].name, info.index});
    if (move == to.end()) continue;
    const Replicas added = ReplicasExcept(*move->second, info.replicas);
    if (!added.empty()) Add(topology, info, added);
  }
}

void BalanceHistory::Add(const Topology& topology, const PartitionInfo& info, const Replicas& added) {
  active_ms_ = seen_ms_;
  Replicas& moved = moved_[{topology.topics[info.topic].name, info.index}];
  for (const NodeId id : added) {
    if (!Has(moved, id)) moved.push_back(id);
  }
}

}  // namespace dohle::reconcile
