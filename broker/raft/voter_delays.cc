#include "broker/raft/voter_delays.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::raft {
namespace {

// A voter that is silent for more than this many fetch timeouts has had an outage.
constexpr int64_t kTimeoutsInOutage = 4;

}  // namespace

void VoterDelays::Expect(NodeId voter, int64_t now_ms) {
  if (timeouts_.patient) expected_since_ms_.try_emplace(voter, now_ms);
}

void VoterDelays::OnMessage(NodeId from, int64_t now_ms) {
  const auto expected = expected_since_ms_.extract(from);
  if (expected.empty()) return;
  DOHLE_CHECK(timeouts_.patient);
  const int64_t delay_ms = now_ms - expected.mapped();
  const int64_t timeout_ms = StretchMs(timeouts_.fetch_timeout_ms, now_ms);
  if (delay_ms <= kTimeoutsInOutage * timeout_ms)
    patience_.Record(absl::Milliseconds(std::min(delay_ms, timeout_ms)), absl::Milliseconds(now_ms));
}

int64_t VoterDelays::StretchMs(int64_t timeout_ms, int64_t now_ms) const {
  const absl::Duration configured = absl::Milliseconds(timeouts_.fetch_timeout_ms);
  const absl::Duration stretched = patience_.Stretch(configured, absl::Milliseconds(now_ms));
  if (stretched == configured) return timeout_ms;
  return timeout_ms * absl::ToInt64Milliseconds(stretched) / std::max<int64_t>(timeouts_.fetch_timeout_ms, 1);
}

}  // namespace dohle::raft
