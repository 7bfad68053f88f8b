// RestartWait delays the first election after a restart, so that every voter can compare its log.
//
// A node whose whole disk was replaced by an older copy cannot notice that. Together with a second such node, or
// with a voter that merely lagged, it would elect a leader that lacks committed records. Until a node has had a
// leader since its start, it therefore needs the pre-votes of all voters. The voter with the newest log is the
// only one that gets them. A majority is enough again after a limited time, because a voter may never return.
//
// The class is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <cstdint>
#include <optional>

namespace dohle::raft {

class RestartWait {
 public:
  // A `duration_ms` of 0 disables the wait.
  explicit RestartWait(int64_t duration_ms = 0) : duration_ms_(duration_ms) {}

  // Records that a majority has granted its pre-votes. The duration is measured from the first call.
  void OnMajority(int64_t now_ms) { began_ms_ = began_ms_.value_or(now_ms); }
  // Ends the wait, because the quorum has a leader.
  void End() { duration_ms_ = 0; }
  bool IsActive(int64_t now_ms) const { return now_ms - began_ms_.value_or(now_ms) < duration_ms_; }

 private:
  int64_t duration_ms_;
  std::optional<int64_t> began_ms_;
};

}  // namespace dohle::raft
