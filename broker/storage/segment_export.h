// Describes a closed segment, or its last part, with everything that a reader needs without the rest of the log.
#pragma once

#include <string>
#include <vector>

#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/segment/transaction_index.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// The value keeps its file open, and may be used on any thread without the lane of the log.
struct SegmentExport {
  Offset base_offset{0};
  Offset end_offset{0};  // It is exclusive.
  // The whole batches of that range, which have not been verified. The first one can begin below `base_offset`.
  env::FileSlice records;
  bool gaps_expected = false;  // True if the topic was once compacted, so that offsets may be missing.
  std::vector<EpochStart> epochs;
  // Every aborted transaction that overlaps the range, even if its marker is in a later segment.
  std::vector<AbortedTransactionEntry> aborted;
  // The producer state at `end_offset` in Kafka's format, or empty if it is unknown.
  std::string producer_snapshot;
};

}  // namespace dohle::storage
