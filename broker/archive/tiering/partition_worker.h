// Does the work of tiered storage for one replica. The work is organized in passes. A pass repeatedly reads
// the state of the replica, asks planner.h for the next step, and performs that step, until nothing is left
// to do. An upload, or a recall (a download of remote records back into the local log), runs as a separate
// task, so that retention and the metrics never wait for it. worker_state.h decides when passes and transfers
// start.
//
// All calls must be made on the first executor of the environment. The worker must be owned by a shared_ptr.
#pragma once

#include <memory>
#include <optional>

#include "broker/archive/tiering/chunk_comparison.h"
#include "broker/archive/tiering/chunk_repair.h"
#include "broker/archive/tiering/drop_guard.h"
#include "broker/archive/tiering/tiering_metrics.h"
#include "broker/archive/tiering/transfers.h"
#include "broker/archive/tiering/upload_probe.h"
#include "broker/archive/tiering/worker_state.h"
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
  // Wakes the loop in Tiering that polls the workers. It is a shared_ptr because the logs' listeners keep it
  // alive.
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

  // Tells the worker the partition's leader epoch, once the replica has applied the whole metadata update
  // that contains it. The worker acts only while the replica has this epoch. Otherwise it could act with
  // outdated topic settings, because a replica becomes the leader before it gets the settings from the same
  // update.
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

  env::Task<void> Pass(std::shared_ptr<PartitionWorker> self, env::RunningTasks::Hold);
  env::Task<StatusOr<StepResult>> Step();
  // Observes the replica, and attaches the reader if it is tiered.
  env::Task<StatusOr<replica::ObservedLog>> Observe();
  // Prepares a plan. It refreshes the catalog if necessary, and reports to the replica which of its records
  // are archived. `unusable` is the result of FirstUnusableChunk(), and `in_doubt` is true if the bucket may
  // have lost its objects.
  env::Task<StatusOr<StepResult>> Synchronize(const replica::ObservedLog& log, const ArchivedLog& archived,
                                              const Chunk* unusable, bool in_doubt);
  // Returns the next step, and reports its problems. `catalog` may be null.
  TieringStep Plan(const replica::ObservedLog& log, const Catalog* catalog, const ArchivedLog& archived,
                   int64_t now_ms);
  env::Task<StatusOr<StepResult>> Perform(TieringStep step, const replica::ObservedLog& log,
                                          const ArchivedLog& archived, LogChange change);
  env::Task<StatusOr<StepResult>> ContinueTransfer(TieringStep step, const replica::ObservedLog& log,
                                                   LogChange change);
  env::Task<void> RunTransfer(std::shared_ptr<PartitionWorker> self, env::RunningTasks::Hold);
  // Before the first upload in `leader_epoch`, this compares the newest chunks with the leader's log. Returns
  // kAborted if they hold different records, in which case the upload must not extend the archive.
  env::Task<Status> CompareArchive(LeaderEpoch leader_epoch);
  // Logs the last of `failures` if they have persisted.
  void LogFailures(const WorkerFailures& failures) const;
  void PublishReport();

  WorkerContext& context_;
  const std::shared_ptr<replica::Partition> partition_;
  const PartitionId id_{partition_->topic_id(), partition_->name().partition};
  const std::shared_ptr<Signals> signals_;
  // These two are null until the replica is first tiered.
  std::shared_ptr<DropGuard> guard_;
  std::shared_ptr<ChunkRepair> repair_;

  PassState passes_{context_.options};
  TransferState transfers_;
  // The offset from which the archive has other records than the replica despite equal leader epochs, if any.
  // Synchronize() sets it, and Plan() uses it in the same step.
  std::optional<Offset> reused_from_;
  // The result of the last CompareArchive(), the leader epoch for which it was called, and the sequence of
  // the catalog that it has compared.
  ReusedObjects compared_;
  LeaderEpoch compared_epoch_ = kNoLeaderEpoch;
  int64_t compared_sequence_ = -1;

  std::optional<DirectoryId> directory_id_;  // The directory whose path is in the report.
  PartitionReport report_;                   // Its problem comes from the last plan.
};

}  // namespace dohle::archive
