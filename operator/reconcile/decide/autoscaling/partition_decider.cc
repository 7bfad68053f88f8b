#include "operator/reconcile/decide/autoscaling/partition_decider.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/lag/group_judge.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/autoscaling/growth_effect.h"
#include "operator/reconcile/decide/autoscaling/number_format.h"

namespace dohle::reconcile::autoscaling {
namespace {

using kafka::lag::Bottleneck;
using kafka::lag::RecordRateText;
using kafka::lag::Verdict;

// The produce rate must exceed the target by `factor` in each third of `window_ms`, so a burst does not count.
struct GrowthThreshold {
  int64_t window_ms;
  double factor;
};
constexpr std::array<GrowthThreshold, 2> kGrowthThresholds = {{{60'000, 1.1}, {30'000, 2.0}}};
// A consumer group causes a growth only after it has lacked partitions for this long.
constexpr int64_t kShortageMs = 20'000;
constexpr int64_t kMaxPostponementMs = 900'000;
// The measurements must agree for these times before a growth counts as a success or as a failure.
constexpr int64_t kHelpedAfterMs = 10'000, kFailedAfterMs = 30'000;
// By default, a producer refreshes its metadata every five minutes, and only then writes to new partitions.
constexpr int64_t kDiscoveryMs = 360'000;
// A partition is hot if twice the partitions would leave it with more than this share of its load.
constexpr double kHotShareAfterDoubling = 0.8;
constexpr int64_t kAdviceHoldMs = 30'000;
constexpr double kMaxNeededPartitions = 1e6;
constexpr size_t kMaxGroupIdBytesInNote = 200;

// Describes a target that is exceeded. `load` is set if more partitions would help. `decision` then states
// the measurement and the number of partitions that are needed.
struct Overload {
  PartitionDecision decision;
  std::optional<TopicLoad> load = {};
  const GroupLag* group = nullptr;  // Null if the produce rate is the cause.
};

std::span<const GroupLag> GroupsOf(const PartitionObservation& observed) {
  return observed.groups ? std::span(*observed.groups) : std::span<const GroupLag>();
}

std::string NameOf(const GroupLag& group) {
  return StatusText(group.group.substr(0, kMaxGroupIdBytesInNote));
}

bool IsIndivisible(const TopicLoad& load) {
  return load.With(2 * load.partitions).busiest > kHotShareAfterDoubling * load.busiest;
}

// Returns the last growth if it had this cause, and if the topic still has the size that it was given.
const api::ScalingChange* LastGrowthFor(std::string_view cause, std::string_view group, int32_t partitions,
                                        const PartitionScalingState& state) {
  const std::optional<api::ScalingChange>& change = state.last_change;
  const bool applies = change && change->to == partitions && change->from > 0 && change->from < change->to &&
                       change->reason == cause && change->group == group.substr(0, kMaxGroupIdBytesInNote);
  return applies ? &*change : nullptr;
}

// Returns true if the topic has the size of its last growth, but nothing has been written to the new partitions.
bool AwaitsProducers(const PartitionObservation& observed, const PartitionScalingState& state) {
  const std::optional<api::ScalingChange>& change = state.last_change;
  if (!change || change->to != observed.partitions || change->from <= 0 ||
      change->outcome == api::ScalingOutcome::kHelped)
    return false;
  if (change->reason == partition_reason::kBytes) return state.partition_bytes.AreUnusedFrom(change->from);
  return std::ranges::any_of(GroupsOf(observed),
                             [&](const GroupLag& group) { return group.written_partitions <= change->from; });
}

void ReviewLastGrowth(const PartitionLimits& limits, const PartitionObservation& observed,
                      PartitionScalingState& state) {
  GrowthEffect effect;
  if (const auto* change = LastGrowthFor(partition_reason::kBytes, "", observed.partitions, state)) {
    if (const std::optional<TopicLoad> load = state.partition_bytes.Load(observed.partitions))
      effect = EffectOnPartitions(*change, *load, limits.bytes_per_second);
  }
  for (const GroupLag& group : GroupsOf(observed)) {
    const auto* change = LastGrowthFor(partition_reason::kLag, group.group, observed.partitions, state);
    if (change != nullptr && group.partitions == observed.partitions) effect = EffectOnGroup(*change, group);
  }
  const bool awaits_producers = AwaitsProducers(observed, state);
  const std::pair evidence(effect.outcome, awaits_producers);
  if (std::exchange(state.evidence, evidence) != evidence) state.evidence_since_ms = observed.time_ms;
  if (effect.outcome == api::ScalingOutcome::kPending) return;
  // A failure can still turn into a success, for example when the producers find the new partitions.
  const api::ScalingOutcome known = state.last_change->outcome;
  const int64_t needed_ms = awaits_producers                                 ? kDiscoveryMs
                            : effect.outcome == api::ScalingOutcome::kHelped ? kHelpedAfterMs
                                                                             : kFailedAfterMs;
  if (known != api::ScalingOutcome::kHelped && known != effect.outcome &&
      observed.time_ms - state.evidence_since_ms >= needed_ms)
    RecordEffect(effect, *state.last_change);
}

// If the growth `change` is not known to have helped, returns a decision that keeps the topic from growing
// again. Returns nothing if `change` is null or has helped.
std::optional<Overload> AwaitSuccessOf(const api::ScalingChange* change, int32_t needed,
                                       std::string_view advice) {
  if (change == nullptr || change->outcome == api::ScalingOutcome::kHelped) return std::nullopt;
  if (change->outcome == api::ScalingOutcome::kPending)
    return Overload{{needed, change->reason, change->message}};
  return Overload{
      {change->to, std::string(partition_reason::kNoGain),
       fmt::format("{} The topic does not grow again for this cause. {}", change->message, advice)}};
}

std::optional<Overload> FindWriteOverload(const PartitionLimits& limits, const PartitionObservation& observed,
                                          const PartitionScalingState& state) {
  const double target = limits.bytes_per_second;
  const std::optional<TopicLoad> spread = state.partition_bytes.Load(observed.partitions);
  // The windows end at the last known rate, which may be old if the current rate is unknown.
  if (target <= 0 || !observed.bytes_in_per_second || !spread || spread->total <= 0) return std::nullopt;
  const double busiest_share = spread->busiest / spread->total;
  const bool is_hot = kafka::lag::IsHotPartition(spread->total, spread->busiest, spread->partitions) &&
                      IsIndivisible(*spread);
  for (const GrowthThreshold& threshold : kGrowthThresholds) {
    // A window spans at least three observations, however far apart they are.
    const int64_t window_ms = std::max(threshold.window_ms, 3 * state.bytes.last_length_ms());
    const auto thirds = state.bytes.LastThirds(window_ms);
    const double share = is_hot ? busiest_share : 1.0 / observed.partitions;
    if (!thirds || thirds->min * share < threshold.factor * target) continue;
    const TopicLoad load{observed.partitions, thirds->median, thirds->median * busiest_share,
                         spread->busiest_partition};
    std::string note = fmt::format(
        "Producers have written {}/s for {}, of which partition {} gets {}/s. The target is {}/s.",
        BytesText(load.total), PeriodText(window_ms), load.busiest_partition, BytesText(load.busiest),
        BytesText(target));
    if (is_hot) {
      note += " More partitions would not divide that load. Spread the keys more evenly.";
      return Overload{{observed.partitions, std::string(partition_reason::kHotPartition), std::move(note),
                       std::nullopt, std::to_string(load.busiest_partition)}};
    }
    const int32_t needed = RoundedUp(load.total / target, kMaxNeededPartitions);
    if (auto waiting = AwaitSuccessOf(LastGrowthFor(partition_reason::kBytes, "", observed.partitions, state),
                                      needed, "Check that the producers use all partitions."))
      return waiting;
    return Overload{{needed, std::string(partition_reason::kBytes), std::move(note)}, load};
  }
  return std::nullopt;
}

TopicLoad RecordLoadOf(const GroupLag& group) {
  const kafka::lag::GroupVerdict::Busiest& busiest = group.verdict.busiest;
  return {group.partitions, busiest.topic_per_second, busiest.per_second, busiest.partition};
}

bool LacksPartitions(const GroupLag& group, int32_t partitions) {
  const kafka::lag::GroupVerdict& verdict = group.verdict;
  return group.is_about_topic && !group.waits && group.partitions == partitions &&
         group.members >= partitions &&
         (verdict.bottleneck == Bottleneck::kPartitions || verdict.bottleneck == Bottleneck::kHotPartition) &&
         verdict.consumer_records_per_second > 0.0 &&
         verdict.written_per_second >= 0.98 * verdict.read_per_second;
}

void TrackGroups(const PartitionObservation& observed, PartitionScalingState& state) {
  auto known = std::exchange(state.groups, {});
  for (const GroupLag& group : GroupsOf(observed)) {
    PartitionScalingState::Group& tracked = state.groups[group.group] = known[group.group];
    if (tracked.lacks_members && group.members > tracked.members) tracked.gets_members = true;
    tracked.members = group.members;
    tracked.lacks_members = group.members > 0 && group.verdict.consumers_needed > group.members;
    if (!LacksPartitions(group, observed.partitions)) {
      tracked.short_since_ms.reset();
    } else if (!tracked.short_since_ms) {
      tracked.short_since_ms = observed.time_ms;
    }
  }
}

// Decides whether to add partitions for a group that falls behind although it has a consumer for each
// partition. `behind` is a text that describes its lag.
std::optional<Overload> FindShortage(const PartitionScalingState& state, const GroupLag& group,
                                     int32_t needed, const std::string& behind) {
  const PartitionScalingState::Group& tracked = state.groups.at(group.group);
  if (!tracked.short_since_ms || state.last_ms - *tracked.short_since_ms < kShortageMs) return std::nullopt;
  const TopicLoad load = RecordLoadOf(group);
  if (IsIndivisible(load)) {
    return Overload{{load.partitions, std::string(partition_reason::kHotPartition),
                     fmt::format("{} Partition {} gets {}, which more partitions would not divide.", behind,
                                 load.busiest_partition, RecordRateText(load.busiest))}};
  }
  return Overload{
      {std::max(needed, load.partitions + 1), std::string(partition_reason::kLag), behind}, load, &group};
}

std::optional<Overload> FindGroupOverload(const PartitionLimits& limits, const PartitionObservation& observed,
                                          const PartitionScalingState& state, const GroupLag& group) {
  const kafka::lag::GroupVerdict& verdict = group.verdict;
  const int32_t partitions = observed.partitions;
  if (!group.is_about_topic || group.waits || group.partitions != partitions ||
      group.seconds.value_or(0) <= limits.lag_seconds)
    return std::nullopt;
  const std::string name = NameOf(group);
  const auto advise = [&](int32_t needed, std::string_view cause, std::string note) {
    return Overload{
        {needed, std::string(cause), std::move(note), std::nullopt,
         fmt::format("{} {} {}", group.members, verdict.partition, verdict.consumers_needed.value_or(0))}};
  };
  if (verdict.verdict == Verdict::kStuck)
    return advise(partitions, partition_reason::kStuck, VerdictText(name, verdict));
  if (verdict.verdict != Verdict::kFallsBehind) return std::nullopt;
  if (verdict.bottleneck == Bottleneck::kHotPartition && IsIndivisible(RecordLoadOf(group)))
    return advise(partitions, partition_reason::kHotPartition, VerdictText(name, verdict));
  const double speed = verdict.consumer_records_per_second.value_or(0);
  const double consumers = speed > 0 ? kafka::lag::kConsumerHeadroom * verdict.written_per_second / speed : 0;
  const int32_t needed = std::max(RoundedUp(consumers, kMaxNeededPartitions), partitions);
  const api::ScalingChange* change = LastGrowthFor(partition_reason::kLag, group.group, partitions, state);
  std::optional<Overload> waiting =
      AwaitSuccessOf(change, needed, "Check what the consumers share, such as a database.");
  if (waiting && change->outcome == api::ScalingOutcome::kDidNotHelp) return waiting;
  if (verdict.bottleneck == Bottleneck::kDownstream)
    return advise(partitions, partition_reason::kNoGain, VerdictText(name, verdict));
  const std::string behind = fmt::format(
      "Consumer group {} is {} behind, and the target is {}. It reads {} with {}, and producers write {}.",
      name, PeriodText(static_cast<int64_t>(*group.seconds * 1000)),
      PeriodText(static_cast<int64_t>(limits.lag_seconds * 1000)), RecordRateText(verdict.read_per_second),
      CountText(group.members, "consumer"), RecordRateText(verdict.written_per_second));
  if (group.members < partitions) {
    return advise(needed, partition_reason::kFewConsumers,
                  fmt::format("{} The topic has {}, so more would not help yet. Run {}.", behind,
                              CountText(partitions, "partition"),
                              verdict.consumers_needed ? CountText(*verdict.consumers_needed, "consumer")
                                                       : "more consumers"));
  }
  return waiting ? waiting : FindShortage(state, group, needed, behind);
}

api::ScalingChange PredictGrowth(const Overload& overload, int32_t count) {
  const TopicLoad &before = *overload.load, after = before.With(count);
  api::ScalingChange change{before.partitions, count, 0, overload.decision.reason};
  if (overload.group == nullptr) {
    change.measured = before.busiest;
    change.predicted = after.busiest;
    change.message = fmt::format("{} With {} partitions, the busiest one should get {}/s.",
                                 overload.decision.note, count, BytesText(after.busiest));
    return change;
  }
  change.group = overload.group->group.substr(0, kMaxGroupIdBytesInNote);
  change.measured = overload.group->verdict.read_per_second;
  change.predicted = change.measured * before.busiest / after.busiest;
  change.message = fmt::format(
      "{} With {} partitions and as many consumers, the busiest consumer should get {} instead of {}, and "
      "the group should be able to read {}.",
      overload.decision.note, count, RecordRateText(after.busiest), RecordRateText(before.busiest),
      RecordRateText(change.predicted));
  return change;
}

bool RespectsKeys(const PartitionLimits& limits, const PartitionObservation& observed) {
  return observed.compacted == false &&
         (limits.preserves_key_order || observed.keyless || limits.key_order == api::KeyOrder::kRelaxed);
}

PartitionDecision RefuseGrowth(PartitionDecision decision, std::string_view cause,
                               std::string_view obstacle) {
  decision.growth.reset();
  decision.reason = cause;
  decision.subject += obstacle;
  decision.note += fmt::format(" The load needs {} partitions, but {}", decision.wanted, obstacle);
  return decision;
}

PartitionDecision RefuseForKeys(const PartitionObservation& observed, PartitionDecision decision) {
  if (observed.compacted != false) {
    return RefuseGrowth(
        std::move(decision), partition_reason::kCompacted,
        observed.compacted
            ? "a compacted topic never grows automatically, because the old value of a key would stay "
              "in its old partition. Raise spec.partitions if the consumers tolerate that."
            : "the topic may be compacted, because its cleanup.policy could not be read. Check that the "
              "operator may describe the topic's configuration.");
  }
  return RefuseGrowth(
      std::move(decision), partition_reason::kKeyOrder,
      "keyOrder is Strict, and the topic has records with keys or its brokers have not ruled "
      "that out. Add spec.preserveKeyOrder, or set keyOrder to Relaxed if no consumer relies on "
      "the order of keys.");
}

// Returns a consumer group that would need longer to catch up if the topic grew now, or null. A backlog stays
// in the old partitions, and after a growth the default assignor gives those to fewer consumers than before.
// That slows down a group with a backlog, unless there are signs that it will get more consumers.
const GroupLag* FindHarmedGroup(const PartitionObservation& observed, const PartitionScalingState& state) {
  for (const GroupLag& group : GroupsOf(observed)) {
    const bool gets_consumers = group.members > observed.partitions ||
                                state.groups.at(group.group).gets_members ||
                                (state.last_change && state.last_change->group == group.group &&
                                 state.last_change->outcome == api::ScalingOutcome::kHelped);
    if (group.verdict.has_backlog && group.members > 1 && !gets_consumers) return &group;
  }
  return nullptr;
}

// Chooses the size of the growth that `overload` calls for, unless the key order or a limit forbids it.
PartitionDecision PlanGrowthFor(const PartitionLimits& limits, const PartitionObservation& observed,
                                const PartitionScalingState& state, const Overload& overload) {
  PartitionDecision decision = overload.decision;
  const auto blocked = [&](std::string_view cause, std::string_view obstacle) {
    return RefuseGrowth(decision, cause, obstacle);
  };
  if (!RespectsKeys(limits, observed)) return RefuseForKeys(observed, decision);
  // Only a multiple of the count lets each new partition take all of its keys from one old partition.
  const int32_t step = limits.preserves_key_order ? observed.partitions : 1;
  const int32_t allowed =
      std::min(limits.max_partitions, limits.preserves_key_order ? kafka::kMaxOrderedPartitions : INT32_MAX);
  const auto choose = [&](int32_t most) {
    return ChoosePartitionCount(*overload.load, decision.wanted, most, step, GroupsOf(observed));
  };
  const std::optional<int32_t> count = choose(std::min(allowed, observed.max_partitions_that_fit));
  if (!count) {
    if (!choose(INT32_MAX))
      return blocked(partition_reason::kHotPartition, "more partitions would not relieve the busiest one.");
    if (observed.max_partitions_that_fit < allowed) {
      return blocked(
          partition_reason::kClusterFull,
          fmt::format("a broker may hold at most {} replicas. Add brokers.", kMaxReplicasPerBroker));
    }
    return blocked(partition_reason::kMaxPartitions,
                   allowed <= observed.partitions ? fmt::format("maxPartitions is {}.", allowed)
                                                  : fmt::format("at most {} are allowed, and the next number "
                                                                "that would help and suit the clients is {}.",
                                                                allowed, *choose(INT32_MAX)));
  }
  if (const GroupLag* harmed = FindHarmedGroup(observed, state)) {
    return blocked(
        partition_reason::kNoGain,
        fmt::format(
            "they would slow down group {} while it has a backlog and gets no more consumers. Give that "
            "group more than {}. Otherwise, the topic grows only after the group has caught up.",
            NameOf(*harmed), CountText(observed.partitions, "consumer")));
  }
  if (observed.has_full_volume) {
    return blocked(
        partition_reason::kVolumeFull,
        "a broker's volume is full, and a new partition on it could not be written. The status of the "
        "cluster names the volume.");
  }
  decision.growth = PredictGrowth(overload, *count);
  decision.subject += std::to_string(*count);
  if (observed.obstacle && *count > limits.approved_partitions)
    return BlockedBy(*observed.obstacle, std::move(decision));
  decision.note = decision.growth->message;
  if (limits.dry_run) {
    decision.note += " The topic does not grow, because spec.autoscaling.dryRun is true.";
    decision.subject += " in a dry run";
    decision.growth.reset();
  }
  return decision;
}

PartitionDecision AskForProducers(const api::ScalingChange& change) {
  const bool is_pending = change.outcome == api::ScalingOutcome::kPending;
  return {
      change.to, is_pending ? change.reason : std::string(partition_reason::kNoGain),
      fmt::format(
          "The topic has grown from {} to {} partitions, but no producer writes to the new ones. {}",
          change.from, change.to,
          is_pending ? "Producers find them when they refresh their metadata, by default within five minutes."
                     : "Restart the producers, and check how they choose a partition."),
      std::nullopt, "unused partitions"};
}

// Returns the decision for the most important of the exceeded targets, or nothing if there is none.
std::optional<PartitionDecision> DecideForOverloads(const PartitionLimits& limits,
                                                    const PartitionObservation& observed,
                                                    PartitionScalingState& state) {
  std::optional<Overload> worst = FindWriteOverload(limits, observed, state);
  std::optional<PartitionScalingState::Postponed> postponed = std::exchange(state.postponed, std::nullopt);
  if (worst && worst->load) {
    postponed = {worst->decision, *worst->load, observed.time_ms};
  } else if (!worst && postponed && postponed->load.partitions == observed.partitions &&
             postponed->load.total > limits.bytes_per_second * observed.partitions &&
             limits.bytes_per_second > 0 && observed.time_ms - postponed->time_ms < kMaxPostponementMs) {
    worst = Overload{postponed->decision, postponed->load};
  }
  const auto rank = [](const Overload& one) { return std::pair(one.load.has_value(), one.decision.wanted); };
  for (const GroupLag& group : GroupsOf(observed)) {
    std::optional<Overload> found = FindGroupOverload(limits, observed, state, group);
    if (found) found->decision.group = group.group;
    if (found && (!worst || rank(*found) > rank(*worst))) worst = std::move(found);
  }
  if (!worst) return std::nullopt;
  // Until the producers write to the partitions of the last growth, the old partitions seem to be hot and
  // further consumers seem to be useless. Report the unused partitions instead of such a misleading cause.
  if (worst->decision.reason != partition_reason::kStuck && AwaitsProducers(observed, state))
    return AskForProducers(*state.last_change);
  if (!worst->load) return std::move(worst->decision);
  PartitionDecision decision = PlanGrowthFor(limits, observed, state, *worst);
  if (decision.reason == partition_reason::kNoGain) state.postponed = std::move(postponed);
  return decision;
}

// Returns the decision to report, which changes less often than the raw `decision`. While the decisions mean
// the same, the earlier one is kept with its figures. It is also kept for a short time after the overload has
// ended.
PartitionDecision HoldDecision(const PartitionLimits& limits, const PartitionObservation& observed,
                               std::optional<PartitionDecision> decision, PartitionScalingState& state) {
  std::optional<PartitionDecision>& held = state.held;
  if (decision) {
    const bool says_the_same = held && held->reason == decision->reason &&
                               held->subject == decision->subject && held->group == decision->group &&
                               held->wanted >= observed.partitions &&
                               4 * std::abs(decision->wanted - held->wanted) <= held->wanted;
    if (!says_the_same || decision->growth) held = decision;
    held->growth.reset();
    state.held_ms = observed.time_ms;
    return decision->growth ? *std::move(decision) : *held;
  }
  // Keep reporting the overload while the mean produce rate is above the target, even if the rate does not
  // stay above the higher threshold for a growth.
  const std::optional<double> rate = state.bytes.Mean(observed.time_ms - kAdviceHoldMs / 2, observed.time_ms);
  if (held && held->group.empty() && held->wanted > observed.partitions && limits.bytes_per_second > 0 &&
      rate > limits.bytes_per_second * observed.partitions)
    state.held_ms = observed.time_ms;
  if (observed.time_ms - state.held_ms > kAdviceHoldMs) held.reset();
  if (held) {
    held->wanted = std::max(held->wanted, observed.partitions);
    return *held;
  }
  const bool awaits_verdict = std::ranges::any_of(GroupsOf(observed), [&](const GroupLag& group) {
    const Verdict verdict = group.verdict.verdict;
    return group.seconds > limits.lag_seconds &&
           (verdict == Verdict::kUnknown || (verdict == Verdict::kFallsBehind && group.is_about_topic));
  });
  if (awaits_verdict || (limits.bytes_per_second > 0 ? state.bytes.empty() : !observed.groups))
    return {observed.partitions, std::string(partition_reason::kNoData),
            "The load has not been measured for long enough yet."};
  return {observed.partitions, std::string(partition_reason::kWithinTargets),
          "The topic has enough partitions for its load."};
}

}  // namespace

PartitionLimits LimitsOf(const api::TopicSpec& spec) {
  const api::TopicAutoscaling& autoscaling = *spec.autoscaling;
  const int64_t bytes = api::ParseQuantity(autoscaling.target_bytes_per_second.value_or("0")).value_or(0);
  return {.max_partitions = autoscaling.max_partitions,
          .bytes_per_second = static_cast<double>(bytes),
          .lag_seconds = static_cast<double>(autoscaling.target_lag_seconds),
          .key_order = autoscaling.key_order,
          .preserves_key_order = spec.preserve_key_order.has_value(),
          .dry_run = autoscaling.dry_run};
}

bool IsSafeToGrow(const PartitionLimits& limits, const PartitionObservation& observed) {
  return RespectsKeys(limits, observed) && !observed.has_full_volume && !limits.dry_run &&
         (!observed.obstacle || observed.partitions < limits.approved_partitions);
}

bool WouldGrow(PartitionLimits limits, const PartitionObservation& observed, PartitionScalingState state) {
  limits.dry_run = false;
  return DecidePartitions(limits, observed, state).growth.has_value();
}

PartitionDecision BlockedBy(const kafka::GrowthObstacle& obstacle, PartitionDecision decision) {
  const int32_t count = decision.growth ? decision.growth->to : decision.wanted;
  if (!obstacle.certain) {
    return RefuseGrowth(std::move(decision), partition_reason::kUnknownReaders,
                        StatusText(obstacle.cause) + ". The operator keeps checking.");
  }
  return RefuseGrowth(std::move(decision), partition_reason::kCountInUse,
                      fmt::format("{}. To grow the topic anyway, set the annotation {} to \"{}\" or more.",
                                  StatusText(obstacle.cause), kApprovePartitionsAnnotation, count));
}

PartitionDecision DecidePartitions(const PartitionLimits& limits, const PartitionObservation& observed,
                                   PartitionScalingState& state) {
  DOHLE_CHECK(observed.partitions > 0);
  if (observed.bytes_in_per_second && state.last_ms >= 0) {
    state.bytes.Add(state.last_ms, observed.time_ms, *observed.bytes_in_per_second);
    state.partition_bytes.Add(observed.partition_bytes_per_second, observed.time_ms - state.last_ms);
  }
  state.last_ms = observed.time_ms;
  TrackGroups(observed, state);
  ReviewLastGrowth(limits, observed, state);
  PartitionDecision decision =
      HoldDecision(limits, observed, DecideForOverloads(limits, observed, state), state);
  DOHLE_CHECK(decision.wanted >= observed.partitions);
  if (decision.growth) {
    // Partitions cannot be removed again, so no path may bypass the limits or the key order.
    DOHLE_CHECK(decision.growth->to > observed.partitions && decision.growth->to <= 2 * observed.partitions);
    DOHLE_CHECK(decision.growth->to <= std::min(limits.max_partitions, observed.max_partitions_that_fit));
    DOHLE_CHECK(IsSafeToGrow(limits, observed));
  }
  return decision;
}

}  // namespace dohle::reconcile::autoscaling
