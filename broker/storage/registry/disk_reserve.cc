#include "broker/storage/registry/disk_reserve.h"

#include <algorithm>

#include "lib/kafka/volume_reserve.h"

namespace dohle::storage {

Status DiskReserve::Claim(SpaceUse use, uint64_t bytes) {
  if (free_bytes_ <= measure_at_bytes_) Measure();
  const int64_t kept = reserve_bytes_ * static_cast<int64_t>(use) / 8;
  const int64_t free = free_bytes_;
  if (free - static_cast<int64_t>(bytes) < kept) {
    return MakeStatus(StatusCode::kResourceExhausted,
                      "the disk of {} is full: it has {} bytes of free space, and {} bytes are reserved. "
                      "Shorten the retention, delete records or topics, or enlarge the volume",
                      path_, free, kept);
  }
  free_bytes_ -= static_cast<int64_t>(bytes);
  return OkStatus();
}

int64_t DiskReserve::BytesToDrop(int64_t uploaded_bytes) const {
  if (!low() && uploaded_bytes < wanted_free_bytes_ / (100 - kTieredFillPercent)) return 0;
  return std::clamp<int64_t>(wanted_free_bytes_ - free_bytes_, 0, uploaded_bytes);
}

std::optional<env::SpaceInfo> DiskReserve::Measure() {
  constexpr uint64_t kUnlimited = uint64_t{1} << 62;
  const StatusOr<env::SpaceInfo> measured = file_system_.Space(path_);
  const env::SpaceInfo space = measured.value_or(env::SpaceInfo());
  // Some file systems report a size of zero if they have no fixed size.
  const auto free =
      static_cast<int64_t>(space.total_bytes == 0 ? kUnlimited : std::min(space.free_bytes, kUnlimited));
  const int64_t reserve = kafka::VolumeReserveBytes(space.total_bytes);
  reserve_bytes_ = reserve;
  free_bytes_ = free;
  const int64_t usable = static_cast<int64_t>(std::min(space.total_bytes, kUnlimited)) - reserve;
  wanted_free_bytes_ = reserve + usable / 100 * (100 - kTieredFillPercent);
  // Other log directories and other brokers may be filling the same volume.
  measure_at_bytes_ = free - std::max((free - reserve) / 8, reserve / 64);
  return measured.ok() ? std::optional(space) : std::nullopt;
}

}  // namespace dohle::storage
