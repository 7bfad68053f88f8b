// Performs the steps that planner.h chooses for one replica. A pass observes the replica, plans and acts, until nothing
// is left to do. An upload or a recall runs beside the passes, so that retention and the metrics never wait for it.
//
// All calls must be made on the first executor of the environment. The worker must be owned by a shared_ptr.
#pragma once

#include <memory>
#include <optional>

#include "broker/archive/tiering/chunk_repair.h"
#include "broker/archive/tiering/drop_guard.h"
#include "broker/archive/tiering/tiering_metrics.h"
#include "broker/archive/tiering/transfers.h"
#include "broker/archive/tiering/upload_probe.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/running_tasks.h"

namespace dohle::archive {

// The state that the workers of a broker share. It must stay valid until `running` is idle.
struct WorkerContext {
  const TieringOptions options;
  env::Env& env;
  CatalogClient& catalog;
  object_store::ObjectStore& store;
  ArchiveReader& reader;
  Transfers transfers{options, env, catalog, store, reader};
  TieringMetrics metrics{options};
  TransferSlots checks{8};  // It limits the verifications of chunks.
  // It asks the owner to poll the workers. The logs keep it alive.
  const std::shared_ptr<env::AutoResetEvent> wake = std::make_shared<env::AutoResetEvent>();
  bool accepts_uploads = false;                       // The owner copies this from the health of the journal.
  std::shared_ptr<env::StopSignal> checkpoint_ended;  // It is null unless a worker is writing checkpoints.
  env::MonotonicTime checkpoint_began;  // The start of the last successful `options.write_checkpoints`.
  env::StopSignal stop;
  env::RunningTasks running;
  UploadProbe probe{env, catalog, store, running};
};

class PartitionWorker : public std::enable_shared_from_this<PartitionWorker> {
 public:
  PartitionWorker(WorkerContext& context, std::shared_ptr<replica::Partition> partition);

  const std::shared_ptr<replica::Partition>& partition() const { return partition_; }

  // Reports the leader epoch in metadata that the replica has applied completely. The worker acts only in that epoch,
  // because a replica becomes the leader before it gets the settings of the same update.
  void OnMetadata(LeaderEpoch leader_epoch);
  // Reports that the broker's copy of the catalog has changed.
  void OnCatalog(const Catalog& catalog);
  // Ends any backoff, because the cause of the failures may have been resolved.
  void RetryNow();
  // Starts a pass if anything has changed or is due. Otherwise, it only compares a few numbers.
  void Poll(env::MonotonicTime now);
  // Ends the work and removes the metrics, because the replica has left this broker.
  void Close();

 private:
  class Signals;

  // The consecutive failures of an activity.
  struct Failures {
    int count = 0;
    env::MonotonicTime retry_at;
    std::optional<TieringProblem> problem;  // It is set once the failures have persisted.
  };
  // The state of the replica before the last refresh of the catalog, and the ArchivedLog::sequence after it.
  struct Refreshed {
    LeaderEpoch leader_epoch;
    std::shared_ptr<const storage::LogConfig> config;
    int64_t sequence;
    int64_t recorded_sequence = -1;  // The sequence that the log has been given since then.
  };
  enum class TransferState : uint8_t { kIdle, kRunning, kUploaded };

  bool ended() const { return closed_ || context_.stop.stopped(); }

  env::Task<void> Pass(std::shared_ptr<PartitionWorker> self, env::RunningTasks::Hold);
  // These methods return true if the pass must observe the replica again.
  env::Task<StatusOr<bool>> Advance();
  // `unusable` is the result of FirstUnusableChunk().
  env::Task<StatusOr<bool>> Synchronize(const replica::ObservedLog& log, const ArchivedLog& archived,
                                        const Chunk* unusable);
  env::Task<StatusOr<bool>> Perform(TieringStep step, const replica::ObservedLog& log,
                                    const ArchivedLog& archived);
  env::Task<StatusOr<bool>> ContinueTransfer(TieringStep step, const replica::ObservedLog& log,
                                             LogChange change);

  // Observes the replica, and attaches the reader if it is tiered.
  env::Task<StatusOr<replica::ObservedLog>> Observe();
  env::Task<void> RunTransfer(std::shared_ptr<PartitionWorker> self, env::RunningTasks::Hold);
  void RecordFailure(Failures& failures, const Status& error, TieringProblem problem);
  void PublishReport();

  WorkerContext& context_;
  const std::shared_ptr<replica::Partition> partition_;
  const PartitionId id_{partition_->topic_id(), partition_->name().partition};
  const std::shared_ptr<Signals> signals_;
  // These two are null until the replica is first tiered.
  std::shared_ptr<DropGuard> guard_;
  std::shared_ptr<ChunkRepair> repair_;

  // A pass starts when one of these values changes.
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;
  std::shared_ptr<const storage::LogConfig> config_;
  int64_t seen_sequence_ = -1;
  uint64_t seen_changes_ = 0;

  bool closed_ = false;
  bool dormant_ = false;  // True if the topic is not tiered and has no chunks.
  bool in_pass_ = false;
  bool repeat_pass_ = false;  // True if a transfer has ended during the pass.
  env::MonotonicTime retention_at_;
  PlanOptions plan_options_;
  std::optional<Refreshed> refreshed_;
  Failures pass_failures_;

  Transfer transfer_;
  TransferState transfer_state_ = TransferState::kIdle;
  bool chunk_refused_ = false;  // True from the refusal of a chunk until an empty commit has succeeded.
  int refusals_ = 0;            // The number of chunks in a row that the controller has refused.
  env::MonotonicTime uploaded_at_;
  Failures transfer_failures_;

  std::optional<DirectoryId> directory_id_;  // The directory whose path is in the report.
  PartitionReport report_;                   // Its problem comes from the last plan.
};

}  // namespace dohle::archive
