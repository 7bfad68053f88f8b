// Moves the boundary between the remote and the local records of a tiered log, and keeps the files up to date that
// describe the remote ones. Crash safety depends on the order of these steps.
#pragma once

#include "broker/storage/producers/producer_snapshot_files.h"
#include "broker/storage/segment/leader_epoch_store.h"
#include "broker/storage/segment/log_offsets.h"
#include "broker/storage/tiered/archived_range.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "broker/storage/tiered/tier_state.h"

namespace dohle::storage {

// A Log creates the object from its parts for a single call. The methods that return a status block. If the log has
// remote records, they require that no truncation is unfinished.
class RemoteBoundary {
 public:
  RemoteBoundary(PartitionDirectory& directory, SegmentList& segments, LeaderEpochStore& epochs,
                 ProducerSnapshotFiles& snapshots, LogOffsets& offsets, TierState& tier)
      : directory_(directory),
        segments_(segments),
        epochs_(epochs),
        snapshots_(snapshots),
        offsets_(offsets),
        tier_(tier) {}

  // These four methods implement the methods of Log that have the same names.
  void RecordArchived(const ArchivedRange& archived);
  StatusOr<RemotePrefix> PrefixBelow(Offset offset);
  Status DropSegmentsBelow(Offset offset);
  Status Prepend(const Segment& copy, std::string_view producer_snapshot, int64_t now_ms);

  // Durably writes the files that describe `prefix`, which must not be empty.
  Status StorePrefix(const RemotePrefix& prefix);
  // Makes those files describe the current remote records, or removes the description if there are none.
  Status UpdateStoredPrefix();

 private:
  PartitionDirectory& directory_;
  SegmentList& segments_;
  LeaderEpochStore& epochs_;
  ProducerSnapshotFiles& snapshots_;
  LogOffsets& offsets_;
  TierState& tier_;
};

}  // namespace dohle::storage
