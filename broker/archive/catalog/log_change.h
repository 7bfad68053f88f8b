// Applies changes to the archived logs in a catalog. It also helps to find out whether the catalog refers to
// a chunk that a listing of the bucket has shown. The functions are pure.
#pragma once

#include <optional>
#include <string_view>

#include "broker/archive/catalog/catalog.h"

namespace dohle::archive {

inline constexpr std::string_view kChunkPrefix = "chunks/";

// The parts of a chunk's key.
struct ChunkName {
  PartitionId partition;
  Offset base_offset{0};
  int64_t sequence = 0;
  uint64_t nonce = 0;
};

// Reverses ChunkKey(). Returns nothing for a key that ChunkKey() cannot have produced.
std::optional<ChunkName> ParseChunkKey(std::string_view key);

// Returns whether `catalog` refers to the object.
bool RefersTo(const Catalog& catalog, const ChunkName& name);

// Applies `change` to `catalog`, as a part of the journal commit whose number is `catalog.sequence`. Returns
// kAborted if the partition's archived log has changed since the leader planned `change`, and
// kInvalidArgument if the change is malformed. After an error, the catalog is unchanged.
Status ApplyChange(Catalog& catalog, const LogChange& change);

// Adds or replaces a whole log, and computes its size. Returns kInvalidArgument if the log is inconsistent.
Status SetLog(Catalog& catalog, const PartitionId& partition, ArchivedLog log);

}  // namespace dohle::archive
