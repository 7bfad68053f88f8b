// Runs the journal, which is the log of the catalog's changes in the bucket, for one term of the active
// controller. It takes the journal over from the previous controller, commits the changes that partition
// leaders propose, removes the archived logs of deleted topics, and sends the catalog to the brokers.
// JournalTerm makes the decisions, and this class performs the I/O. All methods must run on the first
// executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/archive/journal/catalog_feed.h"
#include "broker/archive/journal/journal_term.h"
#include "broker/archive/journal/object_checker.h"
#include "broker/archive/journal/replay_checker.h"
#include "broker/archive/journal/takeover.h"
#include "broker/archive/journal/window_keeper.h"
#include "broker/metadata/metadata_log.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/stop_signal.h"

namespace dohle::archive {

class ActiveJournal {
 public:
  // The references must outlive this object, which must outlive its tasks.
  ActiveJournal(const JournalOptions& options, ControllerTerm period, object_store::ObjectStore& store,
                metadata::MetadataLog& log, env::Env& env)
      : options_(options),
        period_(period),
        store_(store),
        log_(log),
        env_(env),
        writer_(store, env.blocking_pool),
        takeover_(options, store, env),
        replay_checker_(options, store, writer_, env.clock),
        checker_(options, store, writer_, replay_checker_, env) {}

  // The owner must run all three loops concurrently. CommitLoop() writes the commits. MaintenanceLoop()
  // writes checkpoints and collects garbage, and CheckLoop() verifies stored objects. They are separate so
  // that commits never wait for the slower work.
  env::Task<void> CommitLoop();
  env::Task<void> MaintenanceLoop();
  env::Task<void> CheckLoop();
  // Ends the loops, as soon as their current calls to the store or to the metadata log have returned.
  void Stop();

  // Waits for the store for at most a few seconds.
  env::Task<CatalogResponse> Serve(CatalogRequest request);
  void OnMetadataChange() { wake_.Notify(); }

  // See BackupJournal.
  StatusOr<Catalog> SettledCatalog() const;
  env::Task<StatusOr<RestorePoint>> CommitRound(RoundCommit round);
  StatusOr<RestorablePeriod> Restorable() const;
  std::string BackupProblem() const;
  void SetRoundProblem(std::string problem) { round_problem_ = std::move(problem); }
  std::shared_ptr<const RestorePoint> LastPoint() const { return writer_.state().catalog.point; }
  StatusOr<PointHold> Hold(int64_t point);
  void Suspect(UnusableObject entry);
  void OnDamage(const Status& damage);
  void SuspectPoint(int64_t point);
  void CheckWindow(bool full);

 private:
  using Loop = JournalTerm::Attempt::Loop;

  metadata::ImagePtr image() const { return log_.cache().Current(); }
  ArchiveHealth Health() const;

  // Commits a record to the metadata log. Success proves that no other controller had been elected when the
  // call began. If `anchor` is not null, the write stores it in the cluster's settings. Otherwise the record
  // is a no-op.
  env::Task<Status> ConfirmLeadership(const ArchiveAnchor* anchor = nullptr);
  env::Task<Status> StageTakeover();
  env::Task<Status> TakeOver();
  // Returns the header of the next commit.
  CommitHeader NextHeader() const;
  // Prepares the next commit in `writer_`, if there is anything to commit. That can be a waiting proposal,
  // the removal of a deleted topic, newly found damage, or a change of the range of kept restore points.
  env::Task<Status> StageProposals();
  // Writes one commit, or else checks the store if that is due.
  env::Task<Status> CommitOrProbe();
  // Records the result of one iteration of `loop`, which started at `began`. It updates the archive's health,
  // and sleeps for the backoff if the iteration has failed.
  env::Task<void> RecordAttempt(Loop loop, Status status, env::MonotonicTime began);
  bool MayDelete(const PartitionId* partition) const;

  env::Task<Status> Answer(CatalogRequest request, CatalogResponse* response);
  // Queues `proposal`, and succeeds once it has its results.
  env::Task<Status> Propose(std::shared_ptr<Proposal> proposal, env::MonotonicTime deadline);
  // Returns why brokers must not rely on the catalog now, or OK.
  Status CheckServing() const;
  // Waits until `condition` holds, commits fail persistently, or `deadline` passes.
  env::Task<void> WaitUntil(std::function<bool()> condition, env::MonotonicTime deadline);
  // Logs a change of the health, and wakes the tasks that sleep on `changed_`.
  void AnnounceChange();

  const JournalOptions& options_;
  const ControllerTerm period_;
  JournalTerm term_{options_.url, period_.epoch};
  object_store::ObjectStore& store_;
  metadata::MetadataLog& log_;
  env::Env& env_;
  JournalWriter writer_;
  Takeover takeover_;
  ReplayChecker replay_checker_;
  ObjectChecker checker_;
  Status unusable_objects_;  // It describes the catalog of `writer_`.
  std::optional<WindowKeeper> window_;
  std::optional<GarbageCollector> collector_;
  CatalogFeed feed_;
  std::string round_problem_;
  ArchiveProblem logged_problem_ = ArchiveProblem::kNone;
  env::AutoResetEvent wake_;
  env::AutoResetEvent wake_checker_;
  std::shared_ptr<env::StopSignal> changed_ = std::make_shared<env::StopSignal>();
  env::StopSignal stop_;
};

}  // namespace dohle::archive
