// Repairs the damaged replicas of this broker with batches from the other replicas.
//
// For each partition whose DamageTracker has work, the repairer does the following:
//
// 1. It verifies a suspicious range, and stores the known damage in the damage checkpoint.
// 2. It asks the other replicas for the damaged batch.
// 3. If this broker leads, it hands over the leadership in two cases. Either an in-sync replica has the
//    batch, or no replica has it and it is unreadable and not committed.
// 4. It replaces the segment with a repaired copy (storage::SegmentRepair). If no replica can have an intact
//    copy of corrupt or lost batches (PeerSurvey), a leader takes them from the backup, or else gives them
//    up. In any other case, a batch that cannot be fetched ends the attempt.
//
// A repair never truncates the log, and it keeps every intact local batch. Other replicas return only batches
// below their high watermark. Such a batch is committed, so every replica that has its offsets has the same
// records there, except for those that compaction has removed. A repair is therefore safe for a replica in
// any role, and for replicas that are damaged in different places.
//
// The replicas of a compacted topic may have removed different records. If one of them has removed tombstones
// or transaction markers, a repair could bring back deleted or aborted records, so ReplicaRebuilder rebuilds
// the log afterwards. A rebuild cannot use the backup. A repair therefore takes from the backup only those
// batches that cannot bring back such a record.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "broker/replica/partition/io_throttle.h"
#include "broker/replica/partition/loss_recorder.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/repair/backup_source.h"
#include "broker/replica/repair/peer_reader.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {

// One coroutine at a time calls RepairAll(), and another one calls RepairFromBackup(), both always on the same
// executor. All other methods may be called from any thread.
class ReplicaRepairer {
 public:
  using PeerReaderFactory = std::function<std::unique_ptr<PeerReader>()>;

  static constexpr uint64_t kDefaultSliceBytes = 64 << 20;

  // `env` and `partitions` must outlive the repairer. The verification of a whole log gives way to other work
  // at the first segment boundary after `slice_bytes`.
  ReplicaRepairer(NodeId node_id, env::Env& env, const PartitionRegistry& partitions,
                  PeerReaderFactory make_reader, uint64_t slice_bytes = kDefaultSliceBytes);

  // Sets where the repairer reports a data loss when no replica has the damaged records. Call it before
  // RepairAll(). `recorder` may be null. If it is not, RepairAll() must run on the first executor.
  void SetLossSink(kafka::LossSink sink, LossRecorder* recorder = nullptr) {
    report_loss_ = std::move(sink);
    recorder_ = recorder;
  }

  // Sets the source of the batches that no replica has. Call it before RepairAll(), which must then run on
  // the executor that `backup` requires. Pass true for `only_for_recalls` if the cluster has no backup. The
  // source is then used only for tiered topics that are being copied back to the brokers' disks.
  void SetBackup(BackupSource backup, bool only_for_recalls = false) {
    backup_ = std::move(backup);
    backup_only_for_recalls_ = only_for_recalls;
  }

  // Performs at most one slice of a verification and one repair for each partition that needs them. Failures
  // are logged and recorded in the partition's DamageTracker, which decides when to try again.
  env::Task<void> RepairAll();
  // Performs the repairs that RepairAll() has skipped because they need the backup. They run separately, so
  // that a hanging object store does not delay the repairs that need only other replicas.
  env::Task<void> RepairFromBackup();

  // Makes the current and all later calls of RepairAll() and RepairFromBackup() return soon.
  void Stop() { throttle_.Stop(); }

  // These return the number of damaged ranges that were found, and the number of repairs that changed a
  // segment, since the start of the broker.
  uint64_t damage_found() const { return damage_found_; }
  uint64_t repairs() const { return repairs_; }
  // Returns the number of replicas that have known damage now.
  size_t CountDamagedReplicas() const;

 private:
  struct Attempt;

  env::Task<void> RunRequestedVerification(Partition& partition);
  void ReportDamage(const Partition& partition, const ReplicaAccess& replica);
  // Attempts the next repair of `partition` that is due. Returns true if the repair was skipped because it
  // needs the backup and `may_use_backup` is false.
  env::Task<bool> RepairNext(Partition& partition, bool may_use_backup);
  env::Task<StatusOr<BackedUpBatches>> ReadBackup(Attempt& attempt, Offset from, Offset until);
  void RecordResult(Attempt& attempt, const Status& result, const ReplicaAccess& replica);
  void ReportLoss(const Partition& partition, Offset first, Offset end, std::string set_aside = {}) const;
  env::Task<Status> Repair(Attempt& attempt);
  // Determines which offsets in [from, end) may be given up after FetchFromPeers() has failed with `failure`.
  // Returns the end of those offsets, which is above `from`. If no offset may be given up, it returns
  // `failure` or a more specific error.
  env::Task<StatusOr<Offset>> FindEndOfLoss(Attempt& attempt, Offset from, Offset end, Status failure);
  // Provides the batches that the repair needs next, from other replicas or from the backup. If none of these
  // has the batches, their offsets are given up where that is allowed.
  env::Task<Status> FillHole(Attempt& attempt);
  // Offers the backup's batches in [from, end) to the repair. Returns `from` if the repair has accepted any, and
  // otherwise the end of the offsets that must be given up.
  env::Task<StatusOr<Offset>> FetchFromBackup(Attempt& attempt, Offset from, Offset end);
  // Durably records the loss of the missing ranges that the repair has given up. Corrupt batches are not
  // recorded here, because GiveUpBatches() sets their bytes aside.
  env::Task<Status> RecordLostRanges(const Attempt& attempt);
  // Sets aside and reports the batches that the repair has left out. It runs in the lane, just before the
  // repair is installed.
  Status GiveUpBatches(Attempt& attempt, const ReplicaAccess& replica);
  env::Task<Status> FetchFromPeers(Attempt& attempt, Offset offset);
  // Passes `batches` to the repair, and returns true if it accepts them. Also returns true if the repair has
  // not started yet, because the caller is then only checking whether a peer has a copy.
  env::Task<StatusOr<bool>> Offer(Attempt& attempt, const std::string& batches);
  env::Task<void> HandOverLeadership(Attempt& attempt, Offset required_end);
  int64_t NowMs() const;

  const NodeId node_id_;
  env::Env& env_;
  const PartitionRegistry& partitions_;
  const PeerReaderFactory make_reader_;
  const uint64_t slice_bytes_;
  kafka::LossSink report_loss_;  // It may be null.
  LossRecorder* recorder_ = nullptr;
  BackupSource backup_;  // It may be null.
  bool backup_only_for_recalls_ = false;
  // For each partition whose whole log is being verified in slices, the offset at which the next slice
  // starts. The pointers are never dereferenced.
  std::map<const Partition*, Offset> resume_offsets_;
  // The partitions whose repair needs the backup. RepairAll() skips them, and RepairFromBackup() processes
  // them from the front.
  std::deque<std::shared_ptr<Partition>> need_backup_;
  IoThrottle throttle_;  // It has no limit and only carries the stop signal.
  std::atomic<uint64_t> damage_found_{0};
  std::atomic<uint64_t> repairs_{0};
};

}  // namespace dohle::replica
