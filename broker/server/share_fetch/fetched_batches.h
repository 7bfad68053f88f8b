// Lists the batches that a read of the log has returned, so that a share group can acquire their offsets and receive
// only the bytes that it needs. The functions read the batches, which must be in the page cache.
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

// Lists the whole batches in `records`, which were read from the offset `from`. It stops when it has found a record and
// has reached the offset `until`. `aborted` are the aborted transactions of that read. Returns kDataLoss if the first
// batch is damaged. Damage in a later batch ends the list.
//
// Some clients do not acknowledge a response without records, so its offsets would stay locked. The list therefore omits
// or skips the offsets before the first record, such as transaction markers, and all batches that compaction has emptied.
StatusOr<FetchedBatches> ListBatches(env::FileSlice records, std::vector<storage::AbortedTransaction> aborted,
                                     Offset from, Offset until);

}  // namespace dohle::server
