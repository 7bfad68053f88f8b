#include "operator/reconcile/decide/balancing/balance_history.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace dohle::reconcile {
namespace {

// In a cluster with up to this many brokers, the number of concurrent copies never rises above
// kInitialCopyWindow.
constexpr int32_t kBrokersOfSmallCluster = 4;
constexpr int32_t kCopiesPerFurtherBroker = 50;

// Returns the number of `requested` copies that `topology` shows as running or complete.
int32_t CountStartedCopies(const Topology& topology, const MovedReplicas& requested) {
  if (requested.empty()) return 0;
  int32_t started = 0;
  for (const PartitionInfo& info : topology.partitions) {
    const auto copy = requested.find({topology.topics[info.topic].name, info.index});
    if (copy == requested.end()) continue;
    if (!info.adding.empty() || ReplicasExcept(copy->second, info.replicas).empty()) ++started;
  }
  return started;
}

}  // namespace

void BalanceHistory::Observe(const Topology& topology, const BalanceGoals& goals, int64_t now_ms) {
  seen_ms_ = now_ms;
  const bool over = now_ms - active_ms_ >= kBalanceHistoryRetentionMs;
  const bool other_brokers = brokers_ != goals.brokers || drained_ != goals.drained;
  if (over || other_brokers) moved_.clear();
  if (other_brokers) pending_.clear();
  brokers_ = goals.brokers;
  drained_ = goals.drained;
  copies_ += CountStartedCopies(topology, requested_);
  requested_.clear();
  // Reset the window only if no copies were running. In a large cluster, one pass can take longer than
  // kBalanceSettledMs, so settled() can be true in the middle of a rebalance.
  if (other_brokers || (settled() && copies_ == 0)) {
    copies_ = 0;
    copy_window_ = kInitialCopyWindow;
  }
  const int32_t previous_copies = std::exchange(copies_, 0);
  for (const PartitionInfo& info : topology.partitions) {
    if (info.adding.empty()) continue;
    ++copies_;
    Add(topology, info, info.adding);
  }
  AdjustCopyWindow(topology, std::max(previous_copies - copies_, 0));
  if (settled() || pending_.empty() || now_ms - searched_ms_ >= kBalanceSearchIntervalMs)
    searched_ms_ = now_ms;
}

void BalanceHistory::AdjustCopyWindow(const Topology& topology, int32_t finished_copies) {
  const bool elected =
      std::exchange(quorum_epoch_, topology.quorum.leader_epoch) != topology.quorum.leader_epoch;
  const bool overloaded = elected || std::ranges::any_of(topology.brokers, [&](const BrokerInfo& broker) {
                            return (broker.fenced || broker.silent) && !Has(drained_, broker.id);
                          });
  const int32_t further = std::max(static_cast<int32_t>(topology.brokers.size()) - kBrokersOfSmallCluster, 0);
  copy_window_ = std::clamp(overloaded ? copy_window_ / 2 : copy_window_ + finished_copies,
                            kInitialCopyWindow, kInitialCopyWindow + kCopiesPerFurtherBroker * further);
}

void BalanceHistory::RecordStarted(const Topology& topology, const ReassignPartitions& moves) {
  absl::flat_hash_map<std::pair<std::string, int32_t>, const Replicas*> to;
  for (const ReassignPartitions::Move& move : moves.moves) to[{move.topic, move.partition}] = &move.replicas;
  for (const PartitionInfo& info : topology.partitions) {
    const auto move = to.find({topology.topics[info.topic].name, info.index});
    if (move == to.end()) continue;
    const Replicas added = ReplicasExcept(*move->second, info.replicas);
    if (added.empty()) continue;
    if (info.adding.empty()) requested_[move->first] = added;  // Observe() has counted a running copy.
    Add(topology, info, added);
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
