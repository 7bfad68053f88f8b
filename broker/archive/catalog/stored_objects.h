// Lists the objects that a catalog needs, and keeps track of those that are unusable (missing, short, damaged
// or undecryptable). The functions are pure.
//
// An object is "in use" if the catalog needs it for an archived log, for a backup, or for the metadata of the
// last restore point. Two kinds of chunks are kept but are not in use, because no reader needs them. These
// are the chunks that a truncation has set aside, and the chunks of topics that the metadata has lost (see
// JournalState::stray_topics).
#pragma once

#include <cstddef>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/archive/catalog/catalog.h"

namespace dohle::archive {

// The maximum size of Catalog::unusable. While it is full, further unusable objects are not recorded.
inline constexpr size_t kMaxUnusableObjects = 20'000;

// The changes of Catalog::unusable in one commit.
struct Findings {
  bool empty() const { return unusable.empty() && intact.empty(); }

  std::vector<UnusableObject> unusable;
  std::vector<PackId> intact;  // These objects were unusable, and have been restored.
};

// These functions call `visit` for each chunk, and for each byte range of a pack, that the catalog needs.
void ForEachChunkInUse(const Catalog& catalog, const std::set<TopicId>& stray_topics,
                       absl::FunctionRef<void(const PartitionId&, const Chunk&)> visit);
void ForEachRangeInUse(const Catalog& catalog, absl::FunctionRef<void(const PackRange&)> visit);

// Returns the objects that the catalog needs and whose ids `select` accepts, in the order of their ids. If
// there are more than `limit`, it returns those with the lowest ids. It visits the whole catalog.
std::vector<StoredObject> ObjectsInUse(const Catalog& catalog, const std::set<TopicId>& stray_topics,
                                       absl::FunctionRef<bool(const PackId&)> select, size_t limit);

// Returns whether `object` is either a chunk or a pack, as StoredObject requires.
bool IsWellFormed(const StoredObject& object);

// Applies `findings`, whose objects must be well-formed.
void ApplyFindings(Catalog& catalog, const Findings& findings);

// Updates Catalog::unusable after all other changes of the commit `catalog.sequence` have been applied. If
// the catalog no longer needs an unusable object, the function sets UnusableObject::end. It removes the entry
// once no restore point from the commit `window_start` on needs the object. `is_reset` is true if the commit
// has reset the catalog to an earlier restore point, which is the only way in which an object can become
// needed again.
void RetireUnusableObjects(Catalog& catalog, const std::set<TopicId>& stray_topics, int64_t window_start,
                           bool is_reset);

}  // namespace dohle::archive
