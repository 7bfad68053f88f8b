#include "broker/coordinator/consumer/heartbeat_interval.h"

#include <algorithm>

namespace dohle::coordinator {
namespace {

// The time that an owner needs to receive a revocation and to confirm it.
constexpr int64_t kRevocationRoundTripMs = 20;
constexpr int64_t kPromptStepMs = 500;
constexpr int64_t kLateStepMs = 5'000;
// The short intervals cause at most this many heartbeats for one group in each millisecond.
constexpr size_t kMaxShortHeartbeatsPerMs = 5;

int64_t MsUntil(env::MonotonicTime time, env::MonotonicTime now) {
  return absl::ToInt64Milliseconds(time - now);
}

// Returns the interval for a member that waits for a step that is expected at `expected`.
int64_t IntervalForStep(env::MonotonicTime expected, env::MonotonicTime now) {
  const int64_t late_ms = -MsUntil(expected, now);
  if (late_ms < 0) return std::min<int64_t>(kRevocationRoundTripMs - late_ms, kWaitingHeartbeatIntervalMs);
  if (late_ms < kPromptStepMs) return kShortHeartbeatIntervalMs;
  return late_ms < kLateStepMs ? kWaitingHeartbeatIntervalMs : late_ms / 4;
}

int64_t IntervalForOwners(const ConsumerGroup& group, const ConsumerMember& member, env::MonotonicTime now) {
  int64_t interval_ms = INT32_MAX;
  for (const AssignedPartition& partition : member.target) {
    const ConsumerMember* owner = group.OwnerOf(partition);
    if (owner == nullptr || owner == &member) continue;
    const MemberSession& session = owner->session;
    const env::MonotonicTime expected =
        owner->current.revoking.empty() ? session.heartbeat_due : session.revoking_since;
    // The end of the owner's session also releases the partition.
    interval_ms = std::min({interval_ms, IntervalForStep(expected, now),
                            MsUntil(session.expires_at, now) + kRevocationRoundTripMs});
  }
  return interval_ms;
}

}  // namespace

int32_t NextHeartbeatIntervalMs(const ConsumerGroup& group, const ConsumerMember& member,
                                env::MonotonicTime now, int32_t normal_ms) {
  int64_t interval_ms = normal_ms;
  if (member.current.state == ReconciliationState::kUnrevokedPartitions) {
    interval_ms = IntervalForStep(member.session.revoking_since, now);
  } else if (member.current.state == ReconciliationState::kUnreleasedPartitions) {
    interval_ms = IntervalForOwners(group, member, now);
  }
  if (member.session.awaits_target)
    interval_ms = std::min(interval_ms, MsUntil(group.cache.next_target_at, now) + 1);
  if (!member.metadata.regex.empty() && group.FindResolvedRegex(member.metadata.regex) == nullptr)
    interval_ms = std::min<int64_t>(interval_ms, kWaitingHeartbeatIntervalMs);
  const auto shortest_ms = static_cast<int64_t>(group.unstable_member_count() / kMaxShortHeartbeatsPerMs);
  interval_ms = std::max<int64_t>({interval_ms, shortest_ms, kShortHeartbeatIntervalMs});
  return static_cast<int32_t>(std::min<int64_t>(interval_ms, normal_ms));
}

}  // namespace dohle::coordinator
