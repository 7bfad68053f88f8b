// Locates the batches for a fetch. It reads only batch headers and index pages.
#pragma once

#include <optional>
#include <vector>

#include "broker/storage/files/damage.h"
#include "broker/storage/segment/leader_epoch_cache.h"
#include "broker/storage/segment/log_offsets.h"
#include "broker/storage/segment/segment_list.h"
#include "lib/env/task.h"

namespace dohle::storage {

// An aborted transaction, as it appears in a Fetch response.
struct AbortedTransaction {
  ProducerId producer_id;
  Offset first_offset;

  friend bool operator==(const AbortedTransaction&, const AbortedTransaction&) = default;
};

struct ReadOptions {
  Offset offset{0};
  uint64_t max_bytes = 0;
  // The exclusive end of the read. It is the high watermark or the last stable offset for a consumer, and the
  // log end offset for a follower.
  Offset upper_bound{0};
  bool min_one_batch = true;          // If true, the first batch is returned even if it exceeds `max_bytes`.
  bool aborted_transactions = false;  // If true, ReadResult::aborted is filled for a read_committed fetch.
  bool may_block = true;  // If false, the read fails with kUnavailable instead of waiting for the disk.
  // If true, the caller handles ReadResult::remote. Otherwise, the remote offsets are out of range.
  bool may_read_remote = false;
  // If true, a read of the newest batches checks their base offsets too, which costs one small read of the file.
  bool check_newest_offsets = false;
};

struct RemoteReadPlan;

struct ReadResult {
  // The stored batches, starting with the one that contains the requested offset. They come from a single
  // segment, and are empty at the upper bound. As in Kafka, the last batch may be cut off at `max_bytes`.
  // Large reads are shortened to a batch boundary from the index.
  env::FileSlice records;
  bool has_more = false;  // True if more records follow below the upper bound.
  // True if `records` contains only a part of the first batch. This requires `min_one_batch` to be false.
  bool first_batch_incomplete = false;
  bool from_recent_position = false;  // True if RecentPositions has located the first batch.
  Offset segment_base_offset{0};
  uint64_t position = 0;  // The byte position of `records` in the segment.
  std::vector<AbortedTransaction> aborted;
  // Set if the first batch starts after the requested offset or has an unexpected leader epoch. The former is
  // normal in a compacted log.
  std::optional<Damage> irregularity;
  // This is set instead of all other fields if the requested offset is below the local start offset.
  std::shared_ptr<const RemoteReadPlan> remote;
};

class RemoteLog;

// Describes a read below the local start offset. Like a FlushPlan, it is made in the lane and executed without it,
// so that producers never wait for the remote log. It stays valid if the log changes or is destroyed.
struct RemoteReadPlan {
  // It executes the plan (see remote_log.h), and is null if none is attached.
  std::shared_ptr<RemoteLog> source;
  ReadOptions options;
  Offset local_start;
  std::vector<EpochStart> epochs;  // The leader epochs of the replica, with which the records must agree.
  std::string client =
      {};  // The address to which downloads are charged. It is empty for the broker's own reads.
};

// Locates the batches that `options` selects. The requested offset must be in [local start offset, log end
// offset]. `epochs` is used only to detect irregularities. The caller holds the lane of the log.
StatusOr<ReadResult> ReadBatches(SegmentList& segments, const LogOffsets& offsets,
                                 const LeaderEpochCache& epochs, const ReadOptions& options);

}  // namespace dohle::storage
