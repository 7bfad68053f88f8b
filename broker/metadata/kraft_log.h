// KraftLog implements MetadataLog. It interprets the metadata records, and leaves storage and the Raft
// protocol to QuorumMember. This header is internal to broker/metadata. Other code uses metadata_log.h.
//
// On the leader, `replay_` includes every appended record, so that new decisions see earlier uncommitted
// ones. On other nodes, it includes only committed records. Seal() turns the changes in `replay_` into an
// update, which waits in a queue until it is committed and is then published.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/log_replay.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum_follower.h"
#include "broker/metadata/quorum_member.h"
#include "broker/metadata/quorum_server.h"
#include "broker/metadata/recent_latency.h"
#include "lib/env/stop_signal.h"

namespace dohle::metadata {

class KraftLog final : public MetadataLog, private QuorumHandler {
 public:
  explicit KraftLog(MetadataLogOptions options);

  Status Load();

  void AddPublisher(MetadataPublisher* publisher) override { publishers_.push_back(publisher); }
  void AddQuorumListener(QuorumListener* listener) override { listeners_.push_back(listener); }
  env::Task<Status> Start() override;
  env::Task<Status> WaitUntilCaughtUp() override;
  env::Task<StatusOr<Offset>> Write(Decide decide) override;
  env::Task<Status> RaiseKraftVersion(int16_t level, bool validate_only) override {
    return server_.RaiseKraftVersion(level, validate_only);
  }
  env::Task<StatusOr<raft::OffsetAndEpoch>> TakeSnapshot() override;
  env::Task<Status> Stop() override;
  QuorumApi* quorum_api() override { return &server_; }
  const MetadataCache& cache() const override { return cache_; }
  Offset applied_offset() const override { return Offset(applied_offset_.load()); }
  QuorumDescription Describe() const override;
  std::shared_ptr<const QuorumLeader> leader() const override { return leader_.Current(); }

 private:
  using Hold = env::RunningTasks::Hold;
  using Done = env::OneShot<Status>;
  struct Waiter {
    Offset end_offset;
    std::shared_ptr<Done> done;
    std::optional<env::MonotonicTime> appended_at;  // Empty if the write appended no records.
  };
  struct Update {
    MetadataUpdate update;
    Offset end;
  };
  struct CatchUp {
    std::optional<Offset> target;  // Set once a leader has reported its high watermark.
    std::shared_ptr<Done> done;
  };

  // ---- Loading
  Status ReplayStored();

  // ---- QuorumHandler
  Status OnBecomeLeader(raft::Effects* effects) override;
  void OnLeaderChange(raft::KnownLeader leader, bool led) override;
  void OnHighWatermark() override;
  void OnControlAppended() override;
  void OnSnapshotFetched(LogReplay replay) override;
  void OnStepped() override;
  void OnFailure(const Status& status) override;

  // ---- Methods that must be called inside the lane
  Status CheckWritable() const;
  Status AppendRecords(const EncodedRecords& records, raft::Effects* effects);
  std::shared_ptr<Done> WaitFor(Offset end_offset, bool appended);
  void StartSyncing();
  void StartPublishing();
  void RecordCommitLatency(Offset committed_end);
  std::vector<std::shared_ptr<Done>> TakeWaiters(Offset end_offset);
  void FailWaiters(const Status& status);
  // Called when the disk is full or read-only. Steps down as leader if the other voters that are caught up
  // form a majority.
  env::Task<void> StepDownIfOthersCanLead(const Status& cause);
  Offset replayed_end() const { return replay_.provenance().end_offset(); }
  Status ReplayTo(Offset end, uint64_t max_bytes);
  void RestartReplay();
  void Seal();
  StatusOr<std::optional<Update>> NextUpdate();
  void OnPublished(const Update& update);
  void CheckCaughtUp();
  void Announce(raft::KnownLeader leader, bool is_local);
  bool SnapshotDue() const;
  void NotifyIfDrained();

  // ---- Methods that must be called outside the lane
  env::Task<void> SyncLoop(Hold);
  env::Task<void> PublishInBackground(Hold);
  env::Task<void> PublishCommitted();
  env::Task<void> Publish(MetadataUpdate update);
  env::Task<void> NotifyListeners(Hold);
  env::Task<void> WaitUntilListenersNotified();
  env::Task<void> NoOpLoop(Hold);
  env::Task<void> SnapshotLoop(Hold);
  env::Task<void> SnapshotInBackground(Hold);
  env::Task<void> SnapshotNow();
  env::Task<bool> Drain();
  int64_t NowMs() const { return options_.clock->WallTimeMs(); }
  storage::Log& log() { return member_.store().log(); }

  MetadataLogOptions options_;
  std::vector<MetadataPublisher*> publishers_;
  std::vector<QuorumListener*> listeners_;
  MetadataCache cache_;
  env::StopSignal stop_;
  QuorumMember member_;
  QuorumFollower follower_;
  QuorumServer server_;
  env::Lane& lane_;

  // The members below are guarded by the lane.
  LogReplay replay_;
  // The state of the loaded snapshot. A replay restarts from it if nothing has been published yet.
  LogReplay loaded_;
  // The image of the last update that was passed to the publishers. It is reset to null when a fetched
  // snapshot is installed.
  ImagePtr replay_base_image_;
  ImagePtr last_published_image_;  // The same image as above, but it is kept when a snapshot is installed.
  // The updates that wait to be committed, oldest first.
  std::deque<Update> sealed_;
  // True if the next update must be marked as a complete image.
  bool everything_pending_ = true;
  bool started_ = false;
  bool stopped_ = false;
  bool syncing_ = false;
  bool publishing_ = false;
  Status failure_;
  Offset published_end_{-1};  // The end offset of the published records, or -1 if there are none.
  std::atomic<int64_t> applied_offset_{-1};
  std::vector<Waiter> waiters_;
  std::vector<CatchUp> catching_up_;
  RecentLatency commit_latency_;
  int64_t last_append_ms_ = 0;  // Measured on the monotonic clock.
  uint64_t bytes_since_snapshot_ = 0;
  int64_t last_snapshot_ms_ = 0;
  bool taking_snapshot_ = false;
  std::shared_ptr<env::OneShot<bool>> drained_;  // Stop() waits on this for pending work to finish.

  // The first offset of this node's epoch, while its leadership has not been announced. The announcement
  // waits until the record at this offset has been published.
  std::optional<Offset> own_epoch_start_;
  std::deque<QuorumLeader> pending_leader_changes_;
  QuorumLeader last_leader_;
  bool notifying_ = false;
  std::shared_ptr<env::OneShot<bool>> listeners_notified_;

  Published<QuorumDescription> description_;
  Published<QuorumLeader> leader_;
};

}  // namespace dohle::metadata
