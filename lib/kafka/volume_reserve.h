// The part of a volume that a broker keeps free of records. The broker enforces the reserve, and the operator
// needs its size to recognise a full volume in a response to DescribeLogDirs.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dohle::kafka {

// Returns 5% of `total_bytes`, within the range from 32 MiB to 1 GiB, but never more than a quarter.
constexpr int64_t VolumeReserveBytes(uint64_t total_bytes) {
  const uint64_t wanted = std::clamp(total_bytes / 20, uint64_t{32} << 20, uint64_t{1} << 30);
  return static_cast<int64_t>(std::min(wanted, total_bytes / 4));
}

}  // namespace dohle::kafka
