// Keeps the last part of a volume free of ordinary records. The broker needs that reserve for the writes that
// let an administrator free space: metadata changes, checkpoints, offset commits and transaction markers.
// kafka::VolumeReserveBytes() returns its size.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "lib/env/file_system.h"

namespace dohle::storage {

// The purpose of a write. Each value is the number of eighths of the reserve that the write must leave free.
// A follower may go further than its leader, so that it can copy every record that the leader has accepted.
// The last quarter remains for the metadata log, the indexes and the checkpoints.
enum class SpaceUse : uint8_t {
  kRecall = 16,  // A download of tiered records, and the link, stop long before producers are refused.
  kReplicatedMirror = 12,
  kNewRecords = 8,  // Records from producers, and moves between log directories.
  kReplication = 6,
  kCoordination = 4,  // Offset commits, the state of groups and transactions, and transaction markers.
  kReplicatedCoordination = 3,
  kCompaction = 2,  // Compaction needs the space only for a short time, and then frees more.
};

// Uploaded segments are dropped once this much of the space outside the reserve is used. By default, the
// operator grows a volume at 80%, and the first alert fires at 85%.
inline constexpr int64_t kTieredFillPercent = 70;

// Estimates the free space of one directory from the last measurement and the writes since then. The class is
// thread-safe.
class DiskReserve {
 public:
  // `file_system` must outlive this object.
  DiskReserve(env::FileSystem& file_system, std::string path)
      : file_system_(file_system), path_(std::move(path)) {}

  // Accounts for a write of `bytes`, or returns kResourceExhausted if the write would leave less space than
  // `use` allows. It calls Measure() only when the claims since the last measurement have taken an eighth of
  // the space outside the reserve, and at least 1/64 of the reserve.
  Status Claim(SpaceUse use, uint64_t bytes);
  // Reads the space from the file system, and returns it if that succeeds. The owner must call it regularly, because
  // the estimate does not include deletions and other writers. While the space is unknown, all claims succeed.
  std::optional<env::SpaceInfo> Measure();
  // Returns true if new records are refused or will be soon.
  bool low() const { return reserve_bytes_ > 0 && free_bytes_ < reserve_bytes_ * 3 / 2; }
  // Returns true if the volume is fuller than kTieredFillPercent allows.
  bool filling() const { return free_bytes_ < wanted_free_bytes_; }
  // Returns how many of the `uploaded_bytes`, which the object store has too, must leave the volume. Until
  // space is low(), it tolerates about 1% of the volume, because dropping so little does not help a disk that
  // other data has filled.
  int64_t BytesToDrop(int64_t uploaded_bytes) const;

 private:
  env::FileSystem& file_system_;
  const std::string path_;
  std::atomic<int64_t> reserve_bytes_{0};
  std::atomic<int64_t> free_bytes_{0};
  std::atomic<int64_t> wanted_free_bytes_{0};
  std::atomic<int64_t> measure_at_bytes_{0};  // Claim() measures when `free_bytes_` has fallen to this value.
};

}  // namespace dohle::storage
