// Relates the local retention of a tiered topic to its total retention (KIP-405).
#pragma once

#include <cstdint>

namespace dohle::kafka {

// The value of local.retention.ms and local.retention.bytes that selects the total retention.
inline constexpr int64_t kSameAsTotalRetention = -2;

// Returns `total` if `local` exceeds it, and otherwise `local`. Both have the same unit, and -1 is unlimited.
constexpr int64_t ClampLocalRetention(int64_t local, int64_t total) {
  return total >= 0 && (local == -1 || local > total) ? total : local;
}

}  // namespace dohle::kafka
