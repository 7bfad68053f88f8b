// Runs the journal for one term of the active controller. It takes the journal over, commits the leaders'
// changes, removes the logs of deleted topics, and serves the catalog. It performs the I/O for the
// decisions of JournalTerm. All methods must run on the first executor.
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

  // The owner runs all loops. The second one writes checkpoints and collects garbage, and the third one checks
  // objects, so that commits never wait for that.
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

  // Commits a record to the metadata log, which proves that no successor had been elected when the call
  // began. That record stores `anchor` unless it is null.
  env::Task<Status> ConfirmLeadership(const ArchiveAnchor* anchor = nullptr);
  env::Task<Status> StageTakeover();
  env::Task<Status> TakeOver();
  // Returns the header of the next commit.
  CommitHeader NextHeader() const;
  // Stages a commit if the waiting proposals, deleted topics or the window need one.
  env::Task<Status> StageProposals();
  // Writes one commit, or else checks the store if that is due.
  env::Task<Status> CommitOrProbe();
  // Updates the health after an attempt that started at `began`, and backs off after a failure.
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
