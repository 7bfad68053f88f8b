// Copies the backup of one partition into the log of its leader.
//
// The restored log depends only on the restore point, and contains no epoch of the leaders that write it. All replicas
// therefore hold prefixes of the same log, and any of them can continue from its end. That log consists of:
// - The archived batches.
// - Batches without records for the offsets that compaction has removed, because recovery and repair would take a gap
//   for damage. The next compaction removes them.
// - A marker for each open transaction, with the last archived leader epoch and the time of the point.
#pragma once

#include "broker/archive/catalog/rules.h"
#include "broker/archive/restore/backup_reader.h"
#include "broker/replica/partition/partition.h"

namespace dohle::archive {

struct FillOptions {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // True if the cluster's own catalog has the chunks of the backup, so that a tiered log can begin after them.
  bool adopts_chunks = false;
  ArchiveRules rules;
};

// The sizes are those in the store. They exclude adopted chunks.
struct FillProgress {
  int64_t done_bytes = 0;
  int64_t total_bytes = 0;
};

// Estimates the progress of a log that ends at `log_end`. The function is pure.
FillProgress MeasureFill(const PartitionBackup& backup, bool adopts_chunks, Offset log_end);

// Returns OK when the log is complete, flushed on the leader, and copied by all in-sync replicas. It keeps `log_end` up to date.
// After an error, another call continues the work. It ends soon after `stop` or a change of the leader epoch. It must
// run on the executor of `downloads`, and the references must outlive the task.
env::Task<Status> FillPartition(replica::Partition& partition, const PartitionBackup& backup,
                                const DownloadContext& downloads, FillOptions options, env::StopSignal& stop,
                                Offset& log_end);

}  // namespace dohle::archive
