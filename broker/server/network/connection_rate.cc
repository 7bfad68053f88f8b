#include "broker/server/network/connection_rate.h"

#include <algorithm>

namespace dohle::server {

env::MonotonicTime ConnectionRate::Take(int64_t per_second, const RateWindows& windows,
                                        env::MonotonicTime now) {
  const absl::Duration one =
      per_second > 0 ? std::min(absl::Seconds(1) / per_second, windows.length) : windows.length;
  used_until_ = std::max(used_until_, now) + one;
  return used_until_ + -((windows.count - 1) * windows.length);
}

}  // namespace dohle::server
