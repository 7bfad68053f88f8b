#include "operator/reconcile/balancing/balance_trail.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace dohle::reconcile {
void BalanceTrail::See(const Topology& topology, const BalanceGoals& goals, int64_t now_ms) {
  seen_ms_ = now_ms;
  const bool over = now_ms - copied_ms_ >= kBalanceTrailKeptMs;
  const bool other_brokers = brokers_ != goals.brokers || drained_ != goals.drained;
  if (over || other_brokers) moved_.clear();
  if (other_brokers) pending_.clear();
  brokers_ = goals.brokers;
  drained_ = goals.drained;
  for (const PartitionPlace& place : topology.partitions) {
    if (place.adding.empty()) continue;
    copied_ms_ = now_ms;
    Add(topology, place, place.adding);
  }
}

void BalanceTrail::Begin(const Topology& topology, const ReassignPartitions& moves) {
  absl::flat_hash_map<std::pair<std::string, int32_t>, const Replicas*> to;
  for (const ReassignPartitions::Move& move : moves.moves) to[{move.topic, move.partition}] = &move.replicas;
  for (const PartitionPlace& place : topology.partitions) {
    const auto move = to.find({topology.topics[place.topic].name, place.index});
    if (move == to.end()) continue;
    Replicas added;
    for (const NodeId id : *move->second) {
      if (!Has(place.replicas, id)) added.push_back(id);
    }
    if (!added.empty()) Add(topology, place, added);
  }
}

void BalanceTrail::Add(const Topology& topology, const PartitionPlace& place, const Replicas& added) {
  active_ms_ = seen_ms_;
  Replicas& moved = moved_[{topology.topics[place.topic].name, place.index}];
  for (const NodeId id : added) {
    if (!Has(moved, id)) moved.push_back(id);
  }
}

}  // namespace dohle::reconcile
