#include "operator/reconcile/rolling/roll_watch.h"

#include <fmt/core.h>

#include "operator/reconcile/message_text.h"
#include "operator/reconcile/rough_duration.h"

namespace dohle::reconcile {

std::string RollWatch::Look(const RollSight& sight) {
  if (!sight.under_way) {
    leaderless_since_ms_ = behind_since_ms_ = -1;
    return "";
  }
  if (!sight.all_ready || sight.leaderless == 0)
    leaderless_since_ms_ = -1;
  else if (leaderless_since_ms_ < 0)
    leaderless_since_ms_ = sight.now_ms;

  if (!sight.all_ready || sight.behind == 0) {
    behind_since_ms_ = -1;
  } else if (behind_since_ms_ < 0 || sight.behind < least_behind_) {
    behind_since_ms_ = sight.now_ms;
    least_behind_ = sight.behind;
  }

  if (const int64_t ms = sight.now_ms - leaderless_since_ms_;
      leaderless_since_ms_ >= 0 && ms >= kLeaderlessMs)
    return fmt::format("the cluster has had {} without a leader for {}",
                       CountText(sight.leaderless, "partition"), RoughDuration(ms));
  if (const int64_t ms = sight.now_ms - behind_since_ms_; behind_since_ms_ >= 0 && ms >= kNoProgressMs) {
    return fmt::format("the cluster has {}, and no replica has caught up for {}",
                       CountText(sight.behind, "under-replicated partition"), RoughDuration(ms));
  }
  if (sight.canary_failing_ms >= kCanaryMs) {
    return fmt::format("the canary (a test write and read) has failed for {}: {}",
                       RoughDuration(sight.canary_failing_ms), sight.canary_trouble);
  }
  return "";
}

}  // namespace dohle::reconcile
