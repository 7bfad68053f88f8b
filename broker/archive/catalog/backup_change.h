// Changes the backups in a catalog, and relates the packs in a listing to it. The functions are pure.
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

// Returns the packs of all backups and of the last point's metadata.
std::set<PackId> PacksOf(const Catalog& catalog);

// The backups that one replay has created, and that it may therefore change in place. That saves a copy of all extents
// for each of the hundreds of appends to a partition. Its catalog must not be copied until the replay has ended.
using OwnBackups = std::map<PartitionId, std::shared_ptr<BackupLog>>;

// Applies `change` as a part of the commit `catalog.sequence`. Returns kAborted if the change is based on another
// state of the log, and kInvalidArgument if the result has a gap or does not end exactly at the end offset. After an
// error, the catalog is unchanged. `own` may be null.
Status ApplyBackupChange(Catalog& catalog, const BackupChange& change, OwnBackups* own = nullptr);

// Adds or replaces a whole backup. Returns kInvalidArgument if it is inconsistent.
Status SetBackup(Catalog& catalog, const PartitionId& partition, BackupLog log);

// Returns whether a restore of `log` reads records from `chunk`, which belongs to the same partition.
bool NeedsChunk(const BackupLog& log, const Chunk& chunk);

// Returns whether the partition's chunks still hold the records that `log` expects in them.
bool ChunksCover(const Catalog& catalog, const PartitionId& partition, const BackupLog& log);

}  // namespace dohle::archive
