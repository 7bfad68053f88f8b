// Lists the batches that a read of the log has returned, so that a share group can acquire their offsets and receive
// only the bytes that it needs. The functions read the batch headers, which must be in the page cache.
#pragma once

#include <span>
#include <vector>

#include "broker/share/delivery/share_partition.h"
#include "broker/storage/log_reader.h"

namespace dohle::server {

struct FetchedBatches {
  // Returns the batches that hold the offsets [first, last]. Both offsets must be in `batches`.
  env::FileSlice SliceOf(Offset first, Offset last) const;

  env::FileSlice records;
  std::vector<share::LogBatch> batches;
  std::vector<uint64_t> ends;  // For each batch, the position of its end within `records`.
};

// Lists the whole batches in `records`, and stops after the first one that reaches the offset `until`. `aborted` are
// the aborted transactions of that read. Returns kDataLoss if the first batch is damaged. Damage in a later batch ends
// the list.
StatusOr<FetchedBatches> ListBatches(env::FileSlice records, std::vector<storage::AbortedTransaction> aborted,
                                     Offset until);

}  // namespace dohle::server
