// SilenceTimer decides when the pings of one node have been missing for so long that the node counts as failed.
// A false verdict is worse than a late one, so the timer is cautious in two ways:
//
//  - It counts only the time during which its own thread was responsive. If a check runs more than 200 ms late,
//    pings may be waiting in the socket, and the silence is counted again from the start.
//  - After a gap of up to five seconds between two pings, it tolerates twice that gap for a minute. A machine or a
//    network that has just stalled is likely to stall again.
//
// The class reads no clock, and it is not thread-safe.
#pragma once

#include <optional>

#include "absl/time/time.h"
#include "lib/base/patience.h"
#include "lib/env/clock.h"

namespace dohle::server {

class SilenceTimer {
 public:
  // The shortest silence that counts as a failure. It leaves time for two elections within two seconds.
  static constexpr absl::Duration kMinTimeout = absl::Milliseconds(1400);

  // `now` is the time of the node's first ping.
  explicit SilenceTimer(env::MonotonicTime now) : last_ping_(now), silent_since_(now) {}

  void OnPing(env::MonotonicTime now);
  // Returns the time of the next check, or nullopt if the node has failed. `due` is the time for which this
  // check was scheduled. The caller must run the checks on the thread that reads the pings.
  std::optional<env::MonotonicTime> Check(env::MonotonicTime due, env::MonotonicTime now);
  // Returns whether the node has missed at least two pings. That is no proof of a failure.
  bool IsOverdue(env::MonotonicTime now) const;

 private:
  env::MonotonicTime last_ping_;
  env::MonotonicTime silent_since_;  // The last ping or the last late check, whichever is later.
  Patience patience_;
};

}  // namespace dohle::server
