// Copies the backup of one partition into the log of its leader.
//
// The restored log depends only on the restore point and the omissions, and contains no epoch of the leaders that write
// it. All replicas therefore hold prefixes of the same log, and any of them can continue from its end. That log
// consists of:
// - The archived batches.
// - Batches without records for the offsets that compaction has removed, because recovery and repair would take a gap
//   for damage. The next compaction removes them.
// - A marker for each open transaction, with the last archived leader epoch and the time of the point.
// - In the place of each omission, an abort marker for each transaction that is open there, and then batches without
//   records. The lost offsets may hold the real marker, and a later one of that producer must not commit the
//   transaction. If the omission has too few offsets, the next marker of each remaining producer becomes an abort.
#pragma once

#include "broker/archive/restore/backup_reader.h"
#include "broker/replica/partition/partition.h"
#include "broker/storage/gap_filling.h"
#include "lib/backup/messages.h"

namespace dohle::archive {

struct FillOptions {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // True if the cluster's own catalog has the chunks of the backup, so that a tiered log can begin after them.
  bool adopts_chunks = false;
  // The sorted omissions of this partition. Their offsets are left out, even if they are readable by now.
  std::vector<backup::Omission> omissions;
  // True if the log may have omissions that the list lacks. The transactions that are open at its end then abort.
  bool has_unlisted_omissions = false;
  // If it is false, even the open transactions that RestorePoint::committing lists are aborted.
  bool commits_decided = true;
  // Records a new omission, which the fill applies only after a success. If it is null, damage is an error.
  std::function<env::Task<Status>(backup::Omission)> omit = nullptr;
  // The log end at which earlier attempts have kept failing, if any. If the leader cannot write there, it hands over.
  // Shorter failures are tolerated, because the uploads of a tiered topic can make room.
  Offset stalled_at = kNoOffset;
};

// The sizes are those in the store. They exclude adopted chunks.
struct FillProgress {
  int64_t done_bytes = 0;
  int64_t total_bytes = 0;
};

// Calls storage::TakeFilledAppend(). If `batches` is empty, it fills the gap at the end of the backup, up to `until`.
std::string_view TakeAppend(std::string_view& batches, const BackupLog& backup, size_t max_bytes,
                            storage::LogTail& tail, std::string& buffer, Offset until = Offset(INT64_MAX));

// Estimates the progress of a log that ends at `log_end`. The function is pure.
FillProgress MeasureFill(const PartitionBackup& backup, bool adopts_chunks, Offset log_end);

// Returns OK when the log is complete, flushed on the leader, and copied by all in-sync replicas. It keeps `log_end` up to date.
// After an error, another call continues the work. It ends soon after `stop` or a change of the leader epoch. It must
// run on the executor of `downloads`, and the references must outlive the task.
env::Task<Status> FillPartition(replica::Partition& partition, const PartitionBackup& backup,
                                const DownloadContext& downloads, FillOptions options, env::StopSignal& stop,
                                Offset& log_end);

}  // namespace dohle::archive
