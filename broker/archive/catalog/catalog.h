// The catalog states which objects in the bucket hold which records. An uploaded object becomes a part of the
// archive only when the catalog refers to it. The active controller records every change of the catalog in a
// journal in the object store, and each broker keeps a copy of the catalog in memory.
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
  // The exclusive end of the valid records. If the archive was truncated within this chunk, the object still
  // has batches beyond this offset, which must be ignored.
  Offset end_offset{0};
  // The last journal commit that the leader knew when it began the upload. Garbage collection uses this
  // number as the age of the object.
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
  // The highest end offset that this log has ever had. If the archive lacks records below this offset, a
  // leader has removed them deliberately. If a replica has dropped local records above this offset, the
  // archive must have lost them.
  Offset highest_end_offset{0};
  uint64_t size_bytes = 0;                  // The sum of the chunks' `record_bytes`.
  std::vector<Chunk> chunks;                // Each chunk begins where the previous one ends.
  std::vector<storage::EpochStart> epochs;  // The leader epochs of the archived records.
  // The chunks that a truncation has removed from `chunks` or shortened, with their original offsets, and
  // sorted by base offset. No client can read the truncated records. The objects are nevertheless kept,
  // because they may hold the only copy of those records.
  std::vector<Chunk> set_aside;

  friend bool operator==(const ArchivedLog&, const ArchivedLog&) = default;
};

// A change of a partition's ArchivedLog, which the partition's leader proposes. It consists of several
// optional steps, which are applied in the order in which they are declared below.
struct LogChange {
  PartitionId partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // The ArchivedLog::sequence on which the leader has based the change, or -1 if the catalog had no such log.
  int64_t expected_sequence = -1;
  // Removes the archived records from this offset on, because an unclean election has replaced them, or
  // because the topic is no longer tiered. If the archived log starts above this offset, its start offset is
  // lowered to this offset.
  std::optional<Offset> truncate_to;
  bool set_aside = false;  // If it is true, the truncation adds its chunks to ArchivedLog::set_aside.
  // Removes the records below this offset, which may be beyond the end.
  std::optional<Offset> advance_start_to;
  // Appends this chunk, which must begin at the end offset of the archived log. If the log has no chunks
  // after the steps above, the new chunk may begin at any offset, which becomes the start offset of the log.
  std::optional<Chunk> append;
  std::vector<storage::EpochStart> epochs;  // The leader epochs of the records in `append`.
  std::vector<uint64_t> release;            // The nonces of the chunks to remove from ArchivedLog::set_aside.
  // This is set when a replica has uploaded the records of a missing or damaged chunk again, and holds the
  // nonce of that old chunk. `append` then replaces the whole old chunk or its last part. The other steps and
  // `expected_sequence` are ignored. A follower may propose such a change too, because the records stay the
  // same.
  std::optional<uint64_t> replaces;
};

// Describes a chunk or a pack well enough to verify it without the catalog.
struct StoredObject {
  // The sequence and the nonce identify a chunk too.
  PackId id() const { return chunk ? PackId{chunk->sequence, chunk->nonce} : ranges.front().pack; }
  std::string key() const { return chunk ? ChunkKey(partition, *chunk) : PackKey(id()); }

  PartitionId partition;  // It is only set for a chunk.
  std::optional<Chunk> chunk;
  // For a pack, the byte ranges that the catalog refers to, sorted by position. There is at least one. For a
  // chunk, the list is empty.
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
  // The last restore point, or null. If its sequence is lower than `sequence`, the catalog has changed since,
  // and no longer shows the state at that restore point.
  std::shared_ptr<const RestorePoint> point;
  // The missing or unreadable objects that this catalog, or any restore point that is still kept, refers to.
  // The pointer is null if there are none.
  std::shared_ptr<const UnusableObjects> unusable;
};

// Returns the archived log of the partition `id`, or an empty log if `catalog` is null or has none.
std::shared_ptr<const ArchivedLog> FindOrEmpty(const Catalog* catalog, const PartitionId& id);

}  // namespace dohle::archive
