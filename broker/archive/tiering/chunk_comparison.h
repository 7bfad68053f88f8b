// Compares the uploaded records of a partition with the local records of a replica. This is done before
// either copy replaces the other, for example before the replica drops an uploaded segment.
//
// Equal leader epochs usually prove that the records are equal (KIP-101). But if a replica and the metadata
// are both replaced by older copies (a rollback), the leader can write different records with the same epoch
// and offsets. These functions detect that by finding two intact batches that share an offset and differ.
// They compare only batches that are still as their producers wrote them, because compaction and repair
// change batches on each replica separately. A batch that follows a gap in the offsets, or that is in a
// damaged segment, may not reveal a difference.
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

// The result of FindReusedObjects(). After a rollback of a replica and the metadata, the bucket can hold
// other records than the log, although the offsets and leader epochs are the same. `chunks` is the offset
// from which that is so for the chunks of tiered storage, and `extents` is the same for the backup.
struct ReusedObjects {
  // These methods return `chunks` and `extents`, respectively, if the differing objects are still in the
  // catalog. They return nothing if those objects have been replaced since the comparison. `sequence` is the
  // sequence of the catalog that was compared.
  std::optional<Offset> InChunks(const ArchivedLog& archived, int64_t sequence) const;
  std::optional<Offset> InExtents(const BackupLog& backup, int64_t sequence) const;

  std::optional<Offset> chunks;
  std::optional<Offset> extents;
};

// Checks whether the chunks and the backup of `partition` really hold the same records as its log, where the
// leader epochs imply that they do. The search runs backwards from the end of each copy, and stops at the
// first equal batch. That suffices because every leader makes this check before it extends a copy or
// continues from it, so a copy never mixes two histories. The call usually downloads one extent of the
// backup, and the footer and one block of a chunk. Missing or damaged objects are skipped.
env::Task<StatusOr<ReusedObjects>> FindReusedObjects(object_store::ObjectStore& store,
                                                     replica::Partition& partition,
                                                     const ArchivedLog& archived, const BackupLog& backup);

// Verifies all of `chunk`, and compares its records with the closed segments of `partition`, as far as their leader
// epochs agree with the archive. It returns the errors of CheckObject(), and reports an unusable object to the catalog.
env::Task<StatusOr<ChunkComparison>> CompareWithReplica(WorkerContext& context, replica::Partition& partition,
                                                        const Chunk& chunk);

}  // namespace dohle::archive
