// Copies the backup of one partition into the log of its leader.
//
// A partial restore leaves out the ranges of offsets whose objects are unreadable. Such a range is called an
// omission.
//
// The restored log depends only on the restore point and the omissions. In particular, it does not contain
// the epochs of the leaders that write it. All replicas therefore hold prefixes of the same log, and a new
// leader can continue from the end of its own copy. That log consists of:
// - The archived batches.
// - Batches without records for the offsets that compaction has removed, because recovery and repair would
//   take a gap for damage. The next compaction removes them.
// - A marker for each open transaction, with the last archived leader epoch and the time of the restore
//   point.
// - In the place of each omission, an abort marker for each transaction that is open there, followed by
//   batches without records. The real marker may have been among the lost records, and a later marker of the
//   same producer must not commit that transaction. If the omission has too few offsets for all abort
//   markers, the next marker of each remaining producer is turned into an abort.
#pragma once

#include "broker/archive/restore/backup_reader.h"
#include "broker/replica/partition/partition.h"
#include "broker/storage/gap_filling.h"
#include "lib/backup/messages.h"

namespace dohle::archive {

struct FillOptions {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // True if this cluster's own catalog has the chunks on which the backup relies. A tiered log then keeps
  // them as its remote records instead of downloading them, and its local records begin after them.
  bool adopts_chunks = false;
  // The sorted ranges of this partition's offsets that a leader has found unreadable earlier in this restore.
  // They are left out even if they are readable by now, so that all leaders write the same log.
  std::vector<backup::Omission> omissions;
  // True if earlier leaders may have left out more ranges than `omissions` lists, because the list in the
  // metadata is full. Such a range may have held markers, so the transactions that are open at the current
  // log end are aborted.
  bool has_unlisted_omissions = false;
  // If it is false, even the open transactions that RestorePoint::committing lists are aborted.
  bool commits_decided = true;
  // Is called with each new range of unreadable offsets, in order to record it in the metadata. The range is
  // left out only after the call has succeeded. If the function is null, an unreadable object makes the
  // restore fail.
  std::function<env::Task<Status>(backup::Omission)> omit = nullptr;
  // The log end offset at which earlier attempts have kept failing, or kNoOffset. If a write fails at that
  // offset again, the leader hands the partition over to another replica. It does not do so after the first
  // failures, because a full disk can recover when the segments of a tiered topic are uploaded.
  Offset stalled_at = kNoOffset;
};

// The progress of one partition's restore. The sizes are those of the records in the store. They exclude the
// chunks that the restored log keeps as remote records, which are not downloaded.
struct FillProgress {
  int64_t done_bytes = 0;
  int64_t total_bytes = 0;
};

// Removes the batches for the next append from `batches` and returns them, with empty batches in any gaps
// between their offsets (see storage::TakeFilledAppend()). If `batches` is empty, it returns empty batches
// for the gap up to `until` or the end of `backup`, whichever is lower.
std::string_view TakeAppend(std::string_view& batches, const BackupLog& backup, size_t max_bytes,
                            storage::LogTail& tail, std::string& buffer, Offset until = Offset(INT64_MAX));

// Estimates the progress of a log that ends at `log_end`. The function is pure.
FillProgress MeasureFill(const PartitionBackup& backup, bool adopts_chunks, Offset log_end);

// Copies `backup` into the log of `partition`, which this broker must lead. Returns OK when the log is
// complete, flushed on the leader, and copied by all in-sync replicas. While it runs, it updates `log_end`
// with the end offset of the log. After an error, another call continues the work. The task ends soon after
// `stop` is signalled or the leader epoch changes. It must run on the executor of `downloads`, and the
// references must outlive it.
env::Task<Status> FillPartition(replica::Partition& partition, const PartitionBackup& backup,
                                const DownloadContext& downloads, FillOptions options, env::StopSignal& stop,
                                Offset& log_end);

}  // namespace dohle::archive
