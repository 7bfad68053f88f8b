// KraftLog implements MetadataLog. It runs the writes, the group commit and the publishing of updates, and
// connects the parts that hold the state:
//   QuorumLog, QuorumMember and QuorumFollower store and replicate the records (see ../quorum).
//   ImageBuilder turns the records into updates.
//   CommitWaiters holds the callers that wait for an update.
//   LeaderNotifier reports leader changes.
//   SnapshotSchedule decides when to write a snapshot.
//
// This header is internal to its directory. Other code uses metadata_log.h, which documents the public
// methods.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <vector>

#include "broker/metadata/log/commit_waiters.h"
#include "broker/metadata/log/image_builder.h"
#include "broker/metadata/log/leader_notifier.h"
#include "broker/metadata/log/snapshot_schedule.h"
#include "broker/metadata/quorum/quorum_follower.h"
#include "broker/metadata/quorum_api.h"
#include "lib/env/stop_signal.h"

namespace dohle::metadata {

class KraftLog final : public MetadataLog, private QuorumHandler {
 public:
  // The static voters in `options` must be sorted.
  explicit KraftLog(MetadataLogOptions options) : options_(std::move(options)) {}

  // Reads the newest snapshot, the records after it, and the election state.
  Status Load();

  void AddPublisher(MetadataPublisher* publisher) override;
  void AddQuorumListener(QuorumListener* listener) override;
  env::Task<Status> Start() override;
  env::Task<Status> WaitUntilCaughtUp() override;
  env::Task<StatusOr<Offset>> Write(Decide decide) override;
  env::Task<Status> RaiseKraftVersion(int16_t level, bool validate_only) override {
    return HandleRaiseKraftVersion(member_, level, validate_only);
  }
  env::Task<void> ReportSilence(NodeId node, bool silent) override {
    return follower_.OnSilence(node, silent);
  }
  env::Task<StatusOr<raft::OffsetAndEpoch>> TakeSnapshot() override;
  env::Task<Status> Stop() override;
  QuorumMember* quorum_api() override { return &member_; }
  const MetadataCache& cache() const override { return cache_; }
  Offset applied_offset() const override { return Offset(applied_offset_.load()); }
  QuorumDescription Describe() const override;
  std::shared_ptr<const QuorumLeader> leader() const override { return notifier_.Current(); }

 private:
  using Hold = env::RunningTasks::Hold;

  // ---- QuorumHandler
  Status OnBecomeLeader(raft::Effects* effects) override;
  void OnLeaderChange(raft::KnownLeader leader, bool led) override;
  void OnHighWatermark() override;
  void OnControlAppended() override;
  void OnSnapshotFetched(LogReplay replay) override { images_.InstallSnapshot(std::move(replay)); }
  void OnStepped() override;
  void OnFailure(const Status& status) override;

  // ---- Methods that must be called inside the lane
  Status CheckWritable() const;
  Status AppendRecords(const EncodedRecords& records, raft::Effects* effects);
  // Called when the disk is full, read-only or hanging. Steps down as leader if the other voters that are caught up
  // form a majority.
  env::Task<void> StepDownIfOthersCanLead(const Status& cause);
  void StartSyncing();
  void StartPublishing();
  // Returns the next committed update, if there is one and the log has not failed.
  std::optional<MetadataUpdate> NextUpdate();
  bool SnapshotDue() const {
    return !stopped_ && snapshots_.IsDue(images_.bytes_since_snapshot(), WallTimeMs());
  }
  bool drained() const {
    return !waiters_.has_writes() && !syncing_ && !publishing_ && !snapshots_.in_progress();
  }
  void NotifyIfDrained();

  // ---- Methods that must be called outside the lane
  env::Task<void> SyncLoop(Hold);
  env::Task<void> PublishLoop(Hold);
  env::Task<void> NoOpLoop(Hold);
  env::Task<void> ProgressLoop(Hold);
  env::Task<void> StallLoop(Hold);
  env::Task<void> SnapshotLoop(Hold);
  env::Task<void> TakeSnapshotOrWarn(Hold);
  env::Task<void> Drain();

  int64_t WallTimeMs() const { return options_.clock->WallTimeMs(); }

  const MetadataLogOptions options_;
  QuorumLog log_{options_};
  QuorumMember member_{options_, log_, *this};
  QuorumFollower follower_{member_};
  env::Lane& lane_ = member_.lane();
  LeaderNotifier notifier_{lane_, options_.executor, member_.tasks()};
  std::vector<MetadataPublisher*> publishers_;
  MetadataCache cache_;
  Published<QuorumDescription> description_;
  std::atomic<int64_t> applied_offset_{-1};
  env::StopSignal stop_;

  // The members below are guarded by the lane.
  ImageBuilder images_{log_};
  CommitWaiters waiters_{*options_.clock};
  SnapshotSchedule snapshots_{options_.config, WallTimeMs()};
  bool started_ = false;
  bool stopped_ = false;
  bool syncing_ = false;        // True while SyncLoop() runs.
  bool publishing_ = false;     // True while PublishLoop() runs or is about to.
  int64_t last_append_ms_ = 0;  // Measured on the monotonic clock.
  // The first offset of this node's epoch, while its leadership has not been announced. The announcement
  // waits until the record at this offset has been published.
  std::optional<Offset> own_epoch_start_;
  std::shared_ptr<env::OneShot<bool>> drained_;  // Stop() waits on this for pending work to finish.
};

}  // namespace dohle::metadata
