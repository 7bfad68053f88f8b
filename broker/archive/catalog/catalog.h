// The catalog states which objects hold which records. An upload counts only when the catalog names it. The
// active controller records every change in a journal in the object store, and each broker keeps a copy in
// memory.
//
// These types are plain values, and the functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/archive/catalog/backup_log.h"
#include "broker/metadata/persistent_map.h"
#include "broker/storage/files/checkpoint_file.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::archive {

// Describes one object, which holds consecutive batches of one partition, followed by a footer.
struct Chunk {
  Offset base_offset{0};
  // It is exclusive. After a truncation, the object has further batches, which are invalid.
  Offset end_offset{0};
  // The sequence of the leader's catalog when the upload began. Garbage collection uses it as the object's
  // age.
  int64_t sequence = 0;
  uint64_t nonce = 0;             // A random number, which gives each attempt to upload its own key.
  int64_t max_timestamp_ms = -1;  // The greatest timestamp in the object, or -1 if its records have none.
  int64_t upload_time_ms = 0;     // The time on the leader's wall clock.
  uint32_t record_bytes = 0;
  uint32_t footer_bytes = 0;
  // The footer has the checksums of the batches, so this CRC-32C protects everything.
  uint32_t footer_crc = 0;

  friend bool operator==(const Chunk&, const Chunk&) = default;
};

// Returns "chunks/TOPIC_ID/PARTITION/BASE_OFFSET-SEQUENCE-NONCE".
std::string ChunkKey(const PartitionId& partition, const Chunk& chunk);

// The archived records of one partition, which are those in [start_offset, end_offset()).
struct ArchivedLog {
  Offset end_offset() const { return chunks.empty() ? start_offset : chunks.back().end_offset; }
  // Returns the chunk that holds `offset`, or null if the offset is not archived.
  const Chunk* Find(Offset offset) const;

  int64_t sequence = -1;   // The commit that last changed this log.
  Offset start_offset{0};  // It is within the first chunk, if there is one.
  // The highest end offset that this log has ever had. Records below it can only be absent because a leader
  // removed them deliberately. A replica that relies on records above it has evidence that the archive is
  // incomplete.
  Offset highest_end_offset{0};
  uint64_t size_bytes = 0;                  // The sum of the chunks' `record_bytes`.
  std::vector<Chunk> chunks;                // Each chunk begins where the previous one ends.
  std::vector<storage::EpochStart> epochs;  // The leader epochs of the archived records.
  // The chunks that a truncation has removed or shortened, as they were before it, and sorted by base offset.
  // No client can read them, but their objects are kept, because they may hold the only copy of records.
  std::vector<Chunk> set_aside;

  friend bool operator==(const ArchivedLog&, const ArchivedLog&) = default;
};

// A change that the leader of a partition proposes. The optional steps are applied in the order of their
// declaration.
struct LogChange {
  PartitionId partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // The ArchivedLog::sequence on which the leader has based the change, or -1 if the catalog had no such log.
  int64_t expected_sequence = -1;
  // Removes the records from this offset on, because an unclean election has replaced them, or because the
  // topic is no longer tiered. It also lowers a start offset that is higher.
  std::optional<Offset> truncate_to;
  bool set_aside = false;  // If it is true, the truncation adds its chunks to ArchivedLog::set_aside.
  // Removes the records below this offset, which may be beyond the end.
  std::optional<Offset> advance_start_to;
  // Adds a chunk, which must begin at the end offset. If no chunk remains, it may begin anywhere, and sets
  // the start.
  std::optional<Chunk> append;
  std::vector<storage::EpochStart> epochs;  // The leader epochs of the records in `append`.
  std::vector<uint64_t> release;            // The nonces of the chunks to remove from ArchivedLog::set_aside.
  // The nonce of an unusable chunk. If it is set, `append` replaces the last or all records of that chunk, and the
  // other steps and `expected_sequence` are ignored. Any replica may propose this, because no record changes.
  std::optional<uint64_t> replaces;
};

// Describes a chunk or a pack well enough to verify it without the catalog.
struct StoredObject {
  // The sequence and the nonce identify a chunk too.
  PackId id() const { return chunk ? PackId{chunk->sequence, chunk->nonce} : ranges.front().pack; }
  std::string key() const { return chunk ? ChunkKey(partition, *chunk) : PackKey(id()); }

  PartitionId partition;  // It is only set for a chunk.
  std::optional<Chunk> chunk;
  // The needed parts of a pack, sorted by position. A pack has at least one, and a chunk has none.
  std::vector<PackRange> ranges;
};

// An object that the controller has found to be missing, short, damaged or undecryptable.
struct UnusableObject {
  bool in_use() const { return end == INT64_MAX; }

  StoredObject object;
  int64_t end = INT64_MAX;  // The first commit after which the catalog no longer needs the object.
};
using UnusableObjects = std::map<PackId, UnusableObject>;

// A copy of a catalog takes constant time, and may be used on another thread.
struct Catalog {
  // Returns null if nothing has ever been archived for the partition.
  std::shared_ptr<const ArchivedLog> Find(const PartitionId& partition) const;
  // Returns null if the partition has no backup.
  std::shared_ptr<const BackupLog> FindBackup(const PartitionId& partition) const;
  bool IsUnusable(const PackId& id) const { return unusable != nullptr && unusable->contains(id); }
  bool IsUnusable(const Chunk& chunk) const { return IsUnusable(PackId{chunk.sequence, chunk.nonce}); }

  using BackupPartitions = metadata::PersistentMap<PartitionIndex, std::shared_ptr<const BackupLog>>;
  using Partitions = metadata::PersistentMap<PartitionIndex, std::shared_ptr<const ArchivedLog>>;

  int64_t sequence = -1;  // The last commit of the journal that has been applied.
  metadata::PersistentMap<TopicId, Partitions> topics;
  metadata::PersistentMap<TopicId, BackupPartitions> backups;
  // The last restore point, or null. This catalog describes that point only if their sequences are equal.
  std::shared_ptr<const RestorePoint> point;
  // The unusable objects that this catalog or a point in the window needs. It is null if there are none.
  std::shared_ptr<const UnusableObjects> unusable;
};

// Returns the archived log of the partition `id`, or an empty log if `catalog` is null or has none.
std::shared_ptr<const ArchivedLog> FindOrEmpty(const Catalog* catalog, const PartitionId& id);

}  // namespace dohle::archive
