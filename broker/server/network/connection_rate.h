// Throttles new connections to max.connection.creation.rate, for a server or for one listener (KIP-612).
//
// Apache Kafka measures the rate over several windows, of which all but the last are complete. The unused
// quota of the complete windows is therefore available as a burst. After the burst, one connection is
// admitted every 1 / rate seconds. This class behaves in the same way.
//
// The class does no I/O. It is not thread-safe.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "lib/env/clock.h"

namespace dohle::server {

struct RateWindows {
  int64_t count = 11;                        // The value of quota.window.num.
  absl::Duration length = absl::Seconds(1);  // The value of quota.window.size.seconds.
};

class ConnectionRate {
 public:
  // Counts a new connection, and returns the earliest time at which it may be served. A result that is not
  // later than `now` means that the connection is not throttled. However low the rate is, consecutive
  // connections are delayed by at most one window each. A `per_second` of zero or less therefore admits one
  // connection per window.
  env::MonotonicTime Take(int64_t per_second, const RateWindows& windows, env::MonotonicTime now);

 private:
  // The time until which the connections so far have used up the quota.
  env::MonotonicTime used_until_;
};

}  // namespace dohle::server
