#include "operator/reconcile/autoscaling/broker_decider.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/autoscaling/number_format.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile::autoscaling {
namespace {

namespace reason = broker_reason;

constexpr double kTolerance = 0.1;
// The disk usage that a scale-in must respect if the spec has no target for it. The balancer has the same limit.
constexpr double kScaleInDiskShare = 0.85;
constexpr double kSmoothingMs = 10'000;
// Observations are normally a few seconds apart. After a longer gap, the history is discarded.
constexpr int64_t kMaxObservationGapMs = 60'000;

// The requirement of the most demanding target.
struct Requirement {
  std::string_view reason;
  double brokers = 0;  // Not rounded yet.
  std::string note;
};
struct Requirements {
  std::optional<Requirement> out, in;
};

// The whole brokers that the cluster needs.
struct BrokerNeed {
  std::string_view reason;
  int32_t brokers = 0;
  std::string note;
  int32_t per_zone = 0;  // The brokers that the busiest zone needs for a scale-out, or 0.
};
struct BrokerNeeds {
  BrokerNeed out, in;
};

struct Target {
  std::string_view reason;
  std::optional<double> (*get)(const BrokerReading& reading);
  std::string_view noun;                 // The name of the load in a note.
  std::string (*format)(double amount);  // Formats an amount of the load with its unit.
};

std::string ShareText(double share) { return fmt::format("{:.0f} %", 100 * share); }

const Target kBytes = {reason::kBytes, [](const BrokerReading& reading) { return reading.bytes_per_second; },
                       "traffic", [](double rate) { return BytesText(rate) + "/s"; }};
const Target kCpu = {reason::kCpu, [](const BrokerReading& reading) { return reading.cpu_share; },
                     "CPU usage", ShareText};
const Target kDisk = {reason::kDisk, DiskShare, "disk usage", ShareText};

BrokerScalingState::Demand Smooth(BrokerScalingState::Demand now, int64_t now_ms,
                                  BrokerScalingState::Smoothed& smoothed) {
  const auto passed_ms = static_cast<double>(now_ms - smoothed.time_ms);
  smoothed.time_ms = now_ms;
  if (!smoothed.value || passed_ms >= kMaxObservationGapMs) {
    smoothed.value = now;
  } else {
    const double share = 1 - std::exp(-passed_ms / kSmoothingMs);
    smoothed.value->out += (now.out - smoothed.value->out) * share;
    smoothed.value->in += (now.in - smoothed.value->in) * share;
  }
  return *smoothed.value;
}

// Evaluates one target and records it in `requirements` if it is the most demanding one so far. `smoothed` is
// null for a load that changes slowly and needs no smoothing. A `zone` without a name stands for the whole cluster.
void EvaluateTarget(const Target& kind, double target, const BrokerObservation& observed,
                    const BrokerZone& zone, BrokerScalingState::Smoothed* smoothed,
                    Requirements& requirements) {
  if (target <= 0) return;
  double known = 0;
  int32_t reporting = 0;
  for (const BrokerReading& reading : observed.readings) {
    if (!zone.name.empty() && reading.rack != zone.name) continue;
    const std::optional<double> value = kind.get(reading);
    if (!value || !std::isfinite(*value) || *value < 0) continue;
    known += *value;
    ++reporting;
  }
  if (reporting == 0) {
    // An unknown load counts as being on target, so that the other targets alone cannot remove a broker.
    if (!requirements.in || requirements.in->brokers < zone.brokers)
      requirements.in = Requirement{kind.reason, static_cast<double>(zone.brokers), ""};
    return;
  }
  BrokerScalingState::Demand demand = {known / target,
                                       known / target + std::max(zone.brokers - reporting, 0)};
  if (smoothed != nullptr) demand = Smooth(demand, observed.time_ms, *smoothed);
  const std::string note =
      fmt::format("The average {} of {}{} is {}, and the target is {}.", kind.noun,
                  CountText(reporting, "broker"), zone.name.empty() ? "" : " in zone " + zone.name,
                  kind.format(demand.out * target / reporting), kind.format(target));
  if (!requirements.out || demand.out > requirements.out->brokers)
    requirements.out = Requirement{kind.reason, demand.out, note};
  if (!requirements.in || demand.in > requirements.in->brokers)
    requirements.in = Requirement{kind.reason, demand.in, note};
}

int32_t Ceiling(double brokers) { return RoundedUp(brokers, static_cast<double>(api::kMaxBrokers)); }

// A load within the tolerance above the target does not require more brokers.
int32_t BrokersForScaleOut(const Requirement& demand, int32_t brokers) {
  if (demand.brokers <= brokers * (1 + kTolerance)) return std::min(Ceiling(demand.brokers), brokers);
  return Ceiling(demand.brokers);
}
// Leaves the tolerance as headroom, so that a scale-in is not followed by a scale-out.
int32_t BrokersForScaleIn(const Requirement& demand) { return Ceiling(demand.brokers / (1 - kTolerance)); }

// Returns the brokers that `zone` needs to hold its data, or 0 if no disk has been measured.
int32_t BrokersForData(const BrokerObservation& observed, const BrokerZone& zone) {
  Requirements required;
  EvaluateTarget(kDisk, kScaleInDiskShare, observed, zone, nullptr, required);
  return required.out ? BrokersForScaleIn(*required.in) : 0;
}

// Returns the zones as they will be with `brokers` brokers in total (see membership/zones.h).
std::vector<BrokerZone> ResizedZones(std::vector<BrokerZone> zones, int32_t brokers) {
  if (zones.empty()) return zones;
  for (const BrokerZone& zone : zones) brokers -= zone.brokers;
  for (; brokers > 0; --brokers) ++std::ranges::min_element(zones, {}, &BrokerZone::brokers)->brokers;
  for (; brokers < 0; ++brokers) --std::ranges::max_element(zones, {}, &BrokerZone::brokers)->brokers;
  return zones;
}

// Returns nothing if no load has been measured.
std::optional<BrokerNeeds> EvaluateLoad(const BrokerLimits& limits, const BrokerObservation& observed,
                                        BrokerScalingState& state) {
  std::vector<BrokerZone> zones = ResizedZones(observed.zones, observed.brokers);
  // Until every zone has a broker, a new broker opens a zone and can relieve all others.
  if (zones.empty() || std::ranges::count(zones, 0, &BrokerZone::brokers) > 0)
    zones.assign(1, BrokerZone{"", observed.brokers});
  const auto count = static_cast<int32_t>(zones.size());
  const auto is_gone = [&](const auto& entry) {
    return std::ranges::count(zones, entry.first, &BrokerZone::name) == 0;
  };
  std::erase_if(state.bytes, is_gone);
  std::erase_if(state.cpu, is_gone);
  BrokerNeeds needs;
  double highest_load = -1;
  int32_t sum = 0, missing = 0, for_data = 0;
  for (const BrokerZone& zone : zones) {
    Requirements required;
    EvaluateTarget(kBytes, limits.bytes_per_second, observed, zone, &state.bytes[zone.name], required);
    EvaluateTarget(kCpu, limits.cpu_share, observed, zone, &state.cpu[zone.name], required);
    EvaluateTarget(kDisk, limits.disk_share, observed, zone, nullptr, required);
    if (required.in && count * BrokersForScaleIn(*required.in) >= needs.in.brokers)
      needs.in = {required.in->reason, count * BrokersForScaleIn(*required.in), required.in->note};
    if (limits.disk_share <= 0) for_data = std::max(for_data, count * BrokersForData(observed, zone));
    if (!required.out) continue;
    const int32_t brokers = BrokersForScaleOut(*required.out, zone.brokers);
    sum += brokers;
    missing += std::max(brokers - zone.brokers, 0);
    if (brokers > zone.brokers && count > 1) needs.out.per_zone = std::max(needs.out.per_zone, brokers);
    const double load = required.out->brokers / std::max(zone.brokers, 1);
    if (load <= highest_load) continue;
    highest_load = load;
    needs.out.reason = required.out->reason;
    needs.out.note = required.out->note;
  }
  if (highest_load < 0) return std::nullopt;
  needs.in.brokers = std::max(needs.in.brokers, for_data);
  // If the scheduler has placed the brokers unevenly, a whole step can be smaller than the cluster.
  needs.out.brokers = missing == 0 ? sum : std::max(count * needs.out.per_zone, observed.brokers + missing);
  DOHLE_CHECK(observed.step > 0);
  if (missing > 0 && observed.zones.empty())
    needs.out.brokers = (needs.out.brokers + observed.step - 1) / observed.step * observed.step;
  return needs;
}

// Returns a sentence with a leading space that names the zones for which `brokers` are too few, or "".
std::string LackingZonesText(const BrokerObservation& observed, const BrokerNeed& demand, int32_t brokers) {
  std::vector<std::string> names;
  for (const BrokerZone& zone : ResizedZones(observed.zones, brokers)) {
    if (zone.brokers < demand.per_zone) names.push_back(zone.name);
  }
  if (names.empty()) return "";
  return fmt::format(" With {}, a broker is missing in zone{} {}.", CountText(brokers, "broker"),
                     names.size() == 1 ? "" : "s", JoinWithAnd(names));
}

BrokerDecision Decision(bool scale, int32_t wanted, std::string_view cause, std::string note) {
  return {scale, wanted, std::string(cause), std::move(note)};
}

bool IsInCooldown(const BrokerLimits& limits, const BrokerObservation& observed,
                  const BrokerScalingState& state) {
  return state.scaled_ms && observed.time_ms - *state.scaled_ms < limits.cooldown_ms;
}

std::optional<BrokerDecision> ScaleOut(const BrokerLimits& limits, const BrokerObservation& observed,
                                       const BrokerScalingState& state, const BrokerNeed& demand) {
  if (demand.brokers <= observed.brokers) return std::nullopt;
  if (observed.brokers >= limits.max_brokers) {
    return Decision(
        false, observed.brokers, reason::kAtMaxBrokers,
        fmt::format("{}{} No broker is added, because spec.autoscaling.maxBrokers is {}. Raise it "
                    "to allow more brokers.",
                    demand.note, LackingZonesText(observed, demand, observed.brokers), limits.max_brokers));
  }
  const auto sustained_demand = state.scale_out_demand.Min(limits.scale_out_window_ms);
  if (sustained_demand.value_or(0) <= observed.brokers) {
    return Decision(false, observed.brokers, reason::kStabilizing,
                    fmt::format("{} Brokers will be added once the load has stayed above the target for {}.",
                                demand.note, Seconds(limits.scale_out_window_ms)));
  }
  if (state.scaled_out && IsInCooldown(limits, observed, state)) {
    return Decision(false, observed.brokers, reason::kCooldown,
                    fmt::format("{} No broker is added yet, because brokers were added less than {} ago.",
                                demand.note, Seconds(limits.cooldown_ms)));
  }
  const int32_t recent_demand =
      state.scale_out_demand.Min(limits.scale_out_window_ms / 3).value_or(*sustained_demand);
  DOHLE_CHECK(recent_demand >= *sustained_demand);  // A shorter window cannot have a lower minimum.
  const int32_t wanted = std::min(recent_demand, limits.max_brokers);
  return Decision(true, wanted, demand.reason,
                  fmt::format("{} The load needs {}.{}", demand.note, CountText(recent_demand, "broker"),
                              wanted < recent_demand ? LackingZonesText(observed, demand, wanted) : ""));
}

BrokerDecision ScaleIn(const BrokerLimits& limits, const BrokerObservation& observed,
                       const BrokerScalingState& state, const BrokerNeed& demand) {
  const int32_t min_brokers = std::max(limits.min_brokers, observed.max_replication_factor);
  const auto within = [&] {
    return Decision(false, observed.brokers, reason::kWithinTargets,
                    fmt::format("The cluster keeps its size of {}, which is enough for its load.",
                                CountText(observed.brokers, "broker")));
  };
  if (std::max(demand.brokers, min_brokers) >= observed.brokers) return within();
  const std::optional<int32_t> max_brokers = state.scale_in_demand.Max(limits.scale_in_window_ms);
  if (!max_brokers || std::max(*max_brokers, min_brokers) >= observed.brokers) return within();
  // The requirement is still falling. Wait and remove the brokers in one step, so that no replica moves
  // twice.
  if (state.scale_in_demand.Max(limits.scale_in_window_ms - limits.scale_in_window_ms / 10) < max_brokers)
    return within();
  const int32_t wanted = std::max(*max_brokers, min_brokers);
  if (IsInCooldown(limits, observed, state)) {
    return Decision(
        false, observed.brokers, reason::kCooldown,
        fmt::format("{} No broker is removed yet, because the number of brokers changed less than {} ago.",
                    demand.note, Seconds(limits.cooldown_ms)));
  }
  if (!observed.scale_in_blocker.empty()) {
    return Decision(
        false, observed.brokers, reason::kBusy,
        fmt::format("{} No broker is removed yet, because {}.", demand.note, observed.scale_in_blocker));
  }
  return Decision(true, wanted, reason::kFewerBrokersSuffice,
                  fmt::format("{} The load has needed at most {} for {}.", demand.note,
                              CountText(wanted, "broker"), Seconds(limits.scale_in_window_ms)));
}

BrokerDecision DecideSize(const BrokerLimits& limits, const BrokerObservation& observed,
                          BrokerScalingState& state) {
  // The configured bounds apply without stabilization or cooldown. Only safety can delay them.
  if (observed.brokers < limits.min_brokers) {
    return Decision(
        true, limits.min_brokers, reason::kBelowMinBrokers,
        fmt::format("The cluster has fewer brokers than spec.autoscaling.minBrokers, which is {}.",
                    limits.min_brokers));
  }
  if (observed.brokers > limits.max_brokers) {
    const std::string note = fmt::format(
        "The cluster has more brokers than spec.autoscaling.maxBrokers, which is {}.", limits.max_brokers);
    if (observed.scale_in_blocker.empty())
      return Decision(true, limits.max_brokers, reason::kAboveMaxBrokers, note);
    return Decision(false, observed.brokers, reason::kBusy,
                    fmt::format("{} No broker is removed yet, because {}.", note, observed.scale_in_blocker));
  }
  const std::optional<BrokerNeeds> needs = EvaluateLoad(limits, observed, state);
  if (!needs)
    return Decision(false, observed.brokers, reason::kNoData, "The load has not been measured yet.");
  const int64_t keep_ms = std::max(limits.scale_out_window_ms, limits.scale_in_window_ms);
  state.scale_out_demand.Add(observed.time_ms, needs->out.brokers, keep_ms, kMaxObservationGapMs);
  state.scale_in_demand.Add(observed.time_ms, needs->in.brokers, keep_ms, kMaxObservationGapMs);
  if (auto out = ScaleOut(limits, observed, state, needs->out)) return *std::move(out);
  return ScaleIn(limits, observed, state, needs->in);
}

}  // namespace

std::optional<double> DiskShare(const BrokerReading& reading) {
  if (!reading.disk_used_bytes || reading.disk_bytes.value_or(0) <= 0) return std::nullopt;
  return *reading.disk_used_bytes / *reading.disk_bytes;
}

BrokerLimits LimitsOf(const api::ClusterAutoscaling& autoscaling) {
  const int64_t bytes = api::ParseQuantity(autoscaling.target_bytes_per_second.value_or("0")).value_or(0);
  return {.min_brokers = autoscaling.min_brokers,
          .max_brokers = autoscaling.max_brokers,
          .bytes_per_second = static_cast<double>(bytes),
          .cpu_share = autoscaling.target_cpu_percent.value_or(0) / 100.0,
          .disk_share = autoscaling.target_disk_percent.value_or(0) / 100.0,
          .scale_out_window_ms = int64_t{1000} * autoscaling.out_stabilization_seconds,
          .scale_in_window_ms = int64_t{1000} * autoscaling.in_stabilization_seconds,
          .cooldown_ms = int64_t{1000} * autoscaling.cooldown_seconds,
          .dry_run = autoscaling.dry_run};
}

BrokerDecision DecideBrokers(const BrokerLimits& limits, const BrokerObservation& observed,
                             BrokerScalingState& state) {
  if (state.brokers != 0 && state.brokers != observed.brokers) {
    state.scaled_ms = observed.time_ms;
    state.scaled_out = observed.brokers > state.brokers;
  }
  state.brokers = observed.brokers;
  BrokerDecision decision = DecideSize(limits, observed, state);
  DOHLE_CHECK(decision.scale == (decision.wanted != observed.brokers));
  if (decision.scale && limits.min_brokers <= limits.max_brokers) {
    DOHLE_CHECK(limits.min_brokers <= decision.wanted && decision.wanted <= limits.max_brokers);
  }
  if (decision.wanted < observed.brokers) {
    DOHLE_CHECK(observed.scale_in_blocker.empty());
    // Only maxBrokers, and never the load, can ask for fewer brokers than a topic has replicas.
    DOHLE_CHECK(decision.wanted >= observed.max_replication_factor || observed.brokers > limits.max_brokers);
  }
  return decision;
}

}  // namespace dohle::reconcile::autoscaling
