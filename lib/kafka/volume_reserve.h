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

// Returns true if a broker refuses new records on such a volume. A volume with unknown, negative sizes is not full.
constexpr bool IsVolumeFull(int64_t total_bytes, int64_t free_bytes) {
  // The broker refuses a batch that does not fit, so the free space stops just above the reserve.
  constexpr int64_t kLargeBatchBytes = 1 << 20;
  if (total_bytes <= 0 || free_bytes < 0) return false;
  const int64_t reserve = VolumeReserveBytes(static_cast<uint64_t>(total_bytes));
  return free_bytes < reserve + std::min(kLargeBatchBytes, reserve / 4);
}

}  // namespace dohle::kafka
