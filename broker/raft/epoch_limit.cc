#include "broker/raft/epoch_limit.h"

#include <algorithm>

namespace dohle::raft {
namespace {

constexpr int64_t kRefillIntervalMs = 1000;

int64_t Distance(LeaderEpoch from, LeaderEpoch to) { return int64_t{to.value()} - from.value(); }

}  // namespace

bool EpochLimit::Allowance::Take(int64_t epochs, int64_t now_ms) {
  if (epochs <= 0) return true;
  const int64_t full_at_ms = std::max(full_at_ms_.value_or(now_ms), now_ms) + epochs * kRefillIntervalMs;
  if (full_at_ms - now_ms > max_epochs_ * kRefillIntervalMs) return false;
  full_at_ms_ = full_at_ms;
  return true;
}

bool EpochLimit::AdmitRequest(LeaderEpoch current, LeaderEpoch proposed, int64_t now_ms) {
  return requests_.Take(Distance(current, proposed), now_ms);
}

bool EpochLimit::AdmitResponse(LeaderEpoch current, LeaderEpoch proposed, int64_t now_ms) {
  return responses_.Take(Distance(std::max(current, kFirstReservedEpoch), proposed), now_ms);
}

}  // namespace dohle::raft
