// Many failures and waits end without help, so the status does not show them at first. Once one has lasted
// for this long, the status shows its cause, whatever kind of error it is. The same limit applies to
// Clusters, Topics and Users.
#pragma once

#include <cstdint>

#include "lib/base/status.h"

namespace dohle::reconcile {

inline constexpr int64_t kMaxSilentMs = 60'000;

// Measures how long the attempts at one task have been failing. It is not thread-safe.
class FailureTimer {
 public:
  // Records the result of an attempt, and returns lasts(). `now_ms` may come from any clock, as long as all
  // calls use the same one. A success resets the timer. So does the error kCancelled, because it means that
  // another operator is now responsible.
  bool Record(const Status& result, int64_t now_ms) {
    if (result.ok() || absl::IsCancelled(result)) {
      *this = FailureTimer();
      return false;
    }
    if (error_.ok()) since_ms_ = now_ms;
    error_ = result;
    lasts_ = now_ms - since_ms_ >= kMaxSilentMs;
    return lasts_;
  }

  // Returns true if all attempts during at least kMaxSilentMs have failed.
  bool lasts() const { return lasts_; }
  // Returns the time at which the current series of failures will have lasted for kMaxSilentMs. The result is
  // meaningful only if the last attempt has failed.
  int64_t deadline_ms() const { return since_ms_ + kMaxSilentMs; }
  // Returns the error of the last attempt, or OK.
  const Status& error() const { return error_; }

 private:
  Status error_;
  int64_t since_ms_ = 0;
  bool lasts_ = false;
};

}  // namespace dohle::reconcile
