#include "operator/reconcile/autoscaling/partition_decider.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "lib/kafka/key_order.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/autoscaling/number_format.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile::autoscaling {
namespace {

// The load must exceed the target by `factor` for `window_ms`.
struct GrowthThreshold {
  int64_t window_ms;
  double factor;
};
constexpr std::array<GrowthThreshold, 3> kGrowthThresholds = {{{3'000, 2.0}, {15'000, 1.4}, {60'000, 1.1}}};
constexpr double kMinGrowthFactor = 1.5;
constexpr double kMaxGrowthFactorForLag = 2.0;
// The minimum time between two growth steps, so that the effect of the first one can be observed.
constexpr int64_t kPauseMs = 10'000;
// Lag is evaluated over a long window, because it only changes with commits, which are 5 s apart by default.
constexpr int64_t kLagWindowMs = 30'000;
constexpr int64_t kLagDecisionTtlMs = 45'000;
constexpr int64_t kMaxCatchUpMs = 120'000;
constexpr int64_t kBlockedDecisionHoldMs = 600'000;

PartitionDecision NoGrowth(const PartitionObservation& observed, std::string_view cause, std::string note) {
  return {false, observed.partitions, std::string(cause), std::move(note)};
}

int32_t ApplyMinGrowth(int32_t partitions, double wanted) {
  constexpr double kMaxCount = 1e9;
  return std::max(RoundedUp(wanted, kMaxCount), RoundedUp(kMinGrowthFactor * partitions, kMaxCount));
}

std::optional<PartitionDecision> DecideByThroughput(const PartitionLimits& limits,
                                                    const PartitionObservation& observed,
                                                    const PartitionScalingState& state) {
  // The windows end at the last known rate, which may be old if the current rate is unknown.
  if (limits.bytes_per_second <= 0 || !observed.bytes_in_per_second) return std::nullopt;
  const double target_rate = limits.bytes_per_second * observed.partitions;
  std::optional<PartitionDecision> found;
  for (const GrowthThreshold& threshold : kGrowthThresholds) {
    // A window spans at least three observations, however far apart they are.
    const int64_t window_ms = std::max(threshold.window_ms, 3 * state.bytes.last_length_ms());
    const auto thirds = state.bytes.LastThirds(window_ms);
    if (!thirds || thirds->min < threshold.factor * target_rate) continue;
    const int32_t wanted = ApplyMinGrowth(observed.partitions, thirds->median / limits.bytes_per_second);
    if (found && found->wanted >= wanted) continue;
    found = PartitionDecision{true, wanted, std::string(partition_reason::kBytes),
                              fmt::format("Producers have written {}/s for {}, which is {}/s for each of {} "
                                          "partitions. The target is {}/s.",
                                          BytesText(thirds->median), Seconds(window_ms),
                                          BytesText(thirds->median / observed.partitions),
                                          observed.partitions, BytesText(limits.bytes_per_second))};
  }
  return found;
}

struct LagSummary {
  int64_t records = 0, consumed = 0;
  double seconds = 0;
  int32_t behind = 0;
  std::optional<int32_t> stuck;
};

LagSummary SummarizeLag(const GroupLag& group, const PartitionScalingState::Group& before,
                        double target_seconds) {
  LagSummary summary;
  for (const GroupLag::Partition& partition : group.partitions) {
    summary.records += partition.records;
    summary.seconds = std::max(summary.seconds, partition.seconds);
    if (partition.seconds > target_seconds / 2) ++summary.behind;
    const auto previous = before.committed.find(partition.index);
    const int64_t moved =
        previous == before.committed.end() ? 0 : std::max<int64_t>(partition.committed - previous->second, 0);
    summary.consumed += moved;
    if (moved == 0 && partition.records > 0 && partition.seconds > target_seconds && !summary.stuck) {
      summary.stuck = partition.index;
    }
  }
  return summary;
}

// Evaluates a group that has lagged for a whole window. Returns nullopt if the group will catch up soon.
std::optional<PartitionDecision> DecideForGroup(const PartitionLimits& limits,
                                                const PartitionObservation& observed, const GroupLag& group,
                                                const PartitionScalingState::Group& before) {
  const LagSummary now = SummarizeLag(group, before, limits.lag_seconds);
  const double took_ms = static_cast<double>(std::max<int64_t>(observed.time_ms - before.since_ms, 1));
  const std::string behind = fmt::format("Consumer group {} is {} behind, and the target is {}.", group.group,
                                         Seconds(static_cast<int64_t>(now.seconds * 1000)),
                                         Seconds(static_cast<int64_t>(limits.lag_seconds * 1000)));
  const auto caught_up = static_cast<double>(before.records - now.records);
  if (caught_up > 0 && static_cast<double>(now.records) / caught_up * took_ms < kMaxCatchUpMs) {
    return std::nullopt;
  }
  if (!group.members) {
    return NoGrowth(observed, partition_reason::kUnknownConsumers,
                    behind + " The number of its consumers is unknown.");
  }
  if (*group.members < observed.partitions) {
    return NoGrowth(
        observed, partition_reason::kFewConsumers,
        fmt::format(
            "{} It has {} consumers for {} partitions, so more partitions would not help. Add consumers.",
            behind, *group.members, observed.partitions));
  }
  if (now.stuck) {
    return NoGrowth(observed, partition_reason::kStuck,
                    fmt::format("{} It makes no progress on partition {}, so more partitions would not help.",
                                behind, *now.stuck));
  }
  if (2 * now.behind < observed.partitions) {
    return NoGrowth(observed, partition_reason::kUneven,
                    fmt::format("{} Only {} of {} partitions lag, so more partitions would not help.", behind,
                                now.behind, observed.partitions));
  }
  const auto consumed = static_cast<double>(now.consumed);
  const double produced = consumed + static_cast<double>(now.records - before.records);
  double wanted = consumed > 0 ? observed.partitions * produced / consumed : 0;
  // Consumers in excess of the partitions are idle, and more partitions would put them to work.
  wanted = std::max(wanted, static_cast<double>(*group.members));
  wanted = std::min(wanted, kMaxGrowthFactorForLag * observed.partitions);
  return PartitionDecision{true, ApplyMinGrowth(observed.partitions, wanted),
                           std::string(partition_reason::kLag),
                           fmt::format("{} Its {} consumers read {:.0f} records/s from {} partitions, and "
                                       "producers write {:.0f} records/s.",
                                       behind, *group.members, consumed * 1000 / took_ms, observed.partitions,
                                       produced * 1000 / took_ms)};
}

PartitionScalingState::Group StartLagWindow(const GroupLag& group, int64_t now_ms) {
  PartitionScalingState::Group window;
  window.since_ms = now_ms;
  for (const auto& partition : group.partitions) {
    window.records += partition.records;
    window.committed[partition.index] = partition.committed;
  }
  return window;
}

// Updates the lag state. A group is evaluated only if it lagged in every observation of a window.
void UpdateLagState(const PartitionLimits& limits, const PartitionObservation& observed,
                    PartitionScalingState& state) {
  if (limits.lag_seconds <= 0 || !observed.groups) return;
  std::map<std::string, PartitionScalingState::Group> still_behind;
  bool any_ended = false;
  std::optional<PartitionDecision> found;
  for (const GroupLag& group : *observed.groups) {
    const auto lags = [&](const GroupLag::Partition& one) { return one.seconds > limits.lag_seconds; };
    if (std::ranges::none_of(group.partitions, lags)) continue;
    const auto known = state.groups.find(group.group);
    if (known == state.groups.end()) {
      still_behind[group.group] = StartLagWindow(group, observed.time_ms);
    } else if (observed.time_ms - known->second.since_ms < kLagWindowMs) {
      still_behind[group.group] = std::move(known->second);
    } else {
      std::optional<PartitionDecision> decided = DecideForGroup(limits, observed, group, known->second);
      any_ended = true;
      if (decided && (!found || decided->wanted > found->wanted || (decided->grow && !found->grow))) {
        found = std::move(decided);
      }
      still_behind[group.group] = StartLagWindow(group, observed.time_ms);
    }
  }
  state.groups = std::move(still_behind);
  if (any_ended || state.groups.empty()) {
    state.lag = std::move(found);
    state.lag_ms = observed.time_ms;
    state.lag_partitions = observed.partitions;
  }
}

std::optional<PartitionDecision> DecideByLag(const PartitionObservation& observed,
                                             const PartitionScalingState& state) {
  // The result compares the consumers with the partitions, so it is void once the topic has grown.
  if (observed.partitions != state.lag_partitions || observed.time_ms - state.lag_ms > kLagDecisionTtlMs)
    return std::nullopt;
  return state.lag;
}

bool RespectsKeys(const PartitionLimits& limits, const PartitionObservation& observed) {
  return observed.compacted == false &&
         (limits.preserves_key_order || observed.keyless || limits.key_order == api::KeyOrder::kRelaxed);
}

// Applies the key order and the limits to a decision to grow.
PartitionDecision ApplyLimits(const PartitionLimits& limits, const PartitionObservation& observed,
                              PartitionDecision decision) {
  DOHLE_CHECK(decision.grow);
  const auto blocked = [&](std::string_view cause, std::string_view obstacle) {
    decision.grow = false;
    decision.reason = cause;
    decision.note += fmt::format(" The load needs {} partitions, but {}", decision.wanted, obstacle);
    return decision;
  };
  if (observed.compacted == true) {
    return blocked(partition_reason::kCompacted,
                   "a compacted topic never grows automatically, because the old value of a key would stay "
                   "in its old partition. Raise spec.partitions if the consumers tolerate that.");
  }
  if (!observed.compacted.has_value()) {
    return blocked(partition_reason::kUnknownPolicy,
                   "the topic's cleanup.policy could not be read. Check that the operator may describe the "
                   "topic's configuration.");
  }
  if (!RespectsKeys(limits, observed)) {
    return blocked(partition_reason::kKeyOrder,
                   "keyOrder is Strict, and the topic has records with keys or its brokers have not ruled "
                   "that out. Add spec.preserveKeyOrder, or set keyOrder to Relaxed if no consumer relies on "
                   "the order of keys.");
  }
  // Only a multiple of the count lets each new partition take all of its keys from one old partition.
  const int32_t step = limits.preserves_key_order ? std::max(observed.partitions, 1) : 1;
  decision.wanted = (decision.wanted + step - 1) / step * step;
  const int32_t allowed =
      std::min(limits.max_partitions, limits.preserves_key_order ? kafka::kMaxOrderedPartitions : INT32_MAX);
  const int32_t max_partitions = std::min(allowed, observed.max_partitions_that_fit) / step * step;
  if (observed.partitions >= max_partitions) {
    if (allowed <= observed.max_partitions_that_fit && limits.preserves_key_order) {
      return blocked(partition_reason::kMaxPartitions,
                     fmt::format("preserveKeyOrder requires a multiple of {}, and at most {} are allowed.",
                                 step, allowed));
    }
    if (allowed <= observed.max_partitions_that_fit)
      return blocked(partition_reason::kMaxPartitions, fmt::format("maxPartitions is {}.", max_partitions));
    return blocked(partition_reason::kClusterFull,
                   fmt::format("a broker may hold at most {} replicas. Add brokers.", kMaxReplicasPerBroker));
  }
  decision.wanted = std::min(decision.wanted, max_partitions);
  if (observed.has_full_volume) {
    return blocked(
        partition_reason::kVolumeFull,
        "a broker's volume is full, and a new partition on it could not be written. The status of the "
        "cluster names the volume.");
  }
  if (!observed.obstacle || decision.wanted <= limits.approved_partitions) return decision;
  return BlockedBy(*observed.obstacle, std::move(decision));
}

PartitionDecision DecideNow(const PartitionLimits& limits, const PartitionObservation& observed,
                            PartitionScalingState& state) {
  std::optional<PartitionDecision> by_bytes = DecideByThroughput(limits, observed, state);
  std::optional<PartitionDecision> by_lag = DecideByLag(observed, state);
  const bool lag_first = by_lag && by_lag->grow && (!by_bytes || by_lag->wanted > by_bytes->wanted);
  std::optional<PartitionDecision> growth = lag_first ? std::move(by_lag) : std::move(by_bytes);
  if (growth) return ApplyLimits(limits, observed, *std::move(growth));
  if (by_lag) return *std::move(by_lag);
  if (state.bytes.empty() && limits.bytes_per_second > 0) {
    return NoGrowth(observed, partition_reason::kNoData, "The load has not been measured yet.");
  }
  return NoGrowth(observed, partition_reason::kWithinTargets,
                  "The topic has enough partitions for its load.");
}

// Returns true if `reason` states something about the topic's keys or its policy that is no longer true.
bool IsOutdated(std::string_view reason, const PartitionLimits& limits,
                const PartitionObservation& observed) {
  if (reason == partition_reason::kCompacted) return observed.compacted == false;
  if (reason == partition_reason::kUnknownPolicy) return observed.compacted.has_value();
  return reason == partition_reason::kKeyOrder && RespectsKeys(limits, observed);
}

// Returns true if `reason` replaces another reason that is still being held.
bool IsReportedAtOnce(std::string_view reason) {
  return reason == partition_reason::kCompacted || reason == partition_reason::kCountInUse ||
         reason == partition_reason::kUnknownReaders;
}

// Keeps reporting why growth is prevented while the load fluctuates around the threshold.
PartitionDecision KeepBlockedDecision(const PartitionObservation& observed, PartitionDecision decision,
                                      PartitionScalingState& state) {
  DOHLE_CHECK(!decision.grow && !state.blocked_decision.grow);
  const bool is_blocked =
      decision.reason != partition_reason::kWithinTargets && decision.reason != partition_reason::kNoData;
  const bool recently_blocked = state.blocked_ms &&
                                observed.time_ms - *state.blocked_ms < kBlockedDecisionHoldMs &&
                                state.blocked_decision.wanted >= observed.partitions;
  if (!recently_blocked) {
    state.blocked_ms.reset();
    if (is_blocked) {
      state.blocked_decision = decision;
      state.blocked_ms = observed.time_ms;
    }
    return decision;
  }
  if (!is_blocked) return state.blocked_decision;
  const bool much_more = decision.wanted >= kMinGrowthFactor * state.blocked_decision.wanted;
  if (much_more) state.blocked_decision = std::move(decision);
  if (much_more || decision.reason == state.blocked_decision.reason) state.blocked_ms = observed.time_ms;
  return state.blocked_decision;
}

}  // namespace

PartitionLimits LimitsOf(const api::TopicSpec& spec) {
  const api::TopicAutoscaling& autoscaling = *spec.autoscaling;
  const int64_t bytes = api::ParseQuantity(autoscaling.target_bytes_per_second.value_or("0")).value_or(0);
  return {.max_partitions = autoscaling.max_partitions,
          .bytes_per_second = static_cast<double>(bytes),
          .lag_seconds = static_cast<double>(autoscaling.target_lag_seconds.value_or(0)),
          .key_order = autoscaling.key_order,
          .preserves_key_order = spec.preserve_key_order.has_value()};
}

bool IsSafeToGrow(const PartitionLimits& limits, const PartitionObservation& observed) {
  return RespectsKeys(limits, observed) && !observed.has_full_volume &&
         (!observed.obstacle || observed.partitions < limits.approved_partitions);
}

bool WouldGrow(const PartitionLimits& limits, const PartitionObservation& observed,
               PartitionScalingState state) {
  return DecidePartitions(limits, observed, state).grow;
}

PartitionDecision BlockedBy(const kafka::GrowthObstacle& obstacle, PartitionDecision decision) {
  decision.grow = false;
  decision.reason = obstacle.certain ? partition_reason::kCountInUse : partition_reason::kUnknownReaders;
  decision.note +=
      fmt::format(" The load needs {} partitions, but {}. ", decision.wanted, StatusText(obstacle.cause));
  decision.note += obstacle.certain
                       ? fmt::format("To grow the topic anyway, set the annotation {} to \"{}\" or more.",
                                     kApprovePartitionsAnnotation, decision.wanted)
                       : "The operator keeps checking.";
  return decision;
}

PartitionDecision DecidePartitions(const PartitionLimits& limits, const PartitionObservation& observed,
                                   PartitionScalingState& state) {
  if (observed.bytes_in_per_second && state.last_ms >= 0) {
    state.bytes.Add(state.last_ms, observed.time_ms, *observed.bytes_in_per_second);
  }
  state.last_ms = observed.time_ms;
  UpdateLagState(limits, observed, state);
  if (state.grown_ms && observed.time_ms - *state.grown_ms < kPauseMs) {
    return NoGrowth(observed, partition_reason::kWithinTargets,
                    "The topic has enough partitions for its load.");
  }
  PartitionDecision decision = DecideNow(limits, observed, state);
  DOHLE_CHECK(decision.wanted >= observed.partitions);
  if (decision.grow) {
    // Partitions cannot be removed again, so no path may bypass the limits or the key order.
    DOHLE_CHECK(observed.partitions < limits.max_partitions);
    DOHLE_CHECK(decision.wanted <= std::min(limits.max_partitions, observed.max_partitions_that_fit));
    DOHLE_CHECK(IsSafeToGrow(limits, observed));
    state.grown_ms = observed.time_ms;
    state.blocked_ms.reset();
    // Measure the lag from scratch, because the group will rebalance over the new partitions.
    state.lag.reset();
    state.groups.clear();
    return decision;
  }
  // Another application can take the place of the one that the held message names.
  const bool other_cause =
      decision.reason == partition_reason::kCountInUse && observed.obstacle &&
      state.blocked_decision.note.find(StatusText(observed.obstacle->cause)) == std::string::npos;
  if (other_cause || IsOutdated(state.blocked_decision.reason, limits, observed) ||
      (IsReportedAtOnce(decision.reason) && state.blocked_decision.reason != decision.reason))
    state.blocked_ms.reset();
  return KeepBlockedDecision(observed, std::move(decision), state);
}

}  // namespace dohle::reconcile::autoscaling
