// Verifies a chunk before a local copy of its records is given up, and compares the two during the same download.
//
// Equal leader epochs usually prove equal records (KIP-101). But if a replica and the metadata are both replaced by
// older copies, the leader can use an epoch and its offsets again. The evidence is a pair of intact batches that share
// an offset and differ. Only batches that are still as their producers wrote them count, because compaction and repair
// change the others on each replica separately. A batch behind a gap and a damaged segment may provide no evidence.
//
// The functions must run on the first executor, and the references must outlive the tasks. They return the errors of
// CheckObject(), and report an unusable object to the catalog. A local failure yields kInternal.
#pragma once

#include <optional>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "broker/replica/tiered/tiered_log.h"

namespace dohle::archive {

struct WorkerContext;

struct ChunkComparison {
  Offset end{0};                     // The records from this offset on were not compared.
  std::optional<Offset> differs_at;  // The first offset at which the records differ.
};

// Compares the records of `chunk` below `end` with `segments`, which are sorted.
env::Task<StatusOr<ChunkComparison>> CompareWithSegments(WorkerContext& context, PartitionId id,
                                                         const Chunk& chunk,
                                                         std::vector<storage::SegmentExport> segments,
                                                         Offset end);

// Compares `chunk` with the closed segments of `partition`, as far as their leader epochs agree with the archive.
env::Task<StatusOr<ChunkComparison>> CompareWithReplica(WorkerContext& context, replica::Partition& partition,
                                                        const Chunk& chunk);

}  // namespace dohle::archive
