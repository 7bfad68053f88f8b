#include "operator/reconcile/decide/balancing/balance_summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/byte_size_text.h"
#include "lib/kafka/reserved_topics.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

std::string_view PurposeOf(MoveReason reason) {
  constexpr std::pair<MoveReason, std::string_view> kPurposes[] = {
      {MoveReason::kReplicationFactor, "change replication factors"},
      {MoveReason::kRacks, "spread replicas over racks"},
      {MoveReason::kDrain, "drain brokers"},
      {MoveReason::kDiskSpace, "free disk space"},
      {MoveReason::kTraffic, "even out client traffic"},
      {MoveReason::kLeaders, "spread leaders"}};
  for (const auto& [known, purpose] : kPurposes) {
    if (known == reason) return purpose;
  }
  return "even out replicas";
}

// Returns "2 to 4", or "2" if all brokers have the same load.
std::string RangeText(Load load, const LoadSpread& spread) {
  const auto text = [&](double value) {
    if (load == Load::kReplicas || load == Load::kLeaders) return fmt::format("{:.0f}", value);
    // Sums of rates can end slightly below zero.
    return BytesText(std::max(value, 0.0)) + (load == Load::kBytes ? "" : "/s");
  };
  const std::string min = text(spread.min), max = text(spread.max);
  return min == max ? min : fmt::format("{} to {}", min, max);
}

}  // namespace

std::string BalanceSummary(const Topology& topology, const BalancePlan& plan) {
  std::set<MoveReason> reasons;
  UserFirstCount moved;
  for (const BalanceMove& move : plan.moves) {
    reasons.insert(move.reason);
    moved.Add(topology.topics[topology.partitions[move.partition].topic].name);
  }
  std::vector<std::string> purposes;
  for (const MoveReason reason : reasons) purposes.emplace_back(PurposeOf(reason));
  std::string text = "the plan reassigns " + moved.Text("partition");
  if (plan.bytes > 0) text += " and copies " + BytesText(static_cast<double>(plan.bytes));
  text += " to " + JoinWithAnd(purposes);

  constexpr std::pair<Load, std::string_view> kShownLoads[] = {{Load::kReplicas, "replicas"},
                                                               {Load::kLeaders, "leaders"},
                                                               {Load::kBytes, "of data"},
                                                               {Load::kBytesIn, "from producers"},
                                                               {Load::kBytesOut, "to consumers"}};
  std::vector<std::string> changes;
  for (const auto& [load, noun] : kShownLoads) {
    const std::string before = RangeText(load, plan.before[static_cast<size_t>(load)]);
    const std::string after = RangeText(load, plan.after[static_cast<size_t>(load)]);
    const std::string_view unit = after == "1" ? noun.substr(0, noun.size() - 1) : noun;
    if (before != after) changes.push_back(fmt::format("{} {} (now {})", after, unit, before));
  }
  if (changes.empty()) return text;
  // The balancer evens out all replicas, so its figures differ from those in status.brokers.
  const bool has_internal = std::ranges::any_of(topology.topics, kafka::IsReservedTopic, &TopicInfo::name);
  return fmt::format("{}; {}each broker will have {}", text,
                     has_internal ? "including the internal topics, " : "", JoinWithAnd(changes));
}

}  // namespace dohle::reconcile
