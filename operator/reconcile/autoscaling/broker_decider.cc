#include "operator/reconcile/autoscaling/broker_decider.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/autoscaling/figures.h"
#include "operator/reconcile/message_text.h"

namespace dohle::reconcile::autoscaling {
namespace {

namespace reason = broker_reason;

constexpr double kTolerance = 0.1;
constexpr double kSmoothingMs = 10'000;
// Observations are normally a few seconds apart. After a longer gap, the history is discarded.
constexpr int64_t kMostGapMs = 60'000;

// The requirement of the most demanding target.
struct Called {
  std::string_view reason;
  double brokers = 0;  // Not rounded yet.
  std::string note;
};
struct Calls {
  std::optional<Called> out, in;
};

struct Target {
  std::string_view reason;
  std::optional<double> (*get)(const BrokerReading& reading);
  std::string (*note)(int32_t telling, double mean, double target);
};

const Target kBytes = {reason::kBytes, [](const BrokerReading& reading) { return reading.bytes_per_second; },
                       [](int32_t telling, double mean, double target) {
                         return fmt::format("The average traffic of {} is {}, and the target is {}.",
                                            CountText(telling, "broker"), PerSecond(mean), PerSecond(target));
                       }};
const Target kCpu = {reason::kCpu, [](const BrokerReading& reading) { return reading.cpu_share; },
                     [](int32_t telling, double mean, double target) {
                       return fmt::format(
                           "The average CPU usage of {} is {:.0f} %, and the target is {:.0f} %.",
                           CountText(telling, "broker"), 100 * mean, 100 * target);
                     }};
const Target kDisk = {reason::kDisk,
                      [](const BrokerReading& reading) -> std::optional<double> {
                        if (!reading.disk_used_bytes || reading.disk_bytes.value_or(0) <= 0)
                          return std::nullopt;
                        return *reading.disk_used_bytes / *reading.disk_bytes;
                      },
                      [](int32_t telling, double mean, double target) {
                        return fmt::format(
                            "The average disk usage of {} is {:.0f} %, and the target is {:.0f} %.",
                            CountText(telling, "broker"), 100 * mean, 100 * target);
                      }};

BrokerState::Call Smooth(BrokerState::Call now, int64_t now_ms, BrokerState::Smoothed& smoothed) {
  const auto passed_ms = static_cast<double>(now_ms - smoothed.time_ms);
  smoothed.time_ms = now_ms;
  if (!smoothed.value || passed_ms >= kMostGapMs) {
    smoothed.value = now;
  } else {
    const double share = 1 - std::exp(-passed_ms / kSmoothingMs);
    smoothed.value->out += (now.out - smoothed.value->out) * share;
    smoothed.value->in += (now.in - smoothed.value->in) * share;
  }
  return *smoothed.value;
}

// Evaluates one target and records it in `calls` if it is the most demanding one so far. `smoothed` is null
// for a load that changes slowly and needs no smoothing.
void Take(const Target& kind, double target, const BrokerObservation& seen, BrokerState::Smoothed* smoothed,
          Calls& calls) {
  if (target <= 0) return;
  double known = 0;
  int32_t telling = 0;
  for (const BrokerReading& reading : seen.readings) {
    const std::optional<double> value = kind.get(reading);
    if (!value || !std::isfinite(*value) || *value < 0) continue;
    known += *value;
    ++telling;
  }
  if (telling == 0) return;
  BrokerState::Call call = {known / target, known / target + std::max(seen.brokers - telling, 0)};
  if (smoothed != nullptr) call = Smooth(call, seen.time_ms, *smoothed);
  const std::string note = kind.note(telling, call.out * target / telling, target);
  if (!calls.out || call.out > calls.out->brokers) calls.out = Called{kind.reason, call.out, note};
  if (!calls.in || call.in > calls.in->brokers) calls.in = Called{kind.reason, call.in, note};
}

Calls CallsOf(const BrokerLimits& limits, const BrokerObservation& seen, BrokerState& state) {
  Calls calls;
  Take(kBytes, limits.bytes_per_second, seen, &state.bytes, calls);
  Take(kCpu, limits.cpu_share, seen, &state.cpu, calls);
  Take(kDisk, limits.disk_share, seen, nullptr, calls);
  return calls;
}

int32_t Ceiling(double brokers) { return RoundedUp(brokers, static_cast<double>(api::kMaxBrokers)); }

// A load within the tolerance above the target does not require more brokers.
int32_t ForScaleOut(const Called& call, int32_t brokers) {
  if (call.brokers <= brokers * (1 + kTolerance)) return std::min(Ceiling(call.brokers), brokers);
  return Ceiling(call.brokers);
}
// Leaves the tolerance as headroom, so that a scale-in is not followed by a scale-out.
int32_t ForScaleIn(const Called& call) { return Ceiling(call.brokers / (1 - kTolerance)); }

BrokerDecision Decision(bool scale, int32_t wanted, std::string_view why, std::string note) {
  return {scale, wanted, std::string(why), std::move(note)};
}

bool CoolsDown(const BrokerLimits& limits, const BrokerObservation& seen, const BrokerState& state) {
  return state.scaled_ms && seen.time_ms - *state.scaled_ms < limits.cooldown_ms;
}

std::optional<BrokerDecision> ScaleOut(const BrokerLimits& limits, const BrokerObservation& seen,
                                       const BrokerState& state, const Called& call) {
  const int32_t now = ForScaleOut(call, seen.brokers);
  if (now <= seen.brokers) return std::nullopt;
  if (seen.brokers >= limits.most) {
    return Decision(false, seen.brokers, reason::kAtMost,
                    fmt::format("{} No broker is added, because spec.autoscaling.maxBrokers is {}. Raise it "
                                "to allow more brokers.",
                                call.note, limits.most));
  }
  const auto all_through = state.least_called.Least(limits.out_after_ms);
  if (all_through.value_or(0) <= seen.brokers) {
    return Decision(false, seen.brokers, reason::kStabilizing,
                    fmt::format("{} Brokers will be added once the load has stayed above the target for {}.",
                                call.note, Seconds(limits.out_after_ms)));
  }
  if (state.scaled_out && CoolsDown(limits, seen, state)) {
    return Decision(false, seen.brokers, reason::kCooldown,
                    fmt::format("{} No broker is added yet, because brokers were added less than {} ago.",
                                call.note, Seconds(limits.cooldown_ms)));
  }
  const int32_t lately = state.least_called.Least(limits.out_after_ms / 3).value_or(*all_through);
  const int32_t wanted = std::min(lately, limits.most);
  return Decision(true, wanted, call.reason,
                  fmt::format("{} The load needs {}.", call.note, CountText(lately, "broker")));
}

BrokerDecision ScaleIn(const BrokerLimits& limits, const BrokerObservation& seen, const BrokerState& state,
                       const Called& call) {
  const int32_t least = std::max(limits.least, seen.most_replicas);
  const auto within = [&] {
    return Decision(false, seen.brokers, reason::kWithin,
                    fmt::format("The cluster keeps its size of {}, which is enough for its load.",
                                CountText(seen.brokers, "broker")));
  };
  if (std::max(ForScaleIn(call), least) >= seen.brokers) return within();
  const std::optional<int32_t> most = state.most_called.Greatest(limits.in_after_ms);
  if (!most || std::max(*most, least) >= seen.brokers) return within();
  // The requirement is still falling. Wait and remove the brokers in one step, so that no replica moves
  // twice.
  if (state.most_called.Greatest(limits.in_after_ms - limits.in_after_ms / 10) < most) return within();
  const int32_t wanted = std::max(*most, least);
  if (CoolsDown(limits, seen, state)) {
    return Decision(
        false, seen.brokers, reason::kCooldown,
        fmt::format("{} No broker is removed yet, because the number of brokers changed less than {} ago.",
                    call.note, Seconds(limits.cooldown_ms)));
  }
  if (!seen.no_scale_in.empty()) {
    return Decision(false, seen.brokers, reason::kBusy,
                    fmt::format("{} No broker is removed yet, because {}.", call.note, seen.no_scale_in));
  }
  return Decision(true, wanted, reason::kFewerDo,
                  fmt::format("{} The load has needed at most {} for {}.", call.note,
                              CountText(wanted, "broker"), Seconds(limits.in_after_ms)));
}

void NoticeChange(const BrokerObservation& seen, BrokerState& state) {
  if (state.brokers != 0 && state.brokers != seen.brokers) {
    state.scaled_ms = seen.time_ms;
    state.scaled_out = seen.brokers > state.brokers;
  }
  state.brokers = seen.brokers;
}

}  // namespace

BrokerLimits LimitsOf(const api::ClusterAutoscaling& autoscaling) {
  BrokerLimits limits;
  limits.least = autoscaling.min_brokers;
  limits.most = autoscaling.max_brokers;
  if (autoscaling.target_bytes_per_second) {
    limits.bytes_per_second =
        static_cast<double>(api::ParseQuantity(*autoscaling.target_bytes_per_second).value_or(0));
  }
  limits.cpu_share = autoscaling.target_cpu_percent.value_or(0) / 100.0;
  limits.disk_share = autoscaling.target_disk_percent.value_or(0) / 100.0;
  limits.out_after_ms = int64_t{1000} * autoscaling.out_stabilization_seconds;
  limits.in_after_ms = int64_t{1000} * autoscaling.in_stabilization_seconds;
  limits.cooldown_ms = int64_t{1000} * autoscaling.cooldown_seconds;
  limits.dry_run = autoscaling.dry_run;
  return limits;
}

BrokerDecision DecideBrokers(const BrokerLimits& limits, const BrokerObservation& seen, BrokerState& state) {
  NoticeChange(seen, state);
  // The configured bounds apply without stabilization or cooldown. Only safety can delay them.
  if (seen.brokers < limits.least) {
    return Decision(
        true, limits.least, reason::kLeast,
        fmt::format("The cluster has fewer brokers than spec.autoscaling.minBrokers, which is {}.",
                    limits.least));
  }
  if (seen.brokers > limits.most) {
    const std::string note = fmt::format(
        "The cluster has more brokers than spec.autoscaling.maxBrokers, which is {}.", limits.most);
    if (seen.no_scale_in.empty()) return Decision(true, limits.most, reason::kMost, note);
    return Decision(false, seen.brokers, reason::kBusy,
                    fmt::format("{} No broker is removed yet, because {}.", note, seen.no_scale_in));
  }
  const Calls calls = CallsOf(limits, seen, state);
  if (!calls.out)
    return Decision(false, seen.brokers, reason::kNoData, "The load has not been measured yet.");
  const int64_t keep_ms = std::max(limits.out_after_ms, limits.in_after_ms);
  state.least_called.Add(seen.time_ms, ForScaleOut(*calls.out, seen.brokers), keep_ms, kMostGapMs);
  state.most_called.Add(seen.time_ms, ForScaleIn(*calls.in), keep_ms, kMostGapMs);
  if (auto out = ScaleOut(limits, seen, state, *calls.out)) return *std::move(out);
  return ScaleIn(limits, seen, state, *calls.in);
}

}  // namespace dohle::reconcile::autoscaling
