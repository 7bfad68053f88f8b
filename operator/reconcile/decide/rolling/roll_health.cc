#include "operator/reconcile/decide/rolling/roll_health.h"

#include <fmt/core.h>

#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"

namespace dohle::reconcile {

std::string RollHealthMonitor::Observe(const RollHealth& health) {
  if (!health.in_progress) {
    leaderless_since_ms_ = -1;
    return "";
  }
  if (!health.all_ready || health.leaderless == 0)
    leaderless_since_ms_ = -1;
  else if (leaderless_since_ms_ < 0)
    leaderless_since_ms_ = health.now_ms;

  if (const int64_t ms = health.now_ms - leaderless_since_ms_;
      leaderless_since_ms_ >= 0 && ms >= kLeaderlessMs)
    return fmt::format("the cluster has had {} without a leader for {}",
                       CountText(health.leaderless, "partition"), RoughDuration(ms));
  if (health.canary_failing_ms >= kCanaryMs) {
    return fmt::format(
        "the canary (a test write and read) has failed for {}: {}; if only the pending restarts can "
        "repair that, set spec.roll.canary to false until they are done",
        RoughDuration(health.canary_failing_ms), health.canary_error);
  }
  return "";
}

}  // namespace dohle::reconcile
