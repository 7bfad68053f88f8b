// Finds batches and records in the chunks of one partition. The functions keep no state, and each call uses
// the one version of the catalog that it is given. They return kNotFound if that version lacks the requested
// records, or has them from other leader epochs than the replica that made the storage::RemoteReadPlan.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/reader/download_cache.h"
#include "broker/storage/remote_log.h"

namespace dohle::archive {

// The references must outlive the calls and tasks that use them.
struct ChunkAccess {
  // Returns the exclusive end of the remote records that the plan allows.
  Offset end() const { return std::min(plan.local_start, plan.options.upper_bound); }

  DownloadCache& cache;
  const PartitionId& partition;
  const ArchivedLog& log;
  const storage::RemoteReadPlan& plan;  // Its offset must be below end().
};

struct LocatedBatches {
  // If this is false, the first batch is not in the cache, and only `missing` may be set.
  bool found = false;
  DownloadCache::Part missing;
  std::vector<std::string_view> pieces;    // They hold consecutive whole batches.
  std::vector<DownloadCache::Part> parts;  // They own the pieces.
  uint64_t bytes = 0;
  // The offset at which the next read continues. If compaction has removed the requested records, this offset
  // advances although `bytes` is zero.
  Offset end_offset{0};
  std::vector<storage::AbortedTransaction> aborted;
};

// Finds up to `max_bytes` of cached batches from the requested offset on, within one chunk. It never waits.
// If the first batch is not cached and `download_bytes` is positive, it queues a download of about that size,
// and returns the pending download in LocatedBatches::missing.
StatusOr<LocatedBatches> LocateBatches(const ChunkAccess& access, uint64_t max_bytes,
                                       uint64_t download_bytes);

// Implements storage::RemoteLog::Search(). It downloads only blocks whose greatest timestamp can match, and can fail
// like DownloadCache::Wait().
env::Task<storage::TimestampSearch::Result> SearchChunks(ChunkAccess access,
                                                         const storage::RemoteSearch& search,
                                                         const env::Clock& clock,
                                                         env::MonotonicTime deadline);

}  // namespace dohle::archive
