// Compares the objects of a partition with the records of a replica, before one of them replaces the other.
//
// Equal leader epochs usually prove equal records (KIP-101). But if a replica and the metadata are both replaced by
// older copies, the leader can use an epoch and its offsets again. The evidence is a pair of intact batches that share
// an offset and differ. Only batches that are still as their producers wrote them count, because compaction and repair
// change the others on each replica separately. A batch behind a gap and a damaged segment may provide no evidence.
//
// The functions must run on the first executor, and the references must outlive the tasks. They return the errors of
// the store. A local failure yields kInternal.
#pragma once

#include <optional>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "broker/replica/tiered/tiered_log.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

struct WorkerContext;

struct ChunkComparison {
  Offset end{0};                     // The records from this offset on were not compared.
  std::optional<Offset> differs_at;  // The first offset at which the records differ.
  bool matched = false;              // True if a batch is equal in both copies.
};

// The offsets from which the chunks and the extents of a partition belong to a history that a rollback has ended.
struct ReusedObjects {
  // These methods return the finding unless its objects have been replaced since the commit `sequence`, whose
  // catalog was compared.
  std::optional<Offset> InChunks(const ArchivedLog& archived, int64_t sequence) const;
  std::optional<Offset> InExtents(const BackupLog& backup, int64_t sequence) const;

  std::optional<Offset> chunks;
  std::optional<Offset> extents;
};

// Compares the last chunks and extents that the leader epochs of `partition` accept. Every leader does that before it
// extends a copy or continues from it, so each copy has one history, and one equal batch at its end vouches for the
// rest. It usually downloads one extent, and the footer and one block of a chunk. An unusable object provides no
// evidence.
env::Task<StatusOr<ReusedObjects>> FindReusedObjects(object_store::ObjectStore& store,
                                                     replica::Partition& partition,
                                                     const ArchivedLog& archived, const BackupLog& backup);

// Verifies all of `chunk`, and compares its records with the closed segments of `partition`, as far as their leader
// epochs agree with the archive. It returns the errors of CheckObject(), and reports an unusable object to the catalog.
env::Task<StatusOr<ChunkComparison>> CompareWithReplica(WorkerContext& context, replica::Partition& partition,
                                                        const Chunk& chunk);

}  // namespace dohle::archive
