// Describes the backup of a partition, and the restore points of a cluster. A restore point is a journal
// commit that contains a RestorePoint. The catalog as of that commit describes the whole cluster at that
// moment.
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

// A pack is an object in the bucket that holds either unchanged batches of one or more partitions, or the
// cluster's metadata. A pack has no index of its own, so only the catalog describes its content. A pack
// exceeds this size only if it holds a single larger batch or the metadata.
inline constexpr uint32_t kMaxPackBytes = 16 << 20;

// Identifies a pack, which is an object with backed-up batches or metadata. `sequence` is the last journal
// commit that the uploader knew when the upload began, and `nonce` is a random number, as in a Chunk.
struct PackId {
  int64_t sequence = 0;
  uint64_t nonce = 0;

  friend auto operator<=>(const PackId&, const PackId&) = default;
};

// Returns "packs/SEQUENCE-NONCE". The keys sort in the order of their sequences.
std::string PackKey(const PackId& pack);

// A range of bytes within a pack object. A reader downloads the whole range, and verifies it against `crc`.
struct PackRange {
  PackId pack;
  uint32_t position = 0;
  uint32_t bytes = 0;  // If it is zero, the range refers to no pack.
  uint32_t crc = 0;    // The CRC-32C of these bytes.

  friend bool operator==(const PackRange&, const PackRange&) = default;
};

// An extent is one piece of a partition's backup. It consists of the whole batches that the partition had in
// [base_offset, end_offset), and `range` locates them in a pack object.
struct Extent {
  Offset base_offset{0};
  Offset end_offset{0};
  PackRange range;
  int64_t upload_time_ms = 0;
  bool shared = false;  // True if the pack also holds other partitions.
  // True if the extent has a record for every offset, which proves that compaction has removed none of them.
  bool dense = true;

  friend bool operator==(const Extent&, const Extent&) = default;
};

// The backup of one partition, which covers the offsets [start_offset, end_offset). For a tiered topic, the
// records below `chunks_end` are in the chunks (uploaded segments) of the partition's ArchivedLog. All other
// records are in `extents`, which follow each other without gaps. The first extent can begin below the first
// offset that the backup needs from it.
struct BackupLog {
  int64_t sequence = -1;  // The commit that last changed this log.
  Offset start_offset{0};
  // The end offset of the last chunk on which the backup relies, or zero if it uses no chunks. That chunk was
  // committed before `end_offset` was sampled, so all transactions in the chunks end below `end_offset`.
  Offset chunks_end{0};
  Offset end_offset{0};
  std::vector<Extent> extents;
  std::vector<storage::EpochStart> epochs;

  friend bool operator==(const BackupLog&, const BackupLog&) = default;
};

// A change of a partition's BackupLog, which the partition's leader proposes. The three offsets replace those
// of the BackupLog. The new extents replace all existing extents that they overlap, and extents outside the
// new offsets are removed. The resulting extents must have no gap.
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

// The reasons why a partition is stale in a restore point, which means that the restore point does not fully
// cover it. The values are stored in the journal, so new ones must be appended.
enum class StaleCause : int8_t {
  kOffline,              // The partition has no leader.
  kLeaderChanging,       // The leader has changed, or its high watermark has not reached its epoch.
  kBrokerSilent,         // The leader has not responded in time.
  kUploading,            // The leader is still uploading older records.
  kUploadFailed,         // The leader cannot write to the store.
  kDamaged,              // The leader cannot read its records.
  kRestoring,            // The topic is being restored.
  kTransactionsUnknown,  // A transaction coordinator is unavailable, and the partition may depend on it.
  kObjectUnusable,       // The backup is up to date, but it needs a chunk that is missing or unreadable.
};

struct StalePartition {
  PartitionId partition;
  StaleCause cause = StaleCause::kOffline;

  friend bool operator==(const StalePartition&, const StalePartition&) = default;
};

// Marks a journal commit as a state to which the cluster can be restored. In the catalog as of that commit,
// the end offsets of the partitions' backups are consistent with each other, so that each transaction is
// restored completely or not at all. That does not hold for the partitions in `stale`. A partition that is
// not stale and has no BackupLog has never had a record.
struct RestorePoint {
  int64_t sequence = -1;  // The commit that holds this point.
  int64_t time_ms = 0;    // The controller's wall time after the last offset was sampled.
  // The location of the cluster's metadata. Consecutive restore points share it until the metadata changes.
  PackRange metadata;
  // The sorted ids of the producers whose transaction may still be open in the backed-up logs, although its
  // coordinator had already decided to commit it. A restore commits these transactions, and aborts all other
  // open ones.
  std::vector<ProducerId> committing;
  // The partitions that this restore point does not fully cover, in sorted order.
  std::vector<StalePartition> stale;

  friend bool operator==(const RestorePoint&, const RestorePoint&) = default;
};

}  // namespace dohle::archive
