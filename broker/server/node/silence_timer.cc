#include "broker/server/node/silence_timer.h"

#include <algorithm>

#include "broker/server/node/ping.h"

namespace dohle::server {
namespace {

// A stall of the own thread is visible only as a late check. The checks are therefore frequent once a ping is
// missing, and rare before that, which keeps an idle node cheap.
constexpr absl::Duration kSilenceCheckInterval = absl::Milliseconds(100);
constexpr absl::Duration kMaxCheckLateness = absl::Milliseconds(200);
// A longer gap was an outage. It must not slow down the detection of the next one.
constexpr absl::Duration kMaxRememberedGap = absl::Seconds(5);

}  // namespace

void SilenceTimer::OnPing(env::MonotonicTime now) {
  const absl::Duration gap = now - last_ping_;
  if (gap <= kMaxRememberedGap) patience_.Record(gap, now.since_origin());
  last_ping_ = silent_since_ = now;
}

std::optional<env::MonotonicTime> SilenceTimer::Check(env::MonotonicTime due, env::MonotonicTime now) {
  if (now - due > kMaxCheckLateness) silent_since_ = now;
  const env::MonotonicTime deadline = silent_since_ + patience_.Stretch(kMinTimeout, now.since_origin());
  if (now >= deadline) return std::nullopt;
  const env::MonotonicTime first_check = silent_since_ + (2 * kPingInterval + kSilenceCheckInterval);
  return std::min(deadline, std::max(first_check, now + kSilenceCheckInterval));
}

bool SilenceTimer::IsOverdue(env::MonotonicTime now) const { return now - last_ping_ >= 3 * kPingInterval; }

}  // namespace dohle::server
