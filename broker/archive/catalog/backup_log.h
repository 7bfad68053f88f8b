// Describes the backup of a partition, and the points to which a cluster can be restored. The catalog after
// a commit with a RestorePoint is a complete description of the cluster at that point.
//
// These types are plain values, and the functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/storage/files/checkpoint_file.h"
#include "lib/base/ids.h"

namespace dohle::archive {

struct PartitionId {
  TopicId topic_id;
  PartitionIndex index{0};

  friend auto operator<=>(const PartitionId&, const PartitionId&) = default;
};

// A pack is an object with unchanged batches of one or more partitions, or with the cluster's metadata. Only
// the catalog describes its content. Only a single batch or the metadata can make it larger than this.
inline constexpr uint32_t kMaxPackBytes = 16 << 20;

// The fields have the same meaning as those of a Chunk.
struct PackId {
  int64_t sequence = 0;
  uint64_t nonce = 0;

  friend auto operator<=>(const PackId&, const PackId&) = default;
};

// Returns "packs/SEQUENCE-NONCE". The keys sort in the order of their sequences.
std::string PackKey(const PackId& pack);

// A part of a pack, which is the unit that a reader verifies.
struct PackRange {
  PackId pack;
  uint32_t position = 0;
  uint32_t bytes = 0;  // If it is zero, the range refers to no pack.
  uint32_t crc = 0;    // The CRC-32C of these bytes.

  friend bool operator==(const PackRange&, const PackRange&) = default;
};

// The whole batches that a partition had in [base_offset, end_offset).
struct Extent {
  Offset base_offset{0};
  Offset end_offset{0};
  PackRange range;
  int64_t upload_time_ms = 0;
  bool shared = false;  // True if the pack also holds other partitions.
  // True if every offset has its record, which proves that compaction has removed nothing.
  bool dense = true;

  friend bool operator==(const Extent&, const Extent&) = default;
};

// The records in [start_offset, chunks_end) are in the chunks of the partition's ArchivedLog. The remaining ones
// are in `extents`, which are consecutive. The first extent can begin below those records.
struct BackupLog {
  int64_t sequence = -1;  // The commit that last changed this log.
  Offset start_offset{0};
  // It is the end of a chunk, or zero. That chunk was committed before `end_offset` was sampled, so all its
  // transactions end below `end_offset`.
  Offset chunks_end{0};
  Offset end_offset{0};
  std::vector<Extent> extents;
  std::vector<storage::EpochStart> epochs;

  friend bool operator==(const BackupLog&, const BackupLog&) = default;
};

// A change that the leader of a partition proposes. The offsets replace those of the log. The extents replace all
// extents that they overlap, and extents outside the new offsets are removed. The result must have no gap.
struct BackupChange {
  PartitionId partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  int64_t expected_sequence =
      -1;  // The BackupLog::sequence on which the change is based, or -1 for a new log.
  Offset start_offset{0};
  Offset chunks_end{0};
  Offset end_offset{0};
  std::vector<Extent> extents;                             // They are sorted, but need not be consecutive.
  std::optional<std::vector<storage::EpochStart>> epochs;  // It is absent if the epochs have not changed.
};

// The reasons why a restore point does not cover a partition. The values are stored, so new ones must be appended.
enum class StaleCause : int8_t {
  kOffline,              // The partition has no leader.
  kLeaderChanging,       // The leader has changed, or its high watermark has not reached its epoch.
  kBrokerSilent,         // The leader has not responded in time.
  kUploading,            // The leader is still uploading older records.
  kUploadFailed,         // The leader cannot write to the store.
  kDamaged,              // The leader cannot read its records.
  kRestoring,            // The topic is being restored.
  kTransactionsUnknown,  // A transaction coordinator is unavailable, and the partition may depend on it.
  kObjectUnusable,       // The backup ends at the cut, but one of its chunks is unusable.
};

struct StalePartition {
  PartitionId partition;
  StaleCause cause = StaleCause::kOffline;

  friend bool operator==(const StalePartition&, const StalePartition&) = default;
};

// States that the end offsets of all BackupLogs, except for the stale ones, form a consistent cut. A partition
// that is not stale and has no BackupLog has never had a record.
struct RestorePoint {
  int64_t sequence = -1;  // The commit that holds this point.
  int64_t time_ms = 0;    // The controller's wall time after the last offset was sampled.
  PackRange metadata;     // Consecutive points share it until the metadata changes.
  // The sorted ids of the producers whose open transaction was decided to commit. A restore commits these
  // transactions, and aborts all other open ones.
  std::vector<ProducerId> committing;
  std::vector<StalePartition> stale;  // It is sorted, and empty for a complete point.

  friend bool operator==(const RestorePoint&, const RestorePoint&) = default;
};

}  // namespace dohle::archive
