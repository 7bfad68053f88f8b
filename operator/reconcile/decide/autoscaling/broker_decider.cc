#include "operator/reconcile/decide/autoscaling/broker_decider.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/autoscaling/number_format.h"

namespace dohle::reconcile::autoscaling {
namespace {

namespace reason = broker_reason;
using api::ScalingOutcome;

constexpr int64_t kOneMinuteMs = 60'000;
// By default, the stabilization window for a scale-out is the time to move replicas to a new broker, divided
// by kWindowsPerMove. A load that has lasted that long will probably still be there after the move. The
// window has an upper limit, because an overload costs more than a needless copy.
constexpr int64_t kWindowsPerMove = 6, kMinWindowMs = 15'000, kMaxWindowMs = 5 * kOneMinuteMs;
constexpr int64_t kLongWindows = 4;  // A pulsing load is averaged over this many windows.
// By default, brokers are removed only after they have been unnecessary for many times the duration of a
// move. The next scale-out would have to copy the same replicas again.
constexpr int64_t kMovesPerScaleInDelay = 15, kMinScaleInDelayMs = 30 * kOneMinuteMs,
                  kMaxScaleInDelayMs = 8 * 60 * kOneMinuteMs;
constexpr int64_t kQuickMoveMs = 3 * kOneMinuteMs;
// The growth of the used disk space is measured over this time. It is then extrapolated over the duration of
// a move plus this time.
constexpr int64_t kSpaceForecastMs = 10 * kOneMinuteMs;
// A rising load is extrapolated over kRiseWindows stabilization windows. An extrapolation never raises the
// measured demand by more than the factor kMaxRise.
constexpr double kRiseWindows = 3, kMaxRise = 1.5;
// Saturated brokers hide part of the demand, so it has to be guessed. The guess is used only if it grows the
// cluster by at least this factor.
constexpr double kMinSaturatedGrowth = 1.6;
// After a scale-out, the cluster counts as still overloaded if two things hold. Its mean saturation is at
// least kFullySaturated, and it serves at least kFullTrafficShare of the highest traffic since the saturation
// began.
constexpr double kFullySaturated = 0.98, kFullTrafficShare = 0.9;
// A scale-out has helped if it has reached this fraction of the predicted gain. Real brokers scale less than linearly.
constexpr double kMinGainShare = 0.25;
// The balancer needs up to a minute to notice new traffic. A scaling change is therefore not judged a failure
// until this time has passed.
constexpr int64_t kTrialMs = 2 * kOneMinuteMs;
// After a scale-out that did not help, the autoscaler tries again once the traffic has risen by this factor.
constexpr double kNewLoadFactor = 1.3;
// The busiest broker is reported as unevenly loaded only if it exceeds its target by this factor. The factor
// covers the tolerances of both the balancer and the autoscaler.
constexpr double kUnevenLoad = 1.3;

// The inputs of one decision.
struct Situation {
  const BrokerLimits& limits;
  const BrokerObservation& observed;
  BrokerScalingState& state;
  const int32_t brokers = observed.shape.brokers;
  const int32_t min_brokers = std::max(limits.min_brokers, observed.shape.max_replication_factor);
  const int64_t now_ms = observed.time_ms;
  const int64_t window_ms = limits.scale_out_window_ms.value_or(
      std::clamp(observed.move_ms / kWindowsPerMove, kMinWindowMs, kMaxWindowMs));
  const int64_t scale_in_delay_ms = limits.scale_in_window_ms.value_or(
      std::clamp(kMovesPerScaleInDelay * observed.move_ms, kMinScaleInDelayMs, kMaxScaleInDelayMs));

  // Returns the mean of the last window, or 0 if it is unknown.
  double Recent(const RateHistory& history) const {
    return history.Mean(now_ms - std::max(window_ms, history.last_length_ms()), now_ms).value_or(0);
  }
  // Returns the minimum and the median of the means in the last three stabilization windows, so that a spike
  // does not count. If the same statistics over longer windows have a higher minimum, it returns those, so
  // that the pauses of a pulsing load do not count either. Both values are 0 if they are unknown.
  RateHistory::Thirds Lasting(const RateHistory& history) const {
    if (history.end_ms() != now_ms) return {};
    const int64_t length_ms = 3 * std::max(window_ms, history.last_length_ms());
    const auto recent = history.LastThirds(length_ms).value_or(RateHistory::Thirds());
    const auto longer = history.LastThirds(kLongWindows * length_ms).value_or(RateHistory::Thirds());
    return longer.min > recent.min ? longer : recent;
  }
  // Returns true if a whole window has been measured since brokers or replicas last moved.
  bool IsSettled() const { return now_ms - state.moving_ms >= std::max<int64_t>(window_ms, 1); }
  // Estimates the cluster's capacity, which is the total client traffic in bytes per second at which the
  // busiest broker would be exactly on target.
  double Capacity() const {
    return Recent(state.load.traffic()) / std::max(Recent(state.load.busiest()), 0.01);
  }
  std::vector<PartitionShare> Partitions() const {
    return observed.partitions ? observed.partitions() : std::vector<PartitionShare>();
  }
};

// A demand that exceeds the size of the cluster.
struct Shortage {
  Usage usage;
  double certain = 0;                // The demand that has been measured.
  double assumed = 0;                // The demand for which the cluster is sized.
  std::string_view assumption = {};  // A sentence with a leading space that explains a large difference.
};

BrokerDecision Keep(int32_t needed, std::string_view cause, std::string note) {
  return {needed, std::string(cause), std::move(note)};
}

BrokerDecision Change(const Situation& s, int32_t to, std::string_view cause, const std::string& note) {
  return {to, std::string(cause), note,
          api::ScalingChange{.from = s.brokers, .to = to, .reason = std::string(cause), .message = note}};
}

double LoadLimit(const Usage& usage) { return usage.brokers * (1 + kLoadTolerance); }

// Returns true if the saturated brokers may be hiding further demand. Returns false if the last scale-out has
// evidently ended the overload. The saturation alone cannot show that, because a busy broker forms larger
// batches and so stays saturated over a wide range of loads.
bool MayHideDemand(const Situation& s, const LoadHistory::Saturation& saturation) {
  if (s.state.moving_ms <= saturation.since_ms) return true;
  // If the overload is over, the traffic falls as soon as the producers have sent the records that they had
  // queued.
  return s.state.load.usage().mean >= kFullySaturated &&
         s.Recent(s.state.load.traffic()) >= kFullTrafficShare * saturation.most_traffic;
}

std::optional<Shortage> ActivityShortage(const Situation& s) {
  const LoadHistory& load = s.state.load;
  const Usage& usage = load.usage();
  const double recent = s.Recent(load.demand());
  const std::optional<LoadHistory::Saturation>& saturation = load.saturation();
  if (!saturation || s.now_ms - saturation->since_ms < s.window_ms || recent <= LoadLimit(usage)) {
    const auto [least, lasting] = s.Lasting(load.demand());
    if (least <= LoadLimit(usage)) return std::nullopt;
    // The load may pulse, so the latest measurement can be low. Report the last one that exceeded the target.
    Usage reported = load.last_overload();
    if (!reported.lacks_room)
      reported.mean = lasting * reported.target / std::min(reported.brokers, reported.reporting);
    return Shortage{reported, lasting,
                    std::clamp(lasting + kRiseWindows * (recent - lasting), lasting, kMaxRise * lasting)};
  }
  const int64_t length_ms = std::max<int64_t>(s.now_ms - saturation->since_ms, 1);
  const double certain = saturation->demand_ms / static_cast<double>(length_ms);
  const double twice = 2 * std::ceil(0.95 * certain);  // An error of the measurement must not round it up.
  // If copying replicas takes long, a wrong guess is expensive. In that case, guess only after the brokers
  // have been saturated for longer than a move takes.
  const bool may_guess =
      s.IsSettled() && (s.observed.move_ms <= kQuickMoveMs || length_ms >= s.observed.move_ms);
  if (may_guess && MayHideDemand(s, *saturation) && twice >= kMinSaturatedGrowth * usage.brokers)
    return Shortage{usage, certain, twice,
                    " Saturated brokers hide the demand, so twice as much is assumed."};
  if (certain > LoadLimit(usage)) return Shortage{usage, certain, certain};
  return std::nullopt;  // The producers may only be sending what they queued before the last scale-out.
}

// Returns the demand for space at the time when new brokers could relieve the disks.
double SpaceForecast(const Situation& s) {
  const double lasting = s.Lasting(s.state.space).median;
  // Do not extrapolate shortly after a move, because a replica occupies space on two brokers while it is
  // being copied. Otherwise, use the smaller of the last two increases, so that a single large write does not
  // count as a trend.
  if (s.now_ms - s.state.moving_ms < kSpaceForecastMs) return lasting;
  const int64_t third_ms = kSpaceForecastMs / 3;
  const auto level = [&](int64_t thirds_ago) {
    return s.state.space.Mean(s.now_ms - (thirds_ago + 1) * third_ms, s.now_ms - thirds_ago * third_ms);
  };
  const std::optional<double> first = level(2), second = level(1), third = level(0);
  if (!first || !second || !third) return lasting;
  const double rise = std::max(std::min(*second - *first, *third - *second), 0.0);
  const double thirds_ahead =
      static_cast<double>(kSpaceForecastMs + s.observed.move_ms) / static_cast<double>(third_ms);
  return std::min(lasting + rise * thirds_ahead, kMaxRise * lasting);
}

// Returns the part of `demand` that more brokers could take over. A partition has only one leader, so it
// counts with at most the load of one broker.
double DivisibleDemand(const Situation& s, double demand) {
  double excess = 0;
  for (const PartitionShare& partition : s.Partitions())
    excess += std::max(partition.share * demand - 1, 0.0);
  return demand - excess;
}

// Predicts the load of the busiest broker if the cluster had `brokers` brokers. The load 1 means that it is
// exactly on target, and no partition counts with more than that.
double PredictBusiest(const Situation& s, double demand, int32_t brokers) {
  const auto share =
      s.observed.predict && demand > 0 ? s.observed.predict(brokers, 1 / demand) : std::nullopt;
  return share ? *share * demand : DivisibleDemand(s, demand) / brokers;
}

// Returns the first number of brokers from `least` to `most` at which the busiest broker's predicted load is
// at most `load`. The search skips numbers in doubling steps, because each prediction is expensive.
std::optional<int32_t> FirstSizeWithin(const Situation& s, double demand, double load, int32_t least,
                                       int32_t most) {
  const int32_t step = std::max(static_cast<int32_t>(s.observed.shape.zones.size()), s.observed.shape.step);
  for (int32_t extra = 0;; extra = std::max(2 * extra, step)) {
    const int32_t brokers = std::min(least + extra, most);
    if (PredictBusiest(s, demand, brokers) <= load) return brokers;
    if (brokers == most) return std::nullopt;
  }
}

// Reports a broker that is above its target, although more brokers would not relieve it.
BrokerDecision UnevenLoad(const Situation& s) {
  const Usage& usage = s.state.load.usage();
  const Resource& resource = *usage.resource;
  std::string note = fmt::format("The {} of the busiest broker is {}, and the target is {}. ", resource.noun,
                                 resource.format(s.Recent(s.state.load.busiest()) * usage.target),
                                 resource.format(usage.target));
  const std::vector<PartitionShare> partitions = s.Partitions();
  if (!partitions.empty() && partitions.front().share * usage.demand > usage.busiest / usage.target / 2) {
    note += fmt::format(
        "More brokers would not relieve it, because partition {} has {:.0f} % of the cluster's traffic. "
        "Spread its records over more keys or partitions, or give the brokers more resources.",
        partitions.front().name, 100 * partitions.front().share);
  } else if (PredictBusiest(s, usage.demand, s.brokers) > 1 + kLoadTolerance) {
    note +=
        "More brokers would not relieve it, because the traffic is in too few partitions. Add partitions.";
  } else {
    note += "More brokers would not relieve it. Check in the condition Balanced that replicas may move.";
  }
  return Keep(s.brokers, reason::kWouldNotHelp, std::move(note));
}

BrokerDecision AtMaxBrokers(const Situation& s, const Shortage& shortage, int32_t needed) {
  needed = std::max(needed, s.brokers + 1);
  return Keep(
      needed, reason::kAtMaxBrokers,
      fmt::format("{} The load needs at least {}, but spec.autoscaling.maxBrokers is {}.{} Raise the limit.",
                  UsageText(shortage.usage), CountText(needed, "broker"), s.limits.max_brokers,
                  LackingZonesText(shortage.certain, s.observed.shape, s.brokers)));
}

// Returns the decision to grow to `to` brokers, of which the busiest is predicted to have `load`.
BrokerDecision Grow(const Situation& s, const Shortage& shortage, int32_t needed, int32_t to, double load) {
  const Usage& usage = shortage.usage;
  if (!s.observed.scale_out_blocker.empty()) {
    return Keep(needed, reason::kBusy,
                fmt::format("{} No broker is added yet, because {}.", UsageText(usage),
                            s.observed.scale_out_blocker));
  }
  BrokerDecision decision = Change(
      s, to, usage.resource->reason,
      fmt::format("{}{} With {}, the busiest one should be at {}.{}", UsageText(usage), shortage.assumption,
                  CountText(to, "broker"), usage.resource->format(load * usage.target),
                  LackingZonesText(shortage.certain, s.observed.shape, to)));
  decision.needed = std::max(needed, to);
  return decision;
}

std::optional<BrokerDecision> ScaleOutForSpace(const Situation& s, const Usage& space) {
  // The space has no tolerance, because a full disk stops the producers.
  const double forecast = SpaceForecast(s);
  if (forecast <= space.brokers) return std::nullopt;
  const Shortage shortage{space, forecast, forecast,
                          space.demand > space.brokers ? "" : " The disks would exceed it before long."};
  const int32_t needed = BrokersFor(forecast, s.observed.shape);
  if (s.brokers >= s.limits.max_brokers) return AtMaxBrokers(s, shortage, needed);
  const int32_t to = std::clamp(needed, s.brokers + 1, s.limits.max_brokers);
  BrokerDecision decision = Grow(s, shortage, needed, to, forecast / to);
  if (decision.change) {
    decision.change->measured = std::round(100 * space.busiest);
    decision.change->predicted = std::round(100 * space.target * forecast / to);
  }
  return decision;
}

// If the last scale-out is not known to have helped, returns a decision that keeps the cluster from growing
// again for the same load. Returns nothing if the cluster may grow.
std::optional<BrokerDecision> AwaitSuccessOfLastScaleOut(const Situation& s, const Shortage& shortage,
                                                         int32_t needed) {
  const std::optional<api::ScalingChange>& last = s.state.last_change;
  if (!last || last->to != s.brokers || last->from > last->to || last->reason == kSpaceReason)
    return std::nullopt;
  if (last->outcome == ScalingOutcome::kPending && !s.observed.moving) {
    return Keep(needed, reason::kStabilizing,
                UsageText(shortage.usage) + " The effect of the last change is being measured.");
  }
  if (last->outcome != ScalingOutcome::kDidNotHelp) return std::nullopt;
  const double traffic = s.Recent(s.state.load.traffic());
  // The value is lost when the operator restarts, so use the current traffic instead.
  if (!s.state.failed_traffic) s.state.failed_traffic = traffic;
  if (traffic > kNewLoadFactor * *s.state.failed_traffic) return std::nullopt;  // This is another load.
  return Keep(
      s.brokers, reason::kWouldNotHelp,
      UsageText(shortage.usage) +
          " No broker is added, because the last ones have not raised the cluster's capacity. Find out what "
          "keeps the brokers busy. The autoscaler tries again if the traffic rises or spec.brokers changes.");
}

std::optional<BrokerDecision> ScaleOutForActivity(const Situation& s) {
  const std::optional<Shortage> shortage = ActivityShortage(s);
  if (!shortage) return std::nullopt;
  const auto size_for = [&](double demand) {
    return BrokersFor(DivisibleDemand(s, demand), s.observed.shape);
  };
  const int32_t needed = size_for(shortage->certain), wanted = size_for(shortage->assumed);
  if (wanted <= s.brokers) return UnevenLoad(s);
  if (std::optional<BrokerDecision> waiting = AwaitSuccessOfLastScaleOut(s, *shortage, needed))
    return waiting;
  if (s.brokers >= s.limits.max_brokers) return AtMaxBrokers(s, *shortage, needed);

  // If a few large partitions carry the load, the number of brokers that their sum needs may not divide them
  // evenly. Larger clusters are therefore considered too.
  const int32_t least = std::min(wanted, s.limits.max_brokers);
  const int32_t most = std::min(std::max(least, 2 * s.brokers), s.limits.max_brokers);
  const double before = PredictBusiest(s, shortage->assumed, s.brokers);
  const double min_relief = std::min(kLoadTolerance, 0.5 * (least - s.brokers) / least);
  const std::optional<int32_t> to =
      FirstSizeWithin(s, shortage->assumed, (1 - min_relief) * before, least, most);
  if (!to) return needed > s.limits.max_brokers ? AtMaxBrokers(s, *shortage, needed) : UnevenLoad(s);
  const double after = PredictBusiest(s, shortage->assumed, *to);
  BrokerDecision decision = Grow(s, *shortage, needed, *to, after);
  if (decision.change) {
    decision.change->measured = std::round(s.Capacity());
    decision.change->predicted = std::round(s.Capacity() * before / after);
  }
  return decision;
}

// `usage` is the resource with the highest load, and `demand` is the highest demand of any resource.
BrokerDecision ScaleIn(const Situation& s, const Usage& usage, double demand) {
  const ClusterShape& shape = s.observed.shape;
  const std::optional<RecurringPeak> recurring = s.state.peaks.recurring();
  // The usual load must fit with kLoadTolerance to spare, so that it does not undo the scale-in. A recurring
  // peak needs no such headroom, and may even exceed the target by that tolerance.
  const int32_t kept = recurring ? BrokersFor(recurring->demand / (1 + kLoadTolerance), shape) : 0;
  const auto size_since = [&](int64_t ago_ms) {
    const double peak = s.state.peaks.MaxSince(s.now_ms - ago_ms);
    return std::max({s.min_brokers, kept, BrokersFor(peak / (1 - kLoadTolerance), shape)});
  };
  const int32_t needed = std::min(std::max(BrokersFor(demand, shape), s.min_brokers), s.brokers);
  const auto keep = [&](std::string_view why) {
    return Keep(needed, reason::kWithinTargets,
                UsageText(usage) + std::string(needed < s.brokers ? why : ""));
  };
  if (s.brokers <= shape.max_replication_factor && s.brokers > s.limits.min_brokers) {
    return Keep(s.brokers, reason::kWithinTargets,
                fmt::format("{} No broker is removed, because a topic has {}.", UsageText(usage),
                            CountText(shape.max_replication_factor, "replica")));
  }
  if (kept >= s.brokers) return keep(" No broker is removed, because a peak that needs them recurs.");
  const int32_t enough = size_since(s.scale_in_delay_ms);
  // While the demand is still falling, keep the brokers. Removing them in one step later avoids moving
  // replicas twice.
  if (enough >= s.brokers || s.now_ms - s.state.steady_since_ms < s.scale_in_delay_ms ||
      size_since(s.scale_in_delay_ms * 9 / 10) < enough) {
    return keep(fmt::format(" Brokers are removed when fewer have had room to spare for {}.",
                            PeriodText(s.scale_in_delay_ms)));
  }
  if (!s.observed.scale_in_blocker.empty()) {
    return Keep(needed, reason::kBusy,
                fmt::format("{} No broker is removed yet, because {}.", UsageText(usage),
                            s.observed.scale_in_blocker));
  }
  const double activity = s.Lasting(s.state.load.demand()).median;
  const double acceptable = std::max(1.0, PredictBusiest(s, activity, s.brokers));
  const int32_t to = FirstSizeWithin(s, activity, acceptable, enough, s.brokers).value_or(s.brokers);
  if (to == s.brokers) return keep(" Fewer brokers could not share the largest partitions evenly enough.");
  const double load = std::max(PredictBusiest(s, activity, to), demand / to);
  return Change(
      s, to, reason::kFewerBrokersSuffice,
      fmt::format("The load has needed at most {} for {}. With that number, the {} of the busiest one "
                  "should be at {}.",
                  CountText(to, "broker"), PeriodText(s.scale_in_delay_ms), usage.resource->noun,
                  usage.resource->format(load * usage.target)));
}

// Decides whether the last scaling change has helped, and records that once it is known. The outcome can
// still change from kDidNotHelp to kHelped later.
void CheckOutcome(const Situation& s, const Usage& usage) {
  constexpr std::string_view kOutcomeStart = " After ";
  std::optional<api::ScalingChange>& change = s.state.last_change;
  if (!change || change->outcome == ScalingOutcome::kHelped || change->to != s.brokers || !s.IsSettled())
    return;
  const LoadHistory& load = s.state.load;
  const bool pending = change->outcome == ScalingOutcome::kPending,
             for_space = change->reason == kSpaceReason;
  const double busiest = for_space ? usage.busiest / usage.target : s.Recent(load.busiest());
  // A load within its target counts as a success only while the outcome is pending. If the change has already
  // failed, the load may simply have ended.
  bool helped =
      pending &&
      (for_space ? busiest <= 1 : busiest <= kUnevenLoad && s.Recent(load.demand()) <= LoadLimit(usage));
  if (for_space) {
    helped = helped || 100 * usage.busiest < change->measured - 1;
  } else if (change->from < change->to) {
    helped = helped || s.Capacity() >= std::lerp(change->measured, change->predicted, kMinGainShare);
  }
  // A failure prevents further changes, so one noisy window must not establish it.
  const bool may_fail =
      s.now_ms - s.state.moving_ms >= 3 * s.window_ms && s.now_ms - s.state.changed_ms >= kTrialMs;
  if (!helped && !(pending && may_fail)) return;
  if (!pending) change->message = change->message.substr(0, change->message.rfind(kOutcomeStart));
  change->outcome = helped ? ScalingOutcome::kHelped : ScalingOutcome::kDidNotHelp;
  if (!helped) s.state.failed_traffic = s.Recent(load.traffic());
  change->message +=
      fmt::format("{}{}, the busiest one was at {}, and the cluster served {}/s.", kOutcomeStart,
                  PeriodText(s.now_ms - s.state.changed_ms), usage.resource->format(busiest * usage.target),
                  BytesText(s.Recent(load.traffic())));
}

// Returns a decision if the number of brokers is outside minBrokers and maxBrokers. These limits apply
// without a stabilization window, and only BrokerObservation::scale_in_blocker postpones the change.
std::optional<BrokerDecision> EnforceBounds(const Situation& s) {
  if (s.brokers < s.limits.min_brokers) {
    return Change(s, s.limits.min_brokers, reason::kBelowMinBrokers,
                  fmt::format("The cluster has fewer brokers than spec.autoscaling.minBrokers, which is {}.",
                              s.limits.min_brokers));
  }
  if (s.brokers <= s.limits.max_brokers) return std::nullopt;
  const std::string note = fmt::format(
      "The cluster has more brokers than spec.autoscaling.maxBrokers, which is {}.", s.limits.max_brokers);
  if (s.observed.scale_in_blocker.empty())
    return Change(s, s.limits.max_brokers, reason::kAboveMaxBrokers, note);
  return Keep(s.brokers, reason::kBusy,
              fmt::format("{} No broker is removed yet, because {}.", note, s.observed.scale_in_blocker));
}

// Adds the observation to the histories, and returns the demand that a smaller cluster would have to meet.
double Remember(const Situation& s, const std::vector<Usage>& activity, const std::optional<Usage>& space) {
  BrokerScalingState& state = s.state;
  const std::optional<int64_t> last_ms = std::exchange(state.last_ms, s.now_ms);
  const bool after_gap = !last_ms || s.now_ms - *last_ms >= kMaxObservationGapMs;
  if (after_gap || s.observed.moving) state.moving_ms = s.now_ms;
  const int64_t keep_ms = std::max(3 * kLongWindows * s.window_ms, kSpaceForecastMs) + kMaxObservationGapMs;
  if (!activity.empty()) state.load.Add(s.now_ms, activity, s.observed.readings, s.observed.moving, keep_ms);
  state.space.set_keep_ms(keep_ms);
  if (space && !after_gap) state.space.Add(*last_ms, s.now_ms, space->demand);

  // The observation is complete only if all brokers have reported, because a missing one may be the busiest.
  if (!activity.empty() && state.load.usage().reporting >= s.brokers) state.complete_ms = s.now_ms;
  // New brokers report their load a little later than they start, so the cluster counts as still changing
  // until they do.
  if (state.complete_ms != s.now_ms && state.last_change && s.now_ms - state.changed_ms < kTrialMs)
    state.moving_ms = s.now_ms;
  const bool resized = std::exchange(state.brokers, s.brokers) != s.brokers;
  if (resized || after_gap || activity.empty() || s.now_ms - state.complete_ms >= kMaxObservationGapMs)
    state.steady_since_ms = s.now_ms;
  const double demand =
      std::max({s.Lasting(state.load.demand()).median, SpaceForecast(s), space ? space->even_demand : 0,
                state.load.DiskDemand(s.Lasting(state.load.traffic()).median)});
  state.peaks.Add(s.now_ms, demand, s.scale_in_delay_ms);
  return demand;
}

BrokerDecision DecideSize(const Situation& s) {
  if (std::optional<BrokerDecision> bounded = EnforceBounds(s)) return *std::move(bounded);
  const std::vector<Usage> activity = ActivityOf(s.limits.targets, s.observed.shape, s.observed.readings);
  const std::optional<Usage> space = SpaceOf(s.limits.targets, s.observed.shape, s.observed.readings);
  const double demand = Remember(s, activity, space);
  const LoadHistory& load = s.state.load;
  const BrokerDecision unknown = Keep(s.brokers, reason::kNoData, "The load has not been measured yet.");
  if (activity.empty() && !space) return unknown;
  const bool space_leads = activity.empty() || (space && space->demand / space->brokers >
                                                             load.usage().demand / load.usage().brokers);
  const Usage& usage = space_leads ? *space : load.usage();
  const bool was_for_space = s.state.last_change && s.state.last_change->reason == kSpaceReason;
  if (was_for_space ? space.has_value() : !activity.empty())
    CheckOutcome(s, was_for_space ? *space : load.usage());

  std::optional<BrokerDecision> out = activity.empty() ? std::nullopt : ScaleOutForActivity(s);
  if (std::optional<BrokerDecision> for_space = space ? ScaleOutForSpace(s, *space) : std::nullopt) {
    if (!out || !out->change || (for_space->change && for_space->change->to > out->change->to))
      out = for_space;
  }
  if (out) return *std::move(out);
  if (usage.demand > (space_leads ? usage.brokers : LoadLimit(usage))) {
    const bool is_replay = load.has_replay() && !space_leads;
    return Keep(s.brokers, reason::kStabilizing,
                UsageText(usage) +
                    (is_replay ? " Consumers are reading a backlog, which adds brokers only if it lasts."
                               : " Brokers will be added if that lasts."));
  }
  const std::optional<api::ScalingChange>& last = s.state.last_change;
  if (s.observed.moving && last && last->outcome == ScalingOutcome::kPending && last->from < last->to)
    return Keep(s.brokers, reason::kStabilizing,
                UsageText(usage) + " The new brokers do not have their share yet.");
  const bool is_uneven = s.Lasting(load.busiest()).min > kUnevenLoad &&
                         load.usage().busiest > load.usage().target &&
                         s.Lasting(load.demand()).median <= LoadLimit(usage);
  if (is_uneven && s.now_ms - s.state.moving_ms >= 2 * s.window_ms) return UnevenLoad(s);
  return activity.empty() ? unknown : ScaleIn(s, usage, demand);
}

}  // namespace

BrokerLimits LimitsOf(const api::ClusterAutoscaling& autoscaling) {
  const int64_t bytes = api::ParseQuantity(autoscaling.target_bytes_per_second.value_or("0")).value_or(0);
  const auto in_ms = [](const std::optional<int32_t>& seconds) {
    return seconds ? std::optional(int64_t{1000} * *seconds) : std::nullopt;
  };
  return {.min_brokers = autoscaling.min_brokers,
          .max_brokers = autoscaling.max_brokers,
          .targets = {.bytes_per_second = static_cast<double>(bytes),
                      .cpu_share = autoscaling.target_cpu_percent.value_or(0) / 100.0,
                      .disk_share = autoscaling.target_disk_percent / 100.0},
          .scale_out_window_ms = in_ms(autoscaling.out_stabilization_seconds),
          .scale_in_window_ms = in_ms(autoscaling.in_stabilization_seconds)};
}

BrokerDecision DecideBrokers(const BrokerLimits& limits, const BrokerObservation& observed,
                             BrokerScalingState& state) {
  BrokerDecision decision = DecideSize({limits, observed, state});
  if (!decision.change) return decision;
  const int32_t from = observed.shape.brokers, to = decision.change->to;
  DOHLE_CHECK(to != from);
  DOHLE_CHECK(limits.min_brokers > limits.max_brokers ||
              (limits.min_brokers <= to && to <= limits.max_brokers));
  if (to < from) {
    DOHLE_CHECK(observed.scale_in_blocker.empty());
    // Only maxBrokers, and never the load, can ask for fewer brokers than a topic has replicas.
    DOHLE_CHECK(to >= observed.shape.max_replication_factor || from > limits.max_brokers);
  }
  return decision;
}

void RecordChange(api::ScalingChange change, int64_t time_ms, BrokerScalingState& state) {
  state.last_change = std::move(change);
  state.changed_ms = state.moving_ms = time_ms;
  state.failed_traffic.reset();
}

}  // namespace dohle::reconcile::autoscaling
