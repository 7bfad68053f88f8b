// Checks for record batches of the metadata log. A batch's checksum covers neither its offset nor its epoch,
// and a correct checksum does not prove that the records can be decoded. The functions are pure.
#pragma once

#include <string_view>

#include "broker/raft/types.h"
#include "lib/base/status.h"
#include "lib/kafka/record_batch.h"

namespace dohle::metadata {

// Checks the header and the checksum of `batch`, and that the batch continues a log that ends at `log_end`
// without a gap and without returning to an older epoch.
Status CheckNextBatch(const kafka::RecordBatchView& batch, raft::OffsetAndEpoch log_end);

// Checks the `records` of a Fetch response from the leader of `leader_epoch` before a follower appends them
// to a log that ends at `log_end`. Returns the prefix that consists of whole batches, or an error if one of
// them is out of sequence, damaged or cannot be decoded. It is also an error if there is no whole batch, or
// if a batch has a newer epoch than `leader_epoch`.
StatusOr<std::string_view> CheckFetchedBatches(std::string_view records, raft::OffsetAndEpoch log_end,
                                               LeaderEpoch leader_epoch);

// Checks the checksums of all whole batches in `records`.
Status CheckChecksums(std::string_view records);

}  // namespace dohle::metadata
