#include "broker/coordinator/membership/heartbeat_interval.h"

namespace dohle::coordinator {
namespace {

// The time that an owner needs to receive a revocation and to confirm it.
constexpr int64_t kRevocationRoundTripMs = 20;
constexpr int64_t kPromptStepMs = 500;
constexpr int64_t kLateStepMs = 5'000;

int64_t MsUntil(env::MonotonicTime time, env::MonotonicTime now) {
  return absl::ToInt64Milliseconds(time - now);
}

}  // namespace

int64_t IntervalForStepMs(env::MonotonicTime expected, env::MonotonicTime now) {
  const int64_t late_ms = -MsUntil(expected, now);
  if (late_ms < 0) return std::min<int64_t>(kRevocationRoundTripMs - late_ms, kWaitingHeartbeatIntervalMs);
  if (late_ms < kPromptStepMs) return kShortHeartbeatIntervalMs;
  return late_ms < kLateStepMs ? kWaitingHeartbeatIntervalMs : late_ms / 4;
}

int64_t IntervalForOwnerMs(const MemberSession& session, bool is_revoking, env::MonotonicTime now) {
  // The end of the owner's session also releases the unit.
  return std::min(IntervalForStepMs(is_revoking ? session.revoking_since : session.heartbeat_due, now),
                  MsUntil(session.expires_at, now) + kRevocationRoundTripMs);
}

}  // namespace dohle::coordinator
