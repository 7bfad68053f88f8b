// Compares one partition of the source with its copy. The code is pure, apart from the readers that it calls.
//
// Batches must be equal except for their leader epoch, and batches without records are ignored. The two clusters
// compact independently, so a compacted partition may have a record on one side only. That is accepted for tombstones,
// markers and aborted records, and for any record whose key has a later record on either side.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "lib/base/status.h"

namespace dohle::cli {

// Returns the stored batches from the one that contains `offset` on. The last one may be incomplete, unless it is also
// the first. The result is empty at the end of the log.
using BatchReader = std::function<StatusOr<std::string>(int64_t offset)>;

struct ComparedRange {
  int64_t start = 0;
  int64_t end = 0;  // It is exclusive, and both logs must reach it.
  bool compacted = false;
  // The limit for the keys that wait for a later record. It bounds the memory, at about 64 bytes for each key.
  size_t max_pending_keys = 1 << 20;
};

struct LogComparison {
  int64_t equal_records = 0;
  int64_t unchecked_records = 0;  // Only one side has these, and they exceeded max_pending_keys.
  int64_t offset = -1;            // The first offset that differs, or -1 if the logs agree.
  std::string difference = {};    // A sentence that describes the difference at `offset`.
};

// Holds one result of each reader at a time. Returns the error of a reader, or an error for a damaged batch.
StatusOr<LogComparison> CompareLogs(const BatchReader& source, const BatchReader& copy, ComparedRange range);

}  // namespace dohle::cli
