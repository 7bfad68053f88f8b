// Relates a catalog to the objects that it needs, and keeps track of the unusable ones. An object is in use if the
// catalog needs it for a log, a backup or the metadata of its last point. The chunks that are set aside and those of
// stray topics are not in use, because no reader needs them. The functions are pure.
#pragma once

#include <cstddef>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/archive/catalog/catalog.h"

namespace dohle::archive {

// Bounds the size of Catalog::unusable. Further findings wait until there is room.
inline constexpr size_t kMaxUnusableObjects = 20'000;

// The changes of Catalog::unusable in one commit.
struct Findings {
  bool empty() const { return unusable.empty() && intact.empty(); }

  std::vector<UnusableObject> unusable;
  std::vector<PackId> intact;  // These objects were unusable, and have been restored.
};

// These functions visit the chunks and the parts of packs that are in use.
void ForEachChunkInUse(const Catalog& catalog, const std::set<TopicId>& stray_topics,
                       absl::FunctionRef<void(const PartitionId&, const Chunk&)> visit);
void ForEachRangeInUse(const Catalog& catalog, absl::FunctionRef<void(const PackRange&)> visit);

// Returns the objects in use that `select` accepts, in the order of their ids, but only the first `limit` ones. It
// visits the whole catalog.
std::vector<StoredObject> ObjectsInUse(const Catalog& catalog, const std::set<TopicId>& stray_topics,
                                       absl::FunctionRef<bool(const PackId&)> select, size_t limit);

// Returns whether `object` is either a chunk or a pack, as StoredObject requires.
bool IsWellFormed(const StoredObject& object);

// Applies `findings`, whose objects must be well-formed.
void ApplyFindings(Catalog& catalog, const Findings& findings);

// Completes the commit `catalog.sequence`. It sets the end of the unusable objects that are no longer in use, and
// forgets those that no point from `window_start` on needs. Only a reset can bring an object back into use.
void RetireUnusableObjects(Catalog& catalog, const std::set<TopicId>& stray_topics, int64_t window_start,
                           bool is_reset);

}  // namespace dohle::archive
