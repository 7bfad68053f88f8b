// Patience enforces the rule that a timeout must not feed the overload that causes it (decision 21 in
// docs/architecture.md). A timeout grows to twice the longest delay that a living peer has had in the last minute.
// A retry therefore gets more time than the attempt that it repeats, and a calm peer keeps the configured timeout.
//
//   const absl::Duration timeout = patience.Stretch(kTimeout, now);
//   ...
//   patience.Record(std::min(took, timeout), later);
//
// The class reads no clock, and it is not thread-safe. `now` is the time since the origin of any monotonic clock.
#pragma once

#include <algorithm>
#include <utility>

#include "absl/time/time.h"

namespace dohle {

class Patience {
 public:
  static constexpr absl::Duration kMemory = absl::Minutes(1);

  Patience() = default;
  // A timeout grows to `factor` times a delay, but not beyond `limit`.
  Patience(double factor, absl::Duration limit) : factor_(factor), limit_(limit) {}

  // Records that the peer has kept the caller waiting for `delay`. A caller that passes at most the current timeout
  // keeps a single stall from doing more than doubling it.
  void Record(absl::Duration delay, absl::Duration now) {
    if (now >= longest_.forgotten_at) longest_ = std::exchange(successor_, {});
    if (delay >= longest_.At(now)) {
      longest_ = {delay, now + kMemory};
      successor_ = {};
    } else if (delay >= successor_.delay) {
      successor_ = {delay, now + kMemory};
    }
  }

  // Returns the time to wait instead of `timeout`. It is never shorter.
  absl::Duration Stretch(absl::Duration timeout, absl::Duration now) const {
    return std::max(timeout, std::min(factor_ * std::max(longest_.At(now), successor_.At(now)), limit_));
  }

  // Forgets all delays, for example because another process has replaced the peer.
  void Reset() { longest_ = successor_ = {}; }

 private:
  struct Delay {
    absl::Duration delay, forgotten_at;
    absl::Duration At(absl::Duration now) const { return now < forgotten_at ? delay : absl::ZeroDuration(); }
  };

  double factor_ = 2;
  absl::Duration limit_ = absl::Seconds(30);
  Delay longest_;
  Delay successor_;  // The longest delay since `longest_`, which it replaces when that is forgotten.
};

}  // namespace dohle
