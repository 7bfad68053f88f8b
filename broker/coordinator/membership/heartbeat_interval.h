// Chooses the HeartbeatIntervalMs of a response. A member learns of changes only from its own heartbeats, so a
// member that takes part in a move is asked to send them more often. The functions are pure.
#pragma once

#include <algorithm>

#include "broker/coordinator/membership/member.h"

namespace dohle::coordinator {

// The interval while the next step of a move is expected at any moment.
inline constexpr int32_t kShortHeartbeatIntervalMs = 50;
// The interval while the next step is expected later, but could also happen now.
inline constexpr int32_t kWaitingHeartbeatIntervalMs = 200;

// Returns the interval for a member that waits for a step that is expected at `expected`. When the step is more than
// five seconds late, the interval grows with the delay, so that a dead or stuck member does not keep others polling.
int64_t IntervalForStepMs(env::MonotonicTime expected, env::MonotonicTime now);
// Returns the interval for a member that waits for a unit of the member with `session`.
int64_t IntervalForOwnerMs(const MemberSession& session, bool is_revoking, env::MonotonicTime now);

// Returns the time until the next heartbeat of `member`, which is at most `normal_ms`. A member that has reached
// its target gets `normal_ms`, in constant time. `wanted_ms` is an interval that the kind of the group asks for.
template <typename G>
int32_t NextHeartbeatIntervalMs(const G& group, const typename G::Member& member, env::MonotonicTime now,
                                int32_t normal_ms, int64_t wanted_ms) {
  // The short intervals cause at most this many heartbeats for one group in each millisecond.
  constexpr size_t kMaxShortHeartbeatsPerMs = 5;
  int64_t interval_ms = wanted_ms;
  if (member.current.state == ReconciliationState::kUnrevokedPartitions) {
    interval_ms = std::min(interval_ms, IntervalForStepMs(member.session.revoking_since, now));
  } else if (member.current.state == ReconciliationState::kUnreleasedPartitions) {
    for (const auto& unit : member.target) {
      const auto* owner = group.BlockerOf(member, unit);
      if (owner == nullptr) continue;
      interval_ms =
          std::min(interval_ms, IntervalForOwnerMs(owner->session, !owner->current.revoking.empty(), now));
    }
  }
  if (member.session.awaits_target)
    interval_ms = std::min(interval_ms, absl::ToInt64Milliseconds(group.cache.next_target_at - now) + 1);
  const auto shortest_ms = static_cast<int64_t>(group.unstable_member_count() / kMaxShortHeartbeatsPerMs);
  interval_ms = std::max<int64_t>({interval_ms, shortest_ms, kShortHeartbeatIntervalMs});
  return static_cast<int32_t>(std::min<int64_t>(interval_ms, normal_ms));
}

}  // namespace dohle::coordinator
