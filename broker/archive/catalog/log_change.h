// Changes a catalog, and relates the objects in a listing to it. The functions are pure.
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

// Applies `change` as a part of the commit `catalog.sequence`. Returns kAborted if the change is based on
// another state of the log, and kInvalidArgument if it is malformed. After an error, the catalog is
// unchanged.
Status ApplyChange(Catalog& catalog, const LogChange& change);

// Adds or replaces a whole log, and computes its size. Returns kInvalidArgument if the log is inconsistent.
Status SetLog(Catalog& catalog, const PartitionId& partition, ArchivedLog log);

}  // namespace dohle::archive
