#include "operator/reconcile/decide/autoscaling/growth_effect.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile::autoscaling {

GrowthEffect EffectOnPartitions(const api::ScalingChange& change, const TopicLoad& bytes, double target) {
  DOHLE_CHECK(change.from > 0 && change.to > change.from);
  const std::string finding = fmt::format("the busiest partition gets {}/s of {}/s", BytesText(bytes.busiest),
                                          BytesText(bytes.total));
  // If the total load has dropped, every partition is relieved, which proves nothing about the growth. If the
  // total load has risen, the relief shows only in the busiest partition's share of the total, which
  // `is_spread` checks.
  if (bytes.total < 0.8 * target * change.from) return {};
  const bool is_spread = bytes.busiest <= bytes.total * (1.0 / change.from + 1.0 / change.to) / 2;
  if (is_spread || bytes.busiest <= (change.measured + change.predicted) / 2)
    return {api::ScalingOutcome::kHelped, finding};
  return {bytes.busiest > target ? api::ScalingOutcome::kDidNotHelp : api::ScalingOutcome::kPending, finding};
}

GrowthEffect EffectOnGroup(const api::ScalingChange& change, const GroupLag& group) {
  DOHLE_CHECK(change.from > 0 && change.to > change.from);
  const kafka::lag::GroupVerdict& verdict = group.verdict;
  const int32_t active = std::min(group.members, change.to);
  // Do not judge the growth until enough consumers use the new partitions. The gain from only a few more
  // consumers is smaller than the error of the measurement.
  if (group.waits || (active < change.to && 4 * active < 5 * change.from)) return {};
  const std::string finding =
      fmt::format("the group reads {} with {}", kafka::lag::RecordRateText(verdict.read_per_second),
                  CountText(active, "consumer"));
  const double gain = static_cast<double>(active) / change.from - 1;
  const bool falls_behind = verdict.verdict == kafka::lag::Verdict::kFallsBehind;
  // A group that no longer falls behind reads only as fast as the producers write, so a smaller gain is
  // enough.
  if (verdict.read_per_second >= change.measured * (1 + gain * (falls_behind ? 0.5 : 0.15)))
    return {api::ScalingOutcome::kHelped, finding};
  return {falls_behind ? api::ScalingOutcome::kDidNotHelp : api::ScalingOutcome::kPending, finding};
}

void RecordEffect(const GrowthEffect& effect, api::ScalingChange& change) {
  DOHLE_CHECK(effect.outcome != api::ScalingOutcome::kPending);
  constexpr std::string_view kStart = " The growth ";
  if (change.outcome != api::ScalingOutcome::kPending)
    change.message = change.message.substr(0, change.message.rfind(kStart));
  change.outcome = effect.outcome;
  change.message +=
      fmt::format("{}{}: {}.", kStart,
                  effect.outcome == api::ScalingOutcome::kHelped ? "helped" : "did not help", effect.finding);
}

}  // namespace dohle::reconcile::autoscaling
