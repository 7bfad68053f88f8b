// Applies changes to the partition backups in a catalog. It also helps to find out whether the catalog refers
// to a pack (an object with backed-up batches) that a listing of the bucket has shown. The functions are
// pure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "broker/archive/catalog/catalog.h"

namespace dohle::archive {

inline constexpr std::string_view kPackPrefix = "packs/";

// Reverses PackKey(). Returns nothing for a key that PackKey() cannot have produced.
std::optional<PackId> ParsePackKey(std::string_view key);

// Returns the ids of all pack objects that `catalog` refers to, either for a partition's backup or for the
// metadata of the last restore point.
std::set<PackId> PacksOf(const Catalog& catalog);

// An optimization for callers that replay many journal commits in a row. The map holds the BackupLogs that
// the replay itself has created, which ApplyBackupChange() may modify in place. Otherwise each of the
// hundreds of appends to a partition would copy its whole list of extents. The caller must not copy the
// catalog until the replay has ended, because the copy would share these logs.
using OwnBackups = std::map<PartitionId, std::shared_ptr<BackupLog>>;

// Applies `change` to `catalog`, as a part of the journal commit whose number is `catalog.sequence`. Returns
// kAborted if the partition's backup has changed since the leader planned `change`. Returns kInvalidArgument
// if the resulting extents would have a gap, or would not end exactly at `change.end_offset`. After an error,
// the catalog is unchanged. `own` may be null.
Status ApplyBackupChange(Catalog& catalog, const BackupChange& change, OwnBackups* own = nullptr);

// Adds or replaces a whole backup. Returns kInvalidArgument if it is inconsistent.
Status SetBackup(Catalog& catalog, const PartitionId& partition, BackupLog log);

// Returns whether a restore of `log` reads records from `chunk`, which belongs to the same partition.
bool NeedsChunk(const BackupLog& log, const Chunk& chunk);

// Returns whether the partition's chunks still hold the records that `log` expects in them.
bool ChunksCover(const Catalog& catalog, const PartitionId& partition, const BackupLog& log);

}  // namespace dohle::archive
